/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Generates the records of a new quorum area from the old area during `ringfence change`. The
 * caller requests one record at a time, so no program holds a whole area in memory.
 *
 * The nodes keep writing to the old area after this copy, so each node transfers its newer data
 * when it switches to the new area. See migrate_read.h.
 */
#ifndef RF_DAEMON_LIB_AREA_MIGRATE_COPY_H
#define RF_DAEMON_LIB_AREA_MIGRATE_COPY_H

#include "migrate_read.h"

/* The caller may replace an element of `slot` before it encodes that record. */
struct rf_area_copy {
	struct rf_store *from;
	const struct rf_super *to;
	/* These arrays are indexed by node ID. */
	struct rf_slot slot[RF_NODES_MAX + 1];
	struct rf_mailbox mailbox[RF_NODES_MAX + 1];
	struct rf_volume_copy {
		struct rf_epoch sector;
		struct rf_ballot ballot;
		struct rf_newest_state state;
		/* The nodes whose records hold the ballot and the state; 0 = a new volume. */
		uint32_t ballot_node, state_node;
	} volume[RF_VOLUMES_MAX];
	/* The history of one volume, and the number of that volume plus 1; 0 = none. */
	struct rf_history history[RF_HISTORY_MAX];
	uint32_t history_of;
};

/*
 * Reads everything that the area `to` inherits from `from`, except for the histories. Returns
 * NULL or an error message. Call rf_area_copy_free() in either case.
 */
const char *rf_area_copy_read(struct rf_area_copy *copy, struct rf_store *from,
			      const struct rf_super *to);
/*
 * Encodes a record of the new area into `raw`, which holds r->capacity_bytes zeros. Superblocks
 * and volume descriptors are left to the caller. A history entry loads the history of its
 * volume, so request the records in ascending or descending order.
 */
void rf_area_copy_encode(struct rf_area_copy *copy, const struct record *r, void *raw);
void rf_area_copy_free(struct rf_area_copy *copy);

#endif
