/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Declares this node's own lock records in a pool, and their writes to the quorum disks. */
#ifndef RF_DAEMON_CORE_LOCK_TABLE_H
#define RF_DAEMON_CORE_LOCK_TABLE_H

#include "core.h"

struct disk_op;
struct volume;

/* Tracks the writes of one record. The versions count from the start of the daemon. */
struct lock_bucket {
	uint64_t version;
	uint64_t durable[RF_DISKS_MAX]; /* The newest version that each disk has stored. */
	/* Sequence number of the last acquisition, which the witness names; 0 = none. */
	uint64_t witness_seq;
	uint64_t notice_version; /* The version to announce when it is durable; 0 = none. */
	uint8_t written_last; /* Bitmap of the disks on which the partner has the next turn. */
};

struct lock_table {
	struct lock_bucket *bucket;
	bool is_dirty;    /* Some disk may lack the newest version of a record. */
	bool is_clearing; /* The records are written although the lease has ended. */
	/* For each disk, the earliest time of the next write after a failure. */
	uint64_t retry_ns[RF_DISKS_MAX];
	uint32_t scrubbed; /* The bucket that was last checked by rf_lock_table_tick(). */
};

void rf_lock_table_init(struct rf_core *c, struct lock_bucket *buckets);
/* Empty the table when this node's own lease becomes active in `epoch`. */
void rf_lock_table_begin(struct rf_core *c, uint64_t epoch);
/* Continue with the previous daemon's table. Returns false if that table is lost. */
bool rf_lock_table_resume(struct rf_core *c, uint64_t epoch);
/*
 * Free all locks of `epoch`, under which this host can no longer write (rule LEAVE_UNLOCKS).
 * Returns true when a majority of the disks shows that.
 */
bool rf_lock_table_clear(struct rf_core *c, uint64_t epoch);
/* Store the modes of a lock. Returns false and changes nothing if the record is full. */
bool rf_lock_table_set(struct rf_core *c, const struct rf_lock_entry *entry);
/* Notify the waiters on other hosts when the current version of a record is durable. */
void rf_lock_table_announce(struct rf_core *c, uint32_t bucket);
/* Write a record and its witness again because a disk has lost one of them. */
void rf_lock_table_rewrite(struct rf_core *c, uint32_t bucket);
/* Return a bitmap of the usable disks that have stored `version` or a later version. */
uint8_t rf_lock_table_disks(const struct rf_core *c, uint32_t bucket, uint64_t version);
/* Return true if this daemon has stored each of its records on a majority of the disks. */
bool rf_lock_table_is_stored(const struct rf_core *c);
void rf_lock_table_on_written(struct rf_core *c, struct volume *v, const struct disk_op *op,
			      const uint8_t *read);
/* Read a record, and write it again if a disk returns an old version (rule LOCK_SCRUB). */
void rf_lock_table_check(struct rf_core *c, uint32_t bucket);
void rf_lock_table_on_checked(struct rf_core *c, struct volume *v, const struct disk_op *op,
			      const uint8_t *record);
/* Check the records in turn. Call this once per heartbeat. */
void rf_lock_table_tick(struct rf_core *c);
/* Submit the pending writes. They point into the table, so this must be last in a step. */
void rf_lock_table_push(struct rf_core *c);

#endif
