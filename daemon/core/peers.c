/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tracks the other nodes from their slots on the quorum disks and from their datagrams,
 * including the datagram that announces a daemon's exit.
 *
 * The slot is authoritative. A datagram affects only failure detection, campaigns and the order
 * of reads. It is accepted only if it comes from the daemon run (incarnation) that the sender's
 * slot names. A replayed datagram of an earlier run therefore has no effect (tests/CASES, case
 * 22).
 */
#include <string.h>

#include "state.h"

/*
 * A node that is unreachable over the network is monitored by reading its heartbeat record
 * (slot) from the quorum disks. This is the maximum number of such nodes that are checked per
 * heartbeat interval.
 */
#define SCANS_PER_HEARTBEAT 4u
/* A peer's storage has stalled if two of its slot updates are missing for this long. */
#define PEER_STALL_NS (1000 * RF_MS_NS)

void rf_peers_init(struct rf_core *c, struct peer *peers)
{
	c->peer = peers;
}

/*
 * After a restart, treat the previously reachable peers as just heard from. This node could not
 * receive their heartbeats while its daemon was down (rule GAP).
 */
void rf_peers_on_resumed(struct rf_core *c)
{
	rf_each_other (c, j)
		if (rf_bit_get(c->slot.record.hears, j - 1))
			c->peer[j].heard_ns = c->now;
}

bool rf_peer_is_heard(const struct rf_core *c, uint32_t node)
{
	const struct peer *p = &c->peer[node];

	return p->heard_ns && c->now - p->heard_ns < c->suspect_ns &&
	       !c->impaired.no_carrier_ns && !rf_peer_has_died(p);
}

/*
 * If this node lacks current information about a peer, assume for one slot timeout that the
 * peer is alive (tests/CASES, case 19). That applies in two cases:
 * - This node has never seen a new disk heartbeat from the peer.
 * - The peer's datagrams have stopped, and its disk heartbeat has not been read since.
 */
bool rf_peer_may_be_alive(const struct rf_core *c, uint32_t node)
{
	const struct peer *p = &c->peer[node];
	uint64_t since = p->progress_ns ? p->progress_ns : p->first_ns, silent_ns;
	bool was_read;

	since = rf_max_u64(since, c->last_input.wakeup_ns);
	silent_ns = c->now - since;
	was_read = p->progress_ns && p->read_ns >= since + c->suspect_ns;

	if (p->state != RF_SLOT_JOINED || rf_peer_has_died(p))
		return false;
	if (p->progress_ns && silent_ns < c->suspect_ns)
		return true;
	if (!p->progress_ns && RF_RULE(SLOT_AGE, silent_ns >= c->suspect_ns))
		silent_ns += p->first_age_ns;
	if (p->progress_ns && !RF_RULE(ALIVE_UNTIL_READ, !was_read))
		return false;
	return silent_ns < c->super.timing.slot_timeout_ms * RF_MS_NS +
				   (p->progress_ns ? c->suspect_ns : 0);
}

/*
 * Unlike rf_peer_may_be_alive(), this function treats a node as dead as soon as its suspect
 * timeout has passed. That is good enough to schedule campaigns and to choose how votes are
 * exchanged. Do not use it to count voters, because the node may still be alive.
 */
bool rf_peer_is_alive(const struct rf_core *c, uint32_t node)
{
	const struct peer *p = &c->peer[node];

	return rf_peer_may_be_alive(c, node) &&
	       (!p->progress_ns || c->now - p->progress_ns < c->suspect_ns);
}

void rf_peers_fill_heard(struct rf_core *c, uint8_t *hears)
{
	for (uint32_t j = 1; j <= c->nodes; j++)
		rf_bit_set(hears, j - 1, j == c->me || rf_peer_is_heard(c, j));
}

/* A restart of either daemon renews heard_ns, so use the arrival of the last real heartbeat. */
uint8_t rf_peers_heard_age(const struct rf_core *c)
{
	uint64_t oldest_ns = c->now, steps;

	rf_each_other (c, j)
		if (rf_peer_is_heard(c, j))
			oldest_ns = rf_min_u64(oldest_ns, c->peer[j].clock_at_ns);
	rf_assert(oldest_ns <= c->now);
	steps = (c->now - oldest_ns) / (c->hb_ns / RF_HEARD_AGE_STEPS) + 1;
	return oldest_ns && steps <= UINT8_MAX ? (uint8_t)steps : 0;
}

/*
 * Return true if the peer's daemon is known to have exited. A helper process on the peer's host
 * reports the exit, by datagram or on the quorum disks. A newer heartbeat from the peer cancels
 * that report.
 */
bool rf_peer_has_died(const struct peer *p)
{
	return RF_RULE(EXIT_MESSAGE, p->died_seq && p->seq <= p->died_seq);
}

bool rf_peer_is_restarting(const struct rf_core *c, const struct peer *p)
{
	return RF_RULE(RESTARTING, p->restart_seq && p->seq <= p->restart_seq) &&
	       !RF_RULE(RESTART_ENDS, c->now >= p->restart_ns) && !rf_peer_has_died(p) &&
	       p->state == RF_SLOT_JOINED;
}

/*
 * Record that a peer's daemon has exited, so that its volumes fail over without waiting for the
 * suspect timeout.
 */
static void handle_peer_death(struct rf_core *c, uint32_t node, uint64_t seq)
{
	struct peer *p = &c->peer[node];

	rf_assert(node != c->me);
	if (seq < p->seq)
		return;
	if (!rf_peer_has_died(p) && c->join.stage == JOIN_DONE)
		rf_emit_decision(c, NULL, RF_DECISION_PEER_DIED, node, 0, p->incarnation, 0);
	p->seq = p->died_seq = seq;
}

/*
 * Treat a restarting peer as if it had just sent a heartbeat. A peer that was already
 * unreachable over the network stays unreachable.
 */
static void extend_restarting_peer(struct rf_core *c, uint32_t node)
{
	struct peer *p = &c->peer[node];

	if (!rf_peer_is_restarting(c, p))
		return;
	if (rf_peer_is_heard(c, node))
		p->heard_ns = c->now;
	p->progress_ns = c->now;
	rf_detector_on_peer_restarting(c, node);
}

/*
 * Record that a peer's daemon is restarting. The peer announces the restart both in a datagram
 * and in its slot on the quorum disks. Both carry the same sequence number, so the restart is
 * counted only once.
 */
static void handle_peer_restart(struct rf_core *c, uint32_t node, uint64_t seq, uint64_t ns)
{
	struct peer *p = &c->peer[node];

	rf_assert(node != c->me);
	if (seq < p->seq || seq <= p->restart_seq)
		return;
	ns = ns < c->lease_ns ? ns : c->lease_ns;
	p->restart_seq = seq;
	p->restart_ns = c->now + ns;
	rf_emit_decision(c, NULL, RF_DECISION_PEER_RESTARTS, node, 0, ns, 0);
	extend_restarting_peer(c, node);
}

static bool handle_exit_message(struct rf_core *c, uint32_t from, const struct rf_msg *m)
{
	uint32_t health = m->kind == RF_WIRE_HEARTBEAT ? m->heartbeat.health : 0;

	rf_assert(from != c->me);
	if (health & RF_HEALTH_DIED)
		handle_peer_death(c, from, m->heartbeat.slot_seq);
	else if (health & RF_HEALTH_RESTARTING)
		handle_peer_restart(c, from, m->heartbeat.slot_seq,
				    m->heartbeat.echo_held_us * 1000ull);
	return health & (RF_HEALTH_DIED | RF_HEALTH_RESTARTING);
}

void rf_peers_extend_restarting(struct rf_core *c)
{
	rf_each_other (c, j)
		extend_restarting_peer(c, j);
}

void rf_peer_read_slot(struct rf_core *c, uint32_t node)
{
	rf_assert(node >= 1 && node <= c->nodes && node != c->me);
	c->peer[node].read_submitted_ns = c->now;
	rf_op_read(c, OP_PEER_SLOT, RF_NO_VOLUME, node, 0);
}

static void start_peer_incarnation(struct rf_core *c, uint32_t node, const struct rf_slot *s)
{
	struct peer *p = &c->peer[node];
	bool known = p->incarnation != 0;

	*p = (struct peer){.incarnation = s->incarnation,
			   .generation = s->generation,
			   .disk_seq = s->seq,
			   .disk_seq_ns = c->now,
			   .seq = s->seq,
			   .first_ns = c->now,
			   .first_age_ns = rf_slot_age_ns(s, c->unix_ns),
			   /* A new daemon may not have run its health check yet. */
			   .fault_ns[PEER_FAULT_CHECK] = c->now,
			   .read_submitted_ns = p->read_submitted_ns};
	if (c->join.stage == JOIN_DONE && s->state == RF_SLOT_JOINED)
		rf_heartbeat_send_on_new_peer(c);
	if (known && c->join.stage == JOIN_DONE && s->state == RF_SLOT_JOINED)
		rf_emit_decision(c, NULL, RF_DECISION_PEER_INCARNATION, node, 0, s->incarnation,
				 s->generation);
}

/*
 * Record a peer's slot sequence number from a disk or a datagram. Returns true if the number is
 * new, which shows that the peer is alive.
 */
static bool record_progress(const struct rf_core *c, struct peer *p, uint64_t seq)
{
	if (seq <= p->seq)
		return false;
	if (p->progress_ns && c->now - p->progress_ns > 2 * c->hb_ns + PEER_STALL_NS)
		p->fault_ns[PEER_FAULT_DISKS] = c->now;
	p->previous_progress_ns = p->progress_ns;
	p->seq = seq;
	p->progress_ns = c->now;
	p->loss_logged = false;
	return true;
}

bool rf_peer_has_lost_disks(const struct peer *p)
{
	return p->health & RF_HEALTH_WRITE_FAILING && p->progress_ns < p->heard_ns;
}

static void record_peer_health(const struct rf_core *c, struct peer *p, uint32_t health)
{
	/* A fault lasts until the first heartbeat that no longer reports it. */
	uint32_t flags = p->health | health;

	p->health = health;
	if (rf_peer_has_lost_disks(p))
		p->fault_ns[PEER_FAULT_DISKS] = c->now;
	if (flags & RF_HEALTH_FENCE)
		p->fault_ns[PEER_FAULT_FENCE] = c->now;
	if (flags & RF_HEALTH_NO_LINK)
		p->fault_ns[PEER_FAULT_LINK] = c->now;
	if (flags & RF_HEALTH_BARRED)
		p->fault_ns[PEER_FAULT_CHECK] = c->now;
}

static void copy_slot_fields(const struct rf_core *c, struct peer *p, const struct rf_slot *s,
			     bool has_progressed)
{
	/* A datagram is newer than the slot record that it names (rule NEWEST_HEALTH). */
	bool is_outdated = RF_RULE(NEWEST_HEALTH, p->heard_ns && !has_progressed);

	p->state = s->state;
	/*
	 * Store the peer's health flags, except for "restarting" and "crashed". Those two flags
	 * are valid only until the peer's next heartbeat, so they are stored separately, as the
	 * sequence number of the heartbeat that carried them.
	 */
	record_peer_health(c, p,
			   is_outdated ? p->health
				       : s->health & ~(RF_HEALTH_RESTARTING | RF_HEALTH_DIED));
	if (!is_outdated)
		p->priority = s->priority;
	p->held_s = s->held_s;
	p->copied = s->change & RF_CHANGE_COPIED;
	p->has_switched = s->change & RF_CHANGE_RUNNING;
	memcpy(p->gate_open, s->gate_open, sizeof(p->gate_open));
	memcpy(p->hears, s->hears, sizeof(p->hears));
	memcpy(p->host, s->host, sizeof(p->host));
}

/*
 * Warn if the peer writes through an NBD server and this node does not, or the reverse. The two
 * nodes then cannot fence each other, because their writes take different paths.
 */
static void compare_fences(struct rf_core *c, uint32_t node, const struct rf_slot *s)
{
	struct peer *p = &c->peer[node];

	rf_assert(node != c->me && p->incarnation == s->incarnation);
	if (!memcmp(&p->fenced, &s->fenced, sizeof(p->fenced)))
		return;
	rf_each_volume (c, v) {
		uint32_t now = rf_fence_kinds_get(&s->fenced, v->number),
			 own = v->local.fence.kind;

		if (now != rf_fence_kinds_get(&p->fenced, v->number) && now && own &&
		    rf_fence_has(now, RF_CAP_USES_SERVER) !=
			    rf_fence_has(own, RF_CAP_USES_SERVER))
			rf_emit_decision(c, v, RF_DECISION_FENCE_DIFFERS, node, 0, now, own);
	}
	p->fenced = s->fenced;
}

static void handle_slot_votes(struct rf_core *c, uint32_t node, const struct rf_slot *s)
{
	struct peer *p = &c->peer[node];
	uint64_t prevote = (uint64_t)s->want_volume << 32 | s->want_round;

	for (uint32_t k = 0; k < RF_SLOT_GRANTS; k++) {
		const struct rf_grant *g = &s->grants[k];

		if (g->candidate == c->me && g->volume < c->volumes)
			rf_campaign_on_vote(c, &c->volume[g->volume], node, true, g->epoch,
					    g->round, 0);
	}
	if (s->want_round == 0 || s->want_volume >= c->volumes ||
	    prevote == p->last_slot_prevote)
		return;
	p->last_slot_prevote = prevote;
	rf_campaign_on_prevote(c, &c->volume[s->want_volume], node, s->want_epoch,
			       s->want_round, rf_bitmap_count(s->hears, c->nodes), true);
}

/*
 * Return true if the slot record `s` comes from an earlier run of the peer's daemon than the
 * run that this node knows. Such a record comes from a disk that missed newer writes, and must
 * not count as a heartbeat.
 *
 * Sequence numbers continue across runs, so they normally decide. Two runs can share a number
 * if one crashed while joining. The join counter (generation) then breaks the tie.
 */
static bool is_earlier_incarnation(const struct peer *p, const struct rf_slot *s)
{
	if (s->seq != p->disk_seq)
		return s->seq < p->disk_seq;
	if (s->generation != p->generation)
		return s->generation < p->generation;
	return s->incarnation < p->incarnation;
}

void rf_peer_on_slot(struct rf_core *c, uint32_t node, uint32_t disk, const uint8_t *record)
{
	struct peer *p = &c->peer[node];
	struct rf_slot s;
	bool has_progressed;

	rf_assert(node != c->me);
	if (rf_slot_decode(record, &c->super.id, node, &s) != RF_RECORD_OK) {
		if (p->state == 0)
			p->state = 1; /* Mark the peer's slot as unreadable. This must not be
					 treated as a free slot, because the peer may be
					 running. */
		return;
	}
	if (s.incarnation != p->incarnation || p->state <= 1) {
		/*
		 * Ignore a heartbeat record from an earlier run of the peer's daemon, because
		 * it normally means that this disk is out of date.
		 *
		 * Accept the record if the same disk has already shown a later run. In that
		 * case, a second host tried to join with the same node ID. The original daemon
		 * is still running and has overwritten that host's record.
		 */
		if (p->state > 1 && is_earlier_incarnation(p, &s) && disk != p->seq_disk)
			return;
		start_peer_incarnation(c, node, &s);
		p->seq_disk = (uint8_t)disk;
	}
	if (s.seq < p->disk_seq)
		return;
	p->read_ns = c->now;
	p->is_retired |=
		rf_super_is_pool(&c->super) &&
		rf_is_confirmed_off(c, node, record + c->super.id.stride_bytes, s.incarnation);
	if (s.seq > p->disk_seq) {
		p->disk_seq = s.seq;
		p->disk_seq_ns = RF_RULE(TIME_AFTER, true) ? c->now : p->read_submitted_ns;
		p->seq_disk = (uint8_t)disk;
	}
	/*
	 * The peer's daemon has crashed. A helper process that outlives the daemon has marked
	 * the crash in the peer's heartbeat record on the quorum disks (rule CRASH_RECORD).
	 */
	if (s.health & RF_HEALTH_DIED)
		handle_peer_death(c, node, s.seq);
	has_progressed = record_progress(c, p, s.seq);
	rf_assert(p->incarnation == s.incarnation && p->seq >= p->disk_seq);
	copy_slot_fields(c, p, &s, has_progressed);
	if (c->join.stage != JOIN_DONE)
		return;
	rf_rollback_on_peer_health(c, node, s.health);
	compare_fences(c, node, &s);
	if (s.damaged && s.damaged <= c->volumes && rf_peer_is_alive(c, node))
		rf_self_repair_check_ballot(c, &c->volume[s.damaged - 1]);
	if (has_progressed || p->first_ns == c->now)
		rf_detector_on_slot(c, node, &s);
	else
		rf_detector_on_unchanged_slot(c, node);
	if (has_progressed && s.health & RF_HEALTH_RESTARTING)
		handle_peer_restart(c, node, s.seq, s.restart_ms * RF_MS_NS);
	handle_slot_votes(c, node, &s);
	rf_exclusion_on_peer_slot(c, node, &s);
}

/*
 * Record the round-trip time if a heartbeat echoes a recent clock value of this node. The echo
 * also proves that the heartbeat is not a replay.
 */
static void record_echo(struct rf_core *c, struct peer *p, const struct rf_msg *m)
{
	uint64_t ns = rf_heartbeat_clock(c) - m->heartbeat.echo_ns,
		 held = m->heartbeat.echo_held_us * 1000ull;

	if (m->heartbeat.echo != c->me || ns < held || ns - held >= c->lease_ns)
		return;
	p->rtt_us = rf_ns_to_us(ns - held);
	p->echo_at_ns = c->now;
}

bool rf_peer_has_echoed(const struct rf_core *c, const struct peer *p)
{
	return c->now - p->echo_at_ns < c->nodes * c->hb_ns + c->suspect_ns;
}

/*
 * Return true if a heartbeat datagram appears to be a replay (rule BEHIND_SLOT). A newly
 * started node has no message counters to compare, so replays could make a dead leader look
 * alive. The heartbeat is accepted in either of two cases:
 * - The peer has recently sent back one of this node's timestamps.
 * - Its sequence number is at most one suspect timeout behind the peer's disk heartbeat.
 */
static bool is_replayed_heartbeat(const struct rf_core *c, const struct peer *p,
				  const struct rf_msg *m)
{
	const uint64_t max_lag = c->suspect_ns / c->hb_ns + 1;

	return !rf_peer_has_echoed(c, p) &&
	       RF_RULE(BEHIND_SLOT, m->heartbeat.slot_seq + max_lag < p->disk_seq);
}

static void handle_heartbeat(struct rf_core *c, uint32_t from, const struct rf_msg *m)
{
	struct peer *p = &c->peer[from];

	if (!p->clock_at_ns)
		rf_heartbeat_send_on_new_peer(c);
	p->priority = m->heartbeat.priority;
	memcpy(p->hears, m->heartbeat.hears, sizeof(p->hears));
	p->clock_ns = m->heartbeat.clock_ns;
	p->clock_at_ns = c->now;
	record_progress(c, p, m->heartbeat.slot_seq);
	record_peer_health(c, p, m->heartbeat.health);
	rf_rollback_on_peer_health(c, from, p->health);
	rf_sharing_seek_proof(c, from);
	/*
	 * The peer's network heartbeat reports corrupt election records, but does not name the
	 * affected volume. The peer's heartbeat record on the quorum disks names it, so read
	 * that record. Also read it to confirm that the peer has left (rule LEAVE_NOTICE).
	 */
	if ((p->health & RF_HEALTH_DAMAGED || !rf_bit_get(p->hears, from - 1)) &&
	    m->heartbeat.slot_seq > p->disk_seq)
		rf_peer_read_slot(c, from);
	for (uint32_t k = 0; k < m->heartbeat.count; k++)
		rf_detector_on_heartbeat(c, from, &m->heartbeat.entries[k]);
	/* Show a leader without disks that this node can write (rule STORAGE_PROBE). */
	if (RF_RULE(STORAGE_PROBE, m->heartbeat.count && rf_peer_has_lost_disks(p))) {
		rf_heartbeat_send_after_write(c);
		rf_slot_mark_dirty(c);
	}
}

/*
 * Return true if a message must be ignored because its sender has sent no recent heartbeat
 * (rule HEARD_FIRST). Only heartbeats have timestamps, so other messages could be replayed to
 * win votes for a dead candidate. CLOSED messages are exempt, because they must name the epoch
 * that this node has just won.
 */
static bool is_from_unheard_peer(const struct rf_core *c, const struct peer *p,
				 const struct rf_msg *m)
{
	return m->kind != RF_WIRE_CLOSED &&
	       RF_RULE(HEARD_FIRST, !p->heard_ns || c->now - p->heard_ns >= c->suspect_ns);
}

static void handle_peer_message(struct rf_core *c, uint32_t from, uint64_t incarnation,
				const struct rf_msg *m)
{
	struct peer *p = &c->peer[from];

	if (RF_RULE(INCARNATION, incarnation != p->incarnation)) {
		rf_emit_decision(c, NULL, RF_DECISION_MESSAGE_REFUSED, from, 0, RF_REJECT_LIFE,
				 m->kind);
		if (c->now - p->read_submitted_ns >= c->hb_ns / 2)
			rf_peer_read_slot(c, from);
		return;
	}
	if (handle_exit_message(c, from, m))
		return;
	if (m->kind == RF_WIRE_HEARTBEAT)
		record_echo(c, p, m);
	if (m->kind == RF_WIRE_HEARTBEAT ? is_replayed_heartbeat(c, p, m)
					 : is_from_unheard_peer(c, p, m)) {
		rf_emit_decision(c, NULL, RF_DECISION_MESSAGE_REFUSED, from, 0,
				 RF_REJECT_REPLAY, m->kind);
		return;
	}
	if (m->kind == RF_WIRE_HEARTBEAT)
		p->heard_ns = c->now;
	rf_impairment_on_datagram(c);
	rf_detector_on_input(c);
	switch ((enum rf_wire_kind)m->kind) {
	case RF_WIRE_HEARTBEAT:
		handle_heartbeat(c, from, m);
		break;
	case RF_WIRE_PREVOTE:
		rf_step_set_scope(c, &c->volume[m->prevote.volume]);
		rf_heartbeat_send_answer(c, c->step.volume);
		rf_campaign_on_prevote(c, c->step.volume, from, m->prevote.epoch,
				       m->prevote.round, m->prevote.hears, false);
		break;
	case RF_WIRE_VOTE:
		rf_step_set_scope(c, &c->volume[m->vote.volume]);
		if (m->vote.candidate == c->me)
			rf_campaign_on_vote(c, c->step.volume, from, m->vote.granted,
					    m->vote.epoch, m->vote.round, m->vote.known);
		break;
	case RF_WIRE_LOCK_QUERY:
		rf_locks_on_query(c, from, m);
		break;
	case RF_WIRE_CLOSED:
		rf_exclusion_on_closed(c, &c->volume[m->closed.volume], from, m->closed.epoch);
		break;
	case RF_WIRE_RELEASED:
	default: /* The decoder accepts only the message kinds that this switch lists. */
		rf_campaign_on_released(c, &c->volume[m->released.volume], from,
					m->released.epoch, m->released.to);
		break;
	}
}

void rf_peer_on_message(struct rf_core *c, const struct rf_event *e)
{
	uint32_t from = e->message.from;
	struct rf_msg m;

	if (from < 1 || from > c->nodes ||
	    (from == c->me && e->message.incarnation == c->incarnation) ||
	    rf_msg_decode(e->message.data, e->message.len, c->nodes, c->volumes, &m) != 0) {
		rf_emit_decision(c, NULL, RF_DECISION_MESSAGE_REFUSED, from, 0, RF_REJECT_FORM,
				 0);
		return;
	}
	if (m.kind == RF_WIRE_HEARTBEAT)
		rf_sharing_on_heartbeat(c, from, e->message.incarnation, &m);
	if (from != c->me && c->join.stage == JOIN_DONE)
		handle_peer_message(c, from, e->message.incarnation, &m);
}

/*
 * Return true if the peer's slot should be read again because it declared no fence for a volume
 * that this node uses (rule LATE_FENCE). The interval grows with the number of nodes, so these
 * reads add at most one operation per disk and heartbeat.
 */
static bool is_declaration_read_due(const struct rf_core *c, const struct peer *p)
{
	if (c->now - p->read_submitted_ns < (c->nodes - 1) * c->hb_ns)
		return false;
	rf_each_volume (c, v)
		if (v->local.fence.kind && !rf_fence_kinds_get(&p->fenced, v->number))
			return true;
	return false;
}

/*
 * Return true if this node should read the disk heartbeat (slot) of `node` in the current
 * interval. A node whose network heartbeats show progress is read only to learn its fences.
 * Any other node is read in these cases:
 * - It may be alive, or was alive until recently.
 * - Its slot has not been read successfully yet.
 * - `is_full_scan` is set.
 * - It has run before and may have returned without a network. This read is less frequent.
 */
static bool needs_slot_scan(const struct rf_core *c, uint32_t node, bool is_full_scan)
{
	const struct peer *p = &c->peer[node];

	if (node == c->me || p->read_submitted_ns == c->now)
		return false;
	/*
	 * Skip the disk read if the node's network heartbeats arrive with increasing sequence
	 * numbers, because they prove that it is alive.
	 */
	if (rf_peer_is_heard(c, node) && c->now - p->progress_ns < c->suspect_ns)
		return RF_RULE(LATE_FENCE, is_declaration_read_due(c, p));
	if (is_full_scan || rf_peer_may_be_alive(c, node) || p->state <= 1 ||
	    (p->incarnation && c->now - p->read_submitted_ns >= c->nodes * c->hb_ns))
		return true;
	return p->state == RF_SLOT_JOINED && p->progress_ns &&
	       c->now - p->progress_ns < 2 * c->suspect_ns;
}

static bool needs_full_scan(const struct rf_core *c)
{
	rf_each_volume (c, v)
		if (v->role <= RF_ROLE_CANDIDATE && rf_is_leaderless(c, v))
			return true;
	/*
	 * If a live node is unreachable, the network may be partitioned. Read the slots of all
	 * nodes, because a node that was down may have restarted in the other partition and
	 * made that partition the larger one.
	 */
	rf_each_other (c, j)
		if (rf_peer_may_be_alive(c, j) && !rf_peer_is_heard(c, j))
			return true;
	return false;
}

void rf_peers_scan(struct rf_core *c)
{
	bool all = needs_full_scan(c);
	uint32_t reads = 0;

	for (uint32_t n = 0; n < c->nodes; n++) {
		uint32_t j = 1 + (c->heartbeat.count * SCANS_PER_HEARTBEAT + n) % c->nodes;
		struct peer *p = &c->peer[j];

		if (!p->loss_logged && p->progress_ns && !rf_peer_may_be_alive(c, j) &&
		    !rf_peer_is_heard(c, j)) {
			p->loss_logged = true;
			rf_emit_decision(c, NULL, RF_DECISION_PEER_LOST, j, 0,
					 p->heard_ns ? c->now - p->heard_ns : 0,
					 c->now - p->progress_ns);
		}
		if (reads < SCANS_PER_HEARTBEAT && needs_slot_scan(c, j, all)) {
			rf_peer_read_slot(c, j);
			reads++;
		}
	}
}

/*
 * Return the number of live nodes from which node `j` receives heartbeats, including `j`
 * itself. Election candidates are ranked by this number. A node that has just failed is not
 * counted, even if `j` still reports that it receives that node's heartbeats.
 */
static uint32_t count_heard_live_nodes(const struct rf_core *c, uint32_t j)
{
	uint32_t n = 0;

	for (uint32_t k = 1; k <= c->nodes; k++) {
		bool is_alive = k == c->me || k == j || rf_peer_is_alive(c, k);
		bool heard = j == c->me ? k == c->me || rf_peer_is_heard(c, k)
					: rf_bit_get(c->peer[j].hears, k - 1);

		n += is_alive && heard;
	}
	return n;
}

/*
 * Return this node's rank as a candidate for the volume, where 0 is the best (rule RANK). Nodes
 * in contact with more nodes rank first, then preferred nodes, then nodes with a higher
 * priority. Ties rotate with the volume number, so that one node does not lead all volumes.
 */
uint32_t rf_peers_rank(const struct rf_core *c, const struct volume *v)
{
	uint32_t better = 0, equals = 1, place = 0,
		 own_heard = count_heard_live_nodes(c, c->me);

	rf_each_other (c, j) {
		const struct peer *p = &c->peer[j];
		uint32_t hears;

		if (!rf_peer_is_alive(c, j) || rf_peer_is_restarting(c, p) ||
		    rf_readiness_get(c, v, j))
			continue;
		hears = count_heard_live_nodes(c, j);
		if (hears != own_heard) {
			better += hears > own_heard;
		} else if (v->readiness.cost[j] != v->readiness.cost[c->me]) {
			better += v->readiness.cost[j] < v->readiness.cost[c->me];
		} else if (p->priority != c->admin.priority) {
			better += p->priority > c->admin.priority;
		} else {
			equals++;
			place += j < c->me;
		}
	}
	rf_assert(place < equals && better + equals <= c->nodes);
	return better + (place + equals - v->number % equals) % equals;
}
