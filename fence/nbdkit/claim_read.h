/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Determines the owner of an epoch from the quorum disks. Each call reads the disks again,
 * checks the records with claim.h and requires a majority. The NBD server does not trust a
 * daemon or a client for this information.
 */
#ifndef RF_FENCE_NBDKIT_CLAIM_READ_H
#define RF_FENCE_NBDKIT_CLAIM_READ_H

#include "served_area.h"
#include "epoch_lock.h"

enum rf_claim_result {
	RF_CLAIM_READ_OWNED = 0,
	RF_CLAIM_READ_SUPERSEDED,
	RF_CLAIM_READ_RELEASED,
	/*
	 * The quorum disks do not name the requester as the epoch's owner. Either another node
	 * or another run of the same daemon won the epoch, or the winner has not recorded its
	 * ownership yet.
	 */
	RF_CLAIM_READ_OTHER,
	RF_CLAIM_READ_UNREADABLE, /* A majority of the quorum disks could not be read. */
	/*
	 * The node owns the epoch, but its heartbeat record (slot) on the quorum disks does not
	 * show that it currently allows writes to the volume.
	 */
	RF_CLAIM_READ_CLOSED,
};

struct rf_claim_read {
	enum rf_claim_result result;
	/*
	 * The highest epoch whose election is complete, according to any readable quorum disk.
	 */
	uint64_t highest_decided;
	/*
	 * The highest epoch in any node's Paxos ballot record, whether or not a node has won
	 * that epoch.
	 */
	uint64_t highest_instance;
	/*
	 * The highest epoch that any disk's epoch sector records, and the owner of that epoch.
	 */
	struct rf_owner sector;
	uint32_t sector_state; /* The RF_EPOCH_* state of the newest epoch sector. */
	/* True if the quorum area may have been replaced by a new area. */
	bool may_have_migrated;
	/* The number of quorum disks that are needed for a majority. */
	unsigned majority;
	unsigned disks_read;
	/*
	 * The number of quorum disks on which all of the volume's election records (epoch
	 * sector and ballots) are valid.
	 */
	unsigned disks_intact;
};

/*
 * Checks on the quorum disks whether `o` currently owns its epoch of the volume, and stores the
 * result in `out`. `o` owns the epoch if all of these are true:
 * - At least one disk names `o` as the owner (OWNED).
 * - A majority of the disks is readable and shows no newer epoch (OWNED or OTHER).
 * - No disk shows a newer epoch (SUPERSEDED) or that the epoch was given up (RELEASED).
 * - If `need_open` is set, the owner's heartbeat record (slot) comes from the same daemon run
 *   and shows that writes to the volume are enabled. The newest copy of the slot among a
 *   majority of the disks is used.
 *
 * The call waits for a hung disk only while the other disks are inconclusive, and for at most 3
 * seconds.
 */
void rf_claim_read(struct rf_served_area *a, uint32_t volume, const struct rf_owner *o,
		   bool need_open, struct rf_claim_read *out);
/*
 * Reads the highest epochs of a volume from all disks that respond in time, without checking a
 * particular owner.
 */
void rf_claim_read_facts(struct rf_served_area *a, uint32_t volume, struct rf_claim_read *out);

#endif
