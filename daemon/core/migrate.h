/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Declares the protocol steps of a migration to a new quorum area. */
#ifndef RF_DAEMON_CORE_MIGRATE_H
#define RF_DAEMON_CORE_MIGRATE_H

#include "core.h"

struct volume;

struct migration {
	uint64_t proposal; /* Short ID of the proposed new area; 0 = none. */
	uint8_t answer;    /* This node's answer to the proposed migration (enum rf_consent). */
	/*
	 * Elections and lease renewals are blocked in this quorum area (it is frozen), because
	 * `new_area` replaces it.
	 */
	bool is_frozen;
	uint8_t new_area[RF_UUID_BYTES];
	/*
	 * Time at which this node next rewrites the ballot records that block elections in the
	 * old area.
	 */
	uint64_t write_ns;
};

void rf_migrate_on_event(struct rf_core *c, const struct rf_event *e);
/*
 * Return true if the claim region contains a frozen ballot, which shows that a new quorum area
 * replaces this area. This node then freezes its own ballots too.
 */
bool rf_migrate_detect_freeze(struct rf_core *c, const struct volume *v, const uint8_t *region);
/*
 * Mark this quorum area as replaced (frozen), because this node's ballot record on disk was
 * frozen by a previous daemon run.
 */
void rf_migrate_restore_freeze(struct rf_core *c, const uint8_t *new_area);

/* Return how long writes to the old area may still be in flight. */
uint64_t rf_migrate_wait_left_ns(const struct rf_core *c);
/*
 * Return the time at which the lease of `node` in the old area expires, or 0 if the node has
 * none.
 */
uint64_t rf_migrate_old_lease_end(const struct rf_core *c, uint32_t node);
/* Return a node that may still write under a lease of the old area, or 0. */
uint32_t rf_migrate_old_lease_holder(const struct rf_core *c, const struct volume *v);

void rf_migrate_advance(struct rf_core *c);
void rf_migrate_fill_slot(const struct rf_core *c, struct rf_slot *s);

#endif
