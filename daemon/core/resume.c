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
#include <string.h>

#include "state.h"

/* Nobody heard how these writes ended: they count as failed (rule ERROR_GHOST). */
uint8_t rf_resume_haunted(const struct rf_core *c)
{
	return RF_RULE(RESUME_GHOSTS, c->now < c->join.haunted_ns) ? c->join.haunted : 0;
}

static void recall_volume(struct rf_core *c, struct volume *v, const struct rf_life_volume *l)
{
	rf_assert(!l->active || (l->open && l->worked && !l->cause));
	v->my_epoch = l->epoch;
	if (l->epoch)
		rf_decided_learn(c, v, l->epoch, c->me, c->incarnation);
	v->mine = (struct rf_ballot){.seq = l->ballot.seq,
				     .instance = l->ballot.instance,
				     .mbal = l->ballot.mbal,
				     .bal = l->ballot.bal,
				     .value_incarnation = l->ballot.value_incarnation,
				     .value_node = l->ballot.value_node};
	v->history = l->history;
	v->exclude.excluded_by = l->history.excluded_by;
	v->sector_record.seq = l->sector_seq;
	v->commit.id = l->state_seq;
	v->commit.version = l->state_tried;
	v->commit.committed = l->state_committed;
}

void rf_resume_begin(struct rf_core *c)
{
	const struct rf_life *life = c->cfg.life;
	struct join *j = &c->join;

	rf_assert(life->resumable && life->incarnation == c->incarnation);
	c->slot_record = rf_life_slot(life, &c->super, c->me);
	c->generation = c->slot_record.generation;
	c->order_seq = c->slot_record.order_seq;
	c->seq = c->slot_record.seq + 1; /* beyond what the last will names */
	memcpy(c->slot.bytes, life->slot, sizeof(life->slot));
	memcpy(c->slot.done, life->durable, sizeof(life->durable));
	j->stage = JOIN_RESUME;
	j->old_incarnation = life->old_incarnation;
	j->old_seq = life->old_seq;
	j->old_generation = life->old_generation;
	j->haunted = life->slot_in_flight | life->rest_in_flight;
	j->haunted_ns = c->now + c->grace_ns;
	j->until_ns = c->now + c->lease_ns + (j->haunted ? c->grace_ns : 0);
	rf_each_volume (c, v)
		recall_volume(c, v, &life->volume[v->number]);
}

/* What this life has not written, another process or host has. */
void rf_resume_slot(struct rf_core *c, const uint8_t *record)
{
	struct rf_slot s;

	rf_assert(c->join.stage == JOIN_RESUME);
	if (rf_slot_decode(record, &c->super.id, c->me, &s) == RF_RECORD_OK &&
	    RF_RULE(RESUME_NEWEST, s.seq > c->slot_record.seq))
		rf_over(c, RF_SAY_NOT_RESUMED, s.incarnation, s.seq);
}

/* ---- going on ---- */

static bool leads_on(const struct rf_core *c, const struct volume *v)
{
	const struct rf_life_volume *l = &c->cfg.life->volume[v->number];

	return l->open && !RF_RULE(RESUME_ACTIVE, !l->active);
}

static void reopen(struct rf_core *c, struct volume *v, const struct rf_life_volume *l)
{
	rf_assert(v->role == RF_ROLE_FOLLOWER && v->my_epoch && v->my_epoch <= v->epoch);
	v->role = l->worked ? RF_ROLE_ACTIVE : RF_ROLE_OPENING; /* no step: where it was */
	v->slot_open = true;
	v->lease = (struct lease){.deadline_ns = RF_RULE(RESUME_RENEW, true)
							 ? l->deadline_ns
							 : c->now + c->lease_ns,
				  .opened = true,
				  .fenced = rf_fenced_get(&c->slot_record.fenced, v->number),
				  .held_s = c->slot_record.held_s,
				  .margin_min_ns = (int64_t)c->lease_ns};
	/* as it was announced: a disk that lacks it gets it by rule REWRITE */
	rf_sector_set(c, v, RF_EPOCH_CLAIMED);
	for (uint32_t d = 0; d < c->disks; d++)
		v->sector.given[d] = v->sector.done[d] = v->sector.version;
	if (v->can & RF_FENCE_CAN_DEADLINE)
		v->lease.fenced_ns = l->deadline_ns;
	if (leads_on(c, v) && rf_commit_recalled(v))
		rf_lease_fence_said(c, v);
	else
		rf_leadership_lose(c, v, l->cause ? l->cause : RF_CAUSE_SHUTDOWN, 0);
}

static void resumed(struct rf_core *c)
{
#ifdef RF_MUTANT
	if (!RF_RULE(RESUME_SEQUENCE, true)) {
		c->seq = c->join.old_seq + SEQUENCE_JUMP;
		memset(c->slot.done, 0, sizeof(c->slot.done));
	}
	rf_each_volume (c, v)
		if (!RF_RULE(RESUME_PROMISES, true))
			v->mine = (struct rf_ballot){.seq = v->mine.seq};
#endif
	rf_join_done(c);
	c->doubt_ns = c->now; /* rule DOUBT: slot and mailbox first, as after any standstill */
	c->sign_ns = c->now;
	rf_each_other (c, j) /* rule GAP: what it did not hear meanwhile is no silence */
		if (rf_bit_get(c->slot_record.hears, j - 1))
			c->peer[j].net_ns = c->now;
	rf_slot_change(c);
	rf_say_own(c, NULL, RF_SAY_RESUMED, c->generation, c->incarnation);
	rf_each_volume (c, v) {
		/* the old process may have died before it wrote it */
		rf_own_ballot_learn(c, v);
		if (RF_RULE(RESUME_OPEN, c->cfg.life->volume[v->number].open))
			reopen(c, v, &c->cfg.life->volume[v->number]);
	}
}

/* True: a majority has answered. */
static bool read_most(struct rf_core *c, enum purpose purpose, uint32_t volume, uint8_t done,
		      bool due)
{
	if (due && !rf_most(c, done))
		rf_read(c, purpose, volume, 0, done);
	return rf_most(c, done);
}

void rf_resume_advance(struct rf_core *c)
{
	struct join *j = &c->join;
	bool due = c->now >= j->look_ns;
	bool all = read_most(c, OP_SLOTS, RF_NO_VOLUME, j->done, due);

	rf_assert(!c->slot.version);
	if (due) /* often: the lease is running */
		j->look_ns = c->now + c->hb_ns / 8;
	rf_each_volume (c, v) {
		all &= read_most(c, OP_REGION, v->number, v->join_done, due);
		if (leads_on(c, v))
			all &= read_most(c, OP_STATES, v->number, v->commit.known, due);
	}
	if (all)
		resumed(c);
	else if (c->now >= j->until_ns)
		rf_over(c, RF_SAY_NOT_RESUMED, 0, 0);
}
