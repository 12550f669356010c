/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The heartbeat of this node, watched from outside of the core; see heartbeat_monitor.h. */
#include <inttypes.h>
#include <stdio.h>

#include "daemon/control/server.h"
#include "daemon/lib/format/timing.h"
#include "daemon/lib/log/log.h"
#include "daemon/node/daemon.h"
#include "heartbeat_monitor.h"
#include "heartbeat_progress.h"
#include "reopen.h"

#define LOOKS 4u /* in the shortest suspect time */
#define ASK_NS 1000000000ull

static struct {
	struct rf_timer timer;
	uint64_t every_ns, due_ns, ask_ns;
} beat;

uint64_t rf_heartbeat_age_ns(const struct member *p)
{
	return rf_pulse_age_ns(p->pulse, rf_loop_clock_ns());
}

bool rf_heartbeat_stopped(const struct member *p)
{
	return rf_pulse_stopped(p->pulse, rf_loop_clock_ns());
}

static void tell(struct member *p, const char *name, const char *what)
{
	struct rf_ctl_event ev = {.event = RF_CTL_EV_DECISION, .node = p->daemon->config.node};

	snprintf(ev.text, sizeof(ev.text), "%s node=%u silent_ms=%" PRIu64, name, ev.node,
		 (uint64_t)(rf_heartbeat_age_ns(p) / RF_MS_NS));
	rf_log(p->pulse_said ? RF_LOG_ERR : RF_LOG_INFO, "%s area=%s msg=\"%s\"", ev.text,
	       p->area.disks.disk[0], what);
	rf_control_event(p->daemon->control, &ev);
}

/* What it owes begins when it has joined; a standstill of the whole process is none of
 * the heartbeat. */
static void look_at(struct member *p, uint64_t now_ns, bool slept)
{
	struct rf_core_self self;
	bool stopped;

	rf_core_self(rf_node_core(p->node), &self);
	if (slept || !self.joined || self.halted || p->daemon->leaving)
		rf_pulse_rest(p->pulse, now_ns);
	stopped = rf_pulse_stopped(p->pulse, now_ns);
	if (stopped != p->pulse_said && !p->daemon->leaving) {
		p->pulse_said = stopped;
		if (stopped)
			tell(p, "heartbeat-stopped",
			     "this node's slot is not written any more: what it leads, ends "
			     "with its leases");
		else
			tell(p, "heartbeat-moves", "this node's slot is written again");
	}
}

static void judge(struct daemon *d, uint64_t now_ns)
{
	bool lost = false;

	for (uint32_t i = 0; i < d->members; i++)
		lost |= rf_pulse_lost(d->member[i]->pulse, now_ns);
	if (lost && !d->heartbeat_lost)
		rf_log(RF_LOG_ERR,
		       "restart-needed: the quorum disks answer, yet the heartbeat "
		       "stands still: %s. Please report it with this log",
		       d->watchdog_ns ? "the service manager is not told any more that this "
					"daemon lives, and starts it again"
				      : "restart ringfenced");
	d->heartbeat_lost = lost;
}

static void look(struct rf_timer *t, uint64_t now_ns)
{
	struct daemon *d = t->owner;
	bool slept = now_ns - beat.due_ns > 2 * beat.every_ns;
	bool ask = now_ns >= beat.ask_ns;

	for (uint32_t i = 0; i < d->members; i++) {
		look_at(d->member[i], now_ns, slept);
		if (ask)
			rf_reopen_try(d->member[i]);
	}
	if (ask)
		beat.ask_ns = now_ns + ASK_NS;
	judge(d, now_ns);
	beat.due_ns = now_ns + beat.every_ns;
	t->slack_ns = beat.every_ns;
	for (uint32_t i = 0; i < d->members; i++) { /* not up to a look too late */
		const struct rf_pulse *pulse = d->member[i]->pulse;
		uint64_t stops_ns = pulse->moved_ns + pulse->suspect_ns;

		if (stops_ns > now_ns && stops_ns < beat.due_ns)
			beat.due_ns = stops_ns;
		if (stops_ns < beat.due_ns + beat.every_ns)
			t->slack_ns = 0;
	}
	rf_loop_timer(d->loop, t, beat.due_ns);
}

void rf_heartbeat_attach(struct daemon *d)
{
	uint32_t least_ms = UINT32_MAX;

	for (uint32_t i = 0; i < d->members; i++) {
		const struct rf_super *s = &d->member[i]->area.super;

		uint32_t answer_ms = rf_timing_answer_ms(&s->timing);

		rf_pulse_begin(d->member[i]->pulse, s->disk_count, answer_ms,
			       s->timing.lease_ms);
		if (answer_ms < least_ms)
			least_ms = answer_ms;
	}
	beat.every_ns = least_ms * RF_MS_NS / LOOKS;
	beat.due_ns = rf_loop_clock_ns();
	beat.timer = (struct rf_timer){.fire = look, .owner = d};
	rf_loop_timer(d->loop, &beat.timer, beat.due_ns);
}
