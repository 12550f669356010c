/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Begins the epochs, follows their leases, and reports their stops to the core. */
#include <errno.h>
#include <sys/param.h>

#include "daemon/control/server.h"
#include "daemon/lib/format/fence_caps.h"
#include "daemon/lib/format/timing.h"
#include "daemon/lib/log/log.h"
#include "daemon_side.h"
#include "state.h"

static struct {
	struct rf_timer timer;
	struct rf_op guards;
	int (*run_reconcile)(struct daemon *d, uint32_t volume, const struct rf_effect *hook);
} driver;

static void schedule_advance(struct daemon *d, uint64_t at_ns)
{
	if (at_ns != UINT64_MAX && (!driver.timer.at_ns || at_ns < driver.timer.at_ns))
		rf_loop_set_timer(d->loop, &driver.timer, at_ns);
}

static void wake_driver(struct daemon *d)
{
	schedule_advance(d, rf_loop_clock_ns());
}

static void request_client_stop(struct daemon *d, uint32_t volume, uint64_t deadline_ns)
{
	rf_control_request_stop(d->control, volume, deadline_ns);
}

static void kill_control_clients(struct daemon *d, uint32_t volume)
{
	rf_control_kill_clients(d->control, volume);
}

static void report_stop_to_core(struct daemon *d, uint32_t volume, uint64_t epoch, bool is_done)
{
	const struct volume_state *m = &d->volume_state[volume];

	rf_area_dispatch(
		m->area_state,
		&(struct rf_event){.kind = RF_EV_STOP, .stop = {m->number, epoch, is_done}});
}

static void report_leftover_to_core(struct daemon *d, uint32_t volume)
{
	rf_volume_update_eligibility(&d->volume_state[volume]);
}

/*
 * If the lease ends the writes, the programs get half of the time that is kept for the stop.
 * Otherwise they get the stop timeout, even in a planned stop (rule STOP_LAPSE).
 */
static void report_working_devices(struct daemon *d, uint32_t volume)
{
	const struct volume_state *m = &d->volume_state[volume];
	const struct rf_timing *t = &m->area_state->area.super.timing;
	struct rf_core_volume v;

	rf_area_dispatch(m->area_state, &(struct rf_event){.kind = RF_EV_DEVICES_WORK,
							   .stop.volume = m->number});
	rf_volume_core_view(m, &v);
	if (v.stop_cause &&
	    rf_loop_clock_ns() >=
		    (rf_fence_ends_writes_at_expiry(m->fence.kind)
			     ? v.lease_ns - rf_timing_stop_reserve_ns(t) / 2
			     : v.lease_ns + (t->hold_ms + d->config.hooks.stop_ms) * RF_MS_NS))
		rf_stop_hurry(d, volume);
}

static bool has_work(const struct rf_core_volume *v)
{
	return v->role == RF_ROLE_RECONCILING || v->role == RF_ROLE_ACTIVE;
}

/*
 * Probes the data devices while a renewal is overdue or the fence is unavailable (rules
 * STOP_LAPSE and STOP_SKIP). The first probe waits for a quarter of the lease, so that it
 * cannot overtake the first renewal after a pause or a restart of the daemon. Returns the time
 * of the next call.
 */
static uint64_t follow_lease(struct rf_volume_stop *s, const struct rf_core_volume *v,
			     uint64_t now_ns)
{
	const struct rf_timing *t = rf_stop_timing(s);
	const uint64_t reserve_ns = rf_timing_stop_reserve_ns(t);
	const bool can_lapse = has_work(v) && !rf_stop_volume(s)->area_state->is_kept;
	const bool has_fault = v->has_no_disks || v->has_no_fence;

	if (!can_lapse || (!has_fault && now_ns + 2 * reserve_ns < v->lease_ns)) {
		s->overdue_ns = 0;
		return can_lapse ? v->lease_ns - 2 * reserve_ns : UINT64_MAX;
	}
	s->overdue_ns = s->overdue_ns ?: now_ns;
	if (now_ns < s->probe_ns)
		return s->probe_ns;
	if (!v->has_no_device &&
	    (has_fault || now_ns - s->overdue_ns >= t->lease_ms * RF_MS_NS / 4))
		rf_epoch_guard_notify(s, RF_GUARD_PROBE);
	return s->probe_ns = now_ns + MIN(RF_GUARD_CHECK_NS, reserve_ns / 8);
}

static void fail_reconcile(struct rf_volume_stop *s, uint64_t epoch, int error)
{
	const struct volume_state *m = rf_stop_volume(s);

	rf_area_dispatch(m->area_state, &(struct rf_event){.kind = RF_EV_HOOK,
							   .hook = {.volume = m->number,
								    .hook = RF_HOOK_RECONCILE,
								    .epoch = epoch,
								    .status = error}});
}

/*
 * Starts the work of an epoch when nothing of the last one is left (rule END_CLEAN), and when
 * the guard receives its write errors. A guard that fails prevents no takeover.
 */
static void begin_work_if_ready(struct rf_volume_stop *s, uint64_t now_ns)
{
	const struct rf_effect hook = s->reconcile;
	const char *leftover = rf_stop_volume(s)->leftover;
	int rc = -EBUSY;

	if (!hook.hook.epoch || (s->step >= RF_EPOCH_STEP_CLOSING && !*leftover))
		return;
	if (s->step == RF_EPOCH_STEP_NONE) {
		/* The epochs of a quorum area that was formatted again begin at 1. */
		if (s->record.stopped_epoch >= hook.hook.epoch)
			s->record.stopped_epoch = 0;
		rf_epoch_enter(s, hook.hook.epoch);
		rf_stop_set_step(s, RF_EPOCH_STEP_WATCH);
		if (!rf_epoch_guard_watches(s))
			rf_epoch_guard_dismiss(s);
	}
	if (s->step == RF_EPOCH_STEP_WATCH && rf_epoch_guard_watches(s) &&
	    !(s->done & RF_GUARD_WATCH) && now_ns < s->step_ns + RF_EPOCH_WATCH_NS)
		return;
	s->reconcile.hook.epoch = 0;
	if (s->step == RF_EPOCH_STEP_WATCH) {
		s->step = RF_EPOCH_STEP_LEADS;
		rc = driver.run_reconcile(s->daemon, s->volume, &hook);
	} else {
		rf_log(RF_LOG_WARNING, "reconcile volume=%s: %s",
		       rf_config_of(rf_stop_volume(s))->name, leftover);
	}
	if (rc)
		fail_reconcile(s, hook.hook.epoch, rc);
}

/* Continues the epoch or the cleanup of an earlier daemon. */
static void adopt_epoch(struct rf_volume_stop *s, const struct rf_core_volume *v)
{
	if (s->step != RF_EPOCH_STEP_NONE)
		return;
	if (v->role == RF_ROLE_ACTIVE) {
		rf_epoch_enter(s, v->own_epoch);
		rf_stop_set_step(s, RF_EPOCH_STEP_LEADS);
	} else if (!s->record.is_clean && v->role != RF_ROLE_CLOSING) {
		rf_cleanup_begin(s, RF_EPOCH_STEP_CLEANUP);
		if (s->record.is_watched && !s->record.cause)
			s->save_until_ns =
				s->ended_ns + rf_stop_timing(s)->suspect_ms * RF_MS_NS;
	}
}

/* Returns the time of the next call. */
static uint64_t follow_volume(struct rf_volume_stop *s)
{
	struct volume_state *m = rf_stop_volume(s);
	struct rf_core_volume v;

	if (s->is_foreign || m->area_state->resuming)
		return UINT64_MAX;
	rf_volume_core_view(m, &v);
	adopt_epoch(s, &v);
	/* The core has not been able to submit the demote hook. */
	if (s->step == RF_EPOCH_STEP_CLOSING && v.role != RF_ROLE_CLOSING) {
		rf_cleanup_on_demoted(s, -EIO);
		rf_stop_set_step(s, RF_EPOCH_STEP_CLEANUP);
	}
	/* The guard starts while the previous leader is being fenced. */
	if (s->step == RF_EPOCH_STEP_NONE && !s->reconcile.hook.epoch) {
		if (v.role >= RF_ROLE_CLAIMING && v.role <= RF_ROLE_LOADING &&
		    rf_epoch_guard_watches(s))
			rf_epoch_guard_connect(s);
		else if (s->link.fd >= 0)
			rf_epoch_guard_dismiss(s);
	}
	begin_work_if_ready(s, rf_loop_clock_ns());
	return follow_lease(s, &v, rf_loop_clock_ns());
}

static void advance_all_volumes(struct daemon *d)
{
	schedule_advance(d, rf_stop_serve(d));
	rf_each_stop(d, s) schedule_advance(d, follow_volume(s));
}

static void on_driver_timer(struct rf_timer *t, uint64_t)
{
	advance_all_volumes(t->owner);
}

static void on_guard_packet(struct rf_op *op, int, bool)
{
	struct daemon *d = op->owner;

	advance_all_volumes(d);
	rf_loop_poll(d->loop, op, d->stops->epoll);
}

int rf_stop_attach(struct daemon *d, int (*run_reconcile)(struct daemon *d, uint32_t volume,
							  const struct rf_effect *hook))
{
	static const struct rf_stop_ops ops = {.wake = wake_driver,
					       .stop_clients = request_client_stop,
					       .kill_clients = kill_control_clients,
					       .on_progress = report_stop_to_core,
					       .on_unclean = report_leftover_to_core,
					       .on_devices_work = report_working_devices};
	const int fd = rf_stop_open(d, &ops);

	if (fd < 0)
		return fd;
	driver = (typeof(driver)){.timer = {.fire = on_driver_timer, .owner = d},
				  .guards = {.done = on_guard_packet, .owner = d},
				  .run_reconcile = run_reconcile};
	rf_loop_poll(d->loop, &driver.guards, fd);
	wake_driver(d);
	return 0;
}

void rf_stop_set_foreign(struct daemon *d, uint32_t volume, bool is_foreign)
{
	struct rf_volume_stop *s = &d->stops->volume[volume];

	if (s->is_foreign && !is_foreign) {
		rf_epoch_record_load(s);
		wake_driver(d);
	}
	s->is_foreign = is_foreign;
}

void rf_stop_follow_core(struct daemon *d, uint32_t volume, const struct rf_core_volume *v)
{
	struct rf_volume_stop *s = &d->stops->volume[volume];
	const bool has_fault = v->has_no_disks || v->has_no_fence;

	if (v->role != s->followed_role || (has_work(v) && has_fault && !s->overdue_ns &&
					    !rf_stop_volume(s)->area_state->is_kept))
		wake_driver(d);
	s->followed_role = v->role;
}

void rf_stop_on_reconcile(struct daemon *d, uint32_t volume, const struct rf_effect *hook)
{
	d->stops->volume[volume].reconcile = *hook;
	wake_driver(d);
}

static bool is_planned_cause(uint32_t cause)
{
	return cause == RF_CAUSE_NONE || cause == RF_CAUSE_RESIGNED ||
	       cause == RF_CAUSE_HANDOVER || cause == RF_CAUSE_SHUTDOWN;
}

/* A fault of one volume is a fault of its whole group. */
static struct rf_stop_order describe_end(const struct volume_state *m, uint64_t epoch)
{
	struct rf_stop_order order = {.epoch = epoch, .is_planned = true, .runs_hooks = true};

	for (const struct volume_state *o = m->group.first ?: m; o; o = o->group.next) {
		struct rf_core_volume v;
		uint32_t cause;

		rf_volume_core_view(o, &v);
		cause = v.role == RF_ROLE_CLOSING ? v.cause : v.stop_cause;
		order.is_planned &= is_planned_cause(cause);
		if (o != m)
			continue;
		order.cause = cause;
		order.prev_epoch = v.prev_epoch;
		order.prev_owner = v.prev_owner;
	}
	return order;
}

void rf_stop_on_request(struct daemon *d, uint32_t volume,
			const struct rf_stop_request *request)
{
	const struct rf_stop_order order =
		describe_end(&d->volume_state[volume], request->epoch);

	rf_stop_start(d, volume, &order);
}

void rf_stop_on_cancel(struct daemon *d, uint32_t volume, uint64_t epoch)
{
	const struct rf_stop_order order = describe_end(&d->volume_state[volume], epoch);

	rf_stop_end(d, volume, &order);
}

/*
 * The caller is a generated unit. It does not wait for the other units here, because one of
 * them may be ordered to stop after it.
 */
uint32_t rf_stop_leave(void *daemon)
{
	struct daemon *d = daemon;
	uint32_t code = RF_EXIT_YES;

	rf_dispatch_to_all_areas(
		d, &(struct rf_event){.kind = RF_EV_ADMIN, .admin.verb = RF_ADMIN_LEAVE});
	rf_each_stop(d, s) if (s->step == RF_EPOCH_STEP_PREPARE || s->awaits_hook ||
			       s->awaits_clients) code = RF_EXIT_TIMED_OUT;
	return code;
}
