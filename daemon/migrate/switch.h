/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Migrates one incarnation from a frozen quorum area to the new area. The node writes only its
 * own records, so no node waits for another. It writes its ballots and states first and its
 * slot last. A slot that is not a copy therefore proves that the new area holds all required
 * state (rule AREA_POPULATED).
 */
#ifndef RF_DAEMON_MIGRATE_SWITCH_H
#define RF_DAEMON_MIGRATE_SWITCH_H

#include "daemon/lib/area/migrate_read.h"
#include "daemon/core/checkpoint.h"

/*
 * Returns true if everything that a migration needs from the old area can be read on the disks
 * in the mask `disks`.
 */
bool rf_switch_can_read_old_area(struct rf_store *from, uint32_t disks,
				 const uint8_t *new_area_id);

/*
 * Returns true if a node's mailbox holds a stop request for this incarnation. A migration must
 * not let a node escape such a request (rule ORDER).
 */
bool rf_has_stop_request(struct rf_store *s, uint32_t node, uint64_t incarnation);

/*
 * Migrates this node from the area `from` to the area `to`, and converts `checkpoint` to the
 * new area. The checkpoint must not be in use, and must have space for the volumes of `to`.
 * Returns NULL or an error message. After an error, the incarnation cannot resume in either
 * area.
 */
const char *rf_switch_area(struct rf_store *from, struct rf_store *to, uint32_t node,
			   struct rf_core_checkpoint *checkpoint, uint64_t now_ns);

#endif
