/* SPDX-License-Identifier: GPL-2.0-or-later */
#ifndef RF_FENCE_FENCER_GATE_DISK_PROBE_H
#define RF_FENCE_FENCER_GATE_DISK_PROBE_H

#include "daemon/lib/area/area.h"

/*
 * Find the quorum disks that respond to a read, even if with an error. The wait is limited,
 * because Linux may keep a request to a dead disk for minutes.
 * - After a majority has responded, the other disks get a quarter of `lease_ms` (0 = unknown),
 *   and at most a second.
 * - A disk whose read from an earlier call is still pending gets no extra time.
 */
void rf_gate_probe_disks(const struct rf_config_area *a, uint32_t lease_ms,
			 bool responded[RF_DISKS_MAX]);

#endif
