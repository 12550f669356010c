/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Majorities of disks and voters. */
#ifndef RF_DAEMON_CORE_QUORUM_H
#define RF_DAEMON_CORE_QUORUM_H

#include "core.h"

#define DISK_BIT(d) ((uint8_t)(1u << (d)))

enum rf_quorum_result { RF_QUORUM_FAILED = -1, RF_QUORUM_PENDING = 0, RF_QUORUM_REACHED = 1 };

/* Return the size of a majority of `n`, which is never 0. */
static inline uint32_t rf_majority(uint32_t n)
{
	return RF_RULE(MAJORITY, true) ? n / 2 + 1 : 1;
}

uint32_t rf_count_disks(uint8_t disks);
bool rf_is_majority(const struct rf_core *c, uint8_t disks);
/* Return whether a majority is reached, impossible or undecided. `done` overrides `failed`. */
enum rf_quorum_result rf_disk_quorum_result(const struct rf_core *c, uint8_t done,
					    uint8_t failed);
/* Return the largest value that a majority of the `n` values reaches. */
uint64_t rf_majority_value(const uint64_t *values, uint32_t n);

#endif
