/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Builds the device-mapper table for the dm device that fences a volume on this host. The
 * settings come from the quorum area.
 */
#ifndef RF_FENCE_FENCER_GATE_TABLE_H
#define RF_FENCE_FENCER_GATE_TABLE_H

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "daemon/lib/area/open.h"
#include "ringfence/gate.h"

#define RF_GATE_PARAMS_BYTES 4096u

struct rf_gate_table {
	/* The caller sets the following fields. */
	const char *device; /* `device` is the path of the data device. */
	/* `position` is the position of the device in the volume, starting at 1. */
	uint32_t position;
	uint32_t node, volume;
	uint32_t check_ms; /* A check interval of 0 selects a quarter of the lease. */
	bool gate_reads, conflict;
	/* rf_gate_table_make() sets the following fields. */
	uint64_t area; /* `area` is the rf_uuid_short() of the quorum area. */
	bool check_by_lease;
	/* The gate maps `sectors` sectors of this device, starting at `offset_sectors`. */
	dev_t device_number;
	uint64_t offset_sectors, sectors;
	bool extends_to_end; /* The volume has no fixed size, so it grows with its device. */
	char data[48];       /* `data` holds "MAJOR:MINOR OFFSET" as the kernel prints it. */
	uint32_t lease_ms, hold_ms, grace_ms;
	char uuid[64]; /* `uuid` is the UUID of the dm device. */
	char params[RF_GATE_PARAMS_BYTES];
};

/*
 * Build the dm table `t` for the fence's dm device from the opened quorum area `area`. This
 * reads the quorum disks, so it blocks if a disk hangs. Returns 0, or -errno with a message in
 * `err`.
 */
int rf_gate_table_make(struct rf_gate_table *t, const struct rf_area *area, char *err,
		       size_t err_bytes);

/*
 * Return true if a dm-ringfence device that has never allowed writes can keep its table
 * `loaded` instead of getting the newly built table `current`. The two tables may differ only
 * in which quorum disks are missing. If a missing disk has come back, the old table is kept
 * only if a program has the device open (`is_open`).
 */
bool rf_gate_table_is_reusable(const char *loaded, const char *current, bool is_open);

#endif
