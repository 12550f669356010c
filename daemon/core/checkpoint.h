/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Defines the checkpoint, a copy of the protocol state that lets a restarted daemon continue
 * without rejoining the cluster. The daemon updates the checkpoint before it acts on a state
 * change (rule CHECKPOINT_FIRST), and resume.c restores it. A checkpoint does not survive a
 * reboot.
 *
 * While no daemon runs, a helper (the state holder process) keeps the checkpoint and uses these
 * functions to update the node's slot on the quorum disks.
 *
 * A checkpoint can pass from one release to the next, so any change to these structs requires a
 * new RF_CHECKPOINT_VERSION.
 */
#ifndef RF_DAEMON_CORE_CHECKPOINT_H
#define RF_DAEMON_CORE_CHECKPOINT_H

#include "daemon/lib/format/codec.h"

/*
 * In `other_in_flight`, this bit represents the writes of lock records to any disk. After a
 * restart, they delay only other lock writes, so that the host keeps its heartbeat.
 */
#define RF_LOCK_WRITE_IN_FLIGHT 0x80u
static_assert(RF_LOCK_WRITE_IN_FLIGHT >> RF_DISKS_MAX, "The bit must not belong to a disk");

/*
 * Holds the Disk Paxos fields of this node's ballot record. The record also identifies the
 * node's fence, but the restarted daemon reads that part from the quorum disks.
 */
struct rf_checkpoint_ballot {
	uint64_t seq, instance, mbal, bal, value_incarnation;
	uint32_t value_node;
};

static inline struct rf_checkpoint_ballot rf_checkpoint_pack_ballot(const struct rf_ballot *b)
{
	return (struct rf_checkpoint_ballot){b->seq, b->instance,          b->mbal,
					     b->bal, b->value_incarnation, b->value_node};
}

struct rf_checkpoint_volume {
	uint64_t epoch;       /* The last epoch that this node has owned since it joined. */
	uint64_t deadline_ns; /* Time at which the lease of this node's last epoch expires. */
	uint64_t sector_seq, state_seq;
	/*
	 * Version numbers of the last attempted and the last successful commit of the volume's
	 * state.
	 */
	uint64_t state_attempted, state_committed;
	struct rf_checkpoint_ballot ballot;
	struct rf_history history;
	/* Why the leadership is ending (RF_CAUSE_*); 0 = it is not ending. */
	uint32_t cause;
	bool open;         /* The fence may still allow this node to write to the volume. */
	bool work_started; /* Hooks or client programs may have run under this leadership. */
	/* The node is the active leader, and its promote hook has been started. */
	bool active;
	uint8_t handover_to; /* The target of the orderly stop of an active leader; 0 = none. */
};

struct rf_core_checkpoint {
	/* Random ID of this daemon run (incarnation); 0 = the node has not joined. */
	uint64_t incarnation;
	bool resumable;
	/*
	 * Bitmaps of the quorum disks with a write that may still be in flight. The first is
	 * for this node's slot record, and the second is for all other records.
	 */
	uint8_t slot_in_flight, other_in_flight;
	/* The disks that RF_LOCK_WRITE_IN_FLIGHT refers to. */
	uint8_t locks_in_flight;
	bool is_kept; /* See rf_core_config.is_kept. */
	/* Sequence number of the slot that is durable on each disk. */
	uint64_t durable[RF_DISKS_MAX];
	/*
	 * These values identify the previous daemon run. They were read from the node's slot on
	 * the quorum disks when the node joined.
	 */
	uint64_t old_incarnation, old_seq, old_generation;
	/* The newest encoded slot record, which may not be on disk yet. */
	uint8_t slot[RF_RECORD_BYTES];
	struct rf_checkpoint_volume volume[];
};

static_assert(sizeof(struct rf_core_checkpoint) == 592 &&
		      sizeof(struct rf_checkpoint_volume) == 264,
	      "The checkpoint layout has changed. Increase RF_CHECKPOINT_VERSION.");

static inline size_t rf_core_checkpoint_bytes(uint32_t volumes)
{
	return sizeof(struct rf_core_checkpoint) +
	       volumes * sizeof(struct rf_checkpoint_volume);
}

/* Return true if a daemon may resume from the checkpoint at any time (rule RESUME_KEPT). */
static inline bool rf_checkpoint_is_kept(const struct rf_core_checkpoint *checkpoint)
{
	return checkpoint->is_kept && checkpoint->resumable;
}

/*
 * Decode and return this node's heartbeat record (slot) from the state that was saved for a
 * daemon restart.
 */
struct rf_slot rf_checkpoint_decode_slot(const struct rf_core_checkpoint *checkpoint,
					 const struct rf_super *super, uint32_t node);

/*
 * Return the earliest lease deadline of the active leaderships in the checkpoint, or UINT64_MAX
 * if there are none.
 */
uint64_t rf_checkpoint_deadline_ns(const struct rf_core_checkpoint *checkpoint,
				   uint32_t volumes);

/*
 * Return true if another process may use the quorum disks, because the exited daemon has no
 * write in flight. Pass `completed` as true if the kernel has finished all I/O of that daemon.
 */
bool rf_checkpoint_is_quiescent(const struct rf_core_checkpoint *checkpoint, bool completed);

/*
 * The following functions are for the helper that keeps the saved state while no daemon runs
 * (the state holder process). Call them after the old daemon's disk writes have completed.
 */

/*
 * Return true if it is safe to overwrite this node's slot on `disk`. `record` is the slot as
 * just read from that disk. Call this before rf_checkpoint_mark_restarting() or
 * rf_checkpoint_release_slot().
 */
bool rf_checkpoint_can_write_slot(const struct rf_core_checkpoint *checkpoint,
				  const struct rf_super *super, uint32_t node, uint32_t disk,
				  const uint8_t *record);
/*
 * Update the saved copy of this node's heartbeat record (slot) in `checkpoint`, so that the
 * record announces a daemon restart of at most `ms` milliseconds.
 */
void rf_checkpoint_mark_restarting(struct rf_core_checkpoint *checkpoint,
				   const struct rf_super *super, uint32_t node, uint32_t ms,
				   uint64_t unix_ns);
/*
 * Mark the saved copy of this node's heartbeat record (slot) in `checkpoint` as free, or as
 * crashed if `died` is set (rule CRASH_RECORD). No daemon can resume from the checkpoint
 * afterwards. Returns false and changes nothing if the node may still have write access to a
 * volume, or if a write is in flight.
 */
bool rf_checkpoint_release_slot(struct rf_core_checkpoint *checkpoint,
				const struct rf_super *super, uint32_t node, bool died,
				uint64_t unix_ns);

#endif
