/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Declares the stages in which a newly started daemon joins the quorum area. */
#ifndef RF_DAEMON_CORE_JOIN_H
#define RF_DAEMON_CORE_JOIN_H

#include "core.h"

struct disk_op;
struct volume;

enum join_stage {
	JOIN_READ = 0, /* The node reads the slots of all nodes from the quorum disks. */
	/*
	 * The previous daemon did not leave cleanly, so the node monitors its slot to check
	 * that no other host writes it.
	 */
	JOIN_WATCH,
	/*
	 * The node revokes any write access to volumes that its previous daemon did not give
	 * up, and waits for the writes in flight.
	 */
	JOIN_REVOKE,
	JOIN_BALLOTS, /* The node reads its own Paxos ballot records from the quorum disks. */
	/* The node checks that no other host has taken its slot in the meantime. */
	JOIN_RECHECK,
	/*
	 * The node writes the ID of this daemon run (incarnation) to its slot on the quorum
	 * disks.
	 */
	JOIN_WRITE,
	/*
	 * The node waits until any lease of a daemon that previously used the same node ID has
	 * expired.
	 */
	JOIN_VERIFY,
	/*
	 * A restarted daemon continues from its saved state and skips all other join stages
	 * (resume.c).
	 */
	JOIN_RESUME,
	JOIN_DONE,
};

struct join {
	enum join_stage stage;
	/*
	 * Bitmaps of the quorum disks on which the current stage of the join has succeeded or
	 * failed.
	 */
	uint8_t done, failed;
	bool unclean, unreadable;
	/*
	 * The daemon that last used this node ID has shut down cleanly or has crashed on this
	 * host, or rule JOIN_FENCED applies.
	 */
	bool skips_lease_wait;
	/*
	 * Bitmap of the disks on which this node's heartbeat record changed while this node was
	 * monitoring it before joining the cluster.
	 */
	uint8_t changed_disks;
	struct watched_slot {
		/* Last values read from the slot on one disk; seq 0 = not read yet. */
		uint64_t seq, incarnation;
	} watched[RF_DISKS_MAX];
	uint64_t old_incarnation, old_seq, old_generation;
	/*
	 * Number of this daemon run. It is higher than the number of every earlier daemon run
	 * that joined the cluster with this node ID.
	 */
	uint64_t generation;
	/*
	 * If another host last used this node ID, the longest time in seconds for which its
	 * kernel may delay a write; otherwise 0.
	 */
	uint16_t held_s;
	/*
	 * Time for which the slot had already been unused when this daemon started (rule
	 * BOOT_REMAINDER); 0 = unknown.
	 */
	uint64_t unused_ns;
	bool is_kernel_dead; /* The kernel that wrote the slot has ended (rule SAME_MACHINE). */
	/* Reason in the last countdown log event, and the time at which the next one is due. */
	enum rf_join_reason logged_reason;
	uint64_t next_log_ns;
	/* Latest time at which a requested shutdown ends the join; 0 = none was requested. */
	uint64_t abort_ns;
	uint64_t until_ns, began_ns, retry_ns, next_read_ns, joined_ns;
	/* For each disk, the start time of the last read that showed the slot unchanged. */
	uint64_t checked_ns[RF_DISKS_MAX];
	/*
	 * For each disk, the time at which the first slot record of this daemon run became
	 * durable.
	 */
	uint64_t written_ns[RF_DISKS_MAX];
	/* Bitmap of the disks on which this node's slot was readable. */
	uint8_t readable_disks;
	/* Bitmap of the disks that hold the newest slot record. */
	uint8_t newest_disks;
	/*
	 * Name of the host that last wrote this node's heartbeat record on disk. It is reported
	 * if another host uses the same node ID.
	 */
	char host[RF_HOST_BYTES];
};

/*
 * Tracks the reads of this node's Paxos ballot for one volume while the node joins the cluster.
 */
struct volume_join {
	/* Bitmap of the disks from which the volume's election records have been read. */
	uint8_t done;
	uint8_t readable; /* Bitmap of the disks on which this node's ballot was readable. */
};

void rf_join_init(struct rf_core *c);
/*
 * Continue from the previous daemon's saved state instead of joining the cluster again.
 * Resuming fails if it has not completed by `until_ns`, unless that is 0.
 */
void rf_join_restore(struct rf_core *c, const struct rf_core_checkpoint *saved,
		     uint64_t until_ns);
void rf_join_schedule_read(struct rf_core *c, uint64_t at_ns);
void rf_join_on_slots(struct rf_core *c, uint32_t disk, const uint8_t *slots);
void rf_join_on_own_slot(struct rf_core *c, const struct disk_op *op, const uint8_t *record);
void rf_join_on_region(struct rf_core *c, struct volume *v, uint32_t disk,
		       const uint8_t *region);
void rf_join_complete(struct rf_core *c);
/*
 * Return the time at which the node will have joined if the disks respond promptly. Returns 0
 * if the node has joined or is waiting for the disks. While the node resumes after a restart,
 * the result is the deadline for resuming.
 */
uint64_t rf_join_expected_ns(const struct rf_core *c);
enum rf_join_reason rf_join_wait_reason(const struct rf_core *c);
/* Return true if a joining node that was asked to shut down must halt now. */
bool rf_join_must_abort(struct rf_core *c);
void rf_join_advance(struct rf_core *c);

#endif
