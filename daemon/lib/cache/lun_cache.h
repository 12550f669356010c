/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Keeps the caches and queues of a pool's LUN consistent when a lock moves between hosts. The
 * LUN, its partitions and the devices that are stacked on them each have their own page cache.
 * Holders of other locks may use the devices meanwhile.
 */
#ifndef RF_DAEMON_LIB_CACHE_LUN_CACHE_H
#define RF_DAEMON_LIB_CACHE_LUN_CACHE_H

#include <stdint.h>

#include "stack.h"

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
 * These functions apply to the stack of the LUN at `path`, but sync no filesystem. They
 * continue after an error, and return the first -errno or 0. The first follows the acquisition
 * of a lock, and the second waits for the holder's writes before the release.
 */
int rf_lun_cache_drop(const struct rf_stack_scan *scan, const char *path);
int rf_lun_settle(const struct rf_stack_scan *scan, const char *path,
		  struct rf_lun_release release);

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
uint64_t rf_lun_get_stall_mark(const struct rf_stack_scan *scan, const char *path);

#endif
