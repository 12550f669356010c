/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Delays the end of a leadership until the daemon has stopped the programs and has written the
 * caches back (rules STOP_FIRST and STOP_LAPSE).
 *
 * The node keeps its role meanwhile. It renews and announces its lease like any other leader,
 * and every event that ends a leadership at once also ends this one. The stop therefore needs
 * no safety rule of its own.
 */
#include "state.h"

static bool has_lasted(const struct rf_core *c, const struct volume *v,
		       enum rf_impairment_kind kind)
{
	const struct rf_impairment i = rf_impairment_get(c, v, kind);

	return i.since_ns && c->now >= i.since_ns + i.confirm_ns;
}

/*
 * Return true if the host of a pool cannot renew its lease. The lease outlasts a restart of the
 * daemon, so a new daemon first gets one lease time for a renewal.
 */
static bool has_lost_pool(const struct rf_core *c, const struct volume *v)
{
	return rf_own_lease_has_lapsed(c) &&
	       (v->impaired.no_device_ns || c->now >= c->cfg.now_ns + c->lease_ns);
}

bool rf_stop_has_working_devices(const struct rf_core *c, const struct volume *v)
{
	return RF_RULE(STOP_LAPSE, v->stop.devices_ns && !v->impaired.no_device_ns &&
					   c->now - v->stop.devices_ns <= c->suspect_ns);
}

/*
 * Return true if this node cannot write its caches back (rule STOP_SKIP). lease.c and
 * policy.c handle a volume that has lost its quorum disks. The host of a pool keeps
 * its lease, so a stop that has begun outlasts a stall as it does the loss of the data paths.
 */
static bool has_lost_storage(const struct rf_core *c, const struct volume *v)
{
	const uint64_t stall_ns =
		v->stop.cause ? rf_impairment_get(c, v, RF_IMPAIRED_DEVICE).confirm_ns : 0;

	return RF_RULE(STOP_SKIP,
		       has_lasted(c, v, RF_IMPAIRED_DEVICE) ||
			       (has_lasted(c, v, RF_IMPAIRED_FENCE) &&
				!rf_stop_has_working_devices(c, v)) ||
			       (has_lost_pool(c, v) &&
				(!stall_ns || c->now >= v->lease.deadline_ns + stall_ns)));
}

static bool is_target_usable(const struct rf_core *c, const struct volume *v, uint32_t to)
{
	return to &&
	       rf_obstacles[rf_core_obstacle(c, v->number, to)].effect <= RF_EFFECT_LAST_RESORT;
}

static void note_lapse(const struct rf_core *c, struct volume *v)
{
	if (v->stop.cause && rf_stop_has_working_devices(c, v))
		v->stop.lapsing_deadline_ns = v->lease.deadline_ns;
}

static void note_working_devices(const struct rf_core *c, struct volume *v)
{
	if (v->role != RF_ROLE_RECONCILING && v->role != RF_ROLE_ACTIVE)
		return;
	v->stop.devices_ns = c->now;
	note_lapse(c, v);
}

bool rf_stop_needs_no_disks(const struct volume *v)
{
	return v->stop.cause && v->stop.lapsing_deadline_ns == v->lease.deadline_ns;
}

uint64_t rf_stop_get_lapse_ns(const struct rf_core *c, const struct volume *v)
{
	return rf_lease_ends_writes(v)
		       ? v->lease.deadline_ns - rf_timing_stop_reserve_ns(&c->super.timing)
		       : v->lease.deadline_ns + c->hold_ns;
}

void rf_stop_begin(struct rf_core *c, struct volume *v, enum rf_cause cause, uint32_t to)
{
	const bool has_work = v->role == RF_ROLE_RECONCILING || v->role == RF_ROLE_ACTIVE;

	if (v->stop.cause)
		return;
	if (!RF_RULE(STOP_FIRST, has_work) || has_lost_storage(c, v)) {
		rf_leadership_lose(c, v, cause, to);
		return;
	}
	rf_assert(cause && !v->is_foreign_lease);
	v->stop = (struct stop){.cause = cause,
				.handover_to = to,
				.was_target_usable = is_target_usable(c, v, to),
				.since_ns = c->now,
				.progress_ns = c->now,
				.devices_ns = v->stop.devices_ns};
	note_lapse(c, v);
	rf_emit_own_decision(c, v, RF_DECISION_STOPPING, cause, to);
	rf_emit(c, RF_DO_STOP)->stop =
		(struct rf_stop_request){v->number, cause, v->leadership.epoch};
}

/*
 * End the leadership. If the target has failed during the stop, any node may take over, and
 * this node does not let the others campaign first (rule STOP_TARGET).
 */
static void finish_stop(struct rf_core *c, struct volume *v)
{
	const struct stop s = v->stop;
	const bool has_lost_target = RF_RULE(STOP_TARGET, s.was_target_usable) &&
				     !is_target_usable(c, v, s.handover_to);

	rf_assert(s.cause && rf_owns_epoch(v));
	rf_leadership_lose(c, v, s.cause, has_lost_target ? 0 : s.handover_to);
	if (has_lost_target)
		rf_holdoff_on_handover(c, v, c->me);
}

void rf_stop_on_event(struct rf_core *c, struct volume *v, const struct rf_event *e)
{
	if (e->kind == RF_EV_DEVICES_WORK)
		note_working_devices(c, v);
	if (e->kind != RF_EV_STOP || !v->stop.cause || e->stop.epoch != v->leadership.epoch)
		return;
	v->stop.progress_ns = c->now;
	if (e->stop.is_done)
		finish_stop(c, v);
}

void rf_stop_on_closing(struct volume *v)
{
	rf_assert(v->role == RF_ROLE_CLOSING);
	v->stop = (struct stop){0};
}

/* Begin the stop of a leader that cannot renew its lease but can write (rule STOP_LAPSE). */
static void stop_before_expiry(struct rf_core *c, struct volume *v)
{
	if (rf_stop_has_working_devices(c, v) && !rf_lease_is_kept(v) &&
	    c->now >= rf_stop_get_lapse_ns(c, v) &&
	    (!rf_lease_ends_writes(v) || c->now < v->lease.deadline_ns))
		rf_stop_begin(c, v, RF_CAUSE_EXPIRED, 0);
}

void rf_stop_advance(struct rf_core *c, struct volume *v)
{
	stop_before_expiry(c, v);
	if (!v->stop.cause || !rf_owns_epoch(v))
		return;
	if (!has_lost_storage(c, v) &&
	    !RF_RULE(STOP_BOUND, c->now - v->stop.progress_ns >= RF_STOP_MAX_MS * RF_MS_NS))
		return;
	rf_emit_own_decision(c, v, RF_DECISION_STOP_ABANDONED, c->now - v->stop.since_ns, 0);
	finish_stop(c, v);
}
