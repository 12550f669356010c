/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Moves a volume to a higher epoch after its epoch sector or a Paxos ballot record was lost.
 * The code does no I/O, so that the simulator can run it.
 */
#ifndef RF_TOOLS_CLI_COMMANDS_REPAIR_NEW_EPOCH_H
#define RF_TOOLS_CLI_COMMANDS_REPAIR_NEW_EPOCH_H

#include "daemon/lib/area/records.h"

/*
 * Holds the highest epoch found in each kind of record of one volume. Corrupt records are not
 * included.
 */
struct epoch_scan {
	/*
	 * The highest epoch in any copy of the epoch sector, and the highest epoch in any Paxos
	 * ballot record.
	 */
	uint64_t sector, ballots;
	/*
	 * The highest epoch in the leader history, in the lock records of a host lease, or in
	 * any application state that a leader has stored on the quorum disks.
	 */
	uint64_t history;
	uint64_t seq; /* The highest sequence number in the claim region. */
	/*
	 * True if a lost record may have contained a higher epoch than the remaining records.
	 */
	bool has_lost_record;
};

/*
 * Adds one disk's copy of a record to the scan. `raw` is NULL if the record could not be read.
 */
void epoch_scan_add_record(struct epoch_scan *l, const struct rf_super *s,
			   const struct record *r, const void *raw);
/*
 * Returns true if the volume's Paxos ballot records were restored from an older copy. The next
 * claim could then reuse an epoch or contradict earlier votes.
 */
bool epoch_scan_shows_rollback(const struct epoch_scan *l);
/*
 * Returns a new epoch that is higher than any epoch that a node may have tried to claim. The
 * result is also higher than `above`, which may be 0. Returns 0 if no higher epoch number is
 * left.
 */
uint64_t epoch_scan_next_epoch(const struct epoch_scan *l, uint64_t above, uint64_t unix_ns);
/*
 * Encodes the epoch sector or a Paxos ballot record as if a node had won `epoch` and then given
 * up the leadership.
 */
void epoch_scan_encode_claim(void *raw, const struct rf_super *s, const struct record *r,
			     const struct epoch_scan *l, uint64_t epoch, uint64_t unix_ns);

#endif
