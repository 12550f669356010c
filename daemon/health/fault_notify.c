/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reports each fault to the log, events and hooks once when it begins and once when it clears.
 */
#include <stdio.h>

#include "daemon/control/server.h"
#include "daemon/lib/format/names.h"
#include "daemon/lib/format/timing.h"
#include "daemon/lib/format/voters.h"
#include "daemon/hooks/dispatch.h"
#include "daemon/lib/log/log.h"
#include "daemon/faults/cluster_view.h"
#include "daemon/faults/faults.h"
#include "daemon/node/daemon.h"
#include "health.h"
#include "network_faults.h"

#define FAULT_POLL_NS 100000000ull
#define SLOW_STEP_NS 2000000000ull
/* A missing leader is reported after the expected failover time plus this margin. */
#define LEADERLESS_MARGIN_NS 2000000000ull

static struct rf_timer fault_timer;
static uint64_t idle_slack_ns;
static struct {
	/*
	 * The current reason why the volume has no leader. `since_ns` is the time at which this
	 * reason began to apply.
	 */
	enum rf_wait_reason reason;
	uint64_t since_ns;
	/* The volume has had a stable leader at some time since the daemon started. */
	bool was_led;
	/* The role of this node, its start, and the duration at which it is next logged as
	 * slow. */
	enum rf_role role;
	uint64_t role_since_ns, slow_after_ns;
	uint64_t reported;
	bool is_recovery_due; /* All faults have cleared, but no hook has run for that. */
	enum rf_wait_reason reported_reason;
	/*
	 * The cause that was logged when each fault began. The `recovered` log line repeats it
	 * when the fault clears.
	 */
	const char *cause[RF_FAULT_COUNT];
} fault_state[RF_CONFIG_VOLUMES_MAX];

/*
 * Return the delay before the fault "no leader" is reported. `why` is the reason why the volume
 * has no leader. If the volume has a leader (RF_WAIT_NOTHING), return the delay before the
 * fault is cleared.
 *
 * The delay is longer than a lease in these cases:
 * - This node is in a normal step of a failover, such as waiting for the previous leader.
 * - The volume has not had a leader yet. The other hosts may still be starting.
 * - A hook or the fence keeps failing. Each retry gives the volume a leader for a moment, which
 *   must not clear the fault.
 */
static uint64_t leaderless_threshold_ns(const struct volume_state *m, uint32_t volume,
					enum rf_wait_reason why)
{
	static const bool slow[RF_WAIT_COUNT] = {
		[RF_WAIT_HOLDOFF] = true, [RF_WAIT_DISK] = true,  [RF_WAIT_EXCLUSION] = true,
		[RF_WAIT_FENCE] = true,   [RF_WAIT_DRAIN] = true, [RF_WAIT_WORK_STOP] = true};
	const struct rf_timing *t = &m->area_state->area.super.timing;
	bool is_retrying = m->leaderless_reason == RF_WAIT_HOOK_FAILS ||
			   m->leaderless_reason == RF_WAIT_GATE_FAILS;

	/*
	 * If too few nodes are reachable for an election, report the missing leader at once.
	 * The daemon has already waited for the suspect timeout before it counted those nodes
	 * as unreachable.
	 */
	if (why == RF_WAIT_VOTES && fault_state[volume].was_led)
		return 0;
	if (why == RF_WAIT_NOTHING && !is_retrying)
		return 0;
	if (why == RF_WAIT_NOTHING || slow[why] || !fault_state[volume].was_led)
		return LEADERLESS_MARGIN_NS + rf_timing_expiry_ns(t);
	/*
	 * A volume without a leader must be reported within rf_timing_response_timeout_ms(),
	 * which is the suspect timeout but at least 350 ms. Report it after 7/8 of that time,
	 * to leave a margin.
	 */
	return rf_timing_response_timeout_ms(t) * RF_MS_NS / 8 * 7;
}

static void update_leaderless_state(struct daemon *d, uint32_t volume, uint64_t now_ns)
{
	struct volume_state *m = &d->volume_state[volume];
	struct rf_core_wait w;
	uint64_t elapsed_ns;

	rf_faults_get_wait_reason(&w, d, volume);
	if (w.reason != fault_state[volume].reason || !m->area_state->joined) {
		fault_state[volume].reason = w.reason;
		fault_state[volume].since_ns = now_ns;
	}
	elapsed_ns = now_ns - fault_state[volume].since_ns;
	/*
	 * Set was_led, which makes a later loss of the leader be reported sooner, only after a
	 * leader has lasted for two response timeouts. A newly started daemon may find a leader
	 * on the quorum disks that has already crashed, and it needs up to one response timeout
	 * to detect the crash.
	 */
	if (w.reason == RF_WAIT_NOTHING &&
	    elapsed_ns > 2 * rf_timing_response_timeout_ms(&m->area_state->area.super.timing) *
				 RF_MS_NS)
		fault_state[volume].was_led = true;
	if (w.reason != RF_WAIT_ELECTION &&
	    elapsed_ns >= leaderless_threshold_ns(m, volume, w.reason))
		m->leaderless_reason = w.reason;
	else if (w.reason != m->leaderless_reason &&
		 !(fault_state[volume].reported & RF_FAULT_BIT(RF_FAULT_LEADERLESS)))
		/*
		 * Forget the previous reason why the volume had no leader, because it does not
		 * apply any more. Another fault has been reported in its place. If the reason
		 * were kept, it would be reported when that other fault clears.
		 */
		m->leaderless_reason = RF_WAIT_NOTHING;
}

/* Log a step of a takeover or a handover that is slow, at doubling intervals. */
static void log_slow_step(struct daemon *d, uint32_t volume, uint64_t now_ns)
{
	static const char *const awaited[] = {
		[RF_ROLE_CLAIMING] = "the quorum disks",
		[RF_ROLE_EXCLUDING] = "the former leader to be fenced",
		[RF_ROLE_OPENING] = "its fencer to grant write access",
		[RF_ROLE_LOADING] = "the quorum disks",
		[RF_ROLE_RECONCILING] = "the reconcile hook",
		[RF_ROLE_ACTIVE] = "its services to start",
		[RF_ROLE_CLOSING] = "its services and its last writes to end",
	};
	typeof(*fault_state) *s = &fault_state[volume];
	const struct volume_state *m = &d->volume_state[volume];
	struct rf_core_volume v;

	rf_volume_core_view(m, &v);
	if (v.role != s->role ||
	    (v.role == RF_ROLE_ACTIVE && !(m->is_service_down && m->is_service_starting))) {
		s->role = v.role;
		s->role_since_ns = now_ns;
		s->slow_after_ns = SLOW_STEP_NS;
	}
	if (v.role > RF_ROLE_CLOSING || !awaited[v.role] ||
	    now_ns - s->role_since_ns < s->slow_after_ns)
		return;
	s->slow_after_ns = 2 * (now_ns - s->role_since_ns);
	rf_log(RF_LOG_INFO,
	       "slow-step volume=%s role=%s waited_ms=%llu msg=\"This node is waiting for "
	       "%s.\"",
	       d->config.volume[volume].name, rf_role_name(v.role),
	       (now_ns - s->role_since_ns) / RF_MS_NS, awaited[v.role]);
}

static void report_fault_change(struct daemon *d, uint32_t volume, enum rf_fault t,
				const struct rf_fault_report *a)
{
	const char *name = d->config.volume[volume].name;
	struct rf_ctl_event e = {.event = RF_CTL_EV_DECISION, .node = d->config.node};
	bool is_active = a->text[0];

	snprintf(e.volume, sizeof(e.volume), "%s", name);
	snprintf(e.text, sizeof(e.text), "%s volume=%s cause=%s%s%s",
		 is_active ? "degraded" : "recovered", name, a->cause,
		 a->device[0] ? " device=" : "", a->device);
	if (is_active)
		rf_log(rf_fault_types[t].level == RF_FAULT_LEVEL_ERROR ? RF_LOG_ERR
								       : RF_LOG_WARNING,
		       "%s msg=\"%s\"", e.text, a->text);
	else
		rf_log(RF_LOG_INFO, "%s", e.text);
	rf_control_broadcast_event(d->control, &e);
}

/* A failed service that leaves this host clears the fault here, but has not recovered yet. */
static bool has_service_outage(const struct volume_state *m)
{
	struct rf_verdict v;

	if (!m->first_service)
		return false;
	rf_get_volume_verdict(&v, m);
	return v.state == RF_STATE_DOWN || v.state == RF_STATE_MOVING;
}

static void check_volume_faults(struct daemon *d, uint32_t volume, uint64_t area_faults)
{
	uint64_t active = rf_faults_detect_volume(&d->volume_state[volume], area_faults),
		 reported = fault_state[volume].reported;
	enum rf_wait_reason why = d->volume_state[volume].leaderless_reason;

	fault_state[volume].is_recovery_due =
		!active && (reported || fault_state[volume].is_recovery_due);
	if (fault_state[volume].is_recovery_due &&
	    !has_service_outage(&d->volume_state[volume])) {
		fault_state[volume].is_recovery_due = false;
		rf_hook_dispatch_fault(d, volume, NULL);
	}
	/* Report the missing leader again if its reason has changed. */
	if (why != RF_WAIT_NOTHING && why != fault_state[volume].reported_reason)
		reported &= ~RF_FAULT_BIT(RF_FAULT_LEADERLESS);
	fault_state[volume].reported = active;
	fault_state[volume].reported_reason = why;
	for (uint32_t t = 0; t < RF_FAULT_COUNT; t++) {
		struct rf_fault_report a = {.cause = fault_state[volume].cause[t]};

		if (!((active ^ reported) >> t & 1))
			continue;
		if (active >> t & 1) {
			rf_faults_describe(&a, d, volume, t);
			fault_state[volume].cause[t] = a.cause;
			rf_hook_dispatch_fault(d, volume, &a);
		}
		report_fault_change(d, volume, t, &a);
	}
}

static void collect_area_faults(const struct daemon *d, uint64_t faults[RF_AREAS_MAX])
{
	for (uint32_t a = 0; a < d->areas; a++)
		faults[a] = rf_faults_detect_area(d->area_state[a]);
}

static void on_fault_timer(struct rf_timer *t, uint64_t now_ns)
{
	struct daemon *d = t->owner;
	uint64_t area_faults[RF_AREAS_MAX];

	rf_network_faults_poll(d, now_ns);
	collect_area_faults(d, area_faults);
	for (uint32_t i = 0; i < d->config.volumes && !d->leaving; i++) {
		update_leaderless_state(d, i, now_ns);
		log_slow_step(d, i, now_ns);
		check_volume_faults(d, i, area_faults[d->volume_state[i].area_state->index]);
	}
	t->slack_ns = idle_slack_ns;
	rf_loop_set_timer(d->loop, t, now_ns + FAULT_POLL_NS);
}

/*
 * Return true if no fault has begun or cleared since the last report, and none is waiting for
 * its reporting delay to expire.
 */
static bool has_nothing_to_report(const struct daemon *d)
{
	uint64_t area_faults[RF_AREAS_MAX];

	collect_area_faults(d, area_faults);
	for (uint32_t i = 0; i < d->config.volumes; i++) {
		const struct volume_state *m = &d->volume_state[i];
		struct rf_core_wait w;

		rf_faults_get_wait_reason(&w, d, i);
		if (w.reason != RF_WAIT_NOTHING || m->leaderless_reason != RF_WAIT_NOTHING ||
		    rf_faults_detect_volume(m, area_faults[m->area_state->index]) !=
			    fault_state[i].reported)
			return false;
	}
	return rf_network_faults_is_idle(d);
}

/*
 * Make the timer that checks for faults fire on time as soon as there is something to report.
 * An idle daemon lets this timer fire late (slack) to save wakeups. Every fault begins with an
 * event, and this function runs after each iteration of the event loop, so the slack is removed
 * before it can delay a report.
 */
static void check_faults_after_round(void *daemon)
{
	if (fault_timer.slack_ns && !has_nothing_to_report(daemon))
		fault_timer.slack_ns = 0;
}

/*
 * Return the slack, in nanoseconds, of the timer that checks for faults in an idle daemon. The
 * slack is 0 if heartbeats wake the daemon often enough anyway.
 *
 * Keep the slack short. The same timer runs the multicast check in unicast_fallback.c, which
 * would mistake a long gap for a stall of the daemon.
 */
static uint64_t fault_timer_slack_ns(const struct area_state *p)
{
	return p->area.super.timing.heartbeat_ms * RF_MS_NS > FAULT_POLL_NS
		       ? rf_faults_report_delay_ms(p) * RF_MS_NS / 3
		       : 0;
}

/* Warn at startup if the loss of one voter would prevent a failover. */
static void warn_about_voter_count(const struct area_state *p)
{
	const char *warning = rf_voters_warning(&p->area.super);

	if (warning)
		rf_log(RF_LOG_WARNING, "votes area=%s msg=\"%s\"", p->area.super.cluster_name,
		       warning);
}

void rf_fault_notify_attach(struct daemon *d)
{
	idle_slack_ns = UINT64_MAX;
	for (uint32_t i = 0; i < d->areas; i++) {
		warn_about_voter_count(d->area_state[i]);
		if (fault_timer_slack_ns(d->area_state[i]) < idle_slack_ns)
			idle_slack_ns = fault_timer_slack_ns(d->area_state[i]);
	}
	rf_loop_set_after_round(d->loop, check_faults_after_round, d);
	fault_timer = (struct rf_timer){.fire = on_fault_timer, .owner = d};
	rf_loop_set_timer(d->loop, &fault_timer, rf_loop_clock_ns());
}
