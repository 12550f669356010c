/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Repairs this node's Paxos ballot and epoch sector when they become unreadable on a quorum
 * disk. One unreadable record blocks all lease renewals and elections on that disk.
 *
 * Only the node that wrote a record may rewrite it (rule ONE_WRITER), using its copy in memory.
 * A node that finds an unreadable record therefore reports the fault in its heartbeats. Every
 * node then checks its own ballot and rewrites it if necessary. The repair takes a few I/O
 * operations, so it finishes before the lease expires.
 *
 * If a bad sector makes a whole read fail, io/disk.c reads each record separately and returns
 * zeros for the unreadable one.
 */
#include "state.h"

/* Number of heartbeats between two checks of a volume without a leader. */
#define SCRUB_HEARTBEATS 4u

static bool is_region_damaged(const struct rf_core *c, const struct volume *v)
{
	return v->claim.unreadable && v->repair.damaged_ns &&
	       c->now - v->repair.damaged_ns < c->suspect_ns;
}

void rf_self_repair_fill_slot(struct rf_core *c, struct rf_slot *s)
{
	s->damaged = 0;
	for (uint32_t n = 0; n < c->volumes && !s->damaged; n++) {
		const struct volume *v = &c->volume[(n + c->heartbeat.count) % c->volumes];

		if (is_region_damaged(c, v))
			s->damaged = (uint16_t)(v->number + 1);
	}
	c->is_damaged = s->damaged != 0;
}

/*
 * Log a record repair only once per disk. A sector that stays bad is rewritten at every
 * heartbeat, and its I/O errors are logged separately.
 */
static void log_record_repaired(struct rf_core *c, struct volume *v, uint32_t disk,
				uint32_t kind)
{
	uint8_t *logged =
		kind == RF_KIND_EPOCH ? &v->repair.sector_logged : &v->repair.ballot_logged;

	if (!(*logged & DISK_BIT(disk)))
		rf_emit_own_decision(c, v, RF_DECISION_RECORD_REPAIRED, disk, kind);
	*logged |= DISK_BIT(disk);
}

/* Return true, and add the disk to `deferred`, if the disk may no longer hold the area. */
static bool defer_repair(const struct rf_core *c, uint8_t *deferred, uint32_t disk)
{
	if (!rf_overwrite_blocks_writes(c, disk))
		return false;
	*deferred |= DISK_BIT(disk);
	return true;
}

static void rewrite_own_ballot(struct rf_core *c, struct volume *v, uint32_t disk)
{
	rf_assert(c->join.stage == JOIN_DONE);
	/*
	 * Do not rewrite a ballot whose content is unknown or whose write is already in flight.
	 */
	if (v->ballot.is_lost || v->io.busy[OP_BALLOT] & DISK_BIT(disk) ||
	    defer_repair(c, &v->repair.ballot_deferred, disk))
		return;
	/*
	 * Encode the ballot record if this daemon has never written it. The content is the
	 * ballot that the node read when it joined, or a blank ballot.
	 */
	if (!v->io.ballot.version)
		rf_ballot_update(c, v);
	log_record_repaired(c, v, disk, RF_KIND_BALLOT);
	rf_push_rewrite(c, v, OP_BALLOT, disk);
	/* A replaced disk lacks this node's ballots of all volumes. */
	rf_self_repair_check_ballot(c, &c->volume[(v->number + 1) % c->volumes]);
}

/*
 * Repair the epoch sector on `disk` if this node owns the highest known epoch. A delayed repair
 * may overwrite the sector of a newer leader. That is safe, because the Paxos ballots still
 * show the newer epoch.
 */
static void rewrite_epoch_sector(struct rf_core *c, struct volume *v, uint32_t disk)
{
	const struct pushed_record *p = &v->io.sector;

	rf_assert(disk < c->disks);
	if (!v->leadership.epoch || v->leadership.epoch != v->claim.epoch || !p->version ||
	    p->submitted[disk] != p->durable[disk] ||
	    defer_repair(c, &v->repair.sector_deferred, disk))
		return;
	log_record_repaired(c, v, disk, RF_KIND_EPOCH);
	rf_push_rewrite(c, v, OP_EPOCH, disk);
}

void rf_self_repair_resume(struct rf_core *c, struct volume *v, uint32_t disk)
{
	if (v->repair.ballot_deferred & DISK_BIT(disk))
		rewrite_own_ballot(c, v, disk);
	if (v->repair.sector_deferred & DISK_BIT(disk))
		rewrite_epoch_sector(c, v, disk);
	v->repair.ballot_deferred &= (uint8_t)~DISK_BIT(disk);
	v->repair.sector_deferred &= (uint8_t)~DISK_BIT(disk);
}

/*
 * Replace this node's Paxos ballot record if fewer than a majority of the disks have a readable
 * copy (rule PROMISE_LOST).
 *
 * The lost record may have held a vote, which the node must not contradict. The node therefore
 * writes a ballot for a much later epoch, which ends all elections that it may have voted in
 * (rule BALLOT_BEYOND). This deposes the current leader and costs one failover. Without the
 * repair, no failover is possible at all.
 *
 * The repair needs the record of the current epoch (the epoch sector), because the other nodes'
 * ballots may be outdated.
 *
 * The new epoch is derived from the wall clock. If an earlier repair chose an epoch that is
 * still ahead of the clock, the node waits until the clock has caught up. Otherwise, if the
 * records were lost again, the next repair could derive an epoch from the clock that is lower
 * than one already used.
 */
void rf_self_repair_lost_ballot(struct rf_core *c, struct volume *v)
{
	uint64_t seen = rf_max_u64(v->claim.instance, v->claim.epoch);
	uint64_t first = rf_epoch_after_loss(seen, c->unix_ns);

	rf_assert(v->ballot.is_lost && !v->io.ballot.version);
	if (!rf_is_majority(c, v->claim.sector_readable) || first > RF_COUNT_MAX ||
	    rf_epoch_must_wait_for_clock(seen, c->unix_ns))
		return;
	rf_ballot_replace_lost(c, v, first);
	rf_claim_learn_own_ballot(c, v);
	rf_emit_own_decision(c, v, RF_DECISION_PROMISE_LOST, first, 0);
}

void rf_self_repair_check_ballot(struct rf_core *c, struct volume *v)
{
	if (c->join.stage != JOIN_DONE || c->migration.is_frozen ||
	    (v->repair.checked_ns && c->now - v->repair.checked_ns < c->hb_ns / 4))
		return;
	v->repair.checked_ns = c->now;
	rf_op_read(c, OP_OWN_BALLOT, v->number, 0, 0);
}

/*
 * Reread a volume's election records (epoch sector and ballots) at every heartbeat in two
 * cases:
 * - This node's ballot is lost. Replacing it requires the current epoch.
 * - A record is corrupt and the volume has no leader. The corruption is reported only while
 *   recent reads confirm it, and without a leader no lease renewal reads the records.
 */
void rf_self_repair_tick(struct rf_core *c)
{
	struct volume *next = &c->volume[c->heartbeat.count / SCRUB_HEARTBEATS % c->volumes];

	/* No renewal or election reads the host lease of an unused node ID, for example. */
	if (!(c->heartbeat.count % SCRUB_HEARTBEATS) && next->role == RF_ROLE_FOLLOWER &&
	    rf_is_leaderless(c, next))
		rf_self_repair_check_ballot(c, next);
	rf_each_volume (c, v)
		if (v->ballot.is_lost || (is_region_damaged(c, v) && rf_is_leaderless(c, v)))
			rf_claim_request_read(c, v);
}

void rf_self_repair_on_damage(struct rf_core *c, struct volume *v, uint32_t disk,
			      bool sector_lost)
{
	if (c->join.stage != JOIN_DONE ||
	    (c->slot.foreign_disks | c->overwrite.disks) & DISK_BIT(disk))
		return; /* Do not repair corrupt election records while this node is still
			   joining the cluster, or on a disk that was reformatted or
			   overwritten. */
	rf_assert(v->claim.unreadable & DISK_BIT(disk));
	/*
	 * Notify the other nodes of newly found corrupt election records immediately. The
	 * leader may be unable to renew its lease until the node that owns the record has
	 * rewritten it.
	 */
	if (!is_region_damaged(c, v)) {
		rf_slot_mark_dirty(c);
		rf_heartbeat_send_on_fault(c, c->io.slot.version);
	}
	v->repair.damaged_ns = c->now;
	rf_self_repair_check_ballot(c, v);
	if (sector_lost)
		rewrite_epoch_sector(c, v, disk);
}

/*
 * Reset the repair state when the claim region is readable again, so that the next corruption
 * is reported and logged.
 */
void rf_self_repair_on_intact(struct volume *v)
{
	v->repair.ballot_logged = v->repair.sector_logged = 0;
	if (!v->claim.unreadable)
		v->repair.damaged_ns = 0;
}

void rf_self_repair_on_ballot_read(struct rf_core *c, struct volume *v,
				   const struct disk_op *op, const uint8_t *record)
{
	enum rf_record_verdict found;
	struct rf_ballot b;

	found = rf_ballot_decode(record, &c->super.id, v->number, c->me, &b);
	/*
	 * Do not overwrite a valid record of another area, because it means that the disk was
	 * reformatted.
	 */
	if (RF_RULE(SELF_REPAIR, c->join.stage == JOIN_DONE && found != RF_RECORD_OK &&
					 found != RF_RECORD_FOREIGN))
		rewrite_own_ballot(c, v, op->disk);
}
