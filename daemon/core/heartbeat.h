/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Declares the heartbeat timer and the reading and writing of this node's slot. */
#ifndef RF_DAEMON_CORE_HEARTBEAT_H
#define RF_DAEMON_CORE_HEARTBEAT_H

#include "core.h"

struct disk_op;
struct volume;

struct heartbeat {
	uint64_t next_ns;
	/*
	 * The node reads its heartbeat record on disk before each rewrite, to detect a
	 * duplicate node ID or a disk rollback. At this time, it requests the write even if
	 * that read has not completed.
	 */
	uint64_t write_after_ns;
	/* Number of heartbeats so far, used to select nodes and volumes round robin. */
	uint32_t count;
	uint32_t health; /* RF_HEALTH_* flags that were sampled at the last heartbeat. */
};

struct own_slot {
	/* Last sequence number used for the slot. The next record has seq + 1. */
	uint64_t seq;
	/* The heartbeat record that this node most recently prepared for the quorum disks. */
	struct rf_slot record;
	/*
	 * Time at which a check for a duplicate node ID was requested; 0 = none is pending.
	 * Quorum disk writes are blocked until reads that started since then have passed the
	 * check.
	 */
	uint64_t verify_since_ns;
	/*
	 * Bitmap of the disks that have confirmed, after a stall of this daemon, that the slot
	 * still belongs to this node.
	 */
	uint8_t verified_disks;
	/* Bitmap of the disks that were reformatted with a different quorum area. */
	uint8_t foreign_disks;
};

/* Make the next heartbeat due now. */
void rf_heartbeat_start(struct rf_core *c);
void rf_heartbeat_advance(struct rf_core *c);
/* Return the RF_HEALTH_* flags that this node publishes. */
uint32_t rf_health_flags(const struct rf_core *c);

/* Continue the sequence numbers of this node's disk heartbeats at `seq` + 1. */
void rf_slot_continue_after(struct rf_core *c, uint64_t seq);
void rf_slot_restore(struct rf_core *c, const struct rf_core_checkpoint *saved);
/*
 * Write this node's slot to the quorum disks as soon as possible, because its content has
 * changed.
 */
void rf_slot_mark_dirty(struct rf_core *c);
void rf_slot_push(struct rf_core *c);
/*
 * Block this node's writes to the quorum disks until a majority of them shows that no other
 * host has overwritten this node's heartbeat record (rule VERIFY_AFTER_STALL).
 */
void rf_slot_require_verification(struct rf_core *c, uint64_t since_ns);
void rf_slot_on_written(struct rf_core *c, struct volume *v, const struct disk_op *op,
			const uint8_t *region);
void rf_slot_on_read(struct rf_core *c, struct volume *v, const struct disk_op *op,
		     const uint8_t *read);
/*
 * Return the highest sequence number of this node's slot that is durable on a majority of the
 * disks.
 */
uint64_t rf_slot_durable_seq(const struct rf_core *c);

#endif
