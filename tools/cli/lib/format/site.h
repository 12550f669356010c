/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Collects the facts about a quorum area from this host's devices and configuration. */
#ifndef RF_TOOLS_CLI_LIB_FORMAT_SITE_H
#define RF_TOOLS_CLI_LIB_FORMAT_SITE_H

#include "daemon/lib/config/config.h"
#include "derive.h"
#include "tools/cli/lib/disk/disk.h"

/*
 * Inspects the quorum disks, and the data devices and heartbeat interfaces that the
 * configuration names for them, if any. Returns true if a device is on a SAN.
 */
bool site_inspect_disks(struct timing_site *site, const struct disk *disk, unsigned disks);
/* Works like site_inspect_disks() for the configured area with the index `area`. */
bool site_inspect_area(struct timing_site *site, const char *cluster, uint32_t area);
/* Returns the in-flight time that the storage timeouts of this host need for an area. */
uint32_t site_derive_inflight_ms(const struct rf_config *config, uint32_t area);
/* Returns true if the configuration has volumes on this quorum disk, all fenced by the storage.
 */
bool site_has_storage_fence(const char *quorum_disk);

#endif
