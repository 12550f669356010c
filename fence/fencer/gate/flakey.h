/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Uses the dm-flakey target to make the kernel fail writes after a deadline.
 *
 * The table `flakey DEVICE OFFSET UP DOWN` passes all I/O for UP seconds and then fails writes
 * for DOWN seconds (dm-flakey.c: flakey_ctr, flakey_map). UP starts when the table is loaded,
 * even if the table becomes live later.
 *
 * The fencer chooses DOWN so that UP + DOWN = 2^32 - 1 - end_s, where end_s is the deadline in
 * seconds since boot. Writes then keep failing until the host has been up for 136 years, and
 * any process can compute the deadline from the table.
 */
#ifndef RF_FENCE_FENCER_GATE_FLAKEY_H
#define RF_FENCE_FENCER_GATE_FLAKEY_H

#include "dm.h"

/*
 * These special values of the deadline `end_s` mark a closed gate. The gate either has never
 * been open, or was closed by a REVOKE request.
 */
#define RF_FLAKEY_NEVER_OPENED 0u
#define RF_FLAKEY_REVOKED 1u
#define RF_FLAKEY_NS_PER_S 1000000000ull

struct rf_flakey {
	uint64_t sectors;
	/*
	 * `data` is the underlying device as "MAJOR:MINOR OFFSET". It is "" for a dm table that
	 * the fencer did not create.
	 */
	char data[48];
	uint32_t up_s;
	uint32_t end_s; /* No write passes after this time, in seconds on the boot clock. */
	/*
	 * If true, the closed gate also fails reads. The caller must set this field, because it
	 * is not read back from the dm table.
	 */
	bool gate_reads;
};

void rf_flakey_build_table(const struct rf_flakey *f, struct rf_dm_table *table);
/*
 * Read the active dm table of the dm-flakey device `name` into `f`. If the fencer did not
 * create that table, assume that it accepts writes without a time limit. Returns 0 or -errno.
 */
int rf_flakey_read_table(const char *name, struct rf_flakey *f);

/*
 * rf_flakey_open() and rf_flakey_close() replace the live dm table, which `f` must describe,
 * and store the new table in `f`. They return 0 or -errno:
 * - -ESHUTDOWN means that another process has changed the live table.
 * - -ETIMEDOUT means that I/O to the lower device hangs, so the old table is still live.
 */

/*
 * Open the gate for writes until shortly before `deadline_ns`. Store in `*until_ns` the time up
 * to which writes are certain to pass. Returns -ETIME if the deadline is too close.
 */
int rf_flakey_open(const char *name, struct rf_flakey *f, uint64_t deadline_ns,
		   uint32_t limit_ms, uint64_t *until_ns);
/*
 * Make the dm-flakey device reject all writes, and wait until none is in flight. The new dm
 * table stores `end_s` in place of a deadline, to record why writes are rejected. Pass
 * RF_FLAKEY_NEVER_OPENED (no epoch has started) or RF_FLAKEY_REVOKED (the epoch has ended).
 */
int rf_flakey_close(const char *name, struct rf_flakey *f, uint32_t end_s, uint32_t limit_ms);

#endif
