/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Is that incarnation of that node certainly over? Judged from readings of its slot alone;
 * no I/O in here.
 *
 * Expired takes longer than what a claimant waits (rule FENCE_EXPIRY): a claimant's ballot
 * ends the old leader at its next renewal, but this tool claims nothing, and a leader
 * that wakes up within the hold time may renew late. So the slot must not have
 * moved for (L + hold)(1 + epsilon) + G; or, where the slot says that its kernel may hold a
 * write below a gate for longer than G, for that long instead of G (rule HELD).
 *
 * That ends its leases. Whether it ends the writes of its application, which may obey no
 * lease, is judged for each volume: volume_proof.h.
 */
#ifndef RF_TOOLS_CLI_FENCE_NODE_STOPPED_H
#define RF_TOOLS_CLI_FENCE_NODE_STOPPED_H

#include "daemon/lib/format/codec.h"

enum node_stopped_method {
	STOP_UNVERIFIED = 0,
	STOP_CLEAN_EXIT,    /* its slot says FREE: it left cleanly */
	STOP_ACKNOWLEDGED,  /* it obeyed this order: all its gates are shut and drained */
	STOP_LEASE_EXPIRED, /* its slot has not moved for so long that its leases are over:
			     * alone no proof */
};

struct node_stopped {
	uint64_t incarnation; /* the incarnation that is ordered */
	uint64_t order_seq;
	uint64_t expiry_ns;
	uint64_t seq, since_ns;     /* what was read, and when first */
	struct rf_slot last_slot;   /* the newest record of that incarnation */
	bool has_later_incarnation; /* another incarnation has taken the slot since */
	bool drain_failed;          /* obeyed, but a gate does not drain */
};

uint64_t node_stopped_expiry_ns(const struct rf_timing *t, uint16_t held_s);
void node_stopped_begin(struct node_stopped *v, const struct rf_timing *t,
			const struct rf_slot *slot, uint64_t order_seq, uint64_t read_ns);
/* One reading, from before it was submitted to after it was complete. */
enum node_stopped_method node_stopped_update(struct node_stopped *v, const struct rf_slot *slot,
					     uint64_t begun_ns, uint64_t read_ns);
/* FREE, answered: what one reading alone can show. */
enum node_stopped_method node_stopped_check_slot(const struct rf_slot *slot,
						 uint64_t incarnation, uint64_t order_seq);

#endif
