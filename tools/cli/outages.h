/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Estimates for how long each kind of fault interrupts the writes to a volume. */
#ifndef RF_TOOLS_CLI_OUTAGES_H
#define RF_TOOLS_CLI_OUTAGES_H

#include "daemon/lib/format/timing.h"

struct json_object;

struct outage_inputs {
	bool is_pool;
	const struct rf_timing *timing;
	uint32_t disk_us;          /* The measured duration of one disk operation. */
	uint32_t path_failover_ms; /* The stall after the loss of one path; 0 if unknown. */
	uint32_t controller_failover_ms; /* The pause of the whole array; 0 if unknown. */
	bool waits_for_lease;            /* True if the storage does not enforce the fence. */
	/*
	 * An additional wait in each takeover or eviction, or 0. It is the wait on an array
	 * that cannot confirm an abort, or the maximum in-flight time of the device with only a
	 * gate.
	 */
	uint32_t fence_wait_ms;
};

/* Returns the time from the freeze of a leader until the next leader can write. */
uint64_t outages_estimate_takeover_ms(const struct outage_inputs *in);
/*
 * Adds the array "outages" to `doc`, with the keys fault, text, failover and outage_ms. Also
 * adds the sentence "outage_note", which is null unless a failover waits for old writes.
 */
void outages_add(struct json_object *doc, const struct outage_inputs *in);
/* Prints the array that outages_add() has added to `doc` as a table. */
void outages_print(struct json_object *doc);

#endif
