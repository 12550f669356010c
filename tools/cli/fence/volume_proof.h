/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Declares the proofs that an unresponsive node, whose leases have expired, can no longer write
 * to a volume.
 *
 * Lease expiry is sufficient only with a gate in the node's kernel, which enforces the lease.
 * With a fence at the storage or with no fence, one of these proofs is needed:
 * - A later leader has fenced all previous leaders at the storage.
 * - A later incarnation of the node has closed the volume.
 * - The history records that a watchdog has reset the host.
 */
#ifndef RF_TOOLS_CLI_FENCE_VOLUME_PROOF_H
#define RF_TOOLS_CLI_FENCE_VOLUME_PROOF_H

#include "tools/cli/disk/disk.h"

enum proof {
	PROOF_NONE = 0,
	PROOF_NOT_OPEN, /* The node did not have the volume open. */
	PROOF_DEADLINE, /* The gate in the node's kernel closed at the lease deadline. */
	PROOF_NEXT_INCARNATION,
	PROOF_ABORTED, /* A later leader has fenced the node at the storage. */
	PROOF_RESET,   /* The node's watchdog has reset the host. */
	PROOF_COUNT,
};

struct proof_facts {
	uint32_t volume;
	/* Holds the last slot record of the incarnation that is being fenced. */
	struct rf_slot old_slot;
	/* Holds the current slot record, which may belong to a later incarnation. */
	struct rf_slot current_slot;
	/* Is true if `claimed_epoch` was read from a majority of the disks. */
	bool claims_known;
	/* Holds the highest epoch that the node campaigned for, or 0 if it never campaigned. */
	uint64_t claimed_epoch;
	/* Holds the history entry of a later leader that fenced the node at the storage. The
	 * epoch of the entry is 0 if there is no such leader. */
	struct rf_history excluding_entry;
	/* Is true if `owner` holds the slot of the same incarnation of that later leader. */
	bool owner_known;
	struct rf_slot owner;
	/* Hold the fence identities from the ballots of the node and of the later leader. */
	struct rf_fence_identity id, owner_id;
	bool was_reset;
};

/* Returns the proof that the facts support, or PROOF_NONE. This function performs no I/O. */
enum proof proof_evaluate(const struct proof_facts *f);
/*
 * Returns true if a node with this RF_FENCED_* kind can still write after it has closed the
 * volume, until another node takes the volume over at the storage.
 */
bool proof_needs_takeover(uint32_t kind);
/* Returns the name of a proof for JSON output, such as "aborted" or "none". */
const char *proof_name(enum proof p);

#endif
