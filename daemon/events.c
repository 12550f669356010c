/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What disks, network, fences, hooks and clients answer becomes events of the core. Nothing is
 * decided here.
 */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "daemon/control/status.h"
#include "daemon/lib/format/fence_caps.h"
#include "daemon/storage/heartbeat_progress.h"
#include "daemon/storage/reopen.h"
#include "daemon/storage/timing_monitor.h"
#include "daemon/lib/format/timing.h"
#include "daemon/hooks/dispatch.h"
#include "daemon/lib/log/log.h"
#include "daemon/metrics/counters.h"
#include "daemon/faults/faults.h"
#include "daemon/faults/fence_mismatch.h"
#include "daemon/watchdog/policy.h"
#include "ringfenced.h"
#include "fencer_respawn.h"
#include "daemon/health/key_mismatch.h"
#include "daemon/health/failover.h"
#include "daemon/health/unicast_fallback.h"
#include "daemon/migrate/migrate.h"
#include "daemon/state/leader_state.h"

#define JUDGE_NS 5000000000ull /* between two looks at the timings */
/* Between two looks at a fence: its counters, and whether it answers at all. */
#define LOOK_MOST_MS 5000u
#define LOOK_LIMIT_NS                                                           \
	7000000000ull /* for its answer: a fencer gives up a target before that \
		       */
#define TROUBLE_AGAIN_NS 10000000000ull

/* ---- timer, disks, network ---- */

void rf_events_wake(struct rf_timer *t, uint64_t now_ns)
{
	struct rf_event e = {.kind = RF_EV_TICK};

	(void)now_ns;
	rf_member_event(t->owner, &e);
}

void rf_events_disk_noted(void *owner, uint32_t disk, int status, bool late, uint64_t took_ns)
{
	struct member *p = owner;
	struct rf_metrics_area *a = &p->daemon->metrics->area[p->index];

	rf_pulse_disk(p->pulse, disk, status, late, rf_loop_clock_ns());
	if (!late)
		rf_metrics_disk(a, disk, status);
	if (took_ns)
		rf_histogram_add(&a->operation, took_ns);
	if (status == 0 && !late) /* one that hung or failed is another trouble */
		rf_timing_monitor_took(p, took_ns);
	rf_reopen_note(p, disk, status);
}

void rf_events_disk(void *owner, uint32_t op, uint32_t disk, int status, bool wrote,
		    const uint8_t *data, size_t len, bool late)
{
	struct rf_event e = {.kind = late ? RF_EV_IO_LATE : RF_EV_IO};

	(void)disk;
	e.io.op = op;
	e.io.status = status;
	e.io.wrote = wrote;
	e.io.data = data;
	e.io.len = len;
	rf_member_event(owner, &e);
	rf_timing_monitor_note(owner);
}

/* They go to everybody, and are most of what a large cluster hears in a failover. */
static bool vote_for_another(const struct member *p, const uint8_t *message, size_t len)
{
	const struct rf_super *s = &p->area.super;
	struct rf_msg m;

	return rf_msg_decode(message, len, s->id.nodes, s->volumes, &m) == 0 &&
	       m.kind == RF_WIRE_VOTE && m.vote.candidate != p->daemon->config.node;
}

void rf_events_datagram(void *owner, const uint8_t *data, size_t len)
{
	struct daemon *d = owner;
	uint8_t message[RF_MESSAGE_BYTES];
	struct rf_event e = {.kind = RF_EV_MESSAGE};
	struct rf_core_peer peer;
	struct rf_unsealed u;
	enum rf_reject why;
	struct member *p;
	int rc;

	d->received++;
	rc = rf_seal_unseal(d->seal, data, len, message, &u, &why);
	if (rc < 0)
		d->rejected[why]++;
	if (rc < 0 && (why == RF_REJECT_KEY || why == RF_REJECT_SEAL))
		rf_refused_note(d, &u, why);
	if (rc != 0)
		return;
	rf_unheard_note(d, u.area, u.from);
	p = d->member[u.area];
	if (vote_for_another(p, message, u.len))
		return;
	e.message.from = u.from;
	e.message.incarnation = u.incarnation;
	e.message.data = message;
	e.message.len = u.len;
	rf_member_event(p, &e);
	rf_core_peer(rf_node_core(p->node), u.from, &peer);
	rf_seal_life(d->seal, u.area, u.from, peer.incarnation);
	rf_refused_heard(d, &u);
	rf_metrics_heard(&d->metrics->area[p->index].heard[u.from], &peer);
	rf_metrics_message(&d->metrics->area[p->index], &p->area.super, d->config.node, u.from,
			   message, u.len, peer.rtt_us);
}

/* ---- fencers ---- */

static const char *word(const char *const *words, uint32_t count, uint32_t i)
{
	return i < count ? words[i] : "unknown";
}

/* The same again and again, as while a target is away, is one line in ten seconds. */
static void say_trouble(struct daemon *d, uint32_t volume, const struct rf_fence_reply *r)
{
	static struct {
		uint32_t verb, result, repeated;
		uint64_t epoch, again_ns;
	} said[RF_CONFIG_VOLUMES_MAX], *last;
	uint64_t now = rf_loop_clock_ns();

	last = &said[volume];
	if (r->verb != last->verb || r->result != last->result || r->epoch != last->epoch)
		last->again_ns = last->repeated = 0;
	if (now < last->again_ns) {
		last->repeated++;
		return;
	}
	rf_log(RF_LOG_WARNING,
	       "fencer volume=%s driver=%s way=%s epoch=%llu result=%s repeated=%u msg=\"%s\"",
	       d->config.volume[volume].name, d->managed[volume].driver,
	       word(rf_metrics_verbs, RF_METRICS_VERBS, r->verb), (unsigned long long)r->epoch,
	       word(rf_metrics_results, RF_METRICS_RESULTS, r->result), last->repeated,
	       r->text);
	last->verb = r->verb;
	last->result = r->result;
	last->epoch = r->epoch;
	last->repeated = 0;
	last->again_ns = now + TROUBLE_AGAIN_NS;
}

static uint64_t rules[RF_CONFIG_VOLUMES_MAX]; /* at the fence, when it last said STALE */

static void fence_rules(void *owner, uint32_t volume, uint64_t epoch)
{
	(void)owner;
	rules[volume] = epoch;
}

static bool looked_at[RF_CONFIG_VOLUMES_MAX]; /* its fencer has not answered yet */

/* It is asked on: the next answer takes this back. */
static void fencer_hangs(struct managed *m, bool hangs)
{
	static const char text[] = "its fencer does not answer";

	m->fencer_hangs = hangs;
	if (hangs && !m->unfit_text[0]) {
		memcpy(m->unfit_text, text, sizeof(text));
		m->unfit_then =
			"no leadership can begin or end in order here: restart ringfenced";
	} else if (!hangs && !strcmp(m->unfit_text, text)) {
		m->unfit_text[0] = 0;
	}
}

static void fence_answer(void *owner, uint32_t volume, const struct rf_fence_reply *r)
{
	struct daemon *d = owner;
	struct managed *m = &d->managed[volume];
	struct rf_event e = {.kind = RF_EV_FENCE};

	if (r->verb == RF_FENCE_FLUSH) {
		rf_fencers_flushed(d, volume, r);
		return;
	}
	if (r->verb > RF_FENCE_VERB_LAST) {
		rf_change_fence_said(d, volume, r);
		return;
	}
	rf_metrics_answer(&d->metrics->volume[volume], r);
	rf_policy_answered(m, r->verb, r->result);
	if (r->verb == RF_FENCE_STATUS) { /* for people: its failure decides nothing */
		looked_at[volume] = false;
		m->fence_silent &= r->result != RF_FENCE_OK;
		fencer_hangs(m, r->result == RF_FENCE_FAILED && r->error == ETIMEDOUT);
		if (r->result != RF_FENCE_OK)
			return;
		rf_hook_event_refused(d, volume, r->refused);
		if (rf_fencer_can_flush(m->fencer)) /* an older fencer reports no epoch */
			rf_mismatch_check_view(m, r->epoch);
		return;
	}
	if (r->result != RF_FENCE_OK || r->verb == 0)
		say_trouble(d, volume, r);
	e.fence.volume = m->number;
	e.fence.verb = r->verb;
	e.fence.epoch = r->epoch;
	e.fence.result = r->result;
	e.fence.rules = r->result == RF_FENCE_STALE ? rules[volume] : 0;
	rf_member_event(m->member, &e);
}

/* Should this host fall silent, nobody could follow: it leads on, and does not begin. */
static void lasts_for_ever(struct managed *m)
{
	m->unfit = true;
	snprintf(
		m->unfit_text, sizeof(m->unfit_text),
		"the kernel may hold a write below it for ever, so nobody could take over from "
		"this host");
	m->unfit_then = "see `ringfence doctor`, or gate-flight = warn";
}

static void fence_can(void *owner, uint32_t volume, const struct rf_fence_reply *hello)
{
	const char *driver = hello->driver;
	uint32_t can = hello->can;
	bool ready = hello->result == RF_FENCE_OK;
	struct daemon *d = owner;
	struct managed *m = &d->managed[volume];

	snprintf(m->driver, sizeof(m->driver), "%s", driver);
	m->target_side = rf_status_at_storage(driver, can);
	m->fence.kind = rf_fence_kind_from_can(can);
	if (hello->identity) /* an unreachable server keeps the identity that was last known */
		m->fence.id.server = hello->identity;
	rf_unsafe_set(m, RF_UNSAFE_CONFIG,
		      rf_config_unsafe_fence(&d->config.volume[volume]) ?: "");
	m->held_s = rf_status_held_s(m->fence.kind, can, m->member->area.super.compat);
	m->fence_silent = false;
	m->unfit = !ready;
	m->can = ready ? can : 0;
	if (m->held_s == RF_FENCE_HOLDS_EVER)
		lasts_for_ever(m);
	else if (ready)
		m->unfit_text[0] = 0;
	if (ready)
		rf_unsafe_set(m, RF_UNSAFE_DRIVER, can & RF_FENCE_UNSAFE ? hello->text : "");
	rf_volume_can(m);
}

static void fence_failed(void *owner, uint32_t volume, const char *driver, const char *text)
{
	struct daemon *d = owner;
	struct managed *m = &d->managed[volume];

	snprintf(m->driver, sizeof(m->driver), "%s", driver);
	snprintf(m->unfit_text, sizeof(m->unfit_text), "%s", text);
	m->unfit_then = rf_config_find_fence(&d->config.volume[volume], RF_CAP_USES_SERVER)
				? "nobody can write from here until it serves: look at "
				  "ringfence-target.service there"
				: "this host cannot lead until then: `ringfence doctor`";
	m->unfit = true; /* a claim would cost an epoch and end at the grant */
	m->can = 0;
	rf_volume_can(m);
}

static void fence_died(void *owner, uint32_t volume)
{
	struct daemon *d = owner;
	struct managed *m = &d->managed[volume];

	if (rf_fencers_died(d, volume))
		snprintf(m->unfit_text, sizeof(m->unfit_text), "its fencer died");
	m->unfit_then = "it is started again by itself";
	m->unfit = true; /* until the next one has said what it can */
	m->can = 0;
	rf_volume_can(m);
}

/* Nothing urgent is to wait behind this. */
static bool settled(const struct managed *m)
{
	struct rf_core_volume v;

	rf_volume_now(m, &v);
	return v.role == RF_ROLE_ACTIVE || (v.role == RF_ROLE_FOLLOWER && v.has_leader);
}

/* One that hangs is told at the second look after it: that is within the time to tell. */
static uint64_t look_ns(const struct daemon *d)
{
	uint32_t ms = LOOK_MOST_MS;

	for (uint32_t i = 0; i < d->members; i++) {
		uint32_t look_ms = rf_faults_report_delay_ms(d->member[i]) * 9 / 20;

		ms = look_ms < ms ? look_ms : ms;
	}
	return ms * RF_MS_NS;
}

void rf_events_counters(struct rf_timer *t, uint64_t now_ns)
{
	static uint64_t judged_ns;
	struct daemon *d = t->owner;

	for (uint32_t i = 0; i < d->config.volumes; i++) {
		struct managed *m = &d->managed[i];
		struct rf_fence_request r = {
			.verb = RF_FENCE_STATUS, .node = d->config.node, .volume = m->number};

		rf_mismatch_compare(m);
		m->fence_silent |= looked_at[i];
		if (m->can && !looked_at[i] && settled(m))
			looked_at[i] = rf_fencer_ask(m->fencer, &r, LOOK_LIMIT_NS) == 0;
	}
	for (uint32_t i = 0; i < d->members && now_ns - judged_ns >= JUDGE_NS; i++)
		rf_timing_monitor_judge(d->member[i]);
	if (now_ns - judged_ns >= JUDGE_NS)
		judged_ns = now_ns;
	rf_loop_timer(d->loop, t, now_ns + look_ns(d));
}

const struct rf_fencer_ops rf_events_fencer_ops = {.answer = fence_answer,
						   .rules = fence_rules,
						   .can = fence_can,
						   .failed = fence_failed,
						   .died = fence_died};

/* ---- hooks ---- */

static void maybe_quiet(struct daemon *d, uint32_t volume)
{
	struct managed *m = &d->managed[volume];
	struct rf_event e = {.kind = RF_EV_QUIET};

	if (!m->cancel_epoch || !m->control_quiet || !m->hooks_quiet)
		return;
	e.quiet.volume = m->number;
	e.quiet.epoch = m->cancel_epoch;
	m->cancel_epoch = 0;
	rf_member_event(m->member, &e);
}

static void hook_done(void *owner, uint32_t volume, uint32_t hook, uint64_t epoch,
		      int32_t status)
{
	struct daemon *d = owner;
	struct rf_event e = {.kind = RF_EV_HOOK};

	rf_metrics_hook(&d->metrics->volume[volume], rf_hook_event_name(hook), status);
	if (hook == RF_HOOK_EVENT_HEALTH)
		rf_unhealthy_service(d, volume, epoch, status);
	if (hook > RF_HOOK_LAST) {
		rf_hook_event_done(d, volume, hook, status);
		return;
	}
	if (hook == RF_HOOK_RECONCILE && !status &&
	    rf_group_reconciled(&d->managed[volume], epoch))
		return;
	e.hook.volume = d->managed[volume].number;
	e.hook.hook = hook;
	e.hook.epoch = epoch;
	e.hook.status = status;
	rf_member_event(d->managed[volume].member, &e);
}

static void hooks_quiet(void *owner, uint32_t volume, uint64_t epoch)
{
	struct daemon *d = owner;

	if (d->managed[volume].cancel_epoch == epoch)
		d->managed[volume].hooks_quiet = true;
	maybe_quiet(d, volume);
}

void rf_events_control_quiet(void *owner, uint32_t volume, uint64_t epoch)
{
	struct daemon *d = owner;

	if (d->managed[volume].cancel_epoch == epoch)
		d->managed[volume].control_quiet = true;
	maybe_quiet(d, volume);
}

static void health(void *owner, bool good)
{
	struct daemon *d = owner;
	struct rf_event e = {.kind = RF_EV_HEALTH};

	e.health.good = good;
	rf_members_event(d, &e);
	rf_unhealthy_host(d, good);
}

static void hooks_died(void *owner)
{
	((struct daemon *)owner)->helper_died = true;
	rf_log(RF_LOG_ERR,
	       "hook-runner: died and could not be restarted. Hooks do not run, and peers have "
	       "to "
	       "wait for the lease when this node gives up a volume. Restart ringfenced");
}

static void hooks_restarted(void *owner)
{
	struct daemon *d = owner;

	rf_log(RF_LOG_WARNING,
	       "hook-runner: died and was restarted. Interrupted hooks run again");
	for (uint32_t i = 0; i < d->config.volumes; i++) {
		d->managed[i].state->untold = true;
		rf_leader_state_tell(d, i);
	}
}

const struct rf_hooks_ops rf_events_hooks_ops = {.done = hook_done,
						 .quiet = hooks_quiet,
						 .line = rf_hook_event_line,
						 .health = health,
						 .died = hooks_died,
						 .restarted = hooks_restarted};
