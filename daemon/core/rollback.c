/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Detects a quorum disk that returns older records than this daemon has already seen on it. An
 * array snapshot, a restored image or a stale mirror can cause such a rollback (assumptions A2
 * and A5). The disk may then have lost Paxos votes that no other disk holds.
 *
 * If a minority of the disks was rolled back, the daemon stops using them. If a majority was
 * rolled back, the node gives up write access, stops campaigning and notifies the other nodes,
 * which do the same. To recover, `ringfence repair --all-stopped` sets an epoch that is higher
 * than any node has seen.
 */
#include "state.h"

void rf_rollback_stop_leading(struct rf_core *c)
{
	if (c->rollback.is_fatal)
		return;
	c->rollback.is_fatal = true;
	rf_each_volume (c, v)
		rf_leadership_lose(c, v, RF_CAUSE_STOLEN, 0);
	rf_heartbeat_send_on_fault(c, c->slot.seq + 1);
	rf_slot_mark_dirty(c);
}

static bool is_disk_rolled_back(const struct rf_core *c, uint32_t disk)
{
	return RF_RULE(MINORITY_ROLLBACK, c->rollback.disks & DISK_BIT(disk));
}

/*
 * Discard the results that a rolled-back disk has contributed to the volume's unfinished
 * protocol steps.
 */
static void discard_disk_results(struct rf_core *c, struct volume *v, uint32_t disk)
{
	rf_assert(disk < c->disks);
	rf_claim_discard_disk(v, disk);
	rf_campaign_discard_disk(v, disk);
	rf_ballot_discard_disk(v, disk);
	rf_exclusion_discard_disk(v, disk);
	rf_commit_discard_disk(v, disk);
}

static void handle_disk_rollback(struct rf_core *c, struct volume *about, uint32_t disk,
				 uint64_t behind)
{
	rf_assert(behind && disk < c->disks);
	if (c->join.stage != JOIN_DONE ||
	    !RF_RULE(DISK_ROLLBACK, !(c->rollback.disks & DISK_BIT(disk))))
		return;
	c->rollback.disks |= DISK_BIT(disk);
	rf_emit_own_decision(c, about, RF_DECISION_DISK_ROLLBACK, disk, behind);
	rf_each_volume (c, v)
		if (is_disk_rolled_back(c, disk))
			discard_disk_results(c, v, disk);
	if (rf_is_majority(c, c->rollback.disks))
		rf_rollback_stop_leading(c);
}

/*
 * Return true if this node may use the quorum disk. A disk that was rolled back to older
 * contents, for example from a snapshot, is normally not used. If a majority of the disks was
 * rolled back, all disks stay in use, so that this node can report the rollback to the other
 * nodes through them.
 */
bool rf_rollback_is_disk_usable(const struct rf_core *c, uint32_t disk)
{
	return !is_disk_rolled_back(c, disk) || c->rollback.is_fatal;
}

/*
 * This node has read its own heartbeat record (slot) and found contents that it did not write.
 * Return true if the cause is a delayed write by another daemon, and not a rollback of the disk
 * to older contents (rule LATE_SLOT).
 *
 * A rollback can only restore a record that existed before this node joined. The write is
 * therefore a delayed one in two cases:
 * - The record is newer than the record found at the join.
 * - The record has the same join counter (generation) as the record found at the join, but a
 *   different daemon wrote it.
 *
 * The writer is a host with a duplicate node ID, or a daemon that crashed during its first
 * write.
 */
static bool is_late_foreign_write(const struct rf_core *c, const struct rf_slot *s)
{
	const struct join *j = &c->join;

	if (s->incarnation == c->incarnation)
		return false;
	return s->seq > j->old_seq ||
	       (s->generation == j->old_generation && s->incarnation != j->old_incarnation);
}

void rf_rollback_check_slot(struct rf_core *c, const struct disk_op *op, const uint8_t *record)
{
	uint64_t wrote = c->io.slot.durable[op->disk];
	struct rf_slot s;

	if (rf_slot_decode(record, &c->super.id, c->me, &s) != RF_RECORD_OK)
		return;
	if (RF_RULE(LATE_SLOT, is_late_foreign_write(c, &s)))
		return;
	/*
	 * An outdated copy of this node's slot proves a disk rollback only if the newer write
	 * was already durable when the read was submitted.
	 */
	if (s.seq < wrote && c->io.slot.durable_ns[op->disk] <= op->submitted_ns)
		handle_disk_rollback(c, NULL, op->disk, wrote - s.seq);
}

static void record_voted_instance(struct volume *v, const struct rf_ballot *b)
{
	if (b->instance)
		v->rollback.voted = rf_max_u64(v->rollback.voted, b->instance - !b->bal);
}

static void check_own_ballot(struct rf_core *c, struct volume *v, const struct disk_op *op,
			     const struct rf_ballot *b)
{
	struct newest_ballots *s = &v->rollback.newest[op->disk];

	record_voted_instance(v, b);
	if (b->seq > s->own_seq) {
		s->own_seq = b->seq;
		s->own_ns = c->now;
	} else if (b->seq < s->own_seq && s->own_ns <= op->submitted_ns) {
		handle_disk_rollback(c, v, op->disk, s->own_seq - b->seq);
	}
}

/*
 * Detect a disk rollback from the other nodes' Paxos ballot records. On a healthy disk, neither
 * their highest epoch nor the sum of their sequence numbers ever decreases. An unreadable
 * ballot resets the remembered values, because its node may replace it with an unrelated record
 * (self_repair.c).
 */
static void check_other_ballots(struct rf_core *c, struct volume *v, const struct disk_op *op,
				const uint8_t *region)
{
	struct newest_ballots *s = &v->rollback.newest[op->disk];
	uint64_t instance = 0, seqs = 0;
	struct rf_ballot b;
	bool all_readable = true;

	rf_each_other (c, j) {
		const uint8_t *at = region + (uint64_t)j * c->super.id.stride_bytes;

		if (rf_ballot_decode(at, &c->super.id, v->number, j, &b) != RF_RECORD_OK) {
			all_readable = false;
			continue;
		}
		record_voted_instance(v, &b);
		instance = rf_max_u64(instance, b.instance);
		seqs += b.seq;
	}
	if (!all_readable) {
		s->instance = s->seq_sum = 0;
	} else if (instance > s->instance || (instance == s->instance && seqs > s->seq_sum)) {
		s->instance = instance;
		s->seq_sum = seqs;
		s->others_ns = c->now;
	} else if (s->others_ns <= op->submitted_ns &&
		   (instance < s->instance || seqs < s->seq_sum)) {
		handle_disk_rollback(c, v, op->disk,
				     instance < s->instance ? s->instance - instance
							    : s->seq_sum - seqs);
	}
}

bool rf_rollback_check_region(struct rf_core *c, struct volume *v, const struct disk_op *op,
			      const uint8_t *region)
{
	const uint8_t *at = region + (uint64_t)c->me * c->super.id.stride_bytes;
	bool renews = op->purpose == OP_SLOT || op->purpose == OP_RENEW;
	struct rf_ballot b;

	if (rf_ballot_decode(at, &c->super.id, v->number, c->me, &b) == RF_RECORD_OK)
		check_own_ballot(c, v, op, &b);
	/*
	 * To keep lease renewals cheap, check only this node's own ballot for a rollback. A
	 * rollback to an earlier epoch always changes the leader's ballot too.
	 */
	if (!renews)
		check_other_ballots(c, v, op, region);
	return !is_disk_rolled_back(c, op->disk);
}

void rf_rollback_on_peer_health(struct rf_core *c, uint32_t node, uint32_t health)
{
	rf_assert(node != c->me);
	if (!(health & RF_HEALTH_WENT_BACK) || c->rollback.is_fatal ||
	    !rf_peer_is_alive(c, node))
		return;
	rf_emit_decision(c, NULL, RF_DECISION_PEER_ROLLBACK, node, 0, 0, 0);
	rf_rollback_stop_leading(c);
}
