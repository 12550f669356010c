/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Migrates a running node to a new quorum area. The old area is already frozen, so no node can
 * win an election there.
 *
 * Each node writes only its own records, so no node waits for another. A node writes its Paxos
 * ballots and committed states first, and its heartbeat record (slot) last. Once a node has
 * written its slot, the new area is therefore known to hold all required state (rule
 * AREA_POPULATED).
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
 * Returns true if the quorum disks hold a request for this run of the node's daemon
 * (incarnation) to stop, such as one from `ringfence fence`. The node must then not migrate,
 * because it would keep running in the new area despite the request (rule ORDER).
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
