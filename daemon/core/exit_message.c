/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What the host of a daemon says when that has ended, and what the others make of it: it died,
 * or it restarts. Hints, like all that is about suspicion.
 */
#include "state.h"

/* With each write of the slot anew: one that lands after the death is no life sign, and
 * neither is the stand-in's behind it. */
void rf_will_make(struct rf_core *c)
{
	struct rf_msg m = {.kind = RF_WIRE_HEARTBEAT};

	if (c->join.stage != JOIN_DONE || c->leaving)
		return;
	rf_assert(c->seq == c->slot.version);
	m.heartbeat.slot_seq = c->seq + (c->cfg.restart_ms != 0);
	m.heartbeat.clock_ns = rf_clock_of_life(c);
	m.heartbeat.health = c->health | RF_HEALTH_DIED;
	m.heartbeat.priority = c->cfg.priority;
	m.heartbeat.parts = 1;
	rf_emit_will(c, RF_WILL_DIED, &m);
	if (!c->cfg.restart_ms)
		return;
	m.heartbeat.health = c->health | RF_HEALTH_RESTARTING;
	m.heartbeat.echo_held_us = rf_us(c->cfg.restart_ms * RF_MS_NS);
	rf_peers_fill(c, m.heartbeat.hears);
	rf_emit_will(c, RF_WILL_RESTARTS, &m);
}

/* Its own host said so, and nothing that it wrote since shows the contrary. */
bool rf_peer_died(const struct peer *p)
{
	return RF_RULE(LAST_WILL, p->died_seq && p->seq <= p->died_seq);
}

bool rf_peer_restarts(const struct rf_core *c, const struct peer *p)
{
	return RF_RULE(RESTARTING, p->restart_seq && p->seq <= p->restart_seq) &&
	       !RF_RULE(RESTART_ENDS, c->now >= p->restart_ns) && !rf_peer_died(p) &&
	       p->state == RF_SLOT_JOINED;
}

/* No sign of life, and no silence either: whoever it led needs another leader now. */
void rf_will_died(struct rf_core *c, uint32_t node, uint64_t seq)
{
	struct peer *p = &c->peer[node];

	rf_assert(node != c->me);
	if (seq < p->seq)
		return;
	if (!rf_peer_died(p) && c->join.stage == JOIN_DONE)
		rf_emit_say(c, NULL, RF_SAY_PEER_DIED, node, 0, p->incarnation, 0);
	p->seq = p->died_seq = seq;
}

/* As if its heartbeat had come. What was silent before stays so. */
static void excuse(struct rf_core *c, uint32_t node)
{
	struct peer *p = &c->peer[node];

	if (!rf_peer_restarts(c, p))
		return;
	if (rf_peer_hears(c, node))
		p->net_ns = c->now;
	p->moved_ns = c->now;
	rf_each_volume (c, v)
		if (v->owner == node && !rf_leaderless(c, v))
			v->seen_ns = c->now;
}

/* Datagram and slot say it with the same sequence: it counts once. */
void rf_will_restarts(struct rf_core *c, uint32_t node, uint64_t seq, uint64_t ns)
{
	struct peer *p = &c->peer[node];

	rf_assert(node != c->me);
	if (seq < p->seq || seq <= p->restart_seq)
		return;
	ns = ns < c->lease_ns ? ns : c->lease_ns;
	p->restart_seq = seq;
	p->restart_ns = c->now + ns;
	rf_emit_say(c, NULL, RF_SAY_PEER_RESTARTS, node, 0, ns, 0);
	excuse(c, node);
}

bool rf_will_heard(struct rf_core *c, uint32_t from, const struct rf_msg *m)
{
	uint32_t health = m->kind == RF_WIRE_HEARTBEAT ? m->heartbeat.health : 0;

	rf_assert(from != c->me);
	if (health & RF_HEALTH_DIED)
		rf_will_died(c, from, m->heartbeat.slot_seq);
	else if (health & RF_HEALTH_RESTARTING)
		rf_will_restarts(c, from, m->heartbeat.slot_seq,
				 m->heartbeat.echo_held_us * 1000ull);
	return health & (RF_HEALTH_DIED | RF_HEALTH_RESTARTING);
}

void rf_will_beat(struct rf_core *c)
{
	rf_each_other (c, j)
		excuse(c, j);
}
