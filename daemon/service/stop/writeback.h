/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Lists the devices through which this host can write to a volume, and writes them back. */
#ifndef RF_DAEMON_SERVICE_STOP_WRITEBACK_H
#define RF_DAEMON_SERVICE_STOP_WRITEBACK_H

#include "daemon/lib/cache/writeback.h"
#include "progress.h"

struct rf_volume_storage {
	/* Names the volume, whose devices in /dev/ringfence are always included. */
	const char *volume;
	/* Lists further devices as an argz(3) vector. */
	const char *devices;
	size_t devices_bytes;
	/* The volume is on an NBD server, to which any NBD client of this host may lead. */
	bool uses_server;
	/* This argz(3) vector lists devices that are no such clients. */
	const char *quorum_disks;
	size_t quorum_disks_bytes;
};

struct rf_volume_devices {
	char *paths; /* An argz(3) vector, which the caller frees. */
	size_t bytes;
	/* Counts the NBD clients at the end of `paths` that may belong to another volume. */
	size_t doubtful;
};

/* Returns 0, or -errno with an incomplete list. */
[[nodiscard]] int rf_volume_list_devices(const struct rf_volume_storage *storage,
					 struct rf_volume_devices *list);
/* Calls rf_writeback_run() with that list in place of the devices of `request`. */
[[nodiscard]] bool rf_volume_write_back(const struct rf_volume_storage *storage,
					struct rf_writeback request,
					char text[RF_STOP_TEXT_BYTES]);
/* Returns true if a generated service provides the devices of a volume. */
bool rf_writeback_has_service(const char *volume);

#endif
