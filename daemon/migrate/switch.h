/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Migrates a running node from a frozen quorum area, in which no volume can be claimed any
 * more, to the new area. Each node writes only its own records, so no node waits for another. A
 * node writes its Paxos ballots and committed states first and its slot (heartbeat record)
 * last. A slot that a node wrote itself therefore proves that the new area holds all required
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
 * Returns true if the node's mailbox record on the quorum disks holds a stop request for this
 * run of its daemon (incarnation). A node must not escape such a request by migrating to a new
 * area (rule ORDER).
 */
bool rf_has_stop_request(struct rf_store *s, uint32_t node, uint64_t incarnation);

/*
 * Migrates this node from the quorum area `from` to the area `to`, and converts its saved
 * protocol state `checkpoint` to the new area. The checkpoint must not be in use, and must have
 * space for the volumes of `to`. Returns NULL or an error message. After an error, the daemon
 * cannot resume from the checkpoint in either area.
 */
const char *rf_switch_area(struct rf_store *from, struct rf_store *to, uint32_t node,
			   struct rf_core_checkpoint *checkpoint, uint64_t now_ns);

#endif
