/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Declares the protocol steps of a migration to a new quorum area. */
#ifndef RF_DAEMON_CORE_MIGRATE_H
#define RF_DAEMON_CORE_MIGRATE_H

#include "core.h"

struct volume;

struct migration {
	uint64_t proposal; /* Short ID of the proposed new area; 0 = none. */
	/*
	 * Whether this node accepts the proposed migration to a new quorum area (enum
	 * rf_consent).
	 */
	uint8_t answer;
	/*
	 * A migration is replacing this quorum area with `new_area`, so elections and lease
	 * renewals are blocked in this area.
	 */
	bool is_frozen;
	uint8_t new_area[RF_UUID_BYTES];
	/*
	 * While a migration replaces this quorum area, each node blocks elections here by
	 * writing a marker into its ballot records. This is the time of the next such write.
	 */
	uint64_t write_ns;
	/* In the new area, the number of node IDs, from 1, that are known to need no wait. */
	uint32_t switched_nodes;
	/* True if rule ALL_SWITCHED has ended the wait for the old area. */
	bool is_covered;
};

void rf_migrate_on_event(struct rf_core *c, const struct rf_event *e);
/*
 * Return true if a ballot record in `region` is marked (frozen) to show that a migration is
 * replacing this quorum area. This node then marks its own ballots too, which blocks elections.
 */
bool rf_migrate_detect_freeze(struct rf_core *c, const struct volume *v, const uint8_t *region);
/* Block elections in this quorum area, because `new_area` is replacing it. */
void rf_migrate_freeze(struct rf_core *c, const uint8_t *new_area);

/*
 * After a migration to a new quorum area, return how much longer the previous area may admit
 * writes that the records of this area do not show. The result is in nanoseconds.
 */
uint64_t rf_migrate_wait_left_ns(const struct rf_core *c);
/*
 * Return the time at which the lease of `node` in the old area expires, or 0 if the node has
 * none.
 */
uint64_t rf_migrate_old_lease_end(const struct rf_core *c, uint32_t node);
/*
 * After a migration to a new quorum area, return a node that may still write to the volume
 * under a lease from the previous area. Returns 0 if there is none.
 */
uint32_t rf_migrate_old_lease_holder(const struct rf_core *c, const struct volume *v);

void rf_migrate_advance(struct rf_core *c);
void rf_migrate_fill_slot(const struct rf_core *c, struct rf_slot *s);

#endif
