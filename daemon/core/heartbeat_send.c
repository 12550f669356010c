/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Builds and sends heartbeat datagrams. A datagram is normally sent after the disk heartbeat is
 * written, so that it can report the new sequence number. A leader also sends one if that write
 * is slow. This file also prepares the exit messages, which a helper process sends to the other
 * nodes after the daemon has exited.
 */
#include "state.h"

/*
 * Return true if this node's heartbeats should name it as the leader of the volume.
 *
 * A node that has lost the leadership stops at once, so that it does not delay the failover. A
 * node that resigns continues while it drains its writes, for one lease time or for as long as
 * it renews the lease. After that, other nodes may take over.
 */
bool rf_heartbeat_announces(const struct rf_core *c, const struct volume *v)
{
	if (v->role == RF_ROLE_CLOSING)
		return rf_lease_covers_stop(v) || (rf_cause_is_voluntary(v->closing.cause) &&
						   c->now - v->closing.since_ns < c->lease_ns);
	return rf_owns_epoch(v);
}

/*
 * Return the timestamp for this node's heartbeats. Peers send it back to prove that their
 * datagrams are not replays. The timestamp is the boot clock plus a random offset for each
 * daemon run, so that a reply captured before a reboot is rejected (rule INCARNATION_CLOCK).
 */
uint64_t rf_heartbeat_clock(const struct rf_core *c)
{
	return c->now + (RF_RULE(INCARNATION_CLOCK, true) ? c->incarnation >> 1 : 0);
}

static void choose_echo_peer(struct rf_core *c, struct rf_msg *m)
{
	for (uint32_t n = 1; n <= c->nodes; n++) {
		uint32_t j = 1 + (c->heartbeat.count + n) % c->nodes;
		const struct peer *p = &c->peer[j];

		if (rf_sharing_fill_echo(c, j, m))
			return;
		if (!rf_peer_is_heard(c, j) || !p->clock_at_ns)
			continue;
		m->heartbeat.echo = (uint16_t)j;
		m->heartbeat.echo_ns = p->clock_ns;
		m->heartbeat.echo_held_us = rf_ns_to_us(c->now - p->clock_at_ns);
		return;
	}
}

static uint32_t count_announced_volumes(const struct rf_core *c)
{
	uint32_t n = 0;

	rf_each_volume (c, v)
		n += rf_heartbeat_announces(c, v);
	return n;
}

static void emit_heartbeat(struct rf_core *c)
{
	struct rf_msg m = {.kind = RF_WIRE_HEARTBEAT};
	uint32_t parts =
		(count_announced_volumes(c) + RF_HEARTBEAT_ENTRIES - 1) / RF_HEARTBEAT_ENTRIES;

	c->sender.sent_ns = c->now;
	c->sender.due_ns = 0;
	if (rf_slot_durable_seq(c) >= c->sender.urgent_seq)
		c->sender.urgent_seq = 0;
	m.heartbeat.slot_seq = rf_slot_durable_seq(c);
	m.heartbeat.clock_ns = rf_heartbeat_clock(c);
	m.heartbeat.health = c->sender.health = rf_health_flags(c);
	m.heartbeat.priority = c->sender.priority = c->admin.priority;
	m.heartbeat.parts = (uint8_t)(parts ? parts : 1);
	rf_peers_fill_heard(c, m.heartbeat.hears);
	/* A node that has freed its slot no longer lists itself (rule LEAVE_NOTICE). */
	if (c->slot.record.state == RF_SLOT_FREE)
		rf_bit_set(m.heartbeat.hears, c->me - 1, false);
	choose_echo_peer(c, &m);
	rf_each_volume (c, v) {
		if (!rf_heartbeat_announces(c, v))
			continue;
		if (m.heartbeat.count == RF_HEARTBEAT_ENTRIES) {
			rf_emit_send(c, 0, &m);
			m.heartbeat.part++;
			m.heartbeat.count = 0;
		}
		m.heartbeat.entries[m.heartbeat.count++] = (struct rf_msg_entry){
			.epoch = v->leadership.epoch,
			.volume = (uint16_t)v->number,
			.role = v->leadership.is_slot_open ? RF_WIRE_ROLE_LEADER
							   : RF_WIRE_ROLE_CLAIMED};
	}
	rf_emit_send(c, 0, &m);
}

void rf_heartbeat_send(struct rf_core *c)
{
	c->sender.is_pending = false;
	emit_heartbeat(c);
}

void rf_heartbeat_send_extra(struct rf_core *c)
{
	rf_assert(c->join.stage == JOIN_DONE);
	if (!c->admin.is_halted)
		emit_heartbeat(c);
}

void rf_heartbeat_send_after_write(struct rf_core *c)
{
	c->sender.is_pending = true;
}

void rf_heartbeat_send_on_fault(struct rf_core *c, uint64_t seq)
{
	c->sender.urgent_seq = seq;
}

void rf_heartbeat_send_on_written(struct rf_core *c, uint64_t seq)
{
	const struct heartbeat_sender *s = &c->sender;

	if ((s->is_pending && rf_slot_durable_seq(c) >= seq) ||
	    (s->urgent_seq && rf_slot_durable_seq(c) >= s->urgent_seq))
		rf_heartbeat_send(c);
}

static void set_send_deadline(struct rf_core *c, uint64_t at_ns)
{
	rf_assert(at_ns && c->join.stage == JOIN_DONE);
	if (!c->sender.due_ns || at_ns < c->sender.due_ns)
		c->sender.due_ns = at_ns;
}

void rf_heartbeat_send_schedule(struct rf_core *c, uint64_t due_ns)
{
	/*
	 * The previous heartbeat datagram is still waiting for its quorum disk write. Send it
	 * without waiting any longer, so that a slow disk does not stop the network heartbeats.
	 */
	if (c->sender.is_pending)
		emit_heartbeat(c);
	else if (RF_RULE(OVERDUE, count_announced_volumes(c)))
		set_send_deadline(c, due_ns + c->hb_ns / 4);
	c->sender.is_pending = true;
}

/*
 * A leader answers a prevote request with a heartbeat (rule ANSWER). A short delay lets one
 * heartbeat answer simultaneous requests for all volumes.
 */
void rf_heartbeat_send_answer(struct rf_core *c, const struct volume *v)
{
	if (RF_RULE(ANSWER, rf_heartbeat_announces(c, v)))
		set_send_deadline(c, c->sender.sent_ns + c->hb_ns / 8);
}

void rf_heartbeat_send_on_new_peer(struct rf_core *c)
{
	if (RF_RULE(GREET, c->sender.sent_ns))
		set_send_deadline(c, c->sender.sent_ns + c->hb_ns / 8);
}

/*
 * Return true if a fault in the last datagram has ended, or if an administrator has since
 * changed the pause or the priority (rule READY_NOTICE). A new fault waits for the next regular
 * heartbeat, which limits the number of datagrams that an intermittent fault can cause.
 */
static bool has_readiness_changed(const struct rf_core *c)
{
	const struct heartbeat_sender *s = &c->sender;
	uint32_t changed = s->health ^ rf_health_flags(c);

	return RF_RULE(READY_NOTICE, s->sent_ns) &&
	       (changed & (s->health | RF_HEALTH_PAUSED) || s->priority != c->admin.priority);
}

void rf_heartbeat_send_advance(struct rf_core *c)
{
	if ((c->sender.due_ns && c->now >= c->sender.due_ns) || has_readiness_changed(c))
		emit_heartbeat(c);
}

/*
 * Prepare the datagrams that notify the peers when this daemon has exited. Call this for each
 * disk heartbeat.
 *
 * The datagrams name the last sequence number that this node can write to disk, including one
 * write by the state holder process after the exit. Peers then do not mistake those writes for
 * heartbeats of a running daemon.
 */
void rf_heartbeat_prepare_exit(struct rf_core *c)
{
	struct rf_msg m = {.kind = RF_WIRE_HEARTBEAT};

	if (c->join.stage != JOIN_DONE || c->admin.is_leaving)
		return;
	rf_assert(c->slot.seq == c->io.slot.version);
	m.heartbeat.slot_seq = c->slot.seq + (c->cfg.restart_ms != 0);
	m.heartbeat.clock_ns = rf_heartbeat_clock(c);
	m.heartbeat.health = rf_health_flags(c) | RF_HEALTH_DIED;
	m.heartbeat.priority = c->admin.priority;
	m.heartbeat.parts = 1;
	rf_emit_exit_message(c, RF_EXIT_MESSAGE_DIED, &m);
	if (!c->cfg.restart_ms)
		return;
	m.heartbeat.health = rf_health_flags(c) | RF_HEALTH_RESTARTING;
	m.heartbeat.echo_held_us = rf_ns_to_us(c->cfg.restart_ms * RF_MS_NS);
	rf_peers_fill_heard(c, m.heartbeat.hears);
	rf_emit_exit_message(c, RF_EXIT_MESSAGE_RESTARTING, &m);
}
