/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Hands a volume over when a health check fails on its leader. See failover.h. */
#include <errno.h>
#include <stdlib.h>

#include "daemon/lib/format/fence_verdict.h"
#include "daemon/lib/format/names.h"
#include "daemon/lib/format/timing.h"
#include "daemon/faults/faults.h"
#include "handover_history.h"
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

struct leader_health {
	/*
	 * The epoch that this node leads (0 if it does not lead), and when that leadership
	 * began.
	 */
	uint64_t epoch, since_ns;
	/*
	 * The health check `leader-command` has passed at least once since this node became
	 * leader.
	 */
	bool started;
	/* The health check `leader-command` has failed often enough to require a handover. */
	bool failover_due;
	struct rf_check_results results;
};

struct rf_failover {
	struct rf_timer timer;
	uint64_t last_check_ns;
	struct rf_check_results host_results;
	bool host_failover_due;
	/* Boot-clock time at which each node was last observed to be unhealthy. */
	uint64_t last_unhealthy_ns[RF_AREAS_MAX][RF_NODES_MAX + 1];
	struct {
		struct leader_health leader;
		struct rf_handover_history handovers;
	} volume[];
};

static bool is_peer_healthy(const struct area_state *p, uint32_t node)
{
	struct rf_core_peer peer;

	rf_core_peer(rf_node_core(p->node), node, &peer);
	return node != p->daemon->config.node && !rf_handover_ineligible_reason(p, node) &&
	       peer.priority &&
	       !(peer.health & (RF_HEALTH_NO_LINK | RF_HEALTH_FENCE | RF_HEALTH_UNDRAINED |
				RF_HEALTH_READ_FAILING));
}

static bool is_peer_healthier(const struct daemon *d, uint32_t volume, uint32_t node,
			      uint64_t now_ns)
{
	const struct rf_failover *u = d->failover;
	const struct volume_state *m = &d->volume_state[volume];
	const struct area_state *p = m->area_state;
	struct rf_core_peer peer;

	rf_core_peer(rf_node_core(p->node), node, &peer);
	if (!is_peer_healthy(p, node) ||
	    !rf_fence_has(rf_fence_kinds_get(peer.fenced, m->number), RF_CAP_DECLARED) ||
	    rf_handover_history_cause(&u->volume[volume].handovers, node, now_ns) ==
		    RF_CAUSE_START_FAILED)
		return false;
	return u->volume[volume].leader.failover_due ||
	       rf_check_results_are_worse(&u->host_results, &d->config.hooks,
					  u->last_unhealthy_ns[p->index][node],
					  p->area.super.timing.suspect_ms * RF_MS_NS, now_ns);
}

/*
 * Return the best healthy node to hand the volume to, or 0 if there is none. Nodes that have
 * not given up the volume for a failed health check in the last hour are preferred.
 */
static uint32_t pick_healthiest_peer(const struct daemon *d, uint32_t volume, uint64_t now_ns)
{
	const struct volume_state *m = &d->volume_state[volume];
	uint32_t fresh = 0, failed = 0;

	for (uint32_t i = 1; i <= m->area_state->area.super.id.nodes; i++) {
		uint32_t *candidate = rf_handover_history_cause(
					      &d->failover->volume[volume].handovers, i, now_ns)
					      ? &failed
					      : &fresh;

		if (is_peer_healthier(d, volume, i, now_ns) &&
		    (!*candidate || rf_handover_is_better(m, i, *candidate)))
			*candidate = i;
	}
	return fresh ? fresh : failed;
}

static void set_no_handover_reason(struct daemon *d, uint32_t volume, const char *why)
{
	struct volume_state *m = &d->volume_state[volume];

	if (why && why != m->no_handover_reason)
		rf_log(RF_LOG_WARNING,
		       "unhealthy volume=%s msg=\"A health check fails on this node, but the "
		       "volume is not handed over because %s.\"",
		       d->config.volume[volume].name, why);
	m->no_handover_reason = why;
}

/* Return the node to hand the volume to, or 0 if this node keeps the volume. */
static uint32_t choose_failover_target(struct daemon *d, uint32_t volume)
{
	const struct rf_failover *u = d->failover;
	const struct leader_health *leader = &u->volume[volume].leader;
	uint64_t now = rf_loop_clock_ns();
	struct rf_core_volume v;
	uint32_t node;

	if (!leader->epoch || !d->config.hooks.health_failures ||
	    !(leader->failover_due || u->host_failover_due)) {
		set_no_handover_reason(d, volume, NULL);
		return 0;
	}
	rf_volume_core_view(&d->volume_state[volume], &v);
	node = pick_healthiest_peer(d, volume, now);
	if (rf_faults_get_health(d->volume_state[volume].area_state) & RF_HEALTH_MAINTENANCE)
		set_no_handover_reason(
			d, volume,
			"the cluster is in maintenance mode (see `ringfence maintenance`)");
	else if (!node)
		set_no_handover_reason(
			d, volume,
			"no other node is known to be healthier (see `ringfence nodes`)");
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

static void start_health_handover(struct daemon *d, uint32_t volume, uint32_t node)
{
	const struct leader_health *leader = &d->failover->volume[volume].leader;
	uint32_t cause = leader->failover_due && !leader->started ? RF_CAUSE_START_FAILED
								  : RF_CAUSE_UNHEALTHY;
	struct rf_event e = {.kind = RF_EV_ADMIN,
			     .admin = {.verb = RF_ADMIN_HANDOVER,
				       .volume = d->volume_state[volume].number,
				       .node = node,
				       .cause = cause}};

	rf_log(RF_LOG_WARNING,
	       "unhealthy volume=%s cause=%s to=%u failures=%u msg=\"The health check fails on "
	       "this node, so the volume is being handed over. To find the cause, run the `%s` "
	       "of the [health] section manually.\"",
	       d->config.volume[volume].name, rf_cause_name(cause), node,
	       d->config.hooks.health_failures,
	       leader->failover_due ? "leader-command" : "command");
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
 * If a failed health check calls for a handover, start reading the recent handovers from the
 * quorum disk. They are needed to enforce the limit handovers-per-hour.
 */
static void consider_failover(struct daemon *d, uint32_t volume)
{
	if (choose_failover_target(d, volume))
		rf_handover_history_read(d, volume, &d->failover->volume[volume].handovers,
					 on_recent_handovers_read);
}

void rf_failover_on_host_check(struct daemon *d, bool passed)
{
	struct rf_failover *u = d->failover;
	uint64_t now = rf_loop_clock_ns();

	for (uint32_t i = 0; i < d->areas; i++)
		for (uint32_t n = 1; n <= d->area_state[i]->area.super.id.nodes; n++)
			if (!is_peer_healthy(d->area_state[i], n))
				u->last_unhealthy_ns[i][n] = now;
	u->host_failover_due =
		rf_check_results_add(&u->host_results, &d->config.hooks, passed, now);
	for (uint32_t i = 0; i < d->config.volumes; i++)
		consider_failover(d, i);
}

void rf_failover_on_service_check(struct daemon *d, uint32_t volume, uint64_t epoch,
				  int32_t status)
{
	const struct rf_hooks_config *c = &d->config.hooks;
	struct leader_health *leader = &d->failover->volume[volume].leader;
	uint64_t now = rf_loop_clock_ns();

	/*
	 * Ignore the result if the health check was started during an earlier leadership, or if
	 * it could not be started at all.
	 */
	if (epoch != leader->epoch || (status < 0 && status != -ETIME))
		return;
	leader->started |= status == 0;
	if (!leader->started && now - leader->since_ns < c->health_start_ms * RF_MS_NS)
		return;
	d->volume_state[volume].is_service_failing = status != 0;
	leader->failover_due = rf_check_results_add(&leader->results, c, status == 0, now);
	consider_failover(d, volume);
}

void rf_failover_on_role_change(struct daemon *d, uint32_t volume)
{
	struct volume_state *m = &d->volume_state[volume];

	d->failover->volume[volume].leader =
		(struct leader_health){.epoch = m->role == RF_ROLE_ACTIVE ? m->epoch : 0,
				       .since_ns = rf_loop_clock_ns()};
	m->is_service_failing = false;
	m->no_handover_reason = NULL;
}

static void on_leader_check_timer(struct rf_timer *t, uint64_t now_ns)
{
	struct daemon *d = t->owner;
	struct rf_failover *u = d->failover;
	uint64_t interval_ns = d->config.hooks.health_interval_ms * RF_MS_NS, left_ns;

	if (now_ns - u->last_check_ns >= interval_ns) {
		u->last_check_ns = now_ns;
		for (uint32_t i = 0; i < d->config.volumes; i++)
			if (u->volume[i].leader.epoch && d->config.hooks.leader_command[0])
				rf_hook_dispatch_health(d, i);
			/*
			 * A configuration reload has removed the health check `leader-command`,
			 * so clear the fault that its last failure caused.
			 */
			else if (d->volume_state[i].is_service_failing)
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
	d->failover->timer = (struct rf_timer){.fire = on_leader_check_timer, .owner = d};
	rf_loop_set_timer(d->loop, &d->failover->timer, rf_loop_clock_ns());
}
