/* SPDX-License-Identifier: GPL-2.0-or-later */
#ifndef RF_FENCE_FENCER_GATE_DISK_PROBE_H
#define RF_FENCE_FENCER_GATE_DISK_PROBE_H

#include "daemon/lib/area/area.h"

/*
 * Send a test read to each quorum disk and record in `responded` which disks answer. A read
 * error counts as an answer.
 *
 * The wait is limited, because a read from a dead disk can hang for minutes. Once a majority
 * has answered, the other disks get a quarter of `lease_ms` (0 if unknown), but at most one
 * second. A disk that is still busy with the read of an earlier call does not get this extra
 * time.
 */
void rf_gate_probe_disks(const struct rf_config_area *a, uint32_t lease_ms,
			 bool responded[RF_DISKS_MAX]);

#endif
