/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Writes back every filesystem and page cache on a volume, in all mount namespaces. */
#ifndef RF_DAEMON_SERVICE_STOP_WRITEBACK_H
#define RF_DAEMON_SERVICE_STOP_WRITEBACK_H

#include <stddef.h>
#include <stdint.h>

#include "progress.h"

/* This time without a completed request exceeds a path failover with iSCSI's defaults. */
#define RF_WRITEBACK_STALL_MS 30000u

struct rf_writeback {
	/* Names the volume, whose devices in /dev/ringfence are always included. */
	const char *volume;
	/* Lists further devices as an argz(3) vector. A missing device has no cache. */
	const char *devices;
	size_t devices_bytes;
	/* The volume is on an NBD server, to which any NBD client of this host may lead. */
	bool uses_server;
	/* This argz(3) vector lists devices that are no such clients. */
	const char *quorum_disks;
	size_t quorum_disks_bytes;
	/*
	 * Receives the failure of an NBD client that is one of several, and so may belong to
	 * another volume. Has RF_STOP_TEXT_BYTES. If it is NULL, every failure counts.
	 */
	char *warning;
	uint32_t stall_ms; /* The writeback of a device fails after this time without progress.
			    */
	rf_stop_progress_fn *on_wait; /* May be NULL. */
	void *ctx;
};

/*
 * Writes the caches back in child processes, so the caller never blocks on the storage. Returns
 * true, or false with the first cause in `text`. A failed device does not affect the others.
 */
bool rf_writeback_run(const struct rf_writeback *request, char text[RF_STOP_TEXT_BYTES]);
/* Returns true if a generated service provides the devices of a volume. */
bool rf_writeback_has_service(const char *volume);

#endif
