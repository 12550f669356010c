/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Declares helpers that compute majorities of quorum disks and voters. */
#ifndef RF_DAEMON_CORE_QUORUM_H
#define RF_DAEMON_CORE_QUORUM_H

#include "core.h"

#define DISK_BIT(d) ((uint8_t)(1u << (d)))

enum rf_quorum_result { RF_QUORUM_FAILED = -1, RF_QUORUM_PENDING = 0, RF_QUORUM_REACHED = 1 };

/* Return the smallest number that is a majority of `n`. The result is never 0. */
static inline uint32_t rf_majority(uint32_t n)
{
	return RF_RULE(MAJORITY, true) ? n / 2 + 1 : 1;
}

uint32_t rf_count_disks(uint8_t disks);
bool rf_is_majority(const struct rf_core *c, uint8_t disks);
/*
 * Return whether an operation has succeeded on a majority of the disks, has failed, or is still
 * pending. `done` and `failed` are bitmaps of the disks. A disk that is set in both counts as a
 * success.
 */
enum rf_quorum_result rf_disk_quorum_result(const struct rf_core *c, uint8_t done,
					    uint8_t failed);
/* Return the largest value v such that a majority of the `n` values are at least v. */
uint64_t rf_majority_value(const uint64_t *values, uint32_t n);

#endif
