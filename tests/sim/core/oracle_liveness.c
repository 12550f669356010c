/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Oracle 5 checks that, with healthy disks, network and a majority of nodes, every volume gets
 * a leader within the bound of ringfence-timing(7) and keeps that leader. It also checks three
 * rules that no other oracle covers. A node votes once per round, each node ID has one running
 * incarnation, and a leader steps down when its lease and hold time have expired.
 */
#include "oracle.h"

/*
 * Tracks how long a host delays its next campaign after losing a leadership. The base delay is
 * a multiple of the suspect timeout, plus up to an eighth. Each repeated failure doubles the
 * delay, up to 2^3 times for a gate failure and 2^5 times for a failed reconcile hook.
 */
static void count_failed_promotion(struct sim *w, const struct host *h,
				   const struct rf_decision *d)
{
	struct holdoff *x = &w->oracles->holdoff[h->index * w->super.volumes + d->volume];
	uint64_t suspect = w->super.timing.suspect_ms * RF_MS_NS, wait;
	uint32_t base = d->a == RF_CAUSE_RECONCILE ? 10 : d->a == RF_CAUSE_GATE ? 2 : 4;
	uint32_t most = d->a == RF_CAUSE_RECONCILE ? 5 : 3;

	if (d->code == RF_DECISION_ACTIVE) {
		x->failed_promotions = 0;
		return;
	}
	wait = base * suspect << (x->failed_promotions < most ? x->failed_promotions : most);
	x->extra_until = x->failed_promotions ? w->now + wait + wait / 8 : 0;
	x->failed_promotions += (d->a == RF_CAUSE_GATE || d->a == RF_CAUSE_RECONCILE) &&
				x->failed_promotions < 5;
}

static uint64_t longest_holdoff_ns(const struct sim *w)
{
	uint64_t longest = 0;

	for (uint32_t i = 0; i < w->hosts * w->super.volumes; i++) {
		const struct holdoff *x = &w->oracles->holdoff[i];

		if (x->extra_until > w->now && x->extra_until - w->now > longest)
			longest = x->extra_until - w->now;
	}
	return longest;
}

/*
 * Returns the time within which every volume must have a leader after the faults end. It
 * includes a join that watches its slot and drains old gates, a round of votes, and the
 * campaign delay of a node that resigned.
 */
uint64_t oracle_live_bound(const struct sim *w)
{
	const struct rf_timing *t = &w->super.timing;
	uint32_t r_us = (uint32_t)(w->mix.io_ns / 1000) + 1000;
	uint32_t rtt_us = (uint32_t)(w->mix.net_ns / 500) + 1;
	uint64_t wait = rf_timing_expiry_ns(t), ms = RF_MS_NS;

	if (t->inflight_ms * ms > wait)
		wait = t->inflight_ms * ms;
	if (t->slot_timeout_ms * ms > wait)
		wait = t->slot_timeout_ms * ms;
	return longest_holdoff_ns(w) + wait +
	       (t->lease_ms + t->grace_ms) *
		       ms + /* A joining node watches its slot and then drains its gates. */
	       /* Slots without a heartbeat stop counting after this time. */
	       t->slot_timeout_ms * ms +
	       /* This covers the campaign delay and the time to settle. */
	       (10ull * t->suspect_ms + 6ull * t->heartbeat_ms) * ms +
	       3 * rf_timing_failover_expiry_ns(t, r_us, rtt_us);
}

static uint64_t heartbeats_ns(const struct sim *w, uint32_t n)
{
	return (uint64_t)n * w->super.timing.heartbeat_ms * RF_MS_NS;
}

void oracle_live_sent(struct sim *w, struct host *h, const struct rf_effect *e)
{
	struct vote_seen *v;
	struct rf_msg m;

	if (e->send.len == 0 || e->send.data[0] != RF_WIRE_VOTE ||
	    rf_msg_decode(e->send.data, e->send.len, w->super.id.nodes, w->super.volumes, &m) ||
	    !m.vote.granted)
		return;
	v = &w->oracles->vote[h->index * w->oracles->volumes + m.vote.volume];
	if (v->candidate && v->run_id == h->run_id && v->candidate != m.vote.candidate &&
	    m.vote.epoch <= v->epoch && w->now - v->at < heartbeats_ns(w, 1))
		violate_rule(w, "live", "n%u votes for n%u and n%u in one round, epoch %llu",
			     h->id, v->candidate, m.vote.candidate,
			     (unsigned long long)m.vote.epoch);
	*v = (struct vote_seen){.epoch = m.vote.epoch,
				.at = w->now,
				.is_nomination = !m.vote.round,
				.candidate = m.vote.candidate,
				.run_id = h->run_id};
}

static const struct host *find_duplicate_node(const struct sim *w, const struct host *h)
{
	for (uint32_t i = 0; i < w->hosts; i++) {
		const struct host *other = &w->host[i];

		if (other != h && other->id == h->id && other->alive && other->joined)
			return other;
	}
	return NULL;
}

void oracle_live_decision(struct sim *w, struct host *h, const struct rf_decision *d)
{
	const struct host *other;

	if (d->code == RF_DECISION_JOINED) {
		other = find_duplicate_node(w, h);
		/*
		 * A host that was paused in the meantime may legitimately be considered dead.
		 */
		if (other && w->oracles->paused[other->index] < h->started)
			report_violation(w, "live",
					 "n%u joins on host %u while it lives on host %u",
					 h->id, h->index, other->index);
	}
	/* A release that names no node withdraws the nomination (rule TARGET_LEFT). */
	if (d->code == RF_DECISION_RELEASED && !d->a) {
		struct vote_seen *v =
			&w->oracles->vote[h->index * w->oracles->volumes + d->volume];

		if (v->is_nomination)
			v->candidate = 0;
	}
	if (d->code == RF_DECISION_LOSING || d->code == RF_DECISION_ACTIVE)
		count_failed_promotion(w, h, d);
	if (d->code == RF_DECISION_LOSING && w->phase == PHASE_STEADY)
		report_violation(w, "live", "n%u loses epoch %llu of vol=%u in peace", h->id,
				 (unsigned long long)d->epoch, d->volume);
}

static void audit_duplicate_nodes(struct sim *w, struct host *h)
{
	uint64_t *since = &w->oracles->duplicate_since[h->index];

	const struct host *other = find_duplicate_node(w, h);

	if (!h->alive || !h->joined || !other || h->paused_until || other->paused_until) {
		*since = 0;
		return;
	}
	if (!*since)
		*since = w->now;
	if (w->now - *since > heartbeats_ns(w, 6))
		report_violation(w, "live", "two incarnations of n%u go on", h->id);
}

/* Only a fence at the storage lets a stop continue without a lease (rule STOP_LAPSE). */
static bool may_outlast_lease(const struct sim *w, const struct rf_core_volume *v)
{
	return w->mix.probes_devices && v->stop_cause && v->can & RF_FENCE_CAN_EVICT &&
	       !(v->can & RF_FENCE_CAN_DEADLINE);
}

static void audit_lease(struct sim *w, struct host *h)
{
	uint64_t hold = w->super.timing.hold_ms * RF_MS_NS + heartbeats_ns(w, 2);
	struct rf_core_volume v;

	if (h->paused_until)
		w->oracles->resumed[h->index] = w->now;
	/* Rule LEASE_KEPT exempts the host leases of a pool. */
	if (!h->alive || w->pool ||
	    w->now - w->oracles->resumed[h->index] < heartbeats_ns(w, 2))
		return;
	for (uint32_t i = 0; i < w->super.volumes; i++) {
		rf_core_volume(rf_node_core(h->node), i, &v);
		if (v.role == RF_ROLE_ACTIVE && v.lease_ns + hold < host_clock(w, h) &&
		    !may_outlast_lease(w, &v))
			report_violation(w, "live",
					 "n%u still leads vol=%u, its lease ended long ago",
					 h->id, i);
	}
}

/* Returns the later epoch that another host leads while this host still leads, or 0. */
static uint64_t superseding_epoch(struct sim *w, const struct host *h, uint32_t volume)
{
	const struct host *last = host_leader(w, volume);
	struct rf_core_volume mine, its;

	if (!last || last == h || h->paused_until || !host_leads(w, h, volume))
		return 0;
	rf_core_volume(rf_node_core(h->node), volume, &mine);
	rf_core_volume(rf_node_core(last->node), volume, &its);
	return its.epoch > mine.epoch && !may_outlast_lease(w, &mine) ? its.epoch : 0;
}

/*
 * Checks that the older of two leaders steps down, at the latest when its lease and hold time
 * expire on its own clock.
 */
static void audit_superseded_leader(struct sim *w, struct host *h)
{
	const struct rf_timing *t = &w->super.timing;
	uint64_t limit = (t->lease_ms + t->hold_ms) * RF_MS_NS + heartbeats_ns(w, 4);

	for (uint32_t v = 0; v < w->super.volumes; v++) {
		uint64_t *since =
			&w->oracles->superseded_since[h->index * w->super.volumes + v];
		uint64_t by = superseding_epoch(w, h, v);

		if (!by)
			*since = 0;
		else if (!*since)
			*since = host_clock(w, h);
		else if (host_clock(w, h) > *since + limit)
			report_violation(w, "live",
					 "n%u still leads vol=%u, epoch %llu is led elsewhere",
					 h->id, v, (unsigned long long)by);
	}
}

/*
 * Returns how long after the faults a leadership may still end because of them, through an
 * expired lease, a detected isolation or a pending stop request.
 */
static uint64_t fault_aftermath_ns(const struct sim *w)
{
	const struct rf_timing *t = &w->super.timing;

	return (t->lease_ms + t->hold_ms + t->isolation_ms) * RF_MS_NS + heartbeats_ns(w, 4);
}

/* Returns true if every volume has a leader, and records when a leader last changed. */
static bool all_volumes_have_leader(struct sim *w)
{
	struct oracles *o = w->oracles;
	bool all = true;

	for (uint32_t v = 0; v < w->super.volumes; v++) {
		const struct host *h = host_leader(w, v);
		struct rf_core_volume view = {0};

		if (h)
			rf_core_volume(rf_node_core(h->node), v, &view);
		if (!h || view.stop_cause)
			all = false;
		if (o->leader[v] != (h ? h->index + 1 : 0) || o->leader_epoch[v] != view.epoch)
			o->stable_since = w->now;
		o->leader[v] = h ? h->index + 1 : 0;
		o->leader_epoch[v] = view.epoch;
	}
	return all;
}

static struct host *idle_host(struct sim *w)
{
	for (uint32_t n = 0; n < w->hosts; n++) {
		struct host *h = &w->host[(n + w->seed) % w->hosts];
		bool leads = false;

		for (uint32_t v = 0; v < w->super.volumes; v++)
			leads |= host_leader(w, v) == h;
		if (h->alive && h->joined && !leads)
			return h;
	}
	return NULL;
}

/* Makes the leaders' slots unreadable, while their datagrams still arrive. */
static void hide_leaders(struct sim *w)
{
	for (uint32_t v = 0; v < w->super.volumes; v++) {
		const struct host *h = host_leader(w, v);
		uint64_t stride = rf_geo_slot(&w->super, h->id) / w->super.id.stride_bytes;

		for (uint32_t d = 0; d < w->super.disk_count; d++)
			w->disk[d].bad[stride] = 3;
	}
}

/* Disturbs an idle follower to check that it cannot displace a healthy leader (rule STEADY). */
static void disturb_follower(struct sim *w)
{
	struct host *h = w->mix.follower_cut ? idle_host(w) : NULL;
	uint32_t how = (uint32_t)(w->seed % 4);

	if (!h)
		return;
	if (how == 0) {
		host_pause(w, h, 3ull * w->super.timing.suspect_ms * RF_MS_NS, false);
		return;
	}
	for (uint32_t i = 0; i < w->hosts; i++) {
		if (i == h->index)
			continue;
		net_cut(w, i, h->index, true);
		if (how == 1)
			net_cut(w, h->index, i, true);
	}
	if (how == 3 && w->super.volumes == 1 && w->mix.nodes - w->mix.absent > 2)
		hide_leaders(w);
}

static void steady_begin(struct sim *w)
{
	uint64_t least = 12ull * w->super.timing.suspect_ms * RF_MS_NS;

	w->phase = PHASE_STEADY;
	trace(w, "every volume has a leader");
	if (w->steady_end < w->now + least)
		w->steady_end = w->now + least;
	disturb_follower(w);
}

/* Checks that the epoch record on the disks names the current leader's epoch. */
static void check_sector(struct sim *w, uint32_t volume)
{
	uint32_t named = 0;
	struct rf_epoch e;

	for (uint32_t d = 0; d < w->super.disk_count; d++) {
		const uint8_t *cell = disk_cell(w, d, rf_geo_region(&w->super, volume));

		named += rf_epoch_decode(cell, &w->super.id, volume, &e) == RF_RECORD_OK &&
			 e.epoch == w->oracles->leader_epoch[volume];
	}
	if (2 * named <= w->super.disk_count)
		report_violation(
			w, "live",
			"epoch sector of vol=%u names the leader's epoch %llu on %u of %u "
			"disks",
			volume, (unsigned long long)w->oracles->leader_epoch[volume], named,
			w->super.disk_count);
}

/* Checks that no host other than the leader is stuck in a claim or a leadership. */
static void check_claims(struct sim *w, uint32_t volume)
{
	struct rf_core_volume v;

	for (uint32_t i = 0; i < w->hosts; i++) {
		const struct host *h = &w->host[i];

		if (!h->alive || h == host_leader(w, volume))
			continue;
		rf_core_volume(rf_node_core(h->node), volume, &v);
		if (v.role >= RF_ROLE_CLAIMING && v.role <= RF_ROLE_CLOSING)
			report_violation(w, "live", "n%u claims epoch %llu of vol=%u, in peace",
					 h->id, (unsigned long long)v.epoch, volume);
	}
}

static void audit_steady(struct sim *w)
{
	for (uint32_t v = 0; v < w->super.volumes; v++) {
		const struct host *h = host_leader(w, v);
		struct rf_core_volume view;

		if (!h || h->index + 1 != w->oracles->leader[v]) {
			report_violation(w, "live", "vol=%u changed its leader in peace", v);
			return;
		}
		rf_core_volume(rf_node_core(h->node), v, &view);
		if (view.epoch != w->oracles->leader_epoch[v])
			report_violation(w, "live", "vol=%u changed its epoch in peace", v);
		if (w->now >= w->steady_end) {
			check_sector(w, v);
			check_claims(w, v);
		}
	}
	if (w->now >= w->steady_end)
		w->phase = PHASE_OVER;
}

/*
 * Returns true if all running hosts joined long enough ago to know the leaders' incarnations.
 */
static bool all_hosts_joined(const struct sim *w)
{
	for (uint32_t i = 0; i < w->hosts; i++) {
		const struct host *h = &w->host[i];

		if (h->alive && (!h->joined || w->now - h->joined_at < heartbeats_ns(w, 3)))
			return false;
	}
	return true;
}

static void audit_find(struct sim *w)
{
	bool all = all_volumes_have_leader(w) && all_hosts_joined(w);
	uint64_t since = w->oracles->stable_since;

	if (since < w->fault_end)
		since = w->fault_end;
	if (all && w->now - since >= fault_aftermath_ns(w))
		steady_begin(w);
	else if (since > w->find_by || (!all && w->now > w->find_by))
		report_violation(w, "live",
				 "no leader of every volume within %llu ms of the last fault",
				 (unsigned long long)((w->find_by - w->fault_end) / RF_MS_NS));
}

/*
 * Checks that the daemons finish a decided change in time, and restarts the deadline for
 * finding a leader.
 */
static void audit_change(struct sim *w)
{
	w->find_by = w->now + oracle_live_bound(w);
	if (w->now > w->fault_end + 6 * oracle_live_bound(w))
		report_violation(w, "live", "a change is not finished");
}

void oracle_live_audit(struct sim *w)
{
	for (uint32_t i = 0; i < w->hosts; i++) {
		uint32_t was = select_area(w, w->host[i].area_index);

		audit_duplicate_nodes(w, &w->host[i]);
		audit_lease(w, &w->host[i]);
		audit_superseded_leader(w, &w->host[i]);
		select_area(w, was);
	}
	if (w->phase == PHASE_FIND && w->mix.has_migrations &&
	    w->migration.stage == RF_STAGE_DECIDED)
		audit_change(w);
	else if (w->phase == PHASE_FIND)
		audit_find(w);
	else if (w->phase == PHASE_STEADY)
		audit_steady(w);
}
