/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Makes the writes to a device durable and detects lost writes.
 *
 * An acknowledged write is only in the page cache. If writeback fails, Linux reports the error
 * once per open file. The next fsync or O_DSYNC write on that file fails, and the following
 * call succeeds although the data is lost (fsync(2); errseq_t in
 * Documentation/filesystems/vfs.rst).
 *
 * This module therefore treats the first failure as permanent. It also gives each concurrent
 * sync its own open file, because only one of two syncs on the same file would see the error.
 */
#ifndef RF_FENCE_NBDKIT_SYNC_H
#define RF_FENCE_NBDKIT_SYNC_H

#include <pthread.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>

/*
 * The maximum number of concurrent syncs per device. It must be a power of two because
 * `next_file` wraps around.
 */
#define RF_SYNC_FILES 16u

struct rf_sync_file {
	pthread_mutex_t lock;
	int fd;
};

struct rf_sync {
	/*
	 * The device is opened several times, so that each concurrent sync has its own open
	 * file. The last entry is reserved for checking whether an ENOSPC error lost earlier
	 * writes (is_harmless_enospc() in sync.c).
	 */
	struct rf_sync_file file[RF_SYNC_FILES + 1];
	/*
	 * Each concurrent sync of the device needs its own descriptor from the array `file`.
	 * The next sync tries the entry at this index first.
	 */
	atomic_uint next_file;
	/* The -errno of the first sync failure, or 0 if no sync has failed. */
	atomic_int error;
	bool is_block_device; /* True for a block device, and false for a regular file. */
	/*
	 * These pointers link the devices of a volume in a list. The first device stores
	 * `error` for all of them.
	 */
	struct rf_sync *first, *next_device;
};

/*
 * Opens the device `fd` several more times, once for each concurrent sync. Each new descriptor
 * takes the same shared file lock as `fd` (volume.c). Returns 0 or -errno. Call rf_sync_close()
 * in both cases.
 */
int rf_sync_open(struct rf_sync *d, int fd);
void rf_sync_close(struct rf_sync *d);
/*
 * Appends a device to a volume's device list. A sync failure on any device then applies to all
 * of them.
 */
void rf_sync_link(struct rf_sync *last, struct rf_sync *d);

/* Returns the -errno of the volume's first sync failure, or 0 if no sync has failed. */
int rf_sync_get_error(const struct rf_sync *d);
/*
 * Stores a sync failure, such as one from before a restart, unless an earlier failure is
 * already stored.
 */
void rf_sync_set_error(struct rf_sync *d, int error);

/* Syncs one device. Returns 0 if all acknowledged writes are durable, or -errno. */
int rf_sync_device(struct rf_sync *d);
/*
 * Syncs all devices of a volume. Returns 0 if all acknowledged writes are durable, or -errno.
 */
int rf_sync_all_devices(struct rf_sync *first);
/*
 * Writes data durably. Returns 0 or -errno. After a failure, rf_sync_get_error() shows whether
 * earlier writes may also be lost.
 */
int rf_sync_write(struct rf_sync *d, const void *buf, size_t bytes, uint64_t offset);

/*
 * Writes the whole buffer with pwritev2() and the given RWF_* flags, continuing after short
 * writes. Returns 0 or -errno.
 */
int rf_write_all(int fd, const void *buf, size_t bytes, uint64_t offset, int flags);

#endif
