/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The core's part in the migration to a new quorum area. */
#ifndef RF_DAEMON_CORE_MIGRATE_H
#define RF_DAEMON_CORE_MIGRATE_H

#include "core.h"

struct volume;

struct migration {
	uint64_t proposal; /* short ID of the proposed area; 0 = none */
	uint8_t answer;    /* enum rf_consent */
	bool is_frozen;    /* this area was replaced by `new_area` */
	uint8_t new_area[RF_UUID_BYTES];
	uint64_t write_ns; /* when the frozen ballots are written next */
};

/* ---- in the old area ---- */

void rf_migrate_on_event(struct rf_core *c, const struct rf_event *e);
/* Return true if the region is unreadable because it is frozen. This node then freezes too. */
bool rf_migrate_detect_freeze(struct rf_core *c, const struct volume *v, const uint8_t *region);
/* Adopt the freeze in this node's own ballot, which binds later incarnations. */
void rf_migrate_restore_freeze(struct rf_core *c, const uint8_t *new_area);

/* ---- in the new area ---- */

/* Return how long writes to the old area may still be in flight. */
uint64_t rf_migrate_wait_left_ns(const struct rf_core *c);
/* Return when a lease of `node` in the old area expires, or 0 if it has none. */
uint64_t rf_migrate_old_lease_end(const struct rf_core *c, uint32_t node);
/* Return a node that may still write under a lease of the old area, or 0. */
uint32_t rf_migrate_old_lease_holder(const struct rf_core *c, const struct volume *v);

/* ---- in both ---- */

void rf_migrate_advance(struct rf_core *c);
void rf_migrate_fill_slot(const struct rf_core *c, struct rf_slot *s);

#endif
