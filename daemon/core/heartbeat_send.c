/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The datagram of the heartbeat: what it says, and when it leaves. That is behind the slot
 * write of its beat, so that it can say what the slot does; a leader is never silent for that.
 */
#include "state.h"

/*
 * A leadership that was lost is not announced, because a node that cannot close its slot must
 * not keep the others waiting. A voluntary close is announced for one lease, or for as long as
 * its lease is renewed. If its gate has not drained by then, the others take over.
 */
bool rf_announced(const struct rf_core *c, const struct volume *v)
{
	if (v->role == RF_ROLE_CLOSING)
		return rf_lease_covers_stop(v) || (rf_leadership_voluntary(v->closing.cause) &&
						   c->now - v->closing.since_ns < c->lease_ns);
	return rf_owning(v);
}

/* What others send back, to show that they live. The boot clock alone begins anew with each
 * boot, and what was recorded in an earlier one would fit again. */
uint64_t rf_clock_of_life(const struct rf_core *c)
{
	return c->now + (RF_RULE(CLOCK_OF_LIFE, true) ? c->incarnation >> 1 : 0);
}

static void choose_echo(struct rf_core *c, struct rf_msg *m)
{
	for (uint32_t n = 1; n <= c->nodes; n++) {
		uint32_t j = 1 + (c->scan + n) % c->nodes;
		const struct peer *p = &c->peer[j];

		if (!rf_peer_hears(c, j) || !p->clock_at_ns)
			continue;
		m->heartbeat.echo = (uint16_t)j;
		m->heartbeat.echo_ns = p->clock_ns;
		m->heartbeat.echo_held_us = rf_us(c->now - p->clock_at_ns);
		return;
	}
}

static uint32_t led_count(const struct rf_core *c)
{
	uint32_t n = 0;

	rf_each_volume (c, v)
		n += rf_announced(c, v);
	return n;
}

static void send(struct rf_core *c)
{
	struct rf_msg m = {.kind = RF_WIRE_HEARTBEAT};
	uint32_t parts = (led_count(c) + RF_HEARTBEAT_ENTRIES - 1) / RF_HEARTBEAT_ENTRIES;

	c->sent_ns = c->now;
	c->send_ns = 0;
	if (rf_slot_majority(c) >= c->damage_seq)
		c->damage_seq = 0;
	m.heartbeat.slot_seq = rf_slot_majority(c);
	m.heartbeat.clock_ns = rf_clock_of_life(c);
	m.heartbeat.health = c->health;
	m.heartbeat.priority = c->cfg.priority;
	m.heartbeat.parts = (uint8_t)(parts ? parts : 1);
	rf_peers_fill(c, m.heartbeat.hears);
	choose_echo(c, &m);
	rf_each_volume (c, v) {
		if (!rf_announced(c, v))
			continue;
		if (m.heartbeat.count == RF_HEARTBEAT_ENTRIES) {
			rf_emit_send(c, 0, &m);
			m.heartbeat.part++;
			m.heartbeat.count = 0;
		}
		m.heartbeat.entries[m.heartbeat.count++] = (struct rf_msg_entry){
			.epoch = v->my_epoch,
			.volume = (uint16_t)v->number,
			.role = v->slot_open ? RF_WIRE_ROLE_LEADER : RF_WIRE_ROLE_CLAIMED};
	}
	rf_emit_send(c, 0, &m);
}

void rf_heartbeat_send(struct rf_core *c)
{
	c->beat_unsent = false;
	send(c);
}

static void send_by(struct rf_core *c, uint64_t at_ns)
{
	rf_assert(at_ns && c->join.stage == JOIN_DONE);
	if (!c->send_ns || at_ns < c->send_ns)
		c->send_ns = at_ns;
}

void rf_announce_beat(struct rf_core *c, uint64_t due_ns)
{
	/* the disk was slower than a beat: say so, with the old sequence */
	if (c->beat_unsent)
		send(c);
	else if (RF_RULE(OVERDUE, led_count(c)))
		send_by(c, due_ns + c->hb_ns / 4);
	c->beat_unsent = true;
}

/* Once for all volumes and candidates that ask at the same moment. */
void rf_announce_suspected(struct rf_core *c, const struct volume *v)
{
	if (RF_RULE(ANSWER, rf_announced(c, v)))
		send_by(c, c->sent_ns + c->hb_ns / 8);
}

void rf_announce_advance(struct rf_core *c)
{
	if (c->send_ns && c->now >= c->send_ns)
		send(c);
}
