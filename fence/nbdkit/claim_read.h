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
	 * The epoch was decided for another owner, or its epoch sector has not been written
	 * yet.
	 */
	RF_CLAIM_READ_OTHER,
	RF_CLAIM_READ_UNREADABLE, /* A majority of the quorum disks could not be read. */
	/* The node owns the epoch, but its slot does not show an open gate. */
	RF_CLAIM_READ_CLOSED,
};

struct rf_claim_read {
	enum rf_claim_result result;
	/* The highest epoch that any readable disk proves to be decided. */
	uint64_t highest_decided;
	/* The highest epoch in any ballot, whether it was decided or not. */
	uint64_t highest_instance;
	/* The epoch and owner in the epoch sector that has the highest epoch. */
	struct rf_owner sector;
	uint32_t sector_state; /* The RF_EPOCH_* state of the newest epoch sector. */
	/* True if the quorum area may have been replaced by a new area. */
	bool may_have_migrated;
	/* The number of disks that form a majority in the area that was read. */
	unsigned majority;
	unsigned disks_read;
	/* The number of disks on which every record of the claim region is valid. */
	unsigned disks_intact;
};

/*
 * Checks on disk whether `o` currently owns its epoch of the volume, and stores the result in
 * `out`. The epoch is owned if at least one disk reports OWNED, a majority reports OWNED or
 * OTHER, and no disk reports SUPERSEDED or RELEASED.
 *
 * With `need_open`, the owner's slot (the copy with the highest sequence among a majority) must
 * also show this incarnation with an open gate for the volume.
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
