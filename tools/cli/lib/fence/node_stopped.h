/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Declares the logic that determines whether one instance (incarnation) of a node's daemon has
 * stopped. The logic evaluates reads of the node's heartbeat record (slot) and performs no I/O.
 *
 * The node's leases count as expired when its slot has been unchanged for (lease + hold)(1 +
 * drift) + grace (rule FENCE_EXPIRY). The hold time is the period after expiry in which writes
 * wait for a late lease renewal. If the slot records a maximum in-flight time above the grace
 * period, that time replaces the grace period (rule HELD).
 *
 * A node that takes over can wait less, because it writes a Paxos ballot that makes the old
 * leader's next renewal fail. This tool writes no ballot, so a paused leader could still renew
 * its lease during the hold time.
 *
 * The wait proves only that the leases have expired. An application may ignore leases, so
 * volume_proof.h determines for each volume whether writes have stopped.
 */
#ifndef RF_TOOLS_CLI_LIB_FENCE_NODE_STOPPED_H
#define RF_TOOLS_CLI_LIB_FENCE_NODE_STOPPED_H

#include "daemon/lib/format/codec.h"

enum node_stopped_method {
	STOP_UNVERIFIED = 0,
	STOP_CLEAN_EXIT, /* The slot is marked FREE, so the node left cleanly. */
	/* The node acknowledged the stop request, and all its gates are closed and drained. */
	STOP_ACKNOWLEDGED,
	/*
	 * The node has written no heartbeat to the quorum disks for so long that its leases
	 * have expired. Expiry alone does not prove that its writes have stopped.
	 */
	STOP_LEASE_EXPIRED,
};

struct node_stopped {
	/* Identifies the daemon run (incarnation) to which the stop request is addressed. */
	uint64_t incarnation;
	uint64_t order_seq;
	uint64_t expiry_ns;
	/*
	 * These fields measure how long the node has written no heartbeat. `seq` is the
	 * sequence number of its latest heartbeat on the quorum disks. `since_ns` is the
	 * CLOCK_BOOTTIME time at which that heartbeat was first seen.
	 */
	uint64_t seq, since_ns;
	/*
	 * Holds the newest slot record written by the daemon run (incarnation) that is being
	 * stopped.
	 */
	struct rf_slot last_slot;
	/*
	 * Is true if another daemon run (incarnation) with the same node ID has written a
	 * heartbeat to the quorum disks, for example after a restart.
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
 * Determines from a new read of the node's heartbeat record (slot) whether the node has
 * stopped. The read started at `begun_ns` and completed at `read_ns`. Returns how the node has
 * stopped, or STOP_UNVERIFIED if it may still be running.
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
