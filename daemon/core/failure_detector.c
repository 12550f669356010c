/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Decides for each volume whether its leader is alive (rule SUSPECT).
 *
 * Other modules report their observations to this file, which alone decides what counts as a
 * heartbeat of the leader and when the suspect timeout restarts. A wrong decision causes or
 * delays a failover, but never affects safety.
 */
#include "state.h"

static void restart_timeout(const struct rf_core *c, struct volume *v)
{
	v->detector.seen_ns = c->now;
}

void rf_detector_init(struct volume *v)
{
	v->detector.leader = LEADER_NOT_REPORTED;
}

void rf_detector_on_new_epoch(const struct rf_core *c, struct volume *v)
{
	restart_timeout(c, v);
	v->detector.recovery_ns = 0;
}

void rf_detector_on_epoch_sector(struct volume *v)
{
	v->detector.hint_epoch = 0;
}

void rf_detector_on_adopted_owner(const struct rf_core *c, struct volume *v)
{
	const struct peer *p = &c->peer[v->claim.owner];

	rf_assert(v->claim.owner && v->role == RF_ROLE_CLAIMING);
	v->detector.seen_ns = p->incarnation == v->claim.owner_incarnation ? p->progress_ns : 0;
}

void rf_detector_on_slot(struct rf_core *c, uint32_t node, const struct rf_slot *s)
{
	rf_assert(node != c->me);
	rf_each_volume (c, v) {
		const bool owns = v->claim.owner == node && v->claim.state == RF_EPOCH_CLAIMED;
		const bool leads = rf_bit_get(s->leads, v->number);

		if (owns && leads && v->claim.owner_incarnation == s->incarnation)
			restart_timeout(c, v);
		else if (owns || (leads && v->role == RF_ROLE_FOLLOWER))
			rf_claim_request_read(c, v);
	}
}

/*
 * Count the duration of this node's join as silence of a leader whose slot was already old and
 * has not changed since (rule JOIN_SILENCE). A joining node ignores datagrams, so it first
 * listens for two heartbeats. Any later restart of the timeout stays in effect.
 */
void rf_detector_on_unchanged_slot(struct rf_core *c, uint32_t node)
{
	const struct peer *p = &c->peer[node];
	bool is_silent = !p->progress_ns && !p->heard_ns && !p->copied &&
			 p->first_age_ns >= c->super.timing.slot_timeout_ms * RF_MS_NS;

	if (!RF_RULE(JOIN_SILENCE, is_silent) || rf_super_is_pool(&c->super) ||
	    p->first_ns + c->suspect_ns > c->join.joined_ns ||
	    c->now < c->join.joined_ns + 2 * c->hb_ns)
		return;
	rf_each_volume (c, v)
		if (v->claim.owner == node &&
		    v->detector.seen_ns < c->join.joined_ns + c->hb_ns)
			v->detector.seen_ns = p->first_ns;
}

void rf_detector_on_heartbeat(struct rf_core *c, uint32_t from, const struct rf_msg_entry *e)
{
	struct volume *v = &c->volume[e->volume];
	struct failure_detector *d = &v->detector;

	rf_assert(e->volume < c->volumes);
	if (e->epoch > v->claim.epoch) {
		/*
		 * The sender claims to lead in an epoch that this node has not read from the
		 * quorum disks yet. Accept it as a live leader meanwhile, but for at most one
		 * suspect timeout.
		 */
		if (d->hint_epoch != e->epoch) {
			d->hint_epoch = e->epoch;
			d->hint_ns = c->now;
		}
		if (!RF_RULE(HINT, c->now - d->hint_ns >= c->suspect_ns))
			restart_timeout(c, v);
		rf_claim_request_read(c, v);
	} else if (e->epoch == v->claim.epoch && v->claim.owner == from &&
		   v->claim.owner_incarnation == c->peer[from].incarnation) {
		restart_timeout(c, v);
		d->recovery_ns = 0;
	}
}

void rf_detector_on_peer_restarting(struct rf_core *c, uint32_t node)
{
	rf_each_volume (c, v)
		if (v->claim.owner == node && !rf_is_leaderless(c, v))
			restart_timeout(c, v);
}

void rf_detector_on_peer_migrating(struct rf_core *c, uint32_t node)
{
	rf_each_volume (c, v)
		if (!v->claim.owner || v->claim.owner == node)
			restart_timeout(c, v);
}

void rf_detector_on_joined(struct rf_core *c)
{
	rf_each_volume (c, v)
		restart_timeout(c, v);
}

void rf_detector_on_resumed(struct rf_core *c)
{
	c->last_input.received_ns = c->now;
}

void rf_detector_check_stall(struct rf_core *c, uint64_t now)
{
	if (now - c->now < c->hb_ns + c->suspect_ns / 2)
		return;
	c->last_input.wakeup_ns = now;
	/*
	 * The daemon was stalled for longer than the slot timeout, so another host may have
	 * joined with the same node ID. Check the quorum disks for that before writing to them
	 * again (rule VERIFY_AFTER_STALL).
	 */
	if (now - c->now >= c->super.timing.slot_timeout_ms * RF_MS_NS)
		rf_slot_require_verification(c, now);
	rf_each_volume (c, v)
		v->detector.seen_ns = now;
}

/*
 * Record that a datagram has arrived or a disk operation has succeeded.
 *
 * If this ends a long silence, this node was itself disconnected and may have missed the
 * leader's heartbeats. The leader's failure timeout therefore restarts (rule CUT_OFF). It
 * restarts at most once between two heartbeats of the leader, so that a slow disk cannot hide a
 * dead leader indefinitely. After a long silence, the leader gets more time, because hosts do
 * not reconnect simultaneously (rule SLOW_RECOVERY).
 */
void rf_detector_on_input(struct rf_core *c)
{
	uint64_t silent_ns = c->now - c->last_input.received_ns;
	uint64_t recovery_ns = (silent_ns < c->lease_ns ? silent_ns : c->lease_ns) / 4;
	bool was_cut_off = silent_ns > c->hb_ns + c->suspect_ns / 2;

	c->last_input.received_ns = c->now;
	if (!RF_RULE(CUT_OFF, was_cut_off && c->join.stage == JOIN_DONE))
		return;
	rf_each_volume (c, v) {
		if (v->detector.seen_ns == v->detector.extended_ns)
			continue;
		v->detector.seen_ns = v->detector.extended_ns = c->now;
		v->detector.recovery_ns = c->now + recovery_ns;
	}
}

/*
 * Return true if the volume has no leader. That is the case if no epoch was ever owned, or if
 * the owner has released the epoch, has exited, has rejoined as a new incarnation, or has sent
 * no network or disk heartbeat for the suspect timeout.
 */
bool rf_is_leaderless(const struct rf_core *c, const struct volume *v)
{
	const struct peer *p;

	if (v->claim.epoch == 0 || v->claim.state == RF_EPOCH_RELEASED)
		return c->now - v->detector.hint_ns >= c->suspect_ns ||
		       v->detector.hint_epoch <= v->claim.epoch;
	if (rf_owns_epoch(v))
		return false;
	/*
	 * The epoch belongs to this node, but either a previous daemon run claimed it or this
	 * node has given it up.
	 */
	if (v->claim.owner == c->me || rf_eviction_is_forced(c, v))
		return true;
	if (v->claim.owner) {
		p = &c->peer[v->claim.owner];
		if (p->state == RF_SLOT_FREE || (p->state == RF_SLOT_JOINED &&
						 p->incarnation != v->claim.owner_incarnation))
			return c->now - v->detector.seen_ns >= c->hb_ns;
		if (rf_peer_has_died(p))
			return true;
	}
	if (RF_RULE(EVICT_NO_RENEWAL, rf_eviction_is_overdue(c, v)))
		return true;
	if (RF_RULE(SLOW_RECOVERY, c->now < v->detector.recovery_ns) ||
	    rf_eviction_excuses_silence(c, v))
		return false;
	return !RF_RULE(SUSPECT, c->now - v->detector.seen_ns < c->suspect_ns);
}

/* Log an event if the volume's leader has changed or is now suspected of having failed. */
void rf_detector_report_leader(struct rf_core *c, struct volume *v)
{
	uint32_t leader = rf_is_leaderless(c, v) ? 0 : v->claim.owner;
	bool released = v->claim.epoch == 0 || v->claim.state == RF_EPOCH_RELEASED;

	if (!leader && !released && v->claim.owner && v->claim.owner != c->me &&
	    !v->detector.is_suspected) {
		v->detector.is_suspected = true;
		if (!rf_peer_has_died(&c->peer[v->claim.owner]))
			rf_emit_decision(c, v, RF_DECISION_SUSPECT, v->claim.owner,
					 v->claim.epoch, c->now - v->detector.seen_ns, 0);
	} else if (leader) {
		v->detector.is_suspected = false;
	}
	/*
	 * A heartbeat has announced a new leader. Delay the log event until a quorum disk
	 * confirms the new epoch, or until the suspect timeout has passed.
	 */
	if (v->detector.hint_epoch > v->claim.epoch &&
	    c->now - v->detector.hint_ns < c->suspect_ns)
		return;
	if (leader == v->detector.leader &&
	    (v->claim.epoch == v->detector.leader_epoch || !leader))
		return;
	if (leader != v->detector.leader)
		v->detector.leader_since_ns = c->now;
	v->detector.leader = leader;
	v->detector.leader_epoch = v->claim.epoch;
	if (leader)
		rf_emit_decision(c, v, RF_DECISION_LEADER, leader, v->claim.epoch,
				 v->claim.owner_incarnation, 0);
	else
		rf_emit_decision(c, v, RF_DECISION_NO_LEADER, v->claim.owner, v->claim.epoch,
				 released                     ? RF_CAUSE_RELEASED
				 : v->role == RF_ROLE_CLOSING ? v->closing.cause
							      : RF_CAUSE_SILENCE,
				 0);
}
