/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Declares the proofs that an unresponsive node, whose leases have expired, can no longer write
 * to a volume.
 *
 * Lease expiry is sufficient only if the node writes through a gate device, because its kernel
 * then enforces the lease. With a fence at the storage or with no fence, one of these proofs is
 * needed:
 * - A later leader has fenced all previous leaders at the storage.
 * - The node's daemon has restarted, and the new daemon has closed the volume.
 * - The leader history records that a watchdog has reset the host.
 */
#ifndef RF_TOOLS_CLI_FENCE_VOLUME_PROOF_H
#define RF_TOOLS_CLI_FENCE_VOLUME_PROOF_H

#include "tools/cli/disk/disk.h"

enum proof {
	PROOF_NONE = 0,
	PROOF_NOT_OPEN, /* The node did not have the volume open. */
	/*
	 * The gate device in the node's kernel stopped accepting writes when the lease expired.
	 */
	PROOF_DEADLINE,
	PROOF_NEXT_INCARNATION,
	PROOF_ABORTED, /* A later leader has fenced the node at the storage. */
	PROOF_RESET,   /* The node's watchdog has reset the host. */
	PROOF_COUNT,
};

struct proof_facts {
	uint32_t volume;
	/*
	 * Holds the last slot record written by the daemon run (incarnation) that is being
	 * fenced.
	 */
	struct rf_slot old_slot;
	/*
	 * Holds the node's slot as it is now on the quorum disks. A restarted daemon may have
	 * written it.
	 */
	struct rf_slot current_slot;
	/* Is true if `claimed_epoch` was read from a majority of the disks. */
	bool claims_known;
	/*
	 * Holds the highest epoch in which the node tried to become leader, or 0 if it never
	 * tried.
	 */
	uint64_t claimed_epoch;
	/* Holds the history entry of a later leader that fenced the node at the storage. The
	 * epoch of the entry is 0 if there is no such leader. */
	struct rf_history excluding_entry;
	/*
	 * Is true if `owner` is valid. `owner` is the slot of the leader in `excluding_entry`,
	 * and is valid only if that leader's daemon has not restarted since.
	 */
	bool owner_known;
	struct rf_slot owner;
	/*
	 * `id` identifies the fence, such as the NBD server, that the fenced node used.
	 * `owner_id` identifies the fence of the later leader. Both come from the nodes' Paxos
	 * ballot records.
	 */
	struct rf_fence_identity id, owner_id;
	bool was_reset;
};

/*
 * Returns the reason why the node can no longer write to the volume, or PROOF_NONE if the facts
 * in `f` prove nothing. This function performs no I/O.
 */
enum proof proof_evaluate(const struct proof_facts *f);
/*
 * Returns true if a node with this RF_FENCED_* kind can still write after it has closed the
 * volume, until another node takes the volume over at the storage.
 */
bool proof_needs_takeover(uint32_t kind);
/* Returns the name of a proof for JSON output, such as "aborted" or "none". */
const char *proof_name(enum proof p);

#endif
