/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Lets a restarted daemon continue from the state that the previous daemon saved
 * (checkpoint.h), instead of joining the cluster again. To the other nodes, the restart looks
 * like a short stall. An ordinary lease renewal determines whether the node is still the
 * leader.
 *
 * The caller guarantees that the old process has exited and that the kernel has completed its
 * writes (rule ONE_PROCESS). For a pool with reservations, it reports the completion later
 * (rule RESUME_OLD_IO). The new daemon writes nothing and grants no write access until it has
 * read the heartbeats, election records and committed application state from the quorum disks.
 */
#include "state.h"

/*
 * Return true if a write of the previous daemon may still reach a disk. Its result is unknown,
 * so it counts as failed until the grace period has passed (rule FAILED_WRITE_BUSY).
 */
static bool has_old_writes(const struct rf_core *c)
{
	return RF_RULE(RESUME_INFLIGHT, c->now < c->resume.pending_until_ns);
}

uint8_t rf_resume_pending_disks(const struct rf_core *c)
{
	const struct resume *r = &c->resume;
	uint8_t complete = r->pending_until_ns == UINT64_MAX ? 0 : r->stored_disks;

	return has_old_writes(c) ? (r->slot_disks & ~complete) | r->other_disks : 0;
}

uint8_t rf_resume_lock_disks(const struct rf_core *c)
{
	return has_old_writes(c) ? c->resume.lock_disks : 0;
}

/* A pool commits no state, so its checkpoint has every record that an old write can change. */
bool rf_resume_blocks_io(const struct rf_core *c, uint32_t disk, const struct disk_request *io)
{
	uint8_t disks = io->data_len || !c->cfg.is_kept ? rf_resume_pending_disks(c) : 0;

	if (io->purpose == OP_LOCK_WRITE)
		disks |= rf_resume_lock_disks(c);
	return disks & DISK_BIT(disk);
}

void rf_resume_on_old_io_done(struct rf_core *c)
{
	if (c->resume.pending_until_ns == UINT64_MAX)
		c->resume.pending_until_ns = c->now + c->grace_ns;
}

static void restore_core_volume(struct rf_core *c, struct volume *v,
				const struct rf_checkpoint_volume *saved)
{
	rf_assert(!saved->active || (saved->open && saved->work_started));
	rf_leadership_restore(v, saved);
	if (saved->epoch)
		rf_claim_learn_decided(c, v, saved->epoch, c->me, c->incarnation);
	rf_ballot_restore(v, &saved->ballot);
	rf_exclusion_restore(v, saved);
	rf_commit_restore(v, saved);
}

void rf_resume_begin(struct rf_core *c)
{
	const struct rf_core_checkpoint *checkpoint = c->cfg.checkpoint;
	struct resume *r = &c->resume;
	uint64_t until_ns = c->now + c->lease_ns;

	rf_assert(checkpoint->resumable && checkpoint->incarnation == c->incarnation);
	rf_slot_restore(c, checkpoint);
	rf_admin_restore_stop_seq(c, c->slot.record.order_seq);
	r->slot_disks = checkpoint->slot_in_flight & ~RF_LOCK_WRITE_IN_FLIGHT;
	r->other_disks = checkpoint->other_in_flight & ~RF_LOCK_WRITE_IN_FLIGHT;
	if (checkpoint->other_in_flight & RF_LOCK_WRITE_IN_FLIGHT) {
		rf_assert(checkpoint->locks_in_flight);
		r->lock_disks = checkpoint->locks_in_flight;
	}
	r->pending_until_ns =
		RF_RULE(RESUME_OLD_IO, c->cfg.is_kept) ? UINT64_MAX : c->now + c->grace_ns;
	if (r->slot_disks | r->other_disks)
		until_ns += c->grace_ns;
	rf_join_restore(c, checkpoint, RF_RULE(RESUME_KEPT, c->cfg.is_kept) ? 0 : until_ns);
	rf_each_volume (c, v)
		restore_core_volume(c, v, &checkpoint->volume[v->number]);
}

/*
 * Halt if this node's slot on disk is newer than the copy in the checkpoint, because another
 * process or host must have written the slot (rule RESUME_NEWEST).
 */
void rf_resume_check_slot(struct rf_core *c, uint32_t disk, const uint8_t *record)
{
	struct rf_slot s;

	rf_assert(c->join.stage == JOIN_RESUME);
	if (rf_slot_decode(record, &c->super.id, c->me, &s) != RF_RECORD_OK)
		return;
	if (RF_RULE(RESUME_NEWEST, s.seq > c->slot.record.seq))
		rf_halt_on_conflict(c, RF_DECISION_NOT_RESUMED, s.incarnation, s.seq);
	else if (s.seq == c->slot.record.seq && s.incarnation == c->incarnation)
		c->resume.stored_disks |= DISK_BIT(disk);
}

static bool keeps_leadership(const struct rf_core *c, const struct volume *v)
{
	const struct rf_checkpoint_volume *saved = &c->cfg.checkpoint->volume[v->number];

	return saved->open && !RF_RULE(RESUME_ACTIVE, !saved->active);
}

static void resume_leadership(struct rf_core *c, struct volume *v,
			      const struct rf_checkpoint_volume *saved)
{
	rf_leadership_resume(v, saved);
	rf_lease_restore(c, v, saved->deadline_ns);
	/*
	 * Do not write the epoch sector again, because the previous daemon has written it. If a
	 * disk lacks the sector, the next lease renewal repairs it (rule REWRITE).
	 */
	rf_epoch_sector_update(c, v, RF_EPOCH_CLAIMED);
	rf_push_assume_durable(c, v, OP_EPOCH);
	if (keeps_leadership(c, v) && rf_commit_is_restored(v))
		rf_lease_on_fence_report(c, v);
	else
		rf_leadership_lose(c, v, saved->cause ? saved->cause : RF_CAUSE_SHUTDOWN, 0);
	if (v->is_own_lease && v->role == RF_ROLE_ACTIVE &&
	    !rf_lock_table_resume(c, v->leadership.epoch)) {
		rf_emit_own_decision(c, v, RF_DECISION_LOCKS_LOST, 0, 0);
		rf_leadership_lose(c, v, RF_CAUSE_GATE, 0);
	}
	/* The programs of an interrupted stop may be gone already (rule RESUME_STOP). */
	if (RF_RULE(RESUME_STOP, v->role == RF_ROLE_ACTIVE && saved->cause)) {
		rf_policy_resume_stop(v, saved->cause);
		rf_stop_begin(c, v, saved->cause, saved->handover_to);
	}
}

static void finish_resume(struct rf_core *c)
{
#ifdef RF_MUTANT
	if (!RF_RULE(RESUME_SEQUENCE, true)) {
		rf_slot_continue_after(c, c->join.old_seq + SEQUENCE_JUMP);
		rf_push_slot_restore(c, c->cfg.checkpoint->slot, (uint64_t[RF_DISKS_MAX]){0});
	}
	rf_each_volume (c, v)
		if (!RF_RULE(RESUME_PROMISES, true))
			rf_ballot_restore(
				v, &(struct rf_checkpoint_ballot){.seq = v->ballot.record.seq});
#endif
	rf_join_complete(c);
	/*
	 * Before the first write, read this node's slot and mailbox records to check for a
	 * duplicate node or a stop request. The same check follows any stall of the daemon
	 * (rule VERIFY_AFTER_STALL).
	 */
	rf_slot_require_verification(c, c->now);
	rf_detector_on_resumed(c);
	rf_peers_on_resumed(c);
	rf_slot_mark_dirty(c);
	rf_emit_own_decision(c, NULL, RF_DECISION_RESUMED, c->join.generation, c->incarnation);
	rf_each_volume (c, v) {
		/*
		 * Take this node's saved Paxos ballot into account. It may be newer than the
		 * copies on disk, if the previous daemon exited before writing it.
		 */
		rf_claim_learn_own_ballot(c, v);
		if (RF_RULE(RESUME_OPEN, c->cfg.checkpoint->volume[v->number].open))
			resume_leadership(c, v, &c->cfg.checkpoint->volume[v->number]);
	}
}

/*
 * Return true if a majority of the quorum disks has answered (bitmap `done`). Otherwise start a
 * read on the remaining disks, provided that `due` is set.
 */
static bool read_until_majority(struct rf_core *c, enum op_purpose purpose, uint32_t volume,
				uint8_t done, bool due)
{
	if (due && !rf_is_majority(c, done))
		rf_op_read(c, purpose, volume, 0, done);
	return rf_is_majority(c, done);
}

void rf_resume_advance(struct rf_core *c)
{
	const struct join *j = &c->join;
	bool due = c->now >= j->next_read_ns;
	bool all = read_until_majority(c, OP_SLOTS, RF_NO_VOLUME, j->done, due);

	rf_assert(!c->io.slot.version);
	/*
	 * A restarted daemon cannot renew its leases until it has read the quorum disks, so
	 * retry those reads frequently.
	 */
	if (due)
		rf_join_schedule_read(c, c->now + c->hb_ns / 8);
	rf_each_volume (c, v) {
		all &= read_until_majority(c, OP_REGION, v->number, v->join.done, due);
		if (keeps_leadership(c, v))
			all &= read_until_majority(c, OP_STATES, v->number, v->commit.known,
						   due);
	}
	if (all)
		finish_resume(c);
	else if (j->until_ns && c->now >= j->until_ns)
		rf_halt_on_conflict(c, RF_DECISION_NOT_RESUMED, 0, 0);
}
