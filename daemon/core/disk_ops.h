/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Declares the core's read and write operations on the quorum disks.
 *
 * Writing a record to every disk is called pushing it. The core tracks which version of the
 * record it has submitted to each disk. A disk has at most one write of a record in flight, and
 * receives the newest version when that write completes (rule BUSY).
 */
#ifndef RF_DAEMON_CORE_DISK_OPS_H
#define RF_DAEMON_CORE_DISK_OPS_H

#include "core.h"

struct volume;

enum op_purpose {
	OP_NONE = 0,
	/*
	 * Read this node's slot record and its mailbox record, which holds requests from other
	 * hosts.
	 */
	OP_OWN_SLOT,
	OP_PEER_SLOT,     /* Read the slot of another node, in a pool with its mailbox. */
	OP_LEADER_BALLOT, /* Read the ballot in which a leader declares its fence. */
	OP_OWN_BALLOT,    /* Read this node's ballot to check whether it is corrupt. */
	/*
	 * This operation reads a volume's election records (the claim region), to find the
	 * leader or to prepare for an election.
	 */
	OP_REGION,
	/*
	 * This operation renews a lease. After the leader has written its disk heartbeat, it
	 * reads the volume's election records to check that it is still the leader.
	 */
	OP_RENEW,
	/*
	 * This operation writes this node's heartbeat record (slot), and then reads the
	 * election records of one volume that the node leads.
	 */
	OP_SLOT,
	/* Read the slot records of all nodes, when joining or after winning an epoch. */
	OP_SLOTS,
	OP_VACANCY,       /* Read the slot records of all nodes to find the vacant node IDs. */
	OP_RENEW_RECORDS, /* Read a part of a claim region to renew a lease. */
	/*
	 * This operation reads a volume's election records again after this node has won the
	 * election (Paxos phase 2).
	 */
	OP_FRESH_REGION,
	/*
	 * This operation writes this node's Paxos ballot, and then reads the volume's epoch
	 * sector and all nodes' ballots.
	 */
	OP_BALLOT,
	OP_HEAD,    /* Read the first records of the area to check that it still exists. */
	OP_EPOCH,   /* Write the epoch sector. */
	OP_HISTORY, /* Write a history entry. */
	OP_STATES,  /* Read the committed state records of all nodes for a volume. */
	/*
	 * This operation writes a volume's application state, and then reads the volume's
	 * election records to check that this node is still the leader.
	 */
	OP_COMMIT,
	OP_LOCK_WRITE, /* Write this node's lock record of a bucket. */
	OP_LOCK_CHECK, /* Read this node's lock record of a bucket. */
	OP_LOCK_READ,  /* Read all records of a bucket and its partner for a lock request. */
	OP_LAST = OP_LOCK_READ,
};

struct disk_op {
	uint8_t purpose;
	uint8_t disk;
	/* The operation has timed out or failed, but its I/O may still be in flight. */
	bool timed_out;
	/* Whether the operation includes a write, and whether that write is durable. */
	bool writes, wrote;
	uint16_t generation;
	/* The volume number and the record index, copied from struct disk_request. */
	uint32_t volume, index;
	/* Expected size of the read. A shorter read counts as a failure. */
	uint32_t read_len;
	/*
	 * If this write is one of the copies of a record that goes to all quorum disks, that
	 * record; otherwise NULL.
	 */
	struct pushed_record *push;
	uint64_t submitted_ns; /* Time taken just before the operation was submitted. */
	/* For a lease renewal, the time from which the new lease counts. */
	uint64_t lease_start_ns;
	/*
	 * Time until which a failed write may still reach the disk; 0 = the write has not
	 * failed.
	 */
	uint64_t busy_until_ns;
	uint64_t tag;
};

/*
 * Holds a record that this node must write to every quorum disk, and tracks which version of
 * the record each disk has received.
 */
struct pushed_record {
	enum op_purpose purpose; /* Type of the operations that write this record. */
	uint32_t volume, index;
	/*
	 * Time at which the newest version of this on-disk record was encoded; 0 = not tracked.
	 */
	uint64_t since_ns;
	/*
	 * Newest version of the record that must be written to the quorum disks; 0 = there is
	 * nothing to write yet.
	 */
	uint64_t version;
	/* For each quorum disk, the version of the record whose write was last submitted. */
	uint64_t submitted[RF_DISKS_MAX];
	/* For each quorum disk, the newest version of the record that is durably stored. */
	uint64_t durable[RF_DISKS_MAX];
	/* Time at which the durable write completed on each disk. */
	uint64_t durable_ns[RF_DISKS_MAX];
	/* Bitmap of the disks whose last write failed and is retried at a heartbeat. */
	uint8_t retry;
	uint8_t bytes[RF_RECORD_BYTES];
};

/*
 * Describes a disk operation to start. disk_ops.c derives the disk offsets from the operation
 * type in the field `purpose`. The completion handler receives the data that was read (NULL on
 * failure) and the volume (NULL if the operation concerns no volume).
 */
struct disk_request {
	enum op_purpose purpose;
	uint32_t volume; /* Volume number, or RF_NO_VOLUME. */
	/*
	 * Selects the record to access: a node ID for a slot or a ballot, 0 or 1 for a state
	 * buffer, a position in the history ring or the claim region, the bucket of a lock
	 * write or check, or the request of a lock read.
	 */
	uint32_t index;
	uint32_t records; /* Number of records that OP_RENEW_RECORDS reads. */
	/*
	 * Value that is passed unchanged to the completion handler in op->tag, such as a record
	 * version, an epoch or a commit ID.
	 */
	uint64_t tag;
	/*
	 * If this operation renews a lease, the time from which the renewed lease counts. That
	 * is when the leader submitted its disk heartbeat write. 0 = use the current time.
	 */
	uint64_t lease_start_ns;
	/* The record that is being replicated to all quorum disks, or NULL. */
	struct pushed_record *push;
	const uint8_t *data; /* The data to write. */
	/* Size of the data to write; 0 = the operation only reads. */
	uint32_t data_len;
};

struct disk_io {
	struct disk_op *op;
	uint32_t op_count, next_op;
	/*
	 * Bitmaps of the disks with a pending node-wide operation, indexed by operation type
	 * (enum op_purpose).
	 */
	uint8_t busy[OP_LAST + 1];
	/*
	 * For each node ID, a bitmap of the disks with a pending read of that node's heartbeat
	 * record (slot).
	 */
	uint8_t peer_busy[RF_NODES_MAX + 1];
	/* Bitmaps of the disks with a pending operation, by bucket pair and by request. */
	uint8_t lock_write_busy[RF_LOCK_BUCKETS_MAX], lock_read_busy[RF_CORE_LOCK_REQUESTS + 1];
	/* Numbers of pending lock writes and lock reads on each disk. */
	uint8_t lock_writes[RF_DISKS_MAX], lock_reads[RF_DISKS_MAX];
	/*
	 * Tracks the writes of this node's heartbeat record (slot). `slot.version` is the
	 * sequence number of the heartbeat.
	 */
	struct pushed_record slot;
	/* Bitmap of the disks to read before a slot write is retried (rule FREE_ONCE). */
	uint8_t unconfirmed_disks;
	uint32_t write_us, read_us, worst_us;
	uint32_t health; /* RF_HEALTH_* flags for slow and failing disks. */
	/* Bitmap of the disks on which an operation recently failed or timed out. */
	uint8_t failing;
	uint64_t failed_ns[RF_DISKS_MAX];
	/* The errno of the last write to each disk; 0 = that write succeeded. */
	int write_error[RF_DISKS_MAX];
	/* Last time that a disk operation took more than a third of the lease. */
	uint64_t slow_ns;
};

struct volume_io {
	/*
	 * Bitmaps of the disks with a pending operation for this volume, indexed by operation
	 * type (enum op_purpose).
	 */
	uint8_t busy[OP_LAST + 1];
	/* Earliest time at which a new leader retries a failed read. */
	uint64_t read_retry_ns;
	struct pushed_record ballot, sector, history;
};

void rf_op_init(struct rf_core *c, struct disk_op *ops, uint32_t count);
/*
 * Start an operation on one disk. Returns false if the disk cannot take the operation at
 * present, for example because an operation of the same kind is in flight. The caller then
 * retries later.
 */
bool rf_op_start(struct rf_core *c, uint32_t disk, const struct disk_request *io);
/* Start a read on every quorum disk that is not in the bitmap `done`. */
void rf_op_read(struct rf_core *c, enum op_purpose purpose, uint32_t volume, uint32_t index,
		uint8_t done);
void rf_op_back_off_reads(const struct rf_core *c, struct volume *v);
void rf_op_reset_read_backoff(struct volume *v);
void rf_op_on_event(struct rf_core *c, const struct rf_event *e);
/* Return a bitmap of the disks on which a write for the volume may still complete. */
uint8_t rf_op_pending_writes(const struct volume *v);
/* Return a bitmap of the disks on which a write of a lock record may still complete. */
uint8_t rf_op_lock_write_disks(const struct rf_core *c);

/*
 * In the next four functions, `purpose` selects the volume's Paxos ballot (OP_BALLOT), epoch
 * sector (OP_EPOCH) or history entry (OP_HISTORY).
 */

/*
 * Store new content for a record that is replicated to all quorum disks. `index` is the ring
 * index of a history entry, and otherwise 0.
 */
void rf_push_update(const struct rf_core *c, struct volume *v, enum op_purpose purpose,
		    uint32_t index, const uint8_t *record);
/*
 * Write a record to every quorum disk that lacks its newest version and has no write of the
 * record in flight.
 */
void rf_push(struct rf_core *c, struct volume *v, enum op_purpose purpose);
/* Write a record again to a quorum disk on which it has become unreadable. */
void rf_push_rewrite(struct rf_core *c, struct volume *v, enum op_purpose purpose,
		     uint32_t disk);
/*
 * Mark a record as written to all quorum disks without writing it. Use this after a restart,
 * for a record that the previous daemon has already written.
 */
void rf_push_assume_durable(const struct rf_core *c, struct volume *v, enum op_purpose purpose);

/*
 * The following functions write this node's slot to all quorum disks. Unlike the other records,
 * the slot is encoded only when a disk is ready for the write.
 */

void rf_push_slot_request(struct rf_core *c, uint64_t seq);
/*
 * Return true if some disk is ready for a write and still needs the version of this node's
 * heartbeat record (slot) that was passed to rf_push_slot_request().
 */
bool rf_push_slot_is_due(struct rf_core *c);
void rf_push_slot_update(struct rf_core *c, const uint8_t *record);
/*
 * Write this node's heartbeat record (slot) to the quorum disks. Then read the election records
 * of `volume`, unless it is RF_NO_VOLUME.
 */
void rf_push_slot(struct rf_core *c, uint32_t volume);
/*
 * After a daemon restart, restore the in-memory copy of this node's heartbeat record (slot).
 * `durable` holds, for each disk, the sequence number of the newest heartbeat stored there.
 * This function writes nothing to the disks.
 */
void rf_push_slot_restore(struct rf_core *c, const uint8_t *record, const uint64_t *durable);

/*
 * Schedule a retry of all failed record writes to the quorum disks. Call this once per
 * heartbeat.
 */
void rf_push_retry(struct rf_core *c);
/* Report whether a read of `disk` has returned the newest record of this node's slot. */
void rf_push_slot_confirm(struct rf_core *c, uint32_t disk, bool is_stored);
/* Return true if the record's current version is durable on a majority of the disks. */
bool rf_push_is_durable(const struct rf_core *c, const struct pushed_record *p);

#endif
