/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Declares the logic that determines whether an incarnation of a node has stopped. The logic
 * evaluates reads of the node's slot and performs no I/O.
 *
 * Lease expiry takes longer for this tool than for a node that claims the next epoch (rule
 * FENCE_EXPIRY). The ballot of a claiming node ends the old leadership at its next renewal.
 * This tool writes no ballot, so a leader that resumes within the hold time may still renew.
 * The slot must therefore stay unchanged for (lease + hold)(1 + drift) + grace. If the slot
 * declares a maximum in-flight time above the grace time, that time replaces the grace time
 * (rule HELD).
 *
 * This wait proves only that the leases have expired. An application may ignore leases, so
 * volume_proof.h determines for each volume whether writes have stopped.
 */
#ifndef RF_TOOLS_CLI_FENCE_NODE_STOPPED_H
#define RF_TOOLS_CLI_FENCE_NODE_STOPPED_H

#include "daemon/lib/format/codec.h"

enum node_stopped_method {
	STOP_UNVERIFIED = 0,
	STOP_CLEAN_EXIT, /* The slot is marked FREE, so the node left cleanly. */
	/* The node acknowledged the stop request, and all its gates are closed and drained. */
	STOP_ACKNOWLEDGED,
	/*
	 * The slot has been unchanged for so long that the node's leases have expired. Expiry
	 * alone does not prove that writes have stopped.
	 */
	STOP_LEASE_EXPIRED,
};

struct node_stopped {
	uint64_t incarnation; /* Identifies the incarnation that the stop request names. */
	uint64_t order_seq;
	uint64_t expiry_ns;
	/*
	 * Hold the last observed sequence number of the slot and the boot time at which it was
	 * first read.
	 */
	uint64_t seq, since_ns;
	/* Holds the newest slot record of the incarnation that is being stopped. */
	struct rf_slot last_slot;
	/* Is true if another incarnation has taken over the slot. */
	bool has_later_incarnation;
	/* Is true if the node reports that a gate has failed to drain. */
	bool drain_failed;
};

uint64_t node_stopped_expiry_ns(const struct rf_timing *t, uint16_t held_s);
void node_stopped_begin(struct node_stopped *v, const struct rf_timing *t,
			const struct rf_slot *slot, uint64_t order_seq, uint64_t read_ns);
/*
 * Evaluates one read of the slot, which was submitted at `begun_ns` and completed at `read_ns`.
 * Returns how the node has stopped, or STOP_UNVERIFIED.
 */
enum node_stopped_method node_stopped_update(struct node_stopped *v, const struct rf_slot *slot,
					     uint64_t begun_ns, uint64_t read_ns);
/*
 * Returns STOP_CLEAN_EXIT or STOP_ACKNOWLEDGED if a single read of the slot shows that the
 * incarnation has stopped, and STOP_UNVERIFIED otherwise.
 */
enum node_stopped_method node_stopped_check_slot(const struct rf_slot *slot,
						 uint64_t incarnation, uint64_t order_seq);

#endif
