/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What an area leaves to its successor: epochs, committed states, leases. Read on disks that
 * were seen sealed before, it is all that will ever count there (rule AREA_FROZEN): whatever
 * counts was followed by a whole claim region on a majority of disks.
 */
#ifndef RF_DAEMON_LIB_AREA_MIGRATE_READ_H
#define RF_DAEMON_LIB_AREA_MIGRATE_READ_H

#include "store.h"
#include "newest_state.h"
#include "records.h"

/* ---- single records; the result is the set of disks on which it worked ---- */

/* The newest readable copy; zeros if there is none. No superblock. */
uint32_t rf_store_get(struct rf_store *s, struct rf_record_id at,
		      union rf_decoded_record *decoded);
uint32_t rf_store_put(struct rf_store *s, uint32_t disks, struct rf_record_id at,
		      const void *decoded);
/* Under its own epoch and version, whoever's half it is. */
uint32_t rf_store_put_state(struct rf_store *s, uint32_t disks, struct rf_record_id at,
			    const struct rf_newest_state *state);

/* ---- reading ---- */

/* The disks on which one node has sealed every volume for this successor; 0: no majority. */
uint32_t rf_migrate_frozen_disks(struct rf_store *from, const uint8_t *new_area_id);

struct rf_migrated_state { /* of a volume */
	uint64_t epoch;    /* the highest that may have been decided */
	struct rf_newest_state state;
};

/* False: it cannot be read whole on a majority. Free state.payload in any case. */
bool rf_migrate_read_volume(struct rf_store *from, uint32_t disks, const uint8_t *new_area_id,
			    uint32_t volume, struct rf_migrated_state *out);
/* Whose slot cannot be read on a majority may have had a gate open. */
void rf_migrate_read_leases(struct rf_store *from, uint32_t disks, struct rf_old_leases *out);

/* ---- writing (migrate_copy.c) ---- */

/* An attempt at the next epoch: it says that `epoch` is taken, and does not supersede it. */
struct rf_ballot rf_migrate_make_ballot(uint64_t epoch, uint32_t node, uint64_t seq);
/* Without what only made sense in the predecessor. */
void rf_migrate_convert_slot(struct rf_slot *slot, const struct rf_super *to);

/* Writes all records of `to` but superblocks and descriptors, from `from` as it is now. NULL,
 * or what kept it from that. */
const char *rf_migrate_copy_area(struct rf_store *from, struct rf_store *to);

#endif
