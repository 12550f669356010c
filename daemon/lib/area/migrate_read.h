/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reads and copies the data that a new quorum area inherits from the old one during `ringfence
 * change`: epochs, committed states and leases.
 *
 * The old area is frozen by marking a Paxos ballot record in each volume's claim region. Data
 * read after the freeze is final (rule AREA_FROZEN). The reason is that a claim, lease renewal
 * or commit takes effect only after its node has read the claim region on a majority of the
 * disks, and a frozen ballot makes that read fail.
 */
#ifndef RF_DAEMON_LIB_AREA_MIGRATE_READ_H
#define RF_DAEMON_LIB_AREA_MIGRATE_READ_H

#include "store.h"
#include "newest_state.h"
#include "records.h"

/*
 * Reads the newest valid copy of any record except a superblock. `decoded` is zeroed if there
 * is no valid copy. Returns the mask of disks that have a valid copy.
 */
uint32_t rf_store_get(struct rf_store *s, struct rf_record_id at,
		      union rf_decoded_record *decoded);
/*
 * Writes a record to the disks in the mask `disks`. Returns the mask of disks that were
 * written.
 */
uint32_t rf_store_put(struct rf_store *s, uint32_t disks, struct rf_record_id at,
		      const void *decoded);
/*
 * Writes a committed state to the state record `at`, which may belong to any node. The state
 * keeps its epoch and version. Returns the mask of disks that were written.
 */
uint32_t rf_store_put_state(struct rf_store *s, uint32_t disks, struct rf_record_id at,
			    const struct rf_newest_state *state);

/*
 * Returns the mask of old quorum disks on which one node has frozen its ballot records of all
 * volumes, which blocks further claims, for the migration to `new_area_id`. Returns 0 if no
 * node has done so on a majority of the disks.
 */
uint32_t rf_migrate_frozen_disks(struct rf_store *from, const uint8_t *new_area_id);

/* The data that one volume inherits from the old area. */
struct rf_migrated_state {
	uint64_t epoch; /* The highest epoch that may have been decided. */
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
 * Determines which nodes may still hold a lease in the old quorum area, and for how long. If a
 * node's slot is unreadable on a majority of the disks, the node is assumed to be able to write
 * to a volume (its gate counts as open).
 */
void rf_migrate_read_leases(struct rf_store *from, uint32_t disks, struct rf_old_leases *out);

/*
 * Returns a Paxos ballot record for epoch `epoch` + 1 that proposes no leader. In the new area,
 * this ballot prevents `epoch` from being claimed again, but lets the leader of `epoch`
 * continue.
 */
struct rf_ballot rf_migrate_make_ballot(uint64_t epoch, uint32_t node, uint64_t seq);
/*
 * Prepares a node's slot for the new quorum area. Clears the fields that are meaningful only in
 * the old area, such as prevotes and the node's acknowledgement of the change.
 */
void rf_migrate_convert_slot(struct rf_slot *slot, const struct rf_super *to);

/*
 * Writes all records of the new area `to`, except superblocks and volume descriptors, from the
 * current contents of `from`. Returns NULL or an error message.
 */
const char *rf_migrate_copy_area(struct rf_store *from, struct rf_store *to);

#endif
