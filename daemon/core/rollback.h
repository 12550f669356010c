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
 * The highest counters seen in a volume's Paxos ballot records on one quorum disk. They never
 * decrease in normal operation, so lower values in a later read show that the disk was rolled
 * back to older contents.
 */
struct newest_ballots {
	uint64_t own_seq; /* Highest sequence number of this node's ballot. */
	/*
	 * Highest epoch in the other nodes' Paxos ballot records, and the sum of the records'
	 * sequence numbers.
	 */
	uint64_t instance, seq_sum;
	/*
	 * own_ns is the time at which this node first read the current own_seq. others_ns is
	 * the same for `instance` and seq_sum. Lower values prove a disk rollback only if their
	 * read was submitted after that time.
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
 * Check whether a volume's election records, as read from one quorum disk, are older than
 * records seen there before. Returns false if the disk was rolled back and must not count
 * towards a majority.
 */
bool rf_rollback_check_region(struct rf_core *c, struct volume *v, const struct disk_op *op,
			      const uint8_t *region);
void rf_rollback_on_peer_health(struct rf_core *c, uint32_t node, uint32_t health);
/*
 * Handle a rollback of the quorum disks to older contents. This node blocks its writes to all
 * volumes, stops running for leader, and notifies the other nodes.
 */
void rf_rollback_stop_leading(struct rf_core *c);

#endif
