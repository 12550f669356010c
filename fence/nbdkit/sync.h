/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Making the writes of one device durable, and never forgetting that it failed.
 *
 * A write that is answered lies in the page cache. When it does not reach the device,
 * Linux tells each open file of it once: the next fsync or O_DSYNC write on that file,
 * whatever it is about, fails, and the one after it succeeds, with the data gone
 * (fsync(2); errseq_t in Documentation/filesystems/vfs.rst). So here
 *
 *   - the first failure is for good;
 *   - a sync has an open file to itself. Of two at once on one file, one would hear of
 *     the error and the other that all is well.
 */
#ifndef RF_FENCE_NBDKIT_SYNC_H
#define RF_FENCE_NBDKIT_SYNC_H

#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define RF_SYNC_FILES 16u /* syncs at once; a power of two, as `next_file` wraps */

struct rf_sync_file {
	pthread_mutex_t lock;
	int fd;
};

struct rf_sync {
	struct rf_sync_file file[RF_SYNC_FILES + 1]; /* the last one is the witness (sync.c) */
	atomic_uint next_file;                       /* where to look for a free lane first */
	atomic_int error;     /* -errno of the first failure; 0 = none yet */
	bool is_block_device; /* not a file in a file system */
	struct rf_sync *first,
		*next_device; /* of the same volume; the first has `error` for all */
};

/* More open files of what fd is, each under a shared lock like fd's own (volume.c).
 * 0 or -errno; close it in either case. */
int rf_sync_open(struct rf_sync *d, int fd);
void rf_sync_close(struct rf_sync *d);
/* Another device of the same volume: a failure of one is that of all. */
void rf_sync_link(struct rf_sync *last, struct rf_sync *d);

/* 0, or -errno of the failure that ended it. */
int rf_sync_get_error(const struct rf_sync *d);
/* It failed before this start. */
void rf_sync_set_error(struct rf_sync *d, int error);

/* 0: everything answered so far is on the device. */
int rf_sync_device(struct rf_sync *d);
/* The same for it and all that have joined it. */
int rf_sync_all_devices(struct rf_sync *first);
/* 0: written, and on the device. Else rf_sync_get_error tells whether anything but this
 * write is concerned. */
int rf_sync_write(struct rf_sync *d, const void *buf, size_t bytes, uint64_t offset);

/* All bytes at offset, by pwritev2 with these RWF_* flags: 0 or -errno, never short. */
int rf_write_all(int fd, const void *buf, size_t bytes, uint64_t offset, int flags);

#endif
