/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Detects a node that uses a copy of the quorum disks (rule NOT_SHARED).
 *
 * A heartbeat names a slot record that is durable on a majority of the sender's disks. If the
 * disks are shared, any later read of a majority finds that record or a newer one. One
 * contradiction can be a replay, a new incarnation or a delayed write. The check therefore
 * takes several rounds, and each heartbeat must prove by its echo that it follows the previous
 * round.
 */
#include "state.h"

#define ROUNDS_TO_CONFIRM 3u

/* Return the number of heartbeat intervals within which two nodes exchange an echo. */
static uint32_t get_round_heartbeats(const struct rf_core *c)
{
	return c->nodes + 4;
}

static bool is_recent_evidence(const struct rf_core *c, uint64_t at_ns)
{
	return at_ns && c->now - at_ns < c->suspect_ns + get_round_heartbeats(c) * c->hb_ns;
}

/* The wait of a node that has just joined is limited, because heartbeats may be replays. */
static bool is_check_awaited(const struct rf_core *c, uint32_t node)
{
	return c->heartbeat.count <
	       (c->sharing.node[node].rounds + 1u) * 2 * get_round_heartbeats(c);
}

bool rf_sharing_is_proven(const struct rf_core *c, uint32_t node)
{
	const struct sharing_check *s = &c->sharing.node[node];

	return s->first_incarnation && s->first_incarnation == c->peer[node].incarnation &&
	       c->peer[node].disk_seq > s->first_seq && !s->rounds;
}

/*
 * A copy that was made while a host ran names its incarnation, so its heartbeats look valid.
 * They keep this node from leading a volume, but not from taking its own lease in a pool.
 */
static bool needs_proof(const struct rf_core *c, uint32_t node)
{
	return RF_RULE(SHARING_PROOF, rf_super_is_pool(&c->super)) &&
	       is_check_awaited(c, node) && rf_peer_is_heard(c, node) &&
	       c->peer[node].seq > c->peer[node].disk_seq && !rf_sharing_is_proven(c, node);
}

static bool starts_round(const struct rf_core *c, const struct sharing_check *s,
			 uint64_t incarnation, const struct rf_msg *m)
{
	uint64_t age_ns = rf_heartbeat_clock(c) - m->heartbeat.echo_ns;

	if (m->heartbeat.echo != c->me || age_ns >= c->now - s->contradicted_ns ||
	    !is_recent_evidence(c, c->now - age_ns))
		return false;
	return incarnation != s->incarnation ||
	       (!s->reported_ns && m->heartbeat.slot_seq > s->seq);
}

void rf_sharing_on_heartbeat(struct rf_core *c, uint32_t from, uint64_t incarnation,
			     const struct rf_msg *m)
{
	struct sharing_check *s = &c->sharing.node[from];

	rf_assert(from >= 1 && from <= c->nodes && m->kind == RF_WIRE_HEARTBEAT);
	if (incarnation == c->incarnation ||
	    m->heartbeat.health & (RF_HEALTH_DIED | RF_HEALTH_RESTARTING))
		return;
	if (incarnation != c->peer[from].incarnation) {
		s->unknown_incarnation = incarnation;
		s->unknown_clock_ns = m->heartbeat.clock_ns;
		s->unknown_ns = c->now;
		c->sharing.has_doubts = true;
	} else if (s->first_incarnation != incarnation) {
		s->first_incarnation = incarnation;
		s->first_seq = m->heartbeat.slot_seq;
	}
	if (!starts_round(c, s, incarnation, m))
		return;
	if (incarnation != s->incarnation && s->rounds < ROUNDS_TO_CONFIRM)
		s->rounds = 0;
	s->incarnation = incarnation;
	s->seq = m->heartbeat.slot_seq;
	s->reported_ns = c->now;
	s->disks = 0;
	if (s->rounds && from != c->me)
		rf_peer_read_slot(c, from);
}

void rf_sharing_on_slot(struct rf_core *c, uint32_t node, const struct disk_op *op,
			const uint8_t *record)
{
	struct sharing_check *s = &c->sharing.node[node];
	struct rf_slot slot;

	if (!s->reported_ns || op->submitted_ns < s->reported_ns ||
	    rf_slot_decode(record, &c->super.id, node, &slot) != RF_RECORD_OK)
		return;
	if (slot.incarnation == s->incarnation && slot.seq >= s->seq) {
		s->reported_ns = 0;
		s->rounds = 0;
		return;
	}
	rf_assert(s->reported_ns >= s->contradicted_ns && s->rounds <= ROUNDS_TO_CONFIRM);
	s->disks |= DISK_BIT(op->disk);
	if (!rf_is_majority(c, s->disks))
		return;
	s->reported_ns = 0;
	s->contradicted_ns = c->now;
	c->sharing.has_doubts = true;
	if (s->rounds < ROUNDS_TO_CONFIRM && ++s->rounds == ROUNDS_TO_CONFIRM)
		rf_emit_decision(c, NULL, RF_DECISION_NOT_SHARED, node, 0, s->incarnation, 0);
}

static bool has_unknown_sender(const struct rf_core *c, uint32_t node)
{
	const struct sharing_check *s = &c->sharing.node[node];

	return s->unknown_ns && c->now - s->unknown_ns < c->suspect_ns + c->hb_ns &&
	       s->unknown_incarnation != c->peer[node].incarnation &&
	       !rf_peer_is_heard(c, node);
}

void rf_sharing_tick(struct rf_core *c)
{
	c->sharing.has_doubts = false;
	for (uint32_t j = 1; j <= c->nodes; j++) {
		struct sharing_check *s = &c->sharing.node[j];

		/* The evidence outlasts a stall or a restart of the other daemon. */
		if (c->now - s->contradicted_ns >= 2 * c->lease_ns &&
		    !is_recent_evidence(c, s->contradicted_ns))
			s->rounds = 0;
		if (s->unknown_incarnation == c->peer[j].incarnation)
			s->unknown_ns = 0;
		c->sharing.has_doubts |= s->rounds || has_unknown_sender(c, j);
	}
}

void rf_sharing_seek_proof(struct rf_core *c, uint32_t node)
{
	if (needs_proof(c, node))
		rf_peer_read_slot(c, node);
}

bool rf_sharing_fill_echo(const struct rf_core *c, uint32_t node, struct rf_msg *m)
{
	const struct sharing_check *s = &c->sharing.node[node];

	if (!has_unknown_sender(c, node))
		return false;
	m->heartbeat.echo = (uint16_t)node;
	m->heartbeat.echo_ns = s->unknown_clock_ns;
	m->heartbeat.echo_held_us = rf_ns_to_us(c->now - s->unknown_ns);
	return true;
}

static bool is_refuted(const struct rf_core *c, uint32_t node)
{
	return c->sharing.node[node].rounds == ROUNDS_TO_CONFIRM;
}

uint32_t rf_sharing_find_refuted(const struct rf_core *c)
{
	for (uint32_t j = 1; c->sharing.has_doubts && j <= c->nodes; j++)
		if (is_refuted(c, j))
			return j;
	return 0;
}

bool rf_sharing_is_undecided(const struct rf_core *c)
{
	for (uint32_t j = 1; !c->rivals.is_confirmed && j <= c->nodes; j++)
		if (needs_proof(c, j) ||
		    (RF_RULE(NOT_SHARED, is_check_awaited(c, j)) &&
		     ((c->sharing.node[j].rounds && rf_peer_is_heard(c, j)) ||
		      has_unknown_sender(c, j))))
			return true;
	return false;
}

/*
 * A host reports no rank if it does not see the contradiction itself, for example because only
 * its writes miss the shared disks. Nodes that outnumber such hosts continue, so that one
 * faulty host does not disable their failover.
 */
bool rf_sharing_blocks_grants(const struct rf_core *c)
{
	uint32_t same = 1, other = 0;

	if (c->rivals.is_confirmed)
		return rf_rivals_must_yield(c) || rf_rivals_may_hold_locks(c);
	if (!RF_RULE(NOT_SHARED, c->sharing.has_doubts))
		return false;
	for (uint32_t j = 1; j <= c->nodes; j++) {
		if (is_refuted(c, j))
			other++;
		else
			same += rf_peer_is_heard(c, j);
	}
	return other >= same;
}
