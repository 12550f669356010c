/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reports each fault to the log, events and hooks once when it begins and once when it clears.
 */
#include <stdio.h>

#include "daemon/control/server.h"
#include "daemon/lib/format/timing.h"
#include "daemon/lib/format/voters.h"
#include "daemon/hooks/dispatch.h"
#include "daemon/lib/log/log.h"
#include "daemon/faults/faults.h"
#include "daemon/node/daemon.h"
#include "health.h"
#include "unicast_fallback.h"

#define LOOK_NS 100000000ull
#define LASTS_NS 2000000000ull /* beyond the time in which a failover ends */

static struct rf_timer timer;
static uint64_t calm_slack_ns;
static struct {
	enum rf_wait_why why; /* of now, and since when */
	uint64_t since_ns;
	bool led; /* for a while, since the start */
	uint64_t told;
	enum rf_wait_why told_why;
	const char *cause[RF_FAULT_COUNT]; /* as told */
} seen[RF_CONFIG_VOLUMES_MAX];

/*
 * For how long it may be so in a failover. What waits for the old leader or for this node's own
 * claim may last as long as a lease. So may hosts that start one after the other; and when a
 * hook or a fence fails, each new try looks like a leader.
 */
static uint64_t patience_ns(const struct managed *m, uint32_t volume, enum rf_wait_why why)
{
	static const bool slow[RF_WAIT_COUNT] = {
		[RF_WAIT_HOLDOFF] = true, [RF_WAIT_DISK] = true,  [RF_WAIT_EXCLUSION] = true,
		[RF_WAIT_FENCE] = true,   [RF_WAIT_DRAIN] = true, [RF_WAIT_ENDS] = true};
	const struct rf_timing *t = &m->member->area.super.timing;
	bool tries = m->leaderless == RF_WAIT_HOOK_FAILS || m->leaderless == RF_WAIT_GATE_FAILS;

	if (why == RF_WAIT_VOTES && seen[volume].led)
		return 0; /* whoever is missing has been silent for long enough */
	if (why == RF_WAIT_NOTHING && !tries)
		return 0;
	if (why == RF_WAIT_NOTHING || slow[why] || !seen[volume].led)
		return LASTS_NS + rf_timing_expiry_ns(t);
	return rf_timing_answer_ms(t) * RF_MS_NS / 8 * 7; /* told within that time */
}

static void judge(struct daemon *d, uint32_t volume, uint64_t now_ns)
{
	struct managed *m = &d->managed[volume];
	struct rf_core_wait w;
	uint64_t lasts_ns;

	rf_faults_get_wait_reason(&w, d, volume);
	if (w.why != seen[volume].why || !m->member->joined) {
		seen[volume].why = w.why;
		seen[volume].since_ns = now_ns;
	}
	lasts_ns = now_ns - seen[volume].since_ns;
	/* one that died before this node began is suspected within half of that */
	if (w.why == RF_WAIT_NOTHING &&
	    lasts_ns > 2 * rf_timing_answer_ms(&m->member->area.super.timing) * RF_MS_NS)
		seen[volume].led = true;
	if (w.why != RF_WAIT_ELECTION && lasts_ns >= patience_ns(m, volume, w.why))
		m->leaderless = w.why;
	else if (w.why != m->leaderless &&
		 !(seen[volume].told & RF_FAULT_BIT(RF_FAULT_LEADERLESS)))
		m->leaderless = RF_WAIT_NOTHING; /* another trouble was the reason, and ends */
}

static void tell(struct daemon *d, uint32_t volume, enum rf_fault t,
		 const struct rf_fault_report *a)
{
	const char *name = d->config.volume[volume].name;
	struct rf_ctl_event e = {.event = RF_CTL_EV_DECISION, .node = d->config.node};
	bool on = a->text[0];

	snprintf(e.volume, sizeof(e.volume), "%s", name);
	snprintf(e.text, sizeof(e.text), "%s volume=%s cause=%s%s%s",
		 on ? "degraded" : "recovered", name, a->cause, a->device[0] ? " device=" : "",
		 a->device);
	if (on)
		rf_log(rf_fault_types[t].level == RF_FAULT_LEVEL_ERROR ? RF_LOG_ERR
								       : RF_LOG_WARNING,
		       "%s msg=\"%s\"", e.text, a->text);
	else
		rf_log(RF_LOG_INFO, "%s", e.text);
	rf_control_event(d->control, &e);
}

static void look_at(struct daemon *d, uint32_t volume, uint64_t of_area)
{
	uint64_t is = rf_faults_detect_volume(&d->managed[volume], of_area),
		 was = seen[volume].told;
	enum rf_wait_why why = d->managed[volume].leaderless;

	if (was && !is)
		rf_hook_event_trouble(d, volume, NULL);
	if (why != RF_WAIT_NOTHING && why != seen[volume].told_why) /* another reason is news */
		was &= ~RF_FAULT_BIT(RF_FAULT_LEADERLESS);
	seen[volume].told = is;
	seen[volume].told_why = why;
	for (uint32_t t = 0; t < RF_FAULT_COUNT; t++) {
		struct rf_fault_report a = {.cause = seen[volume].cause[t]};

		if (!((is ^ was) >> t & 1))
			continue;
		if (is >> t & 1) {
			rf_faults_describe(&a, d, volume, t);
			seen[volume].cause[t] = a.cause;
			rf_hook_event_trouble(d, volume, &a);
		}
		tell(d, volume, t, &a);
	}
}

static void ask_areas(const struct daemon *d, uint64_t troubles[RF_AREAS_MAX])
{
	for (uint32_t a = 0; a < d->members; a++)
		troubles[a] = rf_faults_detect_area(d->member[a]);
}

static void look(struct rf_timer *t, uint64_t now_ns)
{
	struct daemon *d = t->owner;
	uint64_t of_area[RF_AREAS_MAX];

	rf_unheard_look(d, now_ns);
	ask_areas(d, of_area);
	for (uint32_t i = 0; i < d->config.volumes && !d->leaving; i++) {
		judge(d, i, now_ns);
		look_at(d, i, of_area[d->managed[i].member->index]);
	}
	t->slack_ns = calm_slack_ns;
	rf_loop_timer(d->loop, t, now_ns + LOOK_NS);
}

/* Nothing is to be told, and no patience runs out. */
static bool calm(const struct daemon *d)
{
	uint64_t of_area[RF_AREAS_MAX];

	ask_areas(d, of_area);
	for (uint32_t i = 0; i < d->config.volumes; i++) {
		const struct managed *m = &d->managed[i];
		struct rf_core_wait w;

		rf_faults_get_wait_reason(&w, d, i);
		if (w.why != RF_WAIT_NOTHING || m->leaderless != RF_WAIT_NOTHING ||
		    rf_faults_detect_volume(m, of_area[m->member->index]) != seen[i].told)
			return false;
	}
	return rf_heard_by_all(d);
}

/* Troubles begin with an event: until one has, the look wakes nobody. */
static void after_round(void *daemon)
{
	if (timer.slack_ns && !calm(daemon))
		timer.slack_ns = 0;
}

/* 0 where heartbeats wake the daemon as often. A longer sleep would seem a standstill
 * (unicast_fallback.c). */
static uint64_t slack_ns(const struct member *p)
{
	return p->area.super.timing.heartbeat_ms * RF_MS_NS > LOOK_NS
		       ? rf_faults_report_delay_ms(p) * RF_MS_NS / 3
		       : 0;
}

/* Before it happens. */
static void warn_of_votes(const struct member *p)
{
	const char *warning = rf_votes_warning(&p->area.super);

	if (warning)
		rf_log(RF_LOG_WARNING, "votes area=%s msg=\"%s\"", p->area.super.cluster_name,
		       warning);
}

void rf_troubles_attach(struct daemon *d)
{
	calm_slack_ns = UINT64_MAX;
	for (uint32_t i = 0; i < d->members; i++) {
		warn_of_votes(d->member[i]);
		if (slack_ns(d->member[i]) < calm_slack_ns)
			calm_slack_ns = slack_ns(d->member[i]);
	}
	rf_loop_after_round(d->loop, after_round, d);
	timer = (struct rf_timer){.fire = look, .owner = d};
	rf_loop_timer(d->loop, &timer, rf_loop_clock_ns());
}
