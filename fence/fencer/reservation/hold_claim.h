/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Keeps the exclusive claim of a disk in a loop device. Functions return -errno on failure. */
#ifndef RF_FENCE_FENCER_RESERVATION_HOLD_CLAIM_H
#define RF_FENCE_FENCER_RESERVATION_HOLD_CLAIM_H

#include "reservation.h"

/* Claim a disk. Return 0, -EBUSY if it has another owner, or -ENXIO if it is offline or gone.
 */
int rf_pr_claim_disk(const struct rf_pr_blockdev *disk, uint64_t key);
/*
 * Return 1, and store the key and the number of the loop device, if a disk is claimed. Return 0
 * if it is not. The disk may have been deleted since.
 */
int rf_pr_find_claim(const struct rf_pr_blockdev *disk, uint64_t *key, unsigned *loop);
/* End the claim of a disk, if it has one. Return 0 once the loop device has been detached. */
int rf_pr_unclaim_disk(const struct rf_pr_blockdev *disk);

#endif
