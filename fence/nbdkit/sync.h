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
#ifndef RF_NBD_DURABLE_H
#define RF_NBD_DURABLE_H

#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define RF_LANES 16u /* syncs at once; a power of two, as `next` wraps */

struct rf_lane {
	pthread_mutex_t lock;
	int fd;
};

struct rf_durable {
	struct rf_lane lane[RF_LANES + 1]; /* the last one is the witness (sync.c) */
	atomic_uint next;                  /* where to look for a free lane first */
	atomic_int error;                  /* -errno of the first failure; 0 = none yet */
	bool device;                       /* not a file in a file system */
	struct rf_durable *first,
		*further; /* of the same volume; the first has `error` for all */
};

/* More open files of what fd is, each under a shared lock like fd's own (volume.c).
 * 0 or -errno; close it in either case. */
int rf_durable_open(struct rf_durable *d, int fd);
void rf_durable_close(struct rf_durable *d);
/* Another device of the same volume: a failure of one is that of all. */
void rf_durable_join(struct rf_durable *last, struct rf_durable *d);

/* 0, or -errno of the failure that ended it. */
int rf_durable_error(const struct rf_durable *d);
/* It failed before this start. */
void rf_durable_fail(struct rf_durable *d, int error);

/* 0: everything answered so far is on the device. */
int rf_durable_sync(struct rf_durable *d);
/* The same for it and all that have joined it. */
int rf_durable_sync_all(struct rf_durable *first);
/* 0: written, and on the device. Else rf_durable_error tells whether anything but this
 * write is concerned. */
int rf_durable_write(struct rf_durable *d, const void *buf, size_t bytes, uint64_t offset);

/* All bytes at offset, by pwritev2 with these RWF_* flags: 0 or -errno, never short. */
int rf_write_all(int fd, const void *buf, size_t bytes, uint64_t offset, int flags);

#endif
