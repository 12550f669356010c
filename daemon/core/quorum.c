/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Implements the majority calculations for operations on the quorum disks. */
#include "state.h"

uint32_t rf_count_disks(uint8_t disks)
{
	return rf_bitmap_count(&disks, 8);
}

uint64_t rf_majority_value(const uint64_t *values, uint32_t n)
{
	uint64_t best = 0;

	for (uint32_t d = 0; d < n; d++) {
		uint32_t reached = 0;

		for (uint32_t k = 0; k < n; k++)
			reached += values[k] >= values[d];
		if (values[d] > best && reached >= rf_majority(n))
			best = values[d];
	}
	return best;
}

bool rf_is_majority(const struct rf_core *c, uint8_t disks)
{
	rf_assert(disks >> c->disks == 0);
	return rf_count_disks(disks) >= rf_majority(c->disks);
}

enum rf_quorum_result rf_disk_quorum_result(const struct rf_core *c, uint8_t done,
					    uint8_t failed)
{
	uint32_t lost = rf_count_disks(failed & (uint8_t)~done);

	rf_assert((done | failed) >> c->disks == 0);
	if (rf_is_majority(c, done))
		return RF_QUORUM_REACHED;
	return lost + rf_majority(c->disks) > c->disks ? RF_QUORUM_FAILED : RF_QUORUM_PENDING;
}
