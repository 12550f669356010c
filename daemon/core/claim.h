/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Declares the state that this node has learned from a volume's claim region (its epoch sector
 * and ballots).
 */
#ifndef RF_DAEMON_CORE_CLAIM_H
#define RF_DAEMON_CORE_CLAIM_H

#include "core.h"

struct disk_op;
struct volume;

struct claim {
	uint64_t epoch; /* Highest epoch that is known to be decided. */
	uint32_t owner; /* ID of the node that owns the epoch; 0 = unknown. */
	uint64_t owner_incarnation;
	uint32_t state;      /* State of the epoch (RF_EPOCH_*). */
	uint32_t last_cause; /* Why the previous leadership ended (RF_CAUSE_*); 0 = unknown. */
	uint64_t instance;   /* Highest Paxos instance (epoch) in any ballot. */
	/*
	 * Highest decided epoch that the quorum disks have shown. It is below `epoch` while
	 * only an unwritten ballot of this node implies that epoch.
	 */
	uint64_t proven_epoch;
	/*
	 * Highest epoch that this host has seen, either at the fence or in an earlier daemon
	 * run. If the quorum disks show a lower epoch, they were rolled back.
	 */
	uint64_t floor;
	/*
	 * Number of quorum disk reads that returned an epoch below `floor`, the highest epoch
	 * that this host has seen. Two such reads confirm a rollback.
	 */
	uint8_t stale_reads;
	/*
	 * Bitmap of the quorum disks on which one of the volume's election records (the epoch
	 * sector or a ballot) is unreadable.
	 */
	uint8_t unreadable;
	/* Bitmap of the disks whose epoch sector was readable at the last read. */
	uint8_t sector_readable;
	/* Time at which a read of the claim region was requested; 0 = no read is pending. */
	uint64_t read_since_ns;
	uint8_t read_done; /* Bitmap of the disks that have completed the pending read. */
};

void rf_claim_init(const struct rf_core *c, struct volume *v);
/*
 * Process the volume's epoch record and Paxos ballots (`region`) as read from one disk.
 * `region` is NULL if the read failed. `epoch` is the epoch that this node holds, or 0. The
 * result states whether this node still owns that epoch.
 */
enum rf_claim_verdict rf_claim_evaluate(struct rf_core *c, struct volume *v,
					const struct disk_op *op, const uint8_t *region,
					uint64_t epoch);
void rf_claim_learn_decided(struct rf_core *c, struct volume *v, uint64_t epoch, uint32_t owner,
			    uint64_t incarnation);
/*
 * Update the highest decided epoch from this node's own Paxos ballot. A ballot for epoch N
 * implies that epoch N - 1 is decided (rule BALLOT_BEYOND).
 */
void rf_claim_learn_own_ballot(struct rf_core *c, struct volume *v);
void rf_claim_on_released(struct volume *v);
/* Record that this node has finished giving up its leadership of the volume. */
void rf_claim_on_closed(struct volume *v);
/*
 * Record that the fence has seen `epoch`. The quorum disks count as rolled back if they show a
 * lower epoch (rule FLOOR).
 */
void rf_claim_raise_floor(struct rf_core *c, struct volume *v, uint64_t epoch);

void rf_claim_request_read(struct rf_core *c, struct volume *v);
/*
 * Read the volume's epoch and ballots again after this node has joined the cluster, because the
 * results of earlier reads may be outdated.
 */
void rf_claim_on_joined(struct rf_core *c, struct volume *v);
void rf_claim_on_read(struct rf_core *c, struct volume *v, const struct disk_op *op,
		      const uint8_t *region);
void rf_claim_discard_disk(struct volume *v, uint32_t disk);
void rf_claim_advance(struct rf_core *c, struct volume *v);

bool rf_claim_is_readable(const struct rf_core *c, const struct volume *v);
bool rf_claim_knows_epoch(const struct volume *v, uint64_t epoch);

#endif
