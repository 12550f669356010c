/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Exclusion of the previous leaders, and the epoch sector. */
#ifndef RF_DAEMON_CORE_EXCLUSION_H
#define RF_DAEMON_CORE_EXCLUSION_H

#include "core.h"

struct disk_op;
struct volume;

struct node_exclusion {
	uint64_t seq, incarnation; /* of its newest slot record in the fresh read */
	uint8_t readable;          /* disks on which the fresh read could decode its slot */
	bool is_open;
	bool has_switched;     /* its slot is not a copy from the old area */
	bool is_confirmed_off; /* by an administrator, in its mailbox */
	uint16_t held_s;       /* its maximum in-flight time (rule HELD) */
	uint32_t fence_kind;   /* RF_FENCED_* */
	uint32_t method;       /* RF_WAY_*; 0 = not excluded yet */
	uint64_t until_ns;     /* when its lease has expired, if its gate is open */
};

struct exclusion {
	struct node_exclusion *node;       /* by node ID; index 0 is unused */
	uint8_t fresh_slots, fresh_region; /* disks of the fresh read that count */
	bool evicting, evicted;
	uint32_t excluded_by; /* RF_WAY_* of all nodes */
	uint32_t blocker;     /* the node that the last claim could not exclude; 0 = none */
	uint64_t phase2_ns, poll_ns, evict_retry_ns;
};

void rf_exclusion_init(struct volume *v, struct node_exclusion *nodes);
void rf_exclusion_restore(struct volume *v, const struct rf_checkpoint_volume *saved);
void rf_exclusion_begin(struct rf_core *c, struct volume *v);
void rf_exclusion_abort(struct volume *v);
void rf_exclusion_on_slots(struct rf_core *c, struct volume *v, const struct disk_op *op,
			   const uint8_t *slots);
void rf_exclusion_on_region(struct rf_core *c, struct volume *v, const struct disk_op *op,
			    const uint8_t *region);
void rf_exclusion_on_peer_slot(struct rf_core *c, uint32_t node, const struct rf_slot *s);
void rf_exclusion_on_closed(struct rf_core *c, struct volume *v, uint32_t node, uint64_t epoch);
void rf_exclusion_on_evicted(struct rf_core *c, struct volume *v, uint32_t result);
void rf_exclusion_discard_disk(struct volume *v, uint32_t disk);
/* Campaign again when the node that the last claim could not exclude is no longer a risk. */
void rf_exclusion_check_blocker(struct rf_core *c, struct volume *v);
void rf_exclusion_advance(struct rf_core *c, struct volume *v);

uint64_t rf_extra_inflight_ns(const struct rf_core *c, uint16_t held_s);
/* Return true if `mailbox` confirms that this incarnation of `node` is powered off. */
bool rf_is_confirmed_off(const struct rf_core *c, uint32_t node, const uint8_t *mailbox,
			 uint64_t incarnation);
/* Encode the epoch sector for this node's epoch. The next rf_push() writes it. */
void rf_epoch_sector_update(struct rf_core *c, struct volume *v, uint32_t state);

#endif
