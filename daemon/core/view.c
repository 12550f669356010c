/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Provides a read-only view of the core for status, metrics and tests. */
#include "state.h"

void rf_core_self(const struct rf_core *c, struct rf_core_self *out)
{
	uint8_t bad = c->io.failing | c->rollback.disks | c->overwrite.disks;

	*out = (struct rf_core_self){
		.joined = c->join.stage == JOIN_DONE,
		.halted = c->admin.is_halted,
		.paused = c->admin.is_paused,
		.frozen = c->migration.is_frozen,
		.waits_for_old_area = rf_migrate_wait_left_ns(c) != 0,
		.incarnation = c->incarnation,
		.generation = c->join.generation,
		.seq = c->slot.seq,
		.durable = rf_slot_durable_seq(c),
		.health = rf_health_flags(c),
		.disks = c->disks,
		.disks_good = c->disks - rf_count_disks(bad),
		.disks_bad = bad,
		.disks_rolled_back = c->rollback.disks,
		.disks_overwritten = c->overwrite.disks,
		.unshared_node = rf_sharing_find_refuted(c),
		.has_rival = c->rivals.is_confirmed,
		.has_rival_locks = rf_rivals_may_hold_locks(c),
		.yields = rf_rivals_must_yield(c),
		.age_ns = rf_rivals_own_age_ns(c),
		.clock_ns = rf_heartbeat_clock(c),
		.disks_pending = rf_resume_pending_disks(c),
		.write_us = c->io.write_us,
		.read_us = c->io.read_us,
		.worst_us = c->io.worst_us,
		.join_until_ns = rf_join_expected_ns(c),
		.join_reason = rf_join_wait_reason(c),
		.maintenance = &c->maintenance.request,
	};
	for (uint32_t d = 0; d < c->disks; d++)
		out->write_error[d] = c->io.write_error[d];
}

static bool is_waiting_for_drain(const struct volume *v)
{
	const struct closing *closing = &v->closing;

	return v->role == RF_ROLE_CLOSING && closing->work_stopped && !closing->hooks &&
	       (!closing->drained || (!rf_cache_is_flushed(v) && closing->undrained_logged)) &&
	       (closing->cancelled || !closing->work_started);
}

/*
 * Return true if the node that the failure detector last reported as leader is also the
 * volume's owner according to the quorum disks. The two differ briefly after a leader change,
 * until this node has read the new owner from a disk. The result is false during that time,
 * because the owner that is on record has left or failed.
 */
static bool has_reported_leader(const struct rf_core *c, const struct volume *v)
{
	if (v->detector.leader == LEADER_NOT_REPORTED)
		return !rf_is_leaderless(c, v);
	rf_assert(v->detector.leader <= c->nodes);
	return v->detector.leader && v->detector.leader == v->claim.owner;
}

/* Return the cause of the current or last change of the leader, or 0 if it is unknown. */
static uint32_t get_change_cause(const struct volume *v)
{
	if (v->role == RF_ROLE_CLOSING)
		return v->closing.cause;
	rf_assert(!rf_owns_epoch(v) || v->leadership.epoch);
	return rf_owns_epoch(v) ? v->leadership.history.cause : v->claim.last_cause;
}

void rf_core_volume(const struct rf_core *c, uint32_t volume, struct rf_core_volume *out)
{
	const struct volume *v;
	bool is_own;

	rf_assert(volume < c->volumes);
	v = &c->volume[volume];
	is_own = rf_lease_is_active(v);
	*out = (struct rf_core_volume){
		.role = v->role,
		.epoch = v->claim.epoch,
		.own_epoch = v->leadership.epoch,
		.proven_epoch =
			RF_RULE(FLOOR_PROVEN, true) ? v->claim.proven_epoch : v->claim.epoch,
		.owner = v->claim.owner,
		.owner_incarnation = v->claim.owner_incarnation,
		.has_leader = is_own || has_reported_leader(c, v),
		.suspected = v->detector.is_suspected,
		.undrained = is_waiting_for_drain(v),
		.unwritten = rf_leadership_awaits_slot_write(v),
		.unreadable = !rf_claim_is_readable(c, v) || v->ballot.is_lost,
		.lease_ns = rf_lease_is_renewed(v) ? v->lease.deadline_ns : 0,
		.margin_min_ns = v->lease.margin_min_ns,
		.silent_since_ns = v->detector.seen_ns,
		.since_unix_ns = is_own ? v->leadership.history.start_unix_ns : 0,
		.prev_epoch = v->leadership.history.prev_epoch,
		.prev_owner = v->leadership.history.prev_owner,
		.cause = get_change_cause(v),
		.excluded_by = is_own ? v->exclusion.excluded_by : 0,
		.can = v->local.can,
		.fenced_below = rf_fenced_below(v),
		.is_removing_key = rf_eviction_removes_key(c, v),
		.has_no_disks = c->impaired.no_disks_ns,
		.stop_cause = v->stop.cause,
		.handed_to = v->role == RF_ROLE_CLOSING ? v->closing.handover_to
							: v->stop.handover_to,
		.has_no_device = v->impaired.no_device_ns,
		.has_no_fence = v->impaired.no_fence_ns,
		.verdict = v->policy.verdict,
		.impairment = v->policy.kind,
		.reported = v->readiness.reported,
		.cost = v->readiness.cost,
		.backs_off = v->holdoff.failures && c->now < v->holdoff.until_ns,
		.state = v->commit.payload,
		.state_bytes = v->commit.length,
		.annex = v->commit.annex.data,
		.annex_bytes = v->commit.annex.bytes,
	};
	out->number_conflict = v->numbers.conflict;
	out->is_leader_open = out->has_leader &&
			      rf_declaration_of_leader(c, v, &out->leader_fence) &&
			      v->declarations.opened_epoch == v->claim.epoch;
}

static uint32_t get_peer_health(const struct rf_core *c, const struct peer *p)
{
	return p->health | (rf_peer_has_died(p) ? RF_HEALTH_DIED : 0) |
	       (rf_peer_is_restarting(c, p) ? RF_HEALTH_RESTARTING : 0);
}

void rf_core_peer(const struct rf_core *c, uint32_t node, struct rf_core_peer *out)
{
	const struct rf_slot *s = &c->slot.record;
	const struct peer *p;
	bool me;

	rf_assert(node >= 1 && node <= c->nodes);
	p = &c->peer[node];
	/*
	 * If the caller asks about this node itself, report the values that this node publishes
	 * to its peers.
	 */
	me = node == c->me;
	*out = (struct rf_core_peer){
		.state = !me        ? p->state
			 : s->state ? s->state
				    : RF_SLOT_FREE,
		.health = me ? rf_health_flags(c) : get_peer_health(c, p),
		.priority = me ? c->admin.priority : p->priority,
		.rtt_us = p->rtt_us,
		.incarnation = me ? c->incarnation : p->incarnation,
		.seq = me ? c->slot.seq : p->seq,
		.net_ns = me ? c->now : p->heard_ns,
		.has_sent_heartbeat = p->clock_at_ns,
		.clock_ns = me ? rf_heartbeat_clock(c) : p->clock_ns,
		.disk_ns = me ? c->now : p->progress_ns,
		.unshared_incarnation =
			c->sharing.node[node].rounds ? c->sharing.node[node].incarnation : 0,
		.gate_open = me ? s->gate_open : p->gate_open,
		.hears = me ? s->hears : p->hears,
		.fenced = me ? &s->fenced : &p->fenced,
		.host = me ? c->admin.host : p->host,
	};
	if (p->is_retired && !rf_peer_may_be_alive(c, node) && !rf_peer_is_heard(c, node))
		out->state = RF_SLOT_FREE;
	out->lost = p->loss_logged && out->state == RF_SLOT_JOINED;
}

const char *rf_core_slot_host(const struct rf_core *c)
{
	return c->join.host;
}

const char *rf_join_reason_text(enum rf_join_reason reason)
{
	static const char *const texts[RF_JOIN_REASONS] = {
		[RF_JOIN_FOR_DISKS] = "The quorum disks have not responded yet.",
		[RF_JOIN_FOR_OLD_WRITES] =
			"Writes of this node's previous daemon may still be in flight.",
		[RF_JOIN_FOR_OLD_GATES] =
			"The fence has not yet revoked the previous daemon's write access.",
		[RF_JOIN_FOR_OLD_LEASE] =
			"Any lease of another host with this node ID must expire first.",
		[RF_JOIN_FOR_SLOT_CHECK] =
			"The daemon is checking that no other host uses this node ID.",
	};

	rf_assert(reason < RF_JOIN_REASONS);
	return texts[reason];
}
