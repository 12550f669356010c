/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Exclusion: before a gate opens, every older owner is out. See exclusion.c. */
#ifndef RF_CORE_EXCLUSION_H
#define RF_CORE_EXCLUSION_H

#include "daemon/format/codec.h"

struct exclusion {
	bool arrived;              /* its slot is no copy from the predecessor of the area */
	uint64_t seq, incarnation; /* newest of the fresh read */
	uint8_t readable;          /* disks of the fresh read that had it readable */
	bool open;
	uint16_t held_s;   /* its kernel may hold a write for so long */
	uint32_t fenced;   /* RF_FENCED_* */
	uint32_t way;      /* RF_WAY_*, 0 = not yet out */
	uint64_t until_ns; /* expiry, when open */
};

struct excluding {
	uint8_t fresh_slots, fresh_region; /* disks of the fresh read that count */
	bool evicting, evicted;
	uint32_t excluded_by; /* RF_WAY_*, of all nodes */
	uint64_t phase2_ns, poll_ns, evict_retry_ns;
};

struct rf_core;
struct volume;
struct op;

void rf_exclusion_begin(struct rf_core *c, struct volume *v);
uint64_t rf_held_ns(const struct rf_core *c, uint16_t held_s);
void rf_exclusion_advance(struct rf_core *c, struct volume *v);
void rf_exclusion_slots(struct rf_core *c, struct volume *v, const struct op *op,
			const uint8_t *slots);
void rf_exclusion_region(struct rf_core *c, struct volume *v, const struct op *op,
			 const uint8_t *region);
void rf_exclusion_seen(struct rf_core *c, uint32_t node, const struct rf_slot *s);
void rf_exclusion_closed(struct rf_core *c, struct volume *v, uint32_t node, uint64_t epoch);
void rf_exclusion_evicted(struct rf_core *c, struct volume *v, uint32_t result);
void rf_sector_set(struct rf_core *c, struct volume *v, uint32_t state);

#endif
