/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The same incarnation goes on in another process, instead of joining (checkpoint.h). For the
 * others that is a daemon that stood still: nothing that they have seen is taken back, and an
 * ordinary renewal decides whether it still leads.
 *
 * The daemon vouches that the old process is gone and that the kernel has ended its writes
 * (rule ONE_PROCESS). Here slots, claim regions and committed states are read; nothing is
 * written or granted before that.
 */
#include "state.h"

/* Nobody heard how these writes ended: they count as failed (rule ERROR_GHOST). */
uint8_t rf_resume_pending_disks(const struct rf_core *c)
{
	return RF_RULE(RESUME_GHOSTS, c->now < c->resume.pending_until_ns)
		       ? c->resume.pending_disks
		       : 0;
}

static void recall_volume(struct rf_core *c, struct volume *v, const struct rf_life_volume *l)
{
	rf_assert(!l->active || (l->open && l->worked && !l->cause));
	rf_leadership_restore(v, l);
	if (l->epoch)
		rf_claim_learn_decided(c, v, l->epoch, c->me, c->incarnation);
	rf_ballot_restore(v, &l->ballot);
	rf_exclusion_restore(v, l);
	rf_commit_restore(v, l);
}

void rf_resume_begin(struct rf_core *c)
{
	const struct rf_life *life = c->cfg.life;
	struct resume *r = &c->resume;

	rf_assert(life->resumable && life->incarnation == c->incarnation);
	rf_slot_restore(c, life);
	rf_admin_restore_stop_seq(c, c->slot.record.order_seq);
	r->pending_disks = life->slot_in_flight | life->rest_in_flight;
	r->pending_until_ns = c->now + c->grace_ns;
	rf_join_restore(c, life, c->now + c->lease_ns + (r->pending_disks ? c->grace_ns : 0));
	rf_each_volume (c, v)
		recall_volume(c, v, &life->volume[v->number]);
}

/* What this life has not written, another process or host has. */
void rf_resume_check_slot(struct rf_core *c, const uint8_t *record)
{
	struct rf_slot s;

	rf_assert(c->join.stage == JOIN_RESUME);
	if (rf_slot_decode(record, &c->super.id, c->me, &s) == RF_RECORD_OK &&
	    RF_RULE(RESUME_NEWEST, s.seq > c->slot.record.seq))
		rf_halt_on_conflict(c, RF_SAY_NOT_RESUMED, s.incarnation, s.seq);
}

/* ---- going on ---- */

static bool leads_on(const struct rf_core *c, const struct volume *v)
{
	const struct rf_life_volume *l = &c->cfg.life->volume[v->number];

	return l->open && !RF_RULE(RESUME_ACTIVE, !l->active);
}

static void reopen(struct rf_core *c, struct volume *v, const struct rf_life_volume *l)
{
	rf_leadership_resume(v, l);
	rf_lease_restore(c, v, l->deadline_ns);
	/* as it was announced: a disk that lacks it gets it by rule REWRITE */
	rf_epoch_sector_update(c, v, RF_EPOCH_CLAIMED);
	rf_push_assume_durable(c, v, OP_EPOCH);
	if (leads_on(c, v) && rf_commit_is_restored(v))
		rf_lease_on_fence_report(c, v);
	else
		rf_leadership_lose(c, v, l->cause ? l->cause : RF_CAUSE_SHUTDOWN, 0);
}

static void resumed(struct rf_core *c)
{
#ifdef RF_MUTANT
	if (!RF_RULE(RESUME_SEQUENCE, true)) {
		rf_slot_continue_after(c, c->join.old_seq + SEQUENCE_JUMP);
		rf_push_slot_restore(c, c->cfg.life->slot, (uint64_t[RF_DISKS_MAX]){0});
	}
	rf_each_volume (c, v)
		if (!RF_RULE(RESUME_PROMISES, true))
			rf_ballot_restore(
				v, &(struct rf_life_ballot){.seq = v->ballot.record.seq});
#endif
	rf_join_complete(c);
	/* Rule DOUBT: read the slot and the mailbox first, as after any stall. */
	rf_slot_require_verification(c, c->now);
	rf_detector_on_resumed(c);
	rf_peers_on_resumed(c);
	rf_slot_mark_dirty(c);
	rf_emit_own_decision(c, NULL, RF_SAY_RESUMED, c->join.generation, c->incarnation);
	rf_each_volume (c, v) {
		/* the old process may have died before it wrote it */
		rf_claim_learn_own_ballot(c, v);
		if (RF_RULE(RESUME_OPEN, c->cfg.life->volume[v->number].open))
			reopen(c, v, &c->cfg.life->volume[v->number]);
	}
}

/* True: a majority has answered. */
static bool read_most(struct rf_core *c, enum purpose purpose, uint32_t volume, uint8_t done,
		      bool due)
{
	if (due && !rf_is_majority(c, done))
		rf_op_read(c, purpose, volume, 0, done);
	return rf_is_majority(c, done);
}

void rf_resume_advance(struct rf_core *c)
{
	const struct join *j = &c->join;
	bool due = c->now >= j->look_ns;
	bool all = read_most(c, OP_SLOTS, RF_NO_VOLUME, j->done, due);

	rf_assert(!c->io.slot.version);
	if (due) /* often: the lease is running */
		rf_join_schedule_read(c, c->now + c->hb_ns / 8);
	rf_each_volume (c, v) {
		all &= read_most(c, OP_REGION, v->number, v->join.done, due);
		if (leads_on(c, v))
			all &= read_most(c, OP_STATES, v->number, v->commit.known, due);
	}
	if (all)
		resumed(c);
	else if (c->now >= j->until_ns)
		rf_halt_on_conflict(c, RF_SAY_NOT_RESUMED, 0, 0);
}
