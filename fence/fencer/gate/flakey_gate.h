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
#ifndef RF_FENCE_FENCER_GATE_FLAKEY_GATE_H
#define RF_FENCE_FENCER_GATE_FLAKEY_GATE_H

#include "flakey.h"
#include "table.h"

#define RF_GATE_NAME_BYTES 128u

struct rf_flakey_gate {
	const char *name;
	char lease_name[RF_GATE_NAME_BYTES];
	struct rf_flakey live; /* at the last look */
	/* what this process has opened */
	struct rf_flakey loaded;
	uint64_t epoch, until_ns;
};

void rf_flakey_gate_init(struct rf_flakey_gate *k, const char *name, bool gate_reads);
/* Completes the status of NAME, if that has a lease device. All below go by this look. */
int rf_flakey_gate_get_status(struct rf_flakey_gate *k, struct rf_dm_status *s, char *err,
			      size_t err_bytes);
/* Does it map what the table says? One that is in use keeps its size. */
bool rf_flakey_gate_matches(const struct rf_flakey_gate *k, const struct rf_gate_table *t,
			    bool is_open);
/* A closed instance, in the place of none, or of a drained one that nobody has open. */
int rf_flakey_gate_load(struct rf_flakey_gate *k, const struct rf_gate_table *t,
			const struct rf_dm_status *s, char *err, size_t err_bytes);
/* 0 or -errno, as of the message `grant` in ringfence/gate.h; -ETIMEDOUT: requests hang. */
int rf_flakey_gate_grant(struct rf_flakey_gate *k, const struct rf_dm_status *s,
			 const struct rf_fence_request *q, uint32_t lease_ms);
/* 0: shut and drained. */
int rf_flakey_gate_drain(struct rf_flakey_gate *k, uint32_t limit_ms);
/* NAME, of whichever kind, and its lease device. */
int rf_flakey_gate_remove(const struct rf_flakey_gate *k, const struct rf_dm_status *s,
			  char *err, size_t err_bytes);

#endif
