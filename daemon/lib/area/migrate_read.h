/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reads and copies the data that a new quorum area inherits from the old one during `ringfence
 * change`: epochs, committed states and leases.
 *
 * The old area is first frozen, so that this data can no longer change (rule AREA_FROZEN). To
 * freeze it, a node marks its Paxos ballot record in each volume's election records (the claim
 * region). Every election, lease renewal and state commit must read the claim region from a
 * majority of the disks, and fails if it finds a marked record.
 */
#ifndef RF_DAEMON_LIB_AREA_MIGRATE_READ_H
#define RF_DAEMON_LIB_AREA_MIGRATE_READ_H

#include "copies.h"
#include "newest_state.h"

/*
 * Writes a record to the disks in the mask `disks`. Returns the mask of disks that were
 * written.
 */
uint32_t rf_store_put(struct rf_store *s, uint32_t disks, struct rf_record_id at,
		      const void *decoded);
/* Encodes a copy of a committed state as the record `r`. `raw` holds r->capacity_bytes zeros.
 */
void rf_migrate_encode_state(void *raw, const struct rf_area_id *id, const struct record *r,
			     const struct rf_newest_state *state);
/*
 * Writes a copy of a committed state, with its epoch and version unchanged, to the state record
 * `at`. That record may belong to a node other than the one that committed the state. Returns
 * the mask of disks that were written.
 */
uint32_t rf_store_put_state(struct rf_store *s, uint32_t disks, struct rf_record_id at,
			    const struct rf_newest_state *state);

/*
 * Returns the mask of disks on which the old quorum area is frozen (closed to elections) for
 * the move to the area `new_area_id`. A disk counts if one node has marked its ballot records
 * of all volumes on it. Returns 0 unless the same node has marked a majority of the disks.
 */
uint32_t rf_migrate_frozen_disks(struct rf_store *from, const uint8_t *new_area_id);

/*
 * The highest epoch and the newest committed application state of one volume, which `ringfence
 * change` carries over from the old quorum area to the new one.
 */
struct rf_migrated_state {
	uint64_t epoch; /* The highest epoch that a node may have won in the old area. */
	/* Equals `epoch` for a host lease under which no lock is held, and is 0 otherwise. */
	uint64_t idle_epoch;
	struct rf_newest_state state;
};

/*
 * Reads the highest epoch and the newest committed state of a volume. Returns false unless a
 * majority of the disks can be read completely. The caller must free out->state.payload in
 * either case.
 */
bool rf_migrate_read_volume(struct rf_store *from, uint32_t disks, const uint8_t *new_area_id,
			    uint32_t volume, struct rf_migrated_state *out);
/*
 * Determines which nodes may still hold a lease in the old quorum area, and for how long. A
 * node is assumed to hold a lease and to be writing unless its heartbeat record (slot) is
 * readable on a majority of the disks and shows otherwise.
 */
void rf_migrate_read_leases(struct rf_store *from, uint32_t disks, struct rf_old_leases *out);

/*
 * Returns the Paxos ballot record that carries `epoch` over to a new quorum area. The record
 * shows an election for `epoch` + 1 that has started but has no candidate. No node can then win
 * `epoch` a second time, and the current leader of `epoch` stays leader. The record replaces
 * `old`, and keeps the identity of its fence.
 */
struct rf_ballot rf_migrate_make_ballot(uint64_t epoch, uint32_t node, struct rf_ballot old);
/*
 * Prepares a node's heartbeat record (slot) for the new quorum area. Clears the fields that
 * apply only to the old area, such as the node's support for election candidates and its answer
 * to the `ringfence change` request.
 */
void rf_migrate_convert_slot(struct rf_slot *slot, const struct rf_super *to);

#endif
