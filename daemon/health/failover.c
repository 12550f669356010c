/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Hands a volume over when a health check fails on its leader. See failover.h. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "daemon/lib/format/fence_verdict.h"
#include "daemon/lib/format/names.h"
#include "daemon/lib/format/timing.h"
#include "daemon/faults/faults.h"
#include "handover_history.h"
#include "daemon/hooks/client.h"
#include "daemon/hooks/dispatch.h"
#include "daemon/lib/log/log.h"
#include "daemon/metrics/counters.h"
#include "daemon/node/daemon.h"
#include "daemon/node/handover.h"
#include "failover.h"

/*
 * The health-check timer fires at least this often, so that a shorter check interval takes
 * effect soon after a configuration reload.
 */
#define RELOAD_NS 1000000000ull
/* A failed check waits at most this long for the service monitor to rule out an orderly stop.
 */
#define CONFIRMATION_NS 10000000000ull
/* A unit must be down in this many consecutive rounds, because one query is not atomic. */
#define UNIT_FAILURE_ROUNDS 2u
/* The monitor tries to restore an address for this many rounds before the service has failed.
 */
#define ADDRESS_RESTORE_ROUNDS 8u
#define FOUND(finding) (1u << RF_MONITOR_##finding)

/* The gateway check has fixed settings, so it does not depend on the [health] section. */
static const struct rf_hooks_config gateway_policy = {
	.health_interval_ms = RF_MONITOR_INTERVAL_MS,
	.health_timeout_ms = RF_MONITOR_TIMEOUT_MS,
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
	/* In this leadership, ringfence-leader@.target was active, and all services have run.
	 */
	bool was_target_active, have_units_run;
	/* All units of the volume, or those of one service, were stopped on purpose. */
	bool is_volume_stopped, is_service_stopped;
	/* Numbers of consecutive rounds with a unit that is down, and that calls for a
	 * failover. */
	uint32_t down_rounds, failed_rounds;
	/* Number of consecutive rounds with a missing address. */
	uint32_t address_rounds;
};

/* Collects the findings for one volume during a round of the service monitor. */
struct volume_findings {
	uint32_t found, services;
	char unit_text[RF_CTL_TEXT_BYTES], gateway_text[RF_CTL_TEXT_BYTES];
};

struct rf_failover {
	struct rf_timer timer;
	uint64_t last_check_ns;
	/* Time of the service monitor's last complete round, or 0 if there is no monitor. */
	uint64_t round_ns;
	struct health_check host, gateway;
	/* Boot-clock time at which each node was last observed to be unhealthy. */
	uint64_t last_unhealthy_ns[RF_AREAS_MAX][RF_NODES_MAX + 1];
	struct {
		struct leader_health leader;
		struct volume_findings findings;
		struct rf_handover_history handovers;
		char no_handover_reason[RF_CTL_TEXT_BYTES];
	} volume[];
};

/*
 * Return true if a check fails and the service monitor has queried systemd since the first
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

static bool is_service_failover_due(const struct daemon *d, const struct leader_health *leader)
{
	return leader->failed_rounds >= UNIT_FAILURE_ROUNDS ||
	       is_command_due(d, &leader->command);
}

/* Return why a peer is unhealthy, as words that follow "node N", or NULL if it is healthy. */
static const char *get_unhealthy_reason(const struct area_state *p, uint32_t node)
{
	const char *why = rf_handover_ineligible_reason(p, node);
	struct rf_core_peer peer;

	rf_core_peer(rf_node_core(p->node), node, &peer);
	if (why)
		return why;
	if (!peer.priority)
		return "has priority = 0";
	if (peer.health & RF_HEALTH_NO_LINK)
		return "has no network link";
	if (peer.health & RF_HEALTH_FENCE)
		return "cannot use its fence or data device";
	if (peer.health & RF_HEALTH_UNDRAINED)
		return "still has writes in flight";
	return peer.health & RF_HEALTH_READ_FAILING ? "cannot read the quorum disk" : NULL;
}

/* Return why a peer is not a better leader than this node, or NULL if it is. */
static const char *get_rejection_reason(const struct daemon *d, uint32_t volume, uint32_t node,
					uint64_t now_ns)
{
	const struct rf_failover *u = d->failover;
	const struct volume_state *m = &d->volume_state[volume];
	const struct area_state *p = m->area_state;
	uint64_t unhealthy_ns = u->last_unhealthy_ns[p->index][node];
	uint64_t suspect_ns = p->area.super.timing.suspect_ms * RF_MS_NS;
	const char *why = get_unhealthy_reason(p, node);
	struct rf_core_peer peer;

	if (why)
		return why;
	rf_core_peer(rf_node_core(p->node), node, &peer);
	if (!rf_fence_has(rf_fence_kinds_get(peer.fenced, m->number), RF_CAP_DECLARED))
		return "has announced no fence for the volume";
	if (rf_handover_history_cause(&u->volume[volume].handovers, node, now_ns) ==
	    RF_CAUSE_START_FAILED)
		return "failed to start the service in the last hour";
	if (is_service_failover_due(d, &u->volume[volume].leader) ||
	    (u->host.is_due && rf_check_results_are_worse(&u->host.results, &d->config.hooks,
							  unhealthy_ns, suspect_ns, now_ns)) ||
	    (u->gateway.is_due &&
	     rf_check_results_are_worse(&u->gateway.results, &gateway_policy, unhealthy_ns,
					suspect_ns, now_ns)))
		return NULL;
	return "may have the same fault";
}

/*
 * Return the best healthy node to hand the volume to, or 0 with the reasons in `text`. Nodes
 * that have not given up the volume for a failed health check in the last hour are preferred.
 */
static uint32_t pick_healthiest_peer(const struct daemon *d, uint32_t volume, uint64_t now_ns,
				     char text[RF_CTL_TEXT_BYTES])
{
	const struct volume_state *m = &d->volume_state[volume];
	uint32_t fresh = 0, failed = 0, listed = 0;

	strcpy(text, "no other node can take over");
	for (uint32_t i = 1; i <= m->area_state->area.super.id.nodes; i++) {
		uint32_t *candidate = rf_handover_history_cause(
					      &d->failover->volume[volume].handovers, i, now_ns)
					      ? &failed
					      : &fresh;
		size_t n = strlen(text);
		struct rf_core_peer peer;
		const char *why;

		rf_core_peer(rf_node_core(m->area_state->node), i, &peer);
		if (i == d->config.node || !peer.incarnation)
			continue;
		why = get_rejection_reason(d, volume, i, now_ns);
		if (!why && (!*candidate || rf_handover_is_better(m, i, *candidate)))
			*candidate = i;
		if (why &&
		    (size_t)snprintf(text + n, RF_CTL_TEXT_BYTES - n, "%c node %u %s",
				     listed++ ? ',' : ':', i, why) >= RF_CTL_TEXT_BYTES - n)
			text[n] = 0;
	}
	return fresh ? fresh : failed;
}

static void set_no_handover_reason(struct daemon *d, uint32_t volume, const char *why)
{
	struct volume_state *m = &d->volume_state[volume];
	char *stored = d->failover->volume[volume].no_handover_reason;

	if (why && (!m->no_handover_reason || strcmp(why, stored))) {
		rf_log(RF_LOG_WARNING,
		       "unhealthy volume=%s msg=\"A health check fails on this node, but the "
		       "volume is not handed over because %s.\"",
		       d->config.volume[volume].name, why);
		snprintf(stored, RF_CTL_TEXT_BYTES, "%s", why);
	}
	m->no_handover_reason = why ? stored : NULL;
}

/* Return the node to hand the volume to, or 0 if this node keeps the volume. */
static uint32_t choose_failover_target(struct daemon *d, uint32_t volume)
{
	const struct rf_failover *u = d->failover;
	const struct leader_health *leader = &u->volume[volume].leader;
	uint64_t now = rf_loop_clock_ns();
	char reasons[RF_CTL_TEXT_BYTES];
	struct rf_core_volume v;
	uint32_t node;

	if (!leader->epoch || d->leaving || leader->is_volume_stopped ||
	    !(is_service_failover_due(d, leader) || is_command_due(d, &u->host) ||
	      u->gateway.is_due)) {
		set_no_handover_reason(d, volume, NULL);
		return 0;
	}
	rf_volume_core_view(&d->volume_state[volume], &v);
	node = pick_healthiest_peer(d, volume, now, reasons);
	if (rf_faults_get_health(d->volume_state[volume].area_state) & RF_HEALTH_MAINTENANCE)
		set_no_handover_reason(
			d, volume,
			"the cluster is in maintenance mode (see `ringfence maintenance`)");
	else if (!node)
		set_no_handover_reason(d, volume, reasons);
	else if (rf_handover_history_count(&u->volume[volume].handovers, now) >=
		 d->config.hooks.health_handovers)
		set_no_handover_reason(d, volume,
				       "the limit handovers-per-hour in the configuration is "
				       "reached (`ringfence history` lists the handovers)");
	else if (v.unreadable)
		set_no_handover_reason(
			d, volume,
			"a record on the quorum disks is unreadable (run `ringfence verify`)");
	else
		return node;
	return 0;
}

static const char *describe_due_check(const struct daemon *d, uint32_t volume)
{
	const struct leader_health *leader = &d->failover->volume[volume].leader;

	if (leader->failed_rounds >= UNIT_FAILURE_ROUNDS)
		return d->volume_state[volume].service_fault;
	if (leader->command.is_due)
		return "To find the cause, run the `leader-command` of the [health] section "
		       "manually.";
	if (d->failover->gateway.is_due)
		return d->gateway_fault;
	return "To find the cause, run the `command` of the [health] section manually.";
}

static void start_health_handover(struct daemon *d, uint32_t volume, uint32_t node)
{
	const struct leader_health *leader = &d->failover->volume[volume].leader;
	bool has_start_failed = leader->failed_rounds
					? !leader->have_units_run
					: leader->command.is_due && !leader->has_command_passed;
	uint32_t cause = has_start_failed ? RF_CAUSE_START_FAILED : RF_CAUSE_UNHEALTHY;
	struct rf_event e = {.kind = RF_EV_ADMIN,
			     .admin = {.verb = RF_ADMIN_HANDOVER,
				       .volume = d->volume_state[volume].number,
				       .node = node,
				       .cause = cause}};

	rf_log(RF_LOG_WARNING,
	       "unhealthy volume=%s cause=%s to=%u failures=%u msg=\"The health check fails on "
	       "this node, so the volume is being handed over. %s\"",
	       d->config.volume[volume].name, rf_cause_name(cause), node,
	       d->config.hooks.health_failures, describe_due_check(d, volume));
	rf_handover_history_add(&d->failover->volume[volume].handovers,
				(struct rf_handover_entry){leader->epoch,
							   rf_loop_clock_ns() + RF_HOUR_NS,
							   d->config.node, cause});
	d->metrics->volume[volume].health_handovers[cause == RF_CAUSE_START_FAILED]++;
	rf_area_dispatch(d->volume_state[volume].area_state, &e);
}

static void on_recent_handovers_read(struct daemon *d, uint32_t volume, int status)
{
	uint32_t node = choose_failover_target(d, volume);

	if (node && status)
		set_no_handover_reason(d, volume,
				       "the volume's handover history cannot be read from the "
				       "quorum disk (run `ringfence verify`)");
	else if (node)
		start_health_handover(d, volume, node);
}

/*
 * Update the fault service-fails. If a failed health check calls for a handover, start reading
 * the recent handovers from the quorum disk. They are needed to enforce the limit
 * handovers-per-hour.
 */
static void consider_failover(struct daemon *d, uint32_t volume)
{
	struct volume_state *m = &d->volume_state[volume];

	m->is_service_failing =
		m->service_fault[0] ||
		is_failure_confirmed(d->failover, &d->failover->volume[volume].leader.command);
	if (choose_failover_target(d, volume))
		rf_handover_history_read(d, volume, &d->failover->volume[volume].handovers,
					 on_recent_handovers_read);
}

/*
 * Return true if an unreachable gateway must keep this node from campaigning. It must not while
 * a service has no leader, because the gateway itself may have failed.
 */
static bool is_barred_by_gateway(const struct daemon *d)
{
	for (uint32_t i = 0; i < d->config.volumes; i++)
		if (d->volume_state[i].services && !d->volume_state[i].leader)
			return false;
	return d->failover->gateway.is_due;
}

static void publish_host_health(struct daemon *d)
{
	struct rf_event e = {.kind = RF_EV_HEALTH};

	e.health.is_healthy =
		!d->failover->host.results.failing_since_ns && !is_barred_by_gateway(d);
	rf_dispatch_to_all_areas(d, &e);
	for (uint32_t i = 0; i < d->areas; i++)
		for (uint32_t n = 1; n <= d->area_state[i]->area.super.id.nodes; n++)
			if (get_unhealthy_reason(d->area_state[i], n))
				d->failover->last_unhealthy_ns[i][n] = rf_loop_clock_ns();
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
		consider_failover(d, i);
}

static void restart_start_period(struct leader_health *leader)
{
	leader->command = (struct health_check){0};
	leader->has_command_passed = false;
	leader->start_ns = rf_loop_clock_ns();
}

static void apply_unit_findings(struct volume_state *m, struct leader_health *leader,
				const struct volume_findings *f)
{
	uint32_t down = FOUND(DEGRADED) | FOUND(ADDRESS_LOST) | FOUND(FAILED);
	bool is_active = f->found & FOUND(TARGET_ACTIVE);

	leader->was_target_active |= is_active || f->found & FOUND(TARGET_STOPPING);
	leader->is_volume_stopped = leader->was_target_active && !is_active;
	leader->is_service_stopped = leader->is_volume_stopped || f->found & FOUND(STOPPED);
	m->is_service_down =
		f->services && (!is_active || f->found & (down | FOUND(DOWN) | FOUND(STOPPED)));
	leader->have_units_run |= f->services && !m->is_service_down;
	leader->down_rounds = f->found & down ? leader->down_rounds + 1 : 0;
	leader->address_rounds =
		f->found & FOUND(ADDRESS_LOST) ? leader->address_rounds + 1 : 0;
	leader->failed_rounds =
		f->found & FOUND(FAILED) || leader->address_rounds > ADDRESS_RESTORE_ROUNDS
			? leader->failed_rounds + 1
			: 0;
	strcpy(m->service_fault,
	       leader->down_rounds >= UNIT_FAILURE_ROUNDS ? f->unit_text : "");
	if (leader->is_service_stopped)
		restart_start_period(leader);
}

static void finish_monitor_round(struct daemon *d, const struct rf_monitor_report *r)
{
	struct rf_failover *u = d->failover;
	bool was_due = u->gateway.is_due, is_complete = r->finding == RF_MONITOR_COMPLETE;

	d->gateway_fault[0] = 0;
	for (uint32_t i = 0; i < d->config.volumes; i++) {
		struct volume_findings *f = &u->volume[i].findings;
		struct leader_health *leader = &u->volume[i].leader;

		d->volume_state[i].services = f->services;
		if (f->gateway_text[0])
			strcpy(d->gateway_fault, f->gateway_text);
		if (is_complete && leader->epoch && r->round_ns > leader->since_ns)
			apply_unit_findings(&d->volume_state[i], leader, f);
		*f = (struct volume_findings){0};
	}
	if (is_complete)
		u->round_ns = r->round_ns;
	add_check_result(&u->gateway, &gateway_policy, !d->gateway_fault[0]);
	if (was_due || u->gateway.is_due)
		publish_host_health(d);
	for (uint32_t i = 0; i < d->config.volumes; i++)
		consider_failover(d, i);
}

static void on_monitor_report(void *ctx, const struct rf_monitor_report *r)
{
	struct daemon *d = ctx;
	uint32_t volume = rf_config_find_volume(&d->config, r->volume);

	if (r->finding == RF_MONITOR_COMPLETE || r->finding == RF_MONITOR_TIMED_OUT) {
		finish_monitor_round(d, r);
	} else if (r->finding < RF_MONITOR_COMPLETE && volume < d->config.volumes) {
		struct volume_findings *f = &d->failover->volume[volume].findings;

		f->found |= 1u << r->finding;
		f->services += r->finding == RF_MONITOR_INSTALLED;
		if (*r->text)
			snprintf(r->finding == RF_MONITOR_UNREACHABLE ? f->gateway_text
								      : f->unit_text,
				 RF_CTL_TEXT_BYTES, "%s", r->text);
	}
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
	    leader->is_service_stopped)
		return;
	leader->has_command_passed |= status == 0;
	if (!leader->has_command_passed &&
	    now - leader->start_ns < c->health_start_ms * RF_MS_NS)
		return;
	add_check_result(&leader->command, c, status == 0);
	consider_failover(d, volume);
}

void rf_failover_on_role_change(struct daemon *d, uint32_t volume)
{
	struct volume_state *m = &d->volume_state[volume];

	d->failover->volume[volume].leader =
		(struct leader_health){.epoch = m->role == RF_ROLE_ACTIVE ? m->epoch : 0,
				       .since_ns = rf_loop_clock_ns(),
				       .start_ns = rf_loop_clock_ns()};
	m->service_fault[0] = 0;
	m->is_service_down = m->services && m->role == RF_ROLE_ACTIVE;
	m->is_service_failing = false;
	m->no_handover_reason = NULL;
}

static void on_leader_check_timer(struct rf_timer *t, uint64_t now_ns)
{
	struct daemon *d = t->owner;
	struct rf_failover *u = d->failover;
	uint64_t interval_ns = d->config.hooks.health_interval_ms * RF_MS_NS, left_ns;

	/* A restarted daemon resumes its leaderships without reporting a role change. */
	for (uint32_t i = 0; i < d->config.volumes; i++)
		if (d->volume_state[i].role == RF_ROLE_ACTIVE && !u->volume[i].leader.epoch)
			rf_failover_on_role_change(d, i);
	if (now_ns - u->last_check_ns >= interval_ns) {
		u->last_check_ns = now_ns;
		for (uint32_t i = 0; i < d->config.volumes; i++)
			if (u->volume[i].leader.epoch && d->config.hooks.leader_command[0])
				rf_hook_dispatch_health(d, i);
			/*
			 * A configuration reload has removed the health check `leader-command`,
			 * so clear the fault that its last failure caused.
			 */
			else if (u->volume[i].leader.command.results.failing_since_ns)
				rf_failover_on_role_change(d, i);
	}
	left_ns = u->last_check_ns + interval_ns - now_ns;
	t->slack_ns = d->config.hooks.leader_command[0] ? 0 : RELOAD_NS;
	rf_loop_set_timer(d->loop, t, now_ns + (left_ns < RELOAD_NS ? left_ns : RELOAD_NS));
}

int rf_failover_init(struct daemon *d)
{
	d->failover = calloc(1, sizeof(*d->failover) +
					d->config.volumes * sizeof(d->failover->volume[0]));
	return d->failover ? 0 : -ENOMEM;
}

void rf_failover_attach(struct daemon *d)
{
	rf_hooks_subscribe_monitor(d->hooks, on_monitor_report);
	d->failover->timer = (struct rf_timer){.fire = on_leader_check_timer, .owner = d};
	rf_loop_set_timer(d->loop, &d->failover->timer, rf_loop_clock_ns());
}
