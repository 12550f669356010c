/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Declares the logic that decides whether an unresponsive node can still write to a volume
 * after its leases have expired. If the node writes through a gate device, it cannot, because
 * its kernel enforces the lease. With a fence at the storage or with no fence, one of these
 * proofs is needed:
 * - A later leader has fenced all previous leaders at the storage.
 * - The node's daemon has restarted, and the new daemon has closed the volume.
 * - The leader history records that a watchdog has reset the host.
 */
#ifndef RF_TOOLS_CLI_LIB_FENCE_VOLUME_PROOF_H
#define RF_TOOLS_CLI_LIB_FENCE_VOLUME_PROOF_H

#include "tools/cli/lib/disk/disk.h"

enum proof {
	PROOF_NONE = 0,
	/*
	 * The node cannot write to the volume, because its last heartbeat shows its fence as
	 * closed or because it never tried to become the volume's leader.
	 */
	PROOF_NOT_OPEN,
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
	 * `owner` holds the heartbeat record of the new leader, which took the volume over from
	 * the node being stopped and fenced it at the storage. `owner_known` is true if `owner`
	 * is valid. It is false if the new leader's daemon has restarted since the takeover.
	 */
	bool owner_known;
	struct rf_slot owner;
	/*
	 * These fields identify the fence, such as a particular NBD server, that each of two
	 * nodes used. `id` belongs to the node being fenced, and `owner_id` to the later
	 * leader. Both come from the nodes' Paxos ballot records.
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
 * Returns true if the fence type `kind` (RF_FENCED_*) lets a node keep writing after it has
 * closed the volume. With such a fence, the storage accepts the node's writes until another
 * node takes over.
 */
bool proof_needs_takeover(uint32_t kind);
/*
 * Returns the JSON name of `p`, the kind of proof that a fenced node can no longer write to a
 * volume. Examples are "aborted" and "none".
 */
const char *proof_name(enum proof p);

#endif
