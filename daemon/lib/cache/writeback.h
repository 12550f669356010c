/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Writes back every filesystem and page cache on the stacks of some devices, in all mount
 * namespaces. No write error is discarded; see watch.h.
 */
#ifndef RF_DAEMON_LIB_CACHE_WRITEBACK_H
#define RF_DAEMON_LIB_CACHE_WRITEBACK_H

#include "watch.h"

/* This time without a completed request exceeds a path failover with iSCSI's defaults. */
#define RF_WRITEBACK_STALL_MS 30000u

struct rf_writeback {
	/* Lists the devices as an argz(3) vector. A missing device has no cache. */
	const char *devices;
	size_t devices_bytes;
	/* Counts the devices at the end of that list that may belong to another volume. */
	size_t doubtful_devices;
	/*
	 * Receives the first failure of such a device, and has RF_WRITEBACK_TEXT_BYTES. If it
	 * is NULL, every failure counts.
	 */
	char *warning;
	/* Contributes its errors, and keeps the first failure of this writeback. May be NULL.
	 */
	struct rf_write_watch *watch;
	/* Programs may still write, so the watch continues to hold its filesystems. */
	bool is_preliminary;
	uint32_t stall_ms; /* A device fails after this time without a completed request. */
	rf_sync_progress_fn *on_wait; /* May be NULL. */
	void *ctx;
};

/*
 * Writes the caches back in child processes, so the caller never blocks on the storage. Any
 * thread may call this function, and SIGCHLD may be ignored. Returns true, or false with the
 * first cause in `text`. A failed device does not affect the others.
 */
[[nodiscard]] bool rf_writeback_run(const struct rf_writeback *request,
				    char text[RF_WRITEBACK_TEXT_BYTES]);

#endif
