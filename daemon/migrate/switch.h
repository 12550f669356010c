/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * An incarnation crosses from a sealed area to its successor. It writes only records of its
 * own: ballots and states first, its slot last. So nobody waits for anybody, and a slot that is
 * no copy proves that the successor has all that counts (rule FOUNDED).
 */
#ifndef RF_CHANGE_CROSS_H
#define RF_CHANGE_CROSS_H

#include "daemon/lib/area/migrate_read.h"
#include "daemon/core/checkpoint.h"

/* Reads on these disks all that a crossing would. */
bool rf_cross_readable(struct rf_store *from, uint32_t disks, const uint8_t *successor);

/* Rule ORDER: nobody gets away from one by a change. */
bool rf_told_to_stop(struct rf_store *s, uint32_t node, uint64_t incarnation);

/* life: at rest, of `from`, with room for the volumes of `to`; afterwards of `to`. NULL; or why
 * not, and then it cannot go on anywhere. */
const char *rf_cross(struct rf_store *from, struct rf_store *to, uint32_t node,
		     struct rf_life *life, uint64_t now_ns);

#endif
