/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Declares the state and operations of this node's Disk Paxos ballot for a volume. */
#ifndef RF_DAEMON_CORE_BALLOT_H
#define RF_DAEMON_CORE_BALLOT_H

#include "core.h"

struct disk_op;
struct volume;

enum ballot_phase { PHASE_NONE = 0, PHASE_ONE, PHASE_TWO };

struct ballot_step {
	enum ballot_phase phase;
	uint64_t id;     /* Version of the ballot record that the current Paxos phase writes. */
	uint64_t number; /* Paxos ballot number of the current attempt to claim the epoch. */
	/*
	 * Bitmaps of the quorum disks on which the current Paxos phase has succeeded or failed.
	 */
	uint8_t done, failed;
	/*
	 * The ballot with the most recent proposal (highest `bal`) that Paxos phase 1 has read.
	 * Phase 2 must propose the same node as the owner of the epoch.
	 */
	struct rf_ballot best;
	/* Highest ballot number that another node has started for this epoch. */
	uint64_t highest_mbal;
	uint64_t began_ns;
};

struct ballot {
	struct rf_ballot record;
	/*
	 * This node's Paxos ballot record is lost, because fewer than a majority of the disks
	 * have a readable copy (rule PROMISE_LOST).
	 */
	bool is_lost;
	struct ballot_step step;
	/* Bitmap of the quorum disks on which the ballot of Paxos phase 2 is durable. */
	uint8_t phase2_disks;
};

/*
 * Increment the sequence number of the ballot record and encode it. The next rf_push() writes
 * it.
 */
void rf_ballot_update(struct rf_core *c, struct volume *v);
/*
 * Record in this node's Paxos ballot that `fence` has granted the node write access for its
 * epoch.
 */
void rf_ballot_declare_open(struct volume *v, struct rf_fence_identity fence);
/* Set the numbers of the devices, which the next write of the ballot publishes. */
void rf_ballot_declare_numbers(struct volume *v, const struct rf_device_numbers *numbers);
/*
 * Restore this node's Paxos promises from an on-disk copy of its ballot. Returns false if the
 * copy is unreadable.
 */
bool rf_ballot_recover(struct rf_core *c, struct volume *v, const uint8_t *record);
void rf_ballot_begin_incarnation(struct rf_core *c, struct volume *v, bool is_lost);
void rf_ballot_replace_lost(struct rf_core *c, struct volume *v, uint64_t instance);
void rf_ballot_restore(struct volume *v, const struct rf_checkpoint_ballot *saved);

void rf_ballot_begin(struct rf_core *c, struct volume *v);
void rf_ballot_on_written(struct rf_core *c, struct volume *v, const struct disk_op *op,
			  const uint8_t *region);
void rf_ballot_abort(struct volume *v);
void rf_ballot_discard_disk(struct volume *v, uint32_t disk);
void rf_ballot_advance(struct rf_core *c, struct volume *v);

#endif
