/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Keeps the caches and queues of a pool's LUN consistent when a lock moves between hosts. The
 * LUN, its partitions and the devices that are stacked on them each have their own page cache.
 * Holders of other locks may use the devices meanwhile.
 */
#ifndef RF_DAEMON_LIB_CACHE_LUN_CACHE_H
#define RF_DAEMON_LIB_CACHE_LUN_CACHE_H

#include <stdint.h>

/* Describes what the holder of a lock may have left in the kernel. */
struct rf_lun_release {
	bool is_buffered; /* The holder has used the page cache. */
	/* If the holder was killed, the maximum in-flight time of its writes; otherwise 0. */
	uint32_t inflight_ms;
	/* This optional function runs as soon as a device has reported a write error. */
	void (*on_write_error)(void *arg);
	void *arg;
};

/*
 * These functions apply to the LUN at `path` and to all devices above it. They continue after
 * an error, and return the first -errno or 0. The first follows the acquisition of a lock, and
 * the second waits for the holder's writes before the release.
 */
int rf_lun_cache_drop(const char *path);
int rf_lun_settle(const char *path, struct rf_lun_release release);

/* The device is open as `fd`. Its kernel `name` is empty unless it is a block device. */
typedef int rf_lun_action(int fd, const char *path, const char *name, void *arg);
/* Applies an action to the same devices from the top down. Returns the first -errno or 0. */
int rf_lun_visit(const char *path, rf_lun_action *action, void *arg);

/*
 * Returns the number of requests that the device with this kernel name has completed. If its
 * I/O statistics are turned off, the devices below it count. Returns UINT64_MAX if none has
 * any.
 */
uint64_t rf_lun_count_requests(const char *name);
/* Returns 0 if no I/O is pending, and otherwise a value that changes when one completes. */
uint64_t rf_lun_get_progress(const char *path);
/*
 * Returns 0, or a value that also changes when a program writes. If two results are equal, the
 * LUN hangs and nothing was written to it in between.
 */
uint64_t rf_lun_get_stall_mark(const char *path);

#endif
