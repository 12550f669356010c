/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Decides which side continues when hosts serve the same volume or pool from different quorum
 * disks (rule ONE_AREA). The hosts exchange durations, so their clocks need not agree.
 */
#include "state.h"

/* The start time of a side that has not claimed an epoch. It is later than any other. */
#define NOT_STARTED (INT64_MAX / 2)

void rf_rivals_init(struct rf_core *c)
{
	c->rivals.own_start_ns = c->rivals.rival_start_ns = NOT_STARTED;
}

/* A delayed message understates an age, so the earliest result is the most accurate. */
static void merge_start(const struct rf_core *c, int64_t *start_ns, uint64_t age_ns)
{
	if (age_ns && age_ns < NOT_STARTED && (int64_t)(c->now - age_ns) < *start_ns)
		*start_ns = (int64_t)(c->now - age_ns);
}

void rf_rivals_on_presence(struct rf_core *c, const struct rf_presence *p)
{
	struct rivals *r = &c->rivals;

	if (c->join.stage != JOIN_DONE || p->node > c->nodes || p->sender > RF_NODES_MAX)
		return;
	if (p->has_left) {
		if (r->holder[p->sender] == p->incarnation)
			r->holder[p->sender] = 0;
		return;
	}
	if (p->node && !c->sharing.node[p->node].rounds) {
		if (p->node == c->me || p->incarnation != c->peer[p->node].incarnation)
			return;
		/* A host that restarts takes the rank of the hosts that share its disks. */
		if (rf_sharing_is_proven(c, p->node))
			merge_start(c, &r->own_start_ns, p->age_ns);
		else
			rf_peer_read_slot(c, p->node);
		return;
	}
	r->heard_ns = c->now;
	r->is_confirmed |= !p->node;
	if (p->age_ns)
		r->holder[p->sender] = p->incarnation;
	/* A rival keeps yielding while it hears this side, even across a restart of this node.
	 */
	if (p->yields)
		return;
	merge_start(c, &r->rival_start_ns, p->age_ns);
	r->incarnation = rf_max_u64(r->incarnation, p->incarnation);
	rf_assert(r->rival_start_ns == NOT_STARTED || r->rival_start_ns < (int64_t)c->now);
}

bool rf_rivals_may_hold_locks(const struct rf_core *c)
{
	for (uint32_t j = 0; c->rivals.is_confirmed && j <= RF_NODES_MAX; j++)
		if (c->rivals.holder[j])
			return RF_RULE(RIVAL_LOCKS, rf_super_is_pool(&c->super));
	return false;
}

void rf_rivals_advance(struct rf_core *c)
{
	struct rivals *r = &c->rivals;

	if (r->heard_ns && c->now - r->heard_ns >= 2 * c->lease_ns &&
	    !rf_rivals_may_hold_locks(c))
		*r = (struct rivals){.own_start_ns = r->own_start_ns,
				     .rival_start_ns = NOT_STARTED};
	if (r->heard_ns && rf_sharing_find_refuted(c))
		r->is_confirmed = true;
	if (r->own_start_ns != NOT_STARTED)
		return;
	rf_each_volume (c, v) {
		uint64_t began_ns = v->leadership.history.start_unix_ns;

		if (v->role == RF_ROLE_CLAIMING || rf_owns_epoch(v) ||
		    (!rf_is_leaderless(c, v) && v->claim.owner <= c->nodes &&
		     rf_sharing_is_proven(c, v->claim.owner)))
			merge_start(c, &r->own_start_ns, 1);
		/* A resumed leadership is older than this daemon. */
		if (rf_owns_epoch(v) && began_ns && began_ns < c->unix_ns)
			merge_start(c, &r->own_start_ns, c->unix_ns - began_ns);
	}
}

bool rf_rivals_must_yield(const struct rf_core *c)
{
	const struct rivals *r = &c->rivals;

	if (!RF_RULE(ONE_AREA, r->is_confirmed && r->incarnation))
		return false;
	rf_assert(r->heard_ns);
	if (r->own_start_ns == NOT_STARTED && r->rival_start_ns == NOT_STARTED)
		return c->incarnation < r->incarnation;
	/* Without this margin, network delay could make each side appear older to itself. */
	return r->own_start_ns + (int64_t)c->hb_ns >= r->rival_start_ns;
}

uint64_t rf_rivals_own_age_ns(const struct rf_core *c)
{
	return c->rivals.own_start_ns == NOT_STARTED
		       ? 0
		       : c->now - (uint64_t)c->rivals.own_start_ns;
}
