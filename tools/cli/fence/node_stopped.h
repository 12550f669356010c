/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Declares the logic that determines whether one run (incarnation) of a node's daemon has
 * stopped. The logic evaluates reads of the node's slot on the quorum disks and performs no
 * I/O.
 *
 * This tool must wait longer for lease expiry than a node that takes over (rule FENCE_EXPIRY):
 * - A node that takes over writes a Paxos ballot, which makes the old leader's next lease
 *   renewal fail.
 * - This tool writes no ballot. A paused leader can therefore still renew its lease during the
 *   hold time, which is the time after expiry for which writes wait for a late renewal.
 *
 * The slot must stay unchanged for (lease + hold)(1 + drift) + grace. If the slot records a
 * maximum in-flight time above the grace time, that time replaces the grace time (rule HELD).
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
	/* Identifies the daemon run (incarnation) to which the stop request is addressed. */
	uint64_t incarnation;
	uint64_t order_seq;
	uint64_t expiry_ns;
	/*
	 * `seq` is the latest sequence number that was read from the node's slot. `since_ns` is
	 * the CLOCK_BOOTTIME time at which that number was first read.
	 */
	uint64_t seq, since_ns;
	/*
	 * Holds the newest slot record written by the daemon run (incarnation) that is being
	 * stopped.
	 */
	struct rf_slot last_slot;
	/*
	 * Is true if another daemon run (incarnation) with the same node ID has written the
	 * node's slot.
	 */
	bool has_later_incarnation;
	/*
	 * Is true if the node reports that in-flight writes did not complete after it closed a
	 * gate device.
	 */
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
 * Returns STOP_CLEAN_EXIT or STOP_ACKNOWLEDGED if a single read of the node's slot shows that
 * the given daemon run (incarnation) has stopped. Returns STOP_UNVERIFIED otherwise.
 */
enum node_stopped_method node_stopped_check_slot(const struct rf_slot *slot,
						 uint64_t incarnation, uint64_t order_seq);

#endif
