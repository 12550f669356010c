/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Exclusion: before a gate opens, every older owner is out. See exclusion.c. */
#ifndef RF_CORE_EXCLUSION_H
#define RF_CORE_EXCLUSION_H

#include "daemon/lib/format/fence_verdict.h"

struct exclusion {
	bool arrived;              /* its slot is no copy from the predecessor of the area */
	uint64_t seq, incarnation; /* newest of the fresh read */
	uint8_t readable;          /* disks of the fresh read that had it readable */
	bool open;
	uint16_t held_s;       /* its kernel may hold a write for so long */
	struct rf_fence fence; /* the kind from its slot, the identity from its ballot */
	uint64_t ballot_seq, ballot_epoch; /* of its newest ballot that was read */
	bool is_confirmed_off;             /* by an administrator, in its mailbox */
	uint32_t way;                      /* RF_WAY_*, 0 = not yet out */
	uint64_t until_ns;                 /* expiry, when open */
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
/* Return true if `mailbox` confirms that this incarnation of `node` is powered off. */
bool rf_is_confirmed_off(const struct rf_core *c, uint32_t node, const uint8_t *mailbox,
			 uint64_t incarnation);
/* Campaign again when the node that the last claim could not exclude is no longer a risk. */
void rf_blocker_advance(struct rf_core *c, struct volume *v);
void rf_sector_set(struct rf_core *c, struct volume *v, uint32_t state);

#endif
