/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Declares how a new leader fences the previous leaders (exclusion) and writes the epoch
 * sector.
 */
#ifndef RF_DAEMON_CORE_EXCLUSION_H
#define RF_DAEMON_CORE_EXCLUSION_H

#include "core.h"

struct disk_op;
struct volume;

struct node_exclusion {
	/*
	 * These values come from the other node's newest slot record that was read after Paxos
	 * phase 2.
	 */
	uint64_t seq, incarnation;
	/*
	 * Bitmap of the disks on which the other node's slot was readable after Paxos phase 2.
	 */
	uint8_t readable;
	bool is_open;
	/*
	 * The other node has written to this quorum area itself. False if its slot record is
	 * only a copy that a migration made from the old area.
	 */
	bool has_switched;
	/*
	 * An administrator has confirmed that the other node's host is powered off (`ringfence
	 * confirm-fenced`).
	 */
	bool is_confirmed_off;
	/* Longest time in seconds for which the node's kernel may delay a write (rule HELD). */
	uint16_t held_s;
	uint32_t fence_kind; /* The fence that the node declares (RF_FENCED_*). */
	/* Method by which the node was fenced (RF_WAY_*); 0 = not fenced yet. */
	uint32_t method;
	/* If the node's gate may be open, the time by which its lease has certainly expired. */
	uint64_t until_ns;
};

struct exclusion {
	struct node_exclusion *node; /* Array indexed by node ID. Index 0 is unused. */
	/* Bitmaps of the disks whose slots and claim region were read after ballot phase 2. */
	uint8_t fresh_slots, fresh_region;
	bool evicting, evicted;
	/* Union of the RF_WAY_* methods by which the other nodes were fenced. */
	uint32_t excluded_by;
	uint32_t blocker; /* ID of a node that the last claim could not fence; 0 = none. */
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
/*
 * Allow campaigns again once the node that the last claim could not fence is known to have
 * stopped writing.
 */
void rf_exclusion_check_blocker(struct rf_core *c, struct volume *v);
void rf_exclusion_advance(struct rf_core *c, struct volume *v);

uint64_t rf_extra_inflight_ns(const struct rf_core *c, uint16_t held_s);
/*
 * Return true if an administrator has confirmed that the host of `node` is powered off. The
 * confirmation is in the on-disk record `mailbox`, and must name the daemon run `incarnation`.
 */
bool rf_is_confirmed_off(const struct rf_core *c, uint32_t node, const uint8_t *mailbox,
			 uint64_t incarnation);
/* Encode the epoch sector for this node's epoch. The next rf_push() writes it. */
void rf_epoch_sector_update(struct rf_core *c, struct volume *v, uint32_t state);

#endif
