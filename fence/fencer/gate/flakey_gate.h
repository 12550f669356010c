/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A gate made of targets of the stock kernel, as two devices:
 *
 *   NAME        dm-linear, never changed: what is mounted, and what udev and LVM see
 *   NAME+lease  dm-flakey (flakey.h), whose table is replaced to renew and to shut it
 *
 * The kernel holds the deadline. What else the module does for itself is done here, or not at
 * all: it does not read the claim region, and holds no write for a late renewal.
 */
#ifndef RF_FENCE_GATE_STOCK_H
#define RF_FENCE_GATE_STOCK_H

#include "flakey.h"
#include "table.h"

#define RF_GATE_NAME_BYTES 128u

struct rf_stock {
	const char *name;
	char lease[RF_GATE_NAME_BYTES];
	struct rf_flakey found; /* at the last look */
	/* what this process has opened */
	struct rf_flakey loaded;
	uint64_t epoch, until_ns;
};

void rf_stock_init(struct rf_stock *k, const char *name, bool gate_reads);
/* Completes the status of NAME, if that has a lease device. All below go by this look. */
int rf_stock_look(struct rf_stock *k, struct rf_dm_status *s, char *err, size_t err_bytes);
/* Does it map what the table says? One that is in use keeps its size. */
bool rf_stock_serves(const struct rf_stock *k, const struct rf_gate_table *t, bool is_open);
/* A closed instance, in the place of none, or of a drained one that nobody has open. */
int rf_stock_load(struct rf_stock *k, const struct rf_gate_table *t,
		  const struct rf_dm_status *s, char *err, size_t err_bytes);
/* 0 or -errno, as of the message `grant` in ringfence/gate.h; -ETIMEDOUT: requests hang. */
int rf_stock_grant(struct rf_stock *k, const struct rf_dm_status *s,
		   const struct rf_fence_request *q, uint32_t lease_ms);
/* 0: shut and drained. */
int rf_stock_drain(struct rf_stock *k, uint32_t limit_ms);
/* NAME, of whichever kind, and its lease device. */
int rf_stock_remove(const struct rf_stock *k, const struct rf_dm_status *s, char *err,
		    size_t err_bytes);

#endif
