/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Failover because a health check fails, see failover.h. */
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

#define RELOAD_NS 1000000000ull /* a shorter interval is noticed after so long */

struct leadership {
	uint64_t epoch, since_ns; /* 0: this node does not lead */
	bool started;             /* leader-command has passed in it */
	bool due;                 /* and has failed often enough now */
	struct rf_verdicts verdicts;
};

struct rf_unhealthy {
	struct rf_timer timer;
	uint64_t asked_ns;
	struct rf_verdicts host;
	bool host_due;
	uint64_t unfit_ns[RF_AREAS_MAX][RF_NODES_MAX + 1]; /* when each was last seen so */
	struct {
		struct leadership led;
		struct rf_ledger ledger;
	} volume[];
};

/* ---- who is better off ---- */

static bool fit(const struct member *p, uint32_t node)
{
	struct rf_core_peer peer;

	rf_core_peer(rf_node_core(p->node), node, &peer);
	return node != p->daemon->config.node && !rf_handover_unfit(p, node) && peer.priority &&
	       !(peer.health & (RF_HEALTH_NO_LINK | RF_HEALTH_FENCE | RF_HEALTH_UNDRAINED |
				RF_HEALTH_READ_FAILING));
}

static bool better_off(const struct daemon *d, uint32_t volume, uint32_t node, uint64_t now_ns)
{
	const struct rf_unhealthy *u = d->unhealthy;
	const struct managed *m = &d->managed[volume];
	const struct member *p = m->member;
	struct rf_core_peer peer;

	rf_core_peer(rf_node_core(p->node), node, &peer);
	if (!fit(p, node) ||
	    !rf_fence_has(rf_fenced_get(peer.fenced, m->number), RF_CAP_DECLARED) ||
	    rf_ledger_cause(&u->volume[volume].ledger, node, now_ns) == RF_CAUSE_START_FAILED)
		return false;
	return u->volume[volume].led.due ||
	       rf_verdicts_worse(&u->host, &d->config.hooks, u->unfit_ns[p->index][node],
				 p->area.super.timing.suspect_ms * RF_MS_NS, now_ns);
}

/* First those that have not failed at it within the hour. 0 = nobody. */
static uint32_t best(const struct daemon *d, uint32_t volume, uint64_t now_ns)
{
	const struct managed *m = &d->managed[volume];
	uint32_t fresh = 0, failed = 0;

	for (uint32_t i = 1; i <= m->member->area.super.id.nodes; i++) {
		uint32_t *of = rf_ledger_cause(&d->unhealthy->volume[volume].ledger, i, now_ns)
				       ? &failed
				       : &fresh;

		if (better_off(d, volume, i, now_ns) && (!*of || rf_handover_better(m, i, *of)))
			*of = i;
	}
	return fresh ? fresh : failed;
}

/* ---- to stay or to go ---- */

static void stay(struct daemon *d, uint32_t volume, const char *why)
{
	struct managed *m = &d->managed[volume];

	if (why && why != m->stays)
		rf_log(RF_LOG_WARNING,
		       "unhealthy volume=%s msg=\"a health check fails, and it stays here: "
		       "%s\"",
		       d->config.volume[volume].name, why);
	m->stays = why;
}

/* 0: the volume stays. */
static uint32_t successor(struct daemon *d, uint32_t volume)
{
	const struct rf_unhealthy *u = d->unhealthy;
	const struct leadership *led = &u->volume[volume].led;
	uint64_t now = rf_loop_clock_ns();
	struct rf_core_volume v;
	uint32_t node;

	if (!led->epoch || !d->config.hooks.health_failures || !(led->due || u->host_due)) {
		stay(d, volume, NULL);
		return 0;
	}
	rf_volume_now(&d->managed[volume], &v);
	node = best(d, volume, now);
	if (rf_faults_get_health(d->managed[volume].member) & RF_HEALTH_MAINTENANCE)
		stay(d, volume, "the cluster is in maintenance (`ringfence maintenance`)");
	else if (!node)
		stay(d, volume, "no other host is known to be better off (`ringfence nodes`)");
	else if (rf_ledger_count(&u->volume[volume].ledger, now) >=
		 d->config.hooks.health_handovers)
		stay(d, volume, "handovers-per-hour is used up (`ringfence history`)");
	else if (v.unreadable)
		stay(d, volume, "nobody could claim it (`ringfence verify`)");
	else
		return node;
	return 0;
}

static void hand_over(struct daemon *d, uint32_t volume, uint32_t node)
{
	const struct leadership *led = &d->unhealthy->volume[volume].led;
	uint32_t cause = led->due && !led->started ? RF_CAUSE_START_FAILED : RF_CAUSE_UNHEALTHY;
	struct rf_event e = {.kind = RF_EV_ADMIN,
			     .admin = {.verb = RF_ADMIN_HANDOVER,
				       .volume = d->managed[volume].number,
				       .node = node,
				       .cause = cause}};

	rf_log(RF_LOG_WARNING,
	       "unhealthy volume=%s cause=%s to=%u failures=%u msg=\"[health] %s fails here: "
	       "handing over; run it by hand\"",
	       d->config.volume[volume].name, rf_cause_word(cause), node,
	       d->config.hooks.health_failures, led->due ? "leader-command" : "command");
	rf_ledger_add(&d->unhealthy->volume[volume].ledger,
		      (struct rf_ledger_entry){led->epoch, rf_loop_clock_ns() + RF_HOUR_NS,
					       d->config.node, cause});
	d->metrics->volume[volume].health_handovers[cause == RF_CAUSE_START_FAILED]++;
	rf_member_event(d->managed[volume].member, &e);
}

static void history_read(struct daemon *d, uint32_t volume, int status)
{
	uint32_t node = successor(d, volume);

	if (node && status)
		stay(d, volume, "its history cannot be read (`ringfence verify`)");
	else if (node)
		hand_over(d, volume, node);
}

/* The disk is asked only when all that is known here says go. */
static void consider(struct daemon *d, uint32_t volume)
{
	if (successor(d, volume))
		rf_last_hour_read(d, volume, &d->unhealthy->volume[volume].ledger,
				  history_read);
}

/* ---- verdicts ---- */

void rf_unhealthy_host(struct daemon *d, bool good)
{
	struct rf_unhealthy *u = d->unhealthy;
	uint64_t now = rf_loop_clock_ns();

	for (uint32_t i = 0; i < d->members; i++)
		for (uint32_t n = 1; n <= d->member[i]->area.super.id.nodes; n++)
			if (!fit(d->member[i], n))
				u->unfit_ns[i][n] = now;
	u->host_due = rf_verdicts_add(&u->host, &d->config.hooks, good, now);
	for (uint32_t i = 0; i < d->config.volumes; i++)
		consider(d, i);
}

void rf_unhealthy_service(struct daemon *d, uint32_t volume, uint64_t epoch, int32_t status)
{
	const struct rf_hooks_config *c = &d->config.hooks;
	struct leadership *led = &d->unhealthy->volume[volume].led;
	uint64_t now = rf_loop_clock_ns();

	if (epoch != led->epoch || (status < 0 && status != -ETIME))
		return; /* of another leadership, or it was not run */
	led->started |= status == 0;
	if (!led->started && now - led->since_ns < c->health_start_ms * RF_MS_NS)
		return;
	d->managed[volume].service_fails = status != 0;
	led->due = rf_verdicts_add(&led->verdicts, c, status == 0, now);
	consider(d, volume);
}

void rf_unhealthy_role(struct daemon *d, uint32_t volume)
{
	struct managed *m = &d->managed[volume];

	d->unhealthy->volume[volume].led =
		(struct leadership){.epoch = m->role == RF_ROLE_ACTIVE ? m->epoch : 0,
				    .since_ns = rf_loop_clock_ns()};
	m->service_fails = false;
	m->stays = NULL;
}

static void ask(struct rf_timer *t, uint64_t now_ns)
{
	struct daemon *d = t->owner;
	struct rf_unhealthy *u = d->unhealthy;
	uint64_t interval_ns = d->config.hooks.health_interval_ms * RF_MS_NS, left_ns;

	if (now_ns - u->asked_ns >= interval_ns) {
		u->asked_ns = now_ns;
		for (uint32_t i = 0; i < d->config.volumes; i++)
			if (u->volume[i].led.epoch && d->config.hooks.leader_command[0])
				rf_hook_event_health(d, i);
			else if (d->managed[i].service_fails) /* a reload took the check away */
				rf_unhealthy_role(d, i);
	}
	left_ns = u->asked_ns + interval_ns - now_ns;
	t->slack_ns = d->config.hooks.leader_command[0] ? 0 : RELOAD_NS;
	rf_loop_timer(d->loop, t, now_ns + (left_ns < RELOAD_NS ? left_ns : RELOAD_NS));
}

int rf_unhealthy_open(struct daemon *d)
{
	d->unhealthy = calloc(1, sizeof(*d->unhealthy) +
					 d->config.volumes * sizeof(d->unhealthy->volume[0]));
	return d->unhealthy ? 0 : -ENOMEM;
}

void rf_unhealthy_attach(struct daemon *d)
{
	d->unhealthy->timer = (struct rf_timer){.fire = ask, .owner = d};
	rf_loop_timer(d->loop, &d->unhealthy->timer, rf_loop_clock_ns());
}
