/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Connects the health checks to the policy of the core. See failover.h. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "daemon/faults/reports.h"
#include "daemon/lib/format/names.h"
#include "daemon/lib/format/timing.h"
#include "check_results.h"
#include "handover_history.h"
#include "daemon/hooks/client.h"
#include "daemon/hooks/dispatch.h"
#include "daemon/lib/log/log.h"
#include "daemon/metrics/counters.h"
#include "daemon/node/daemon.h"
#include "failover.h"
#include "takeover_record.h"

/*
 * The health-check timer fires at least this often, so that a shorter check interval takes
 * effect soon after a configuration reload.
 */
#define RELOAD_NS 1000000000ull
/*
 * A failed check waits at most this long for the target watch to rule out an orderly stop.
 */
#define CONFIRMATION_NS 10000000000ull
/* A requested move raises an alarm if no service runs this long after the release. */
#define PLANNED_MOVE_NS (300000 * RF_MS_NS)

/* The gateway check has fixed settings, so it does not depend on the [health] section. */
static const struct rf_hooks_config gateway_policy = {
	.health_interval_ms = RF_SUPERVISE_INTERVAL_MS,
	.health_timeout_ms = 2000,
	.health_failures = 1,
};

struct health_check {
	struct rf_check_results results;
	bool is_due; /* The check has failed often enough to require a handover. */
};

struct leader_health {
	/*
	 * The epoch that this node leads (0 if it does not lead), and when that leadership
	 * began.
	 */
	uint64_t epoch, since_ns;
	/*
	 * The check `leader-command`, the beginning of its start period, and whether it has
	 * passed since then.
	 */
	struct health_check command;
	uint64_t start_ns;
	bool has_command_passed;
	/* In this leadership, ringfence-leader@.target was active, and was then stopped. */
	bool was_target_active, is_target_stopped;
	bool had_services; /* This host had a service of the volume during this leadership. */
};

struct rf_failover {
	struct rf_timer timer;
	/* Fires after a step in which the core has changed a verdict. */
	struct rf_timer verdict_timer;
	uint64_t last_check_ns;
	/* Time of the last complete round of the target watch, or 0 if it does not run. */
	uint64_t round_ns;
	struct health_check host, gateway;
	struct {
		struct leader_health leader;
		uint32_t target; /* A bit for each finding of the current round of the target
				    watch. */
		/* Bit i is set if the core was last notified that impairment i is present. */
		uint32_t reported;
		char no_handover_reason[RF_CTL_TEXT_BYTES];
		/* Describes the failed service. A stop resets `leader` before it is logged. */
		char service_text[RF_CTL_TROUBLE_BYTES];
	} volume[];
};

/*
 * Return true if a check fails and the target watch has queried systemd since the first
 * failure. Until then, an orderly stop could be the cause.
 */
static bool is_failure_confirmed(const struct rf_failover *u, const struct health_check *check)
{
	uint64_t since_ns = check->results.failing_since_ns;

	return since_ns && (!u->round_ns || u->round_ns > since_ns ||
			    rf_loop_clock_ns() - since_ns > CONFIRMATION_NS);
}

static bool is_command_due(const struct daemon *d, const struct health_check *check)
{
	return d->config.hooks.health_failures && check->is_due &&
	       is_failure_confirmed(d->failover, check);
}

/*
 * Return true if this node was elected without the services that a peer has. A peer that gets
 * its services later does not count, because `ringfence setup` changes the leader last.
 */
static bool leads_without_services(const struct daemon *d, uint32_t volume)
{
	return d->volume_state[volume].expected.has_equipped_peer &&
	       !d->failover->volume[volume].leader.had_services;
}

static bool has_service_to_move(const struct volume_state *m)
{
	rf_each_local_service (m, s)
		if (s->wants_move)
			return true;
	return false;
}

/* Return true if the volume has services, all of which are stopped on purpose. */
static bool are_services_stopped(const struct volume_state *m)
{
	rf_each_local_service (m, s)
		if (s->view.wanted <= RF_WANTED_RUNNING)
			return false;
	return m->first_service;
}

/* Return true unless each service of the volume has a check that replaces `leader-command`. */
static bool needs_leader_command(const struct volume_state *m)
{
	rf_each_local_service (m, s)
		if (!(s->report.flags & RF_REPORT_HAS_CHECK))
			return true;
	return !m->first_service;
}

static bool uses_leader_command(const struct volume_state *m)
{
	return *m->area_state->daemon->config.hooks.leader_command && needs_leader_command(m);
}

/* Return true if `leader-command` must fail, because what it checks was stopped on purpose. */
static bool is_command_suspended(const struct volume_state *m,
				 const struct leader_health *leader)
{
	rf_each_local_service (m, s)
		if (!(s->report.flags & RF_REPORT_HAS_CHECK) &&
		    (s->view.wanted > RF_WANTED_RUNNING || s->view.is_planned ||
		     s->view.problem == RF_PROBLEM_HALTED))
			return true;
	return leader->is_target_stopped;
}

/* Store in `text` why each peer is no better than this node, and return `text`. */
static const char *describe_rejections(const struct volume_state *m,
				       char text[RF_CTL_TEXT_BYTES])
{
	const struct area_state *p = m->area_state;
	uint32_t listed = 0;

	strcpy(text, "no other node can take over");
	for (uint32_t i = 1; i <= p->area.super.id.nodes; i++) {
		size_t n = strlen(text);
		struct rf_core_peer peer;
		const char *why;

		rf_core_peer(rf_node_core(p->node), i, &peer);
		if (i == p->daemon->config.node || !peer.incarnation)
			continue;
		why = rf_core_policy_rejection(rf_node_core(p->node), m->number, i);
		if (why &&
		    (size_t)snprintf(text + n, RF_CTL_TEXT_BYTES - n, "%c node %u %s",
				     listed++ ? ',' : ':', i, why) >= RF_CTL_TEXT_BYTES - n)
			text[n] = 0;
	}
	return text;
}

static const char *describe_impairment(enum rf_impairment_kind kind)
{
	static const char *const texts[RF_IMPAIRED_FIRST_CHECK] = {
		[RF_IMPAIRED_DISKS] = "This node has lost all paths to the quorum disks",
		[RF_IMPAIRED_DEVICE] = "This node has lost all paths to the data devices",
		[RF_IMPAIRED_FENCE] = "This node cannot use its fence or NBD server",
		[RF_IMPAIRED_CARRIER] = "This node has lost its network link",
		[RF_IMPAIRED_PARTITION] = "This node is isolated by a network partition",
	};

	return kind < RF_IMPAIRED_FIRST_CHECK ? texts[kind]
					      : "A health check fails on this node";
}

static const char *get_impairment_event(enum rf_impairment_kind kind)
{
	return kind < RF_IMPAIRED_FIRST_CHECK ? "leader-fault" : "unhealthy";
}

/* Read the history if the leader is impaired, and publish why the leader keeps the volume. */
static void follow_verdict(struct daemon *d, uint32_t volume)
{
	static const char *const reasons[RF_POLICY_GIVE_UP + 1] = {
		[RF_POLICY_MAINTENANCE] =
			"the cluster is in maintenance mode (see `ringfence maintenance`)",
		[RF_POLICY_LIMIT] = "the limit handovers-per-hour in the configuration is "
				    "reached (`ringfence history` lists the handovers)",
		[RF_POLICY_UNREADABLE] =
			"a record on the quorum disks is unreadable (run `ringfence verify`)",
	};
	struct volume_state *m = &d->volume_state[volume];
	char *stored = d->failover->volume[volume].no_handover_reason, text[RF_CTL_TEXT_BYTES];
	struct rf_core_volume v;
	const char *why;

	rf_volume_core_view(m, &v);
	why = v.verdict == RF_POLICY_NO_PEER ? describe_rejections(m, text)
					     : reasons[v.verdict];
	if (v.verdict && v.impairment != RF_IMPAIRED_DISKS &&
	    !rf_handover_history_read(d, volume) && v.verdict == RF_POLICY_NEEDS_HISTORY)
		why = "the volume's handover history cannot be read from the "
		      "quorum disk (run `ringfence verify`)";
	if (why && (!m->no_handover_reason || strcmp(why, stored))) {
		rf_log(RF_LOG_WARNING,
		       "%s volume=%s msg=\"%s, but the volume is not handed over because %s.\"",
		       get_impairment_event(v.impairment), d->config.volume[volume].name,
		       describe_impairment(v.impairment), why);
		snprintf(stored, RF_CTL_TEXT_BYTES, "%s", why);
	}
	m->no_handover_reason = why ? stored : NULL;
}

/* Pass the limit handovers-per-hour to a core that is impaired, because a reload changes it. */
static void publish_handover_limit(struct area_state *p)
{
	struct rf_event e = {.kind = RF_EV_ADMIN,
			     .admin = {.verb = RF_ADMIN_HANDOVER_LIMIT,
				       .node = p->daemon->config.hooks.health_handovers}};

	rf_area_dispatch(p, &e);
}

/* Follow the verdicts of all volumes, and repeat that as long as any leader is impaired. */
static void on_verdict_timer(struct rf_timer *t, uint64_t now_ns)
{
	struct daemon *d = t->owner;
	struct rf_core_volume v;

	for (uint32_t i = 0; i < d->areas; i++)
		publish_handover_limit(d->area_state[i]);
	for (uint32_t i = 0; i < d->config.volumes; i++) {
		follow_verdict(d, i);
		rf_volume_core_view(&d->volume_state[i], &v);
		if (v.verdict && v.role != RF_ROLE_STOPPED)
			rf_loop_set_timer(d->loop, t, now_ns + RELOAD_NS);
	}
}

static const char *describe_due_check(const struct daemon *d, uint32_t volume,
				      enum rf_impairment_kind kind)
{
	if (kind == RF_IMPAIRED_GATEWAY)
		return d->gateway_fault;
	if (kind == RF_IMPAIRED_HOST)
		return "To find the cause, run the `command` of the [health] section manually.";
	return d->failover->volume[volume].service_text;
}

static const char *describe_failed_service(const struct daemon *d, uint32_t volume)
{
	if (leads_without_services(d, volume))
		return "This host lacks the services of the volume. Repeat `ringfence join`.";
	if (has_service_to_move(&d->volume_state[volume]))
		return d->volume_state[volume].service_fault;
	return "To find the cause, run the `leader-command` of the [health] section manually.";
}

static void log_impaired_handover(struct daemon *d, uint32_t volume,
				  enum rf_impairment_kind kind, uint32_t to)
{
	const char *name = d->config.volume[volume].name;
	bool has_start_failed = kind == RF_IMPAIRED_START;

	if (kind < RF_IMPAIRED_FIRST_CHECK) {
		rf_log(RF_LOG_WARNING,
		       "leader-fault volume=%s to=%u msg=\"%s, so node %u takes over the "
		       "volume. "
		       "Check this host's connection to the storage, and run `ringfence "
		       "doctor`.\"",
		       name, to, describe_impairment(kind), to);
		return;
	}
	rf_log(RF_LOG_WARNING,
	       "unhealthy volume=%s cause=%s to=%u failures=%u msg=\"The health check fails on "
	       "this node, so the volume is being handed over. %s\"",
	       name,
	       rf_cause_name(has_start_failed ? RF_CAUSE_START_FAILED : RF_CAUSE_UNHEALTHY), to,
	       d->config.hooks.health_failures, describe_due_check(d, volume, kind));
	d->metrics->volume[volume].health_handovers[has_start_failed]++;
}

void rf_failover_on_policy(struct daemon *d)
{
	rf_loop_set_timer(d->loop, &d->failover->verdict_timer, rf_loop_clock_ns());
}

void rf_failover_on_impairment(struct daemon *d, uint32_t volume, const struct rf_decision *s)
{
	static const uint8_t obstacles[RF_IMPAIRMENTS] = {
		[RF_IMPAIRED_DISKS] = RF_OBSTACLE_NO_STORAGE,
		[RF_IMPAIRED_DEVICE] = RF_OBSTACLE_NO_DEVICE,
		[RF_IMPAIRED_FENCE] = RF_OBSTACLE_FENCE,
		[RF_IMPAIRED_CARRIER] = RF_OBSTACLE_NO_LINK,
		[RF_IMPAIRED_PARTITION] = RF_OBSTACLE_NO_LINK,
		[RF_IMPAIRED_START] = RF_OBSTACLE_SERVICE_FAILED,
		[RF_IMPAIRED_SERVICE] = RF_OBSTACLE_SERVICE_FAILED,
		[RF_IMPAIRED_GATEWAY] = RF_OBSTACLE_UNHEALTHY,
		[RF_IMPAIRED_HOST] = RF_OBSTACLE_UNHEALTHY};

	d->volume_state[volume].given_up = (struct rf_failover_cause){
		(uint8_t)d->config.node,
		s->a == RF_IMPAIRED_GATEWAY && d->lacks_service_link ? RF_OBSTACLE_SERVICE_LINK
								     : obstacles[s->a],
		s->epoch + 1};
	/* Without a target, the core has logged the event `isolated`. */
	if (s->b)
		log_impaired_handover(d, volume, (enum rf_impairment_kind)s->a, (uint32_t)s->b);
}

/* Return the state of the health check `kind`, which is zero unless a handover is due. */
static struct rf_impairment get_check_impairment(const struct daemon *d, uint32_t volume,
						 enum rf_impairment_kind kind)
{
	const struct rf_failover *u = d->failover;
	const struct leader_health *leader = &u->volume[volume].leader;
	const struct volume_state *m = &d->volume_state[volume];
	const uint64_t suspect_ns = m->area_state->area.super.timing.suspect_ms * RF_MS_NS;
	const bool wants_move = has_service_to_move(m);
	const bool has_started =
		wants_move ? !m->is_service_starting : leader->has_command_passed;

	/* A move would interrupt the work for which the services were stopped, such as a
	 * restore. */
	if (!leader->epoch || d->leaving ||
	    (m->first_service ? are_services_stopped(m) : leader->is_target_stopped))
		return (struct rf_impairment){0};
	if (kind == RF_IMPAIRED_HOST && is_command_due(d, &u->host))
		return rf_check_results_describe(&u->host.results, &d->config.hooks,
						 suspect_ns);
	if (kind == RF_IMPAIRED_GATEWAY && u->gateway.is_due)
		return rf_check_results_describe(&u->gateway.results, &gateway_policy,
						 suspect_ns);
	if (kind == RF_IMPAIRED_SERVICE && leads_without_services(d, volume))
		return (struct rf_impairment){.since_ns = leader->since_ns};
	if (kind == (has_started ? RF_IMPAIRED_SERVICE : RF_IMPAIRED_START) &&
	    (wants_move || is_command_due(d, &leader->command)))
		return (struct rf_impairment){.since_ns = leader->since_ns};
	return (struct rf_impairment){0};
}

/* Record whether the services have started in this leadership, as soon as that is known. */
static void record_start_result(struct volume_state *m, const struct leader_health *leader)
{
	const bool has_started = !m->is_service_starting &&
				 (!uses_leader_command(m) || leader->has_command_passed);

	if (leader->epoch && (has_started || m->is_service_failing))
		rf_takeover_on_result(m, RF_OBSTACLE_START_FAILED, !has_started);
}

/* Update the fault service-fails, and report the volume's failed checks to the core. */
static void report_checks(struct daemon *d, uint32_t volume)
{
	struct volume_state *m = &d->volume_state[volume];
	uint32_t *reported = &d->failover->volume[volume].reported;

	m->is_command_failing =
		is_failure_confirmed(d->failover, &d->failover->volume[volume].leader.command);
	m->is_service_failing = m->service_fault[0] || m->is_command_failing;
	record_start_result(m, &d->failover->volume[volume].leader);
	for (enum rf_impairment_kind k = RF_IMPAIRED_FIRST_CHECK; k < RF_IMPAIRMENTS; k++) {
		struct rf_event e = {
			.kind = RF_EV_IMPAIRMENT,
			.impairment = {m->number, k, get_check_impairment(d, volume, k)}};
		uint32_t present = e.impairment.state.since_ns ? 1u << k : 0;

		if (!present && !(*reported & 1u << k))
			continue;
		if (present && (k == RF_IMPAIRED_START || k == RF_IMPAIRED_SERVICE))
			strcpy(d->failover->volume[volume].service_text,
			       describe_failed_service(d, volume));
		*reported = (*reported & ~(1u << k)) | present;
		publish_handover_limit(m->area_state);
		rf_area_dispatch(m->area_state, &e);
	}
}

/*
 * Return true if an unreachable gateway must keep this node from campaigning. It must not while
 * a service has no leader, because the gateway itself may have failed.
 */
static bool is_barred_by_gateway(const struct daemon *d)
{
	for (uint32_t i = 0; i < d->config.volumes; i++)
		if (d->volume_state[i].services.count && !d->volume_state[i].leader)
			return false;
	return d->failover->gateway.is_due;
}

static void publish_host_health(struct daemon *d)
{
	struct rf_event e = {.kind = RF_EV_HEALTH};

	e.health.is_healthy =
		!d->failover->host.results.failing_since_ns && !is_barred_by_gateway(d);
	e.health.lacks_link = d->lacks_service_link;
	/*
	 * A failed check must not keep this host from rejoining a pool or from evicting a host.
	 */
	for (uint32_t i = 0; i < d->areas; i++)
		if (!rf_is_pool(d->area_state[i]))
			rf_area_dispatch(d->area_state[i], &e);
}

static void add_check_result(struct health_check *check, const struct rf_hooks_config *policy,
			     bool passed)
{
	check->is_due =
		rf_check_results_add(&check->results, policy, passed, rf_loop_clock_ns());
}

void rf_failover_on_host_check(struct daemon *d, bool passed)
{
	add_check_result(&d->failover->host, &d->config.hooks, passed);
	publish_host_health(d);
	for (uint32_t i = 0; i < d->config.volumes; i++)
		report_checks(d, i);
}

static void restart_start_period(struct leader_health *leader)
{
	leader->command = (struct health_check){0};
	leader->has_command_passed = false;
	leader->start_ns = rf_loop_clock_ns();
}

void rf_failover_on_services(struct daemon *d)
{
	struct rf_failover *u = d->failover;
	const bool was_due = u->gateway.is_due;

	add_check_result(&u->gateway, &gateway_policy, !d->gateway_fault[0]);
	if (was_due || u->gateway.is_due)
		publish_host_health(d);
	for (uint32_t i = 0; i < d->config.volumes; i++) {
		struct leader_health *leader = &u->volume[i].leader;

		leader->had_services |= d->volume_state[i].services.count != 0;
		if (is_command_suspended(&d->volume_state[i], leader))
			restart_start_period(leader);
		report_checks(d, i);
	}
}

static void finish_target_round(struct daemon *d, const struct rf_observer_report *r)
{
	struct rf_failover *u = d->failover;

	if (r->finding == RF_TARGETS_COMPLETE)
		u->round_ns = r->round_ns;
	for (uint32_t i = 0; i < d->config.volumes; i++) {
		struct leader_health *leader = &u->volume[i].leader;

		if (r->finding == RF_TARGETS_COMPLETE && leader->epoch &&
		    r->round_ns > leader->since_ns) {
			leader->was_target_active |= u->volume[i].target != 0;
			leader->is_target_stopped =
				leader->was_target_active &&
				!(u->volume[i].target & 1u << RF_TARGET_ACTIVE);
		}
		u->volume[i].target = 0;
		if (leader->is_target_stopped)
			restart_start_period(leader);
		report_checks(d, i);
	}
}

static void on_observer_report(void *ctx, const struct rf_observer_report *r)
{
	struct daemon *d = ctx;
	const uint32_t volume = rf_config_find_volume(&d->config, r->volume);

	if (r->finding >= RF_REHEARSAL_COMPLETE)
		rf_takeover_on_rehearsal(d, r);
	else if (r->finding >= RF_TARGETS_COMPLETE)
		finish_target_round(d, r);
	else if (volume < d->config.volumes)
		d->failover->volume[volume].target |= 1u << r->finding;
}

void rf_failover_on_service_check(struct daemon *d, uint32_t volume, uint64_t epoch,
				  int32_t status)
{
	const struct rf_hooks_config *c = &d->config.hooks;
	struct leader_health *leader = &d->failover->volume[volume].leader;
	uint64_t now = rf_loop_clock_ns();

	/*
	 * Ignore the result if the health check was started during an earlier leadership, if
	 * it could not be started at all, or if the service was stopped on purpose.
	 */
	if (epoch != leader->epoch || (status < 0 && status != -ETIME) ||
	    is_command_suspended(&d->volume_state[volume], leader))
		return;
	leader->has_command_passed |= status == 0;
	if (!leader->has_command_passed &&
	    now - leader->start_ns < c->health_start_ms * RF_MS_NS)
		return;
	add_check_result(&leader->command, c, status == 0);
	report_checks(d, volume);
}

void rf_failover_on_role_change(struct daemon *d, uint32_t volume)
{
	struct volume_state *m = &d->volume_state[volume];

	if (m->is_stopping && m->role != RF_ROLE_ACTIVE)
		m->planned_move.until_ns = rf_loop_clock_ns() + PLANNED_MOVE_NS;
	m->is_stopping &= m->role == RF_ROLE_ACTIVE;
	/* Health checks cause handovers, which a pool does not have. */
	if (d->config.volume[volume].is_pool || m->is_stopping)
		return;
	d->failover->volume[volume].leader =
		(struct leader_health){.epoch = m->role == RF_ROLE_ACTIVE ? m->epoch : 0,
				       .since_ns = rf_loop_clock_ns(),
				       .start_ns = rf_loop_clock_ns(),
				       .had_services = m->services.count};
	m->role_since_ns = rf_loop_clock_ns();
	m->expected.has_equipped_peer &= !m->services.count;
	m->service_fault[0] = 0;
	m->is_service_starting = m->is_service_down =
		m->services.count && m->role == RF_ROLE_ACTIVE;
	m->is_service_failing = m->is_command_failing = m->is_moving = false;
	m->no_handover_reason = NULL;
}

void rf_failover_on_stop(struct daemon *d, uint32_t volume)
{
	struct volume_state *m = &d->volume_state[volume];
	struct rf_core_volume v;

	rf_volume_core_view(m, &v);
	m->planned_move.epoch =
		v.stop_cause == RF_CAUSE_HANDOVER || v.stop_cause == RF_CAUSE_RESIGNED ? v.epoch
										       : 0;
	rf_reports_send_soon();
	d->failover->volume[volume].leader = (struct leader_health){.had_services = true};
	m->is_stopping = true;
	m->service_fault[0] = 0;
	m->is_service_starting = m->is_service_failing = m->is_command_failing = false;
	m->is_service_down = m->is_moving = !d->config.volume[volume].is_pool;
	m->no_handover_reason = NULL;
}

/* Reset the checks of a leadership that continues, and keep the state of its services. */
static void resume_leader_health(struct daemon *d, uint32_t volume)
{
	struct volume_state *m = &d->volume_state[volume];
	const bool was_down = m->is_service_down, was_starting = m->is_service_starting,
		   was_moving = m->is_moving;

	rf_failover_on_role_change(d, volume);
	m->is_service_down = was_down;
	m->is_service_starting = was_starting;
	m->is_moving = was_moving;
	/* After an upgrade, the services may appear only when they have been converted. */
	d->failover->volume[volume].leader.had_services = true;
}

static void on_leader_check_timer(struct rf_timer *t, uint64_t now_ns)
{
	struct daemon *d = t->owner;
	struct rf_failover *u = d->failover;
	uint64_t interval_ns = d->config.hooks.health_interval_ms * RF_MS_NS, left_ns;

	for (uint32_t i = 0; i < d->config.volumes; i++) {
		/* A restarted daemon resumes its leaderships without reporting a role change.
		 */
		if (d->volume_state[i].role == RF_ROLE_ACTIVE && !u->volume[i].leader.epoch &&
		    !d->volume_state[i].is_stopping)
			resume_leader_health(d, i);
		/* The status must show the limit handovers-per-hour before a check fails. */
		if (u->volume[i].leader.epoch && rf_volume_has_checks(&d->volume_state[i]))
			rf_handover_history_read(d, i);
	}
	if (now_ns - u->last_check_ns >= interval_ns) {
		u->last_check_ns = now_ns;
		for (uint32_t i = 0; i < d->config.volumes; i++)
			if (u->volume[i].leader.epoch &&
			    uses_leader_command(&d->volume_state[i]))
				rf_hook_dispatch_health(d, i);
			/*
			 * The health check `leader-command` no longer applies,
			 * so clear the fault that its last failure caused.
			 */
			else if (u->volume[i].leader.command.results.failing_since_ns)
				resume_leader_health(d, i);
	}
	/* A reload may have removed or disabled a check that was failing. */
	for (uint32_t i = 0; i < d->config.volumes; i++)
		if (u->volume[i].reported || leads_without_services(d, i))
			report_checks(d, i);
	left_ns = u->last_check_ns + interval_ns - now_ns;
	t->slack_ns = d->config.hooks.leader_command[0] ? 0 : RELOAD_NS;
	rf_loop_set_timer(d->loop, t, now_ns + (left_ns < RELOAD_NS ? left_ns : RELOAD_NS));
}

int rf_failover_init(struct daemon *d)
{
	d->failover = calloc(1, sizeof(*d->failover) +
					d->config.volumes * sizeof(d->failover->volume[0]));
	if (!d->failover)
		return -ENOMEM;
	d->failover->verdict_timer = (struct rf_timer){.fire = on_verdict_timer, .owner = d};
	return 0;
}

void rf_failover_attach(struct daemon *d)
{
	rf_hooks_subscribe_observers(d->hooks, on_observer_report);
	d->failover->timer = (struct rf_timer){.fire = on_leader_check_timer, .owner = d};
	rf_loop_set_timer(d->loop, &d->failover->timer, rf_loop_clock_ns());
}
