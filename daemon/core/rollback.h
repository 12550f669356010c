/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Declares the detection of quorum disks that were rolled back to an older state. */
#ifndef RF_DAEMON_CORE_ROLLBACK_H
#define RF_DAEMON_CORE_ROLLBACK_H

#include "core.h"

struct disk_op;
struct volume;

struct rollback {
	/*
	 * Bitmap of the quorum disks that return older records than this node has seen on them
	 * since it joined.
	 */
	uint8_t disks;
	/* A majority of the disks was rolled back, so this node must not lead or vote. */
	bool is_fatal;
};

/*
 * Summarizes the newest ballots of a volume that were read from one disk, to detect a later
 * rollback.
 */
struct newest_ballots {
	uint64_t own_seq; /* Highest sequence number of this node's ballot. */
	/*
	 * Highest epoch in the other nodes' Paxos ballot records, and the sum of the records'
	 * sequence numbers.
	 */
	uint64_t instance, seq_sum;
	/*
	 * Times at which this node first saw the values above, for its own ballot and for the
	 * other nodes' ballots. Only a read that was submitted later can prove a rollback.
	 */
	uint64_t own_ns, others_ns;
};

struct volume_rollback {
	struct newest_ballots newest[RF_DISKS_MAX];
	/* Highest epoch for which this node has seen a Paxos proposal (phase 2). */
	uint64_t voted;
};

bool rf_rollback_is_disk_usable(const struct rf_core *c, uint32_t disk);
void rf_rollback_check_slot(struct rf_core *c, const struct disk_op *op, const uint8_t *record);
/*
 * Check a claim region for signs of a rollback. Returns false if its disk was rolled back and
 * must not count.
 */
bool rf_rollback_check_region(struct rf_core *c, struct volume *v, const struct disk_op *op,
			      const uint8_t *region);
void rf_rollback_on_peer_health(struct rf_core *c, uint32_t node, uint32_t health);
/* Close all gates, stop claiming epochs, and notify the other nodes of the rollback. */
void rf_rollback_stop_leading(struct rf_core *c);

#endif
