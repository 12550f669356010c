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
	 * Bitmap of the disks on which the heartbeat record of the node to be fenced was
	 * readable after this node won the election (Paxos phase 2).
	 */
	uint8_t readable;
	bool is_open;
	/*
	 * The other node has written to this quorum area itself. False if its slot record is
	 * only a copy that a migration made from the old area.
	 */
	bool has_switched;
	/*
	 * An administrator has confirmed with `ringfence confirm-fenced` that the host of the
	 * node to be fenced is powered off.
	 */
	bool is_confirmed_off;
	/* Longest time in seconds for which the node's kernel may delay a write (rule HELD). */
	uint16_t held_s;
	/*
	 * Kind of fence (RF_FENCED_*) that the node uses for the volume, according to its disk
	 * heartbeat.
	 */
	uint32_t fence_kind;
	/* Method by which the node was fenced (RF_WAY_*); 0 = not fenced yet. */
	uint32_t method;
	/*
	 * If the node to be fenced may still have write access, the time by which its lease has
	 * certainly expired.
	 */
	uint64_t until_ns;
};

struct exclusion {
	struct node_exclusion *node; /* Array indexed by node ID. Index 0 is unused. */
	/*
	 * Bitmaps of the disks from which all nodes' heartbeat records (`fresh_slots`) and the
	 * volume's election records (`fresh_region`) were read after this node won the
	 * election.
	 */
	uint8_t fresh_slots, fresh_region;
	bool evicting, evicted;
	bool has_failed; /* An EVICT request has failed or timed out. A wait is no failure. */
	uint32_t errors; /* Number of consecutive EVICT requests that have returned an error. */
	/* Union of the RF_WAY_* methods by which the other nodes were fenced. */
	uint32_t excluded_by;
	/*
	 * ID of a node that this node failed to fence in its last attempt to take over the
	 * volume; 0 = none.
	 */
	uint32_t blocker;
	uint64_t phase2_ns, poll_ns, evict_retry_ns;
	uint64_t evicted_ns; /* For a foreign lease, the time of the fence's proof; 0 = none. */
	uint64_t recheck_ns; /* Time of the next read of the claim while the fence waits. */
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
void rf_exclusion_on_evicted(struct rf_core *c, struct volume *v, uint32_t result,
			     int32_t error);
void rf_exclusion_discard_disk(struct volume *v, uint32_t disk);
/*
 * If a takeover of the volume failed because this node could not fence another node, this node
 * stops trying to become leader. Allow new attempts once that other node is known to have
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
/*
 * Prepare a new version of the epoch sector, the on-disk record that names the volume's leader
 * and epoch. This changes only memory. The caller writes the record to the quorum disks with
 * rf_push().
 */
void rf_epoch_sector_update(struct rf_core *c, struct volume *v, uint32_t state);

#endif
