/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reads and copies the data that a new quorum area inherits: epochs, committed states and
 * leases.
 *
 * Data read from disks that were already frozen is final (rule AREA_FROZEN). A claim, renewal
 * or commit takes effect only after its node has read an intact claim region on a majority of
 * the disks, and a frozen ballot makes that read fail.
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
 * Writes a committed state to the state half `at`, which may belong to any node. The state
 * keeps its epoch and version. Returns the mask of disks that were written.
 */
uint32_t rf_store_put_state(struct rf_store *s, uint32_t disks, struct rf_record_id at,
			    const struct rf_newest_state *state);

/*
 * Returns the mask of disks on which a single node has frozen every volume for the given new
 * area. Returns 0 if no node has done so on a majority of the disks.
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
 * Determines which nodes may hold a lease in the old area, and for how long. A node whose slot
 * is unreadable on a majority of the disks is assumed to have an open gate.
 */
void rf_migrate_read_leases(struct rf_store *from, uint32_t disks, struct rf_old_leases *out);

/*
 * Returns a ballot that starts a claim for the epoch after `epoch` but has no value. Such a
 * ballot records that `epoch` is taken, without superseding that epoch's leader.
 */
struct rf_ballot rf_migrate_make_ballot(uint64_t epoch, uint32_t node, uint64_t seq);
/*
 * Clears the slot fields that are meaningful only in the old area, such as prevotes and the
 * answer to the change.
 */
void rf_migrate_convert_slot(struct rf_slot *slot, const struct rf_super *to);

/*
 * Writes all records of the new area `to`, except superblocks and volume descriptors, from the
 * current contents of `from`. Returns NULL or an error message.
 */
const char *rf_migrate_copy_area(struct rf_store *from, struct rf_store *to);

#endif
