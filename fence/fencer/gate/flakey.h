/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A deadline held by the stock kernel: a device whose one target is dm-flakey.
 *
 * `flakey DEVICE OFFSET UP DOWN` lets everything pass for UP seconds, counted from when the
 * table is loaded, not from when it becomes live; then it fails writes for DOWN seconds
 * (dm-flakey.c: flakey_ctr, flakey_map). Here UP + DOWN = 2^32 - 1 - end_s, so that it stays
 * down until the host has been up for 136 years, and whoever reads the table knows when it
 * ends.
 */
#ifndef RF_FENCE_FENCER_GATE_FLAKEY_H
#define RF_FENCE_FENCER_GATE_FLAKEY_H

#include "dm.h"

#define RF_FLAKEY_NEVER_OPENED 0u /* end_s: it was never open */
#define RF_FLAKEY_REVOKED 1u
#define RF_FLAKEY_NS_PER_S 1000000000ull

struct rf_flakey {
	uint64_t sectors;
	char data[48]; /* MAJOR:MINOR OFFSET; "" = the table is somebody else's */
	uint32_t up_s;
	uint32_t end_s;  /* on the boot clock; nothing passes from then on */
	bool gate_reads; /* given, not read back */
};

uint64_t rf_flakey_now_ns(void);
void rf_flakey_build_table(const struct rf_flakey *f, struct rf_dm_table *table);
/* Of the live table. One of somebody else counts as open for ever. */
int rf_flakey_read_table(const char *name, struct rf_flakey *f);

/* These two change the table, if it still is the one in f, and bring f up to date. 0 or -errno;
 * -ESHUTDOWN: it was another; -ETIMEDOUT: requests hang below it, and it stays as it was. */

/* Writes pass until *until_ns, and never beyond the deadline. -ETIME: that is too near. */
int rf_flakey_open(const char *name, struct rf_flakey *f, uint64_t deadline_ns,
		   uint32_t limit_ms, uint64_t *until_ns);
/* None passes, and none is in flight. end_s: RF_FLAKEY_NEVER_OPENED or RF_FLAKEY_REVOKED. */
int rf_flakey_close(const char *name, struct rf_flakey *f, uint32_t end_s, uint32_t limit_ms);

#endif
