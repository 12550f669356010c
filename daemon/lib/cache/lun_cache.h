/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Keeps the page cache of a pool's LUN consistent when a lock moves between hosts. The LUN, its
 * partitions and the devices that are stacked on them each have their own page cache.
 */
#ifndef RF_DAEMON_LIB_CACHE_LUN_CACHE_H
#define RF_DAEMON_LIB_CACHE_LUN_CACHE_H

enum rf_lun_cache_action {
	RF_LUN_CACHE_WRITE_BACK, /* Write the dirty pages, before a lock is released. */
	RF_LUN_CACHE_DROP,       /* Drop the cached pages, after a lock is acquired. */
};

/*
 * Applies the action to the LUN at `path` and to all devices above it. Holders of other locks
 * may use the devices meanwhile. Sends no command to a device without dirty pages. Continues
 * after an error, and returns the first -errno or 0.
 */
int rf_lun_cache_flush(const char *path, enum rf_lun_cache_action action);

#endif
