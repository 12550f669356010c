/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Enforces a write deadline with a device whose only target is dm-flakey.
 *
 * The table `flakey DEVICE OFFSET UP DOWN` passes all I/O for UP seconds and then fails writes
 * for DOWN seconds (dm-flakey.c: flakey_ctr, flakey_map). The time counts from the loading of
 * the table, not from its activation. The fencer sets UP + DOWN = 2^32 - 1 - end_s. The device
 * then stays down until the host has been up for 136 years, and any process can compute the
 * deadline from the table.
 */
#ifndef RF_FENCE_FENCER_GATE_FLAKEY_H
#define RF_FENCE_FENCER_GATE_FLAKEY_H

#include "dm.h"

/* This value of end_s marks a gate that has never been open. */
#define RF_FLAKEY_NEVER_OPENED 0u
#define RF_FLAKEY_REVOKED 1u
#define RF_FLAKEY_NS_PER_S 1000000000ull

struct rf_flakey {
	uint64_t sectors;
	/* `data` holds "MAJOR:MINOR OFFSET", or "" if the fencer did not create the table. */
	char data[48];
	uint32_t up_s;
	uint32_t end_s;  /* No write passes after this time, in seconds on the boot clock. */
	bool gate_reads; /* The caller sets this option. It is not read from the dm table. */
};

uint64_t rf_flakey_now_ns(void);
void rf_flakey_build_table(const struct rf_flakey *f, struct rf_dm_table *table);
/*
 * Read the live table into `f`. A table that the fencer did not create is treated as
 * permanently open. Returns 0 or -errno.
 */
int rf_flakey_read_table(const char *name, struct rf_flakey *f);

/*
 * rf_flakey_open() and rf_flakey_close() replace the live table and update `f`. They return 0
 * or -errno. -ESHUTDOWN means that the live table differed from `f`. -ETIMEDOUT means that I/O
 * to the lower device hangs, and the table is unchanged.
 */

/*
 * Admit writes until the time stored in `*until_ns`, which is never after `deadline_ns`.
 * Returns -ETIME if the deadline is too close.
 */
int rf_flakey_open(const char *name, struct rf_flakey *f, uint64_t deadline_ns,
		   uint32_t limit_ms, uint64_t *until_ns);
/*
 * Reject all writes and wait until none is in flight. `end_s` is RF_FLAKEY_NEVER_OPENED or
 * RF_FLAKEY_REVOKED.
 */
int rf_flakey_close(const char *name, struct rf_flakey *f, uint32_t end_s, uint32_t limit_ms);

#endif
