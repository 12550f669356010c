/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A node is silent, and its leases have run out. What shows, for one volume, that its
 * application cannot write any more?
 *
 * Time binds who obeys the lease: a gate in that host's kernel does, an application with
 * a fence at the storage, or with none, does not. There it takes a later leader who shut
 * out everybody before it at the storage, the next incarnation of the node, which
 * shuts what the former left open before it says so, or the record of a watchdog
 * that has reset the host.
 */
#ifndef RF_TOOLS_CLI_FENCE_VOLUME_PROOF_H
#define RF_TOOLS_CLI_FENCE_VOLUME_PROOF_H

#include "tools/cli/disk/disk.h"

enum proof {
	PROOF_NONE = 0,
	PROOF_NOT_OPEN, /* it had nothing open there */
	PROOF_DEADLINE, /* the gate in its kernel shut by itself */
	PROOF_NEXT_INCARNATION,
	PROOF_ABORTED, /* shut out at the storage, by a later leader */
	PROOF_RESET,   /* by its watchdog */
	PROOF_COUNT,
};

struct proof_facts {
	uint32_t volume;
	struct rf_slot old_slot;     /* the last word of the incarnation in question */
	struct rf_slot current_slot; /* the slot today, maybe of another incarnation */
	bool claims_known;           /* claimed is what a majority of disks says */
	uint64_t claimed_epoch;      /* newest epoch that the node ran for, 0 = none ever */
	struct rf_history
		excluding_entry; /* a later one whose leader shut others out; epoch 0: none */
	bool owner_known;        /* owner is the slot of that leader, in that incarnation */
	struct rf_slot owner;
	struct rf_fence_identity id,
		owner_id; /* from the ballots of the node and of that leader */
	bool was_reset;
};

/* Pure. */
enum proof proof_evaluate(const struct proof_facts *f);
/* Return true if a node with this RF_FENCED_* kind can still write after it has closed the
 * volume, until another node takes the volume over at the storage. */
bool proof_needs_takeover(uint32_t kind);
/* "aborted" and so on; "none". */
const char *proof_name(enum proof p);

#endif
