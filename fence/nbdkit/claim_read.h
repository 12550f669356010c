/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What the disks say about an epoch: read afresh, judged by claim.h, counted
 * by majority. The target trusts no daemon and no client in this.
 */
#ifndef RF_FENCE_NBDKIT_CLAIM_READ_H
#define RF_FENCE_NBDKIT_CLAIM_READ_H

#include "served_area.h"
#include "epoch_lock.h"

enum rf_claim_result {
	RF_CLAIM_READ_OWNED = 0,
	RF_CLAIM_READ_SUPERSEDED,
	RF_CLAIM_READ_RELEASED,
	RF_CLAIM_READ_OTHER,      /* decided for another, or not (yet) published */
	RF_CLAIM_READ_UNREADABLE, /* no majority could be read */
	RF_CLAIM_READ_CLOSED,     /* owned, but its slot does not say that its gate is open */
};

struct rf_claim_read {
	enum rf_claim_result result;
	uint64_t highest_decided;  /* over all disks that could be read */
	uint64_t highest_instance; /* of any ballot, decided or not */
	struct rf_owner sector;    /* the highest epoch sector */
	uint32_t sector_state;     /* RF_EPOCH_* of it */
	bool may_have_migrated;    /* the area may have a successor */
	unsigned majority;         /* of the area that was read */
	unsigned disks_read;
	unsigned disks_intact; /* of these, with every record of the region readable */
};

/*
 * Does o own its epoch of this volume, on disk, now?
 * One disk: OWNED there. Several: OWNED on one, and OWNED or OTHER on a
 * majority, SUPERSEDED and RELEASED on none. With need_open the owner's slot
 * (newest by sequence among a majority) must also show this incarnation, with
 * the gate of this volume open.
 * A disk that hangs is waited for only as long as the others cannot decide, and 3 s.
 */
void rf_claim_read(struct rf_served_area *a, uint32_t volume, const struct rf_owner *o,
		   bool need_open, struct rf_claim_read *out);
/* The facts alone, for nobody's epoch; from all disks that answer in time. */
void rf_claim_read_facts(struct rf_served_area *a, uint32_t volume, struct rf_claim_read *out);

#endif
