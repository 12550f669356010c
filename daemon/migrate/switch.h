/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * An incarnation crosses from a sealed area to its successor. It writes only records of its
 * own: ballots and states first, its slot last. So nobody waits for anybody, and a slot that is
 * no copy proves that the successor has all that counts (rule AREA_POPULATED).
 */
#ifndef RF_DAEMON_MIGRATE_SWITCH_H
#define RF_DAEMON_MIGRATE_SWITCH_H

#include "daemon/lib/area/migrate_read.h"
#include "daemon/core/checkpoint.h"

/* Reads on these disks all that a crossing would. */
bool rf_switch_can_read_old_area(struct rf_store *from, uint32_t disks,
				 const uint8_t *new_area_id);

/* Rule ORDER: nobody gets away from one by a change. */
bool rf_has_stop_request(struct rf_store *s, uint32_t node, uint64_t incarnation);

/* life: at rest, of `from`, with room for the volumes of `to`; afterwards of `to`. NULL; or why
 * not, and then it cannot go on anywhere. */
const char *rf_switch_area(struct rf_store *from, struct rf_store *to, uint32_t node,
			   struct rf_core_checkpoint *checkpoint, uint64_t now_ns);

#endif
