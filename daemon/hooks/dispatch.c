/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What happens becomes events for hooks. Those that only tell (leader-change, fenced,
 * gate-refused, degraded, recovered) run beside a leadership and decide nothing. pre-campaign
 * decides whether this node may campaign: with `pre-campaign = yes` it abstains until
 * the hook has consented, for each time without a leader anew.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "daemon/lib/sys/clock.h"
#include "daemon/lib/format/names.h"
#include "daemon/lib/format/timing.h"
#include "daemon/node/decision_text.h"
#include "daemon/lib/log/log.h"
#include "daemon/node/daemon.h"
#include "daemon/faults/faults.h"
#include "dispatch.h"
#include "client.h"
#include "ringfence/error.h"

#define ASK_AGAIN_NS 2000000000u

static struct {
	bool counted;         /* what was refused was read at least once */
	bool asking, willing; /* pre-campaign: asked and not answered; it was agreed to */
	uint64_t ask_again_ns;
} known[RF_CONFIG_VOLUMES_MAX];

/* ---- one event ---- */

/* What is the same in all of them; the caller adds what it knows better. */
static void prepare(struct rf_hooks_call *c, struct daemon *d, uint32_t volume,
		    enum rf_hook_event event, const char *reason)
{
	struct managed *m = &d->managed[volume];
	struct rf_core_volume v;

	rf_volume_now(m, &v);
	*c = (struct rf_hooks_call){
		.volume = volume,
		.hook = event,
		.tells = true,
		.node = d->config.node,
		.leader = v.has_leader ? v.owner : 0,
		.prev_leader = m->leader,
		.epoch = v.epoch,
		.prev_epoch = m->epoch,
		.unix_ns = rf_unix_ns(),
		.sequence = event == RF_HOOK_EVENT_HEALTH ? m->sequence : ++m->sequence,
	};
	snprintf(c->event, sizeof(c->event), "%s", rf_hook_event_name(event));
	snprintf(c->role, sizeof(c->role), "%s",
		 v.role == RF_ROLE_ACTIVE ? "leader" : "follower");
	memcpy(c->prev_role, c->role, sizeof(c->prev_role));
	snprintf(c->reason, sizeof(c->reason), "%s", reason);
	snprintf(c->cluster, sizeof(c->cluster), "%s", d->config.cluster);
	snprintf(c->volume_name, sizeof(c->volume_name), "%s", d->config.volume[volume].name);
	snprintf(c->device, sizeof(c->device), "%s", d->config.volume[volume].device);
	snprintf(c->host, sizeof(c->host), "%s", d->host);
}

__attribute__((format(printf, 3, 4))) static int run(struct daemon *d, struct rf_hooks_call *c,
						     const char *format, ...)
{
	va_list ap;
	int rc;

	va_start(ap, format);
	vsnprintf(c->desc, sizeof(c->desc), format, ap);
	va_end(ap);
	rc = rf_hooks_run(d->hooks, c);
	if (rc)
		rf_log(RF_LOG_WARNING, "hook %s %s not run: %s", c->event, c->volume_name,
		       rf_error_text(-rc));
	return rc;
}

int rf_hook_event_leadership(struct daemon *d, uint32_t volume, const struct rf_effect *e)
{
	bool down = e->hook.hook == RF_HOOK_DEMOTE || e->hook.hook == RF_HOOK_LOST;
	struct rf_hooks_call c = {
		.volume = volume,
		.hook = e->hook.hook,
		.node = d->config.node,
		.leader = down ? 0 : d->config.node,
		.prev_leader = e->hook.prev_owner,
		.epoch = e->hook.epoch,
		.prev_epoch = e->hook.prev_epoch,
		.unix_ns = rf_unix_ns(),
		.deadline_ns = e->hook.deadline_ns,
	};

	c.sequence = ++d->managed[volume].sequence;
	snprintf(c.event, sizeof(c.event), "%s", rf_hook_event_name(e->hook.hook));
	snprintf(c.role, sizeof(c.role), "%s", down ? "follower" : "leader");
	snprintf(c.prev_role, sizeof(c.prev_role), "%s", down ? "leader" : "follower");
	snprintf(c.reason, sizeof(c.reason), "%s", rf_cause_word(e->hook.cause));
	snprintf(c.cluster, sizeof(c.cluster), "%s", d->config.cluster);
	snprintf(c.host, sizeof(c.host), "%s", d->host);
	snprintf(c.volume_name, sizeof(c.volume_name), "%s", d->config.volume[volume].name);
	snprintf(c.device, sizeof(c.device), "%s", d->config.volume[volume].device);
	snprintf(c.desc, sizeof(c.desc), "%s epoch %llu of %s: %s", c.event,
		 (unsigned long long)c.epoch, c.volume_name, c.reason);
	return rf_hooks_run(d->hooks, &c);
}

void rf_hook_event_line(void *owner, bool warning, const char *from, const char *text)
{
	(void)owner;
	/* a script that is not obeyed can end every leadership */
	warning = warning || !strncmp(text, RF_HOOKS_REFUSED, strlen(RF_HOOKS_REFUSED));
	rf_log(warning ? RF_LOG_WARNING : RF_LOG_INFO, "hook %s: %s", from, text);
}

/* ---- those that only tell ---- */

void rf_hook_event_leader(struct daemon *d, uint32_t volume, const struct rf_core_volume *now,
			  uint32_t leader)
{
	struct rf_hooks_call c;

	prepare(&c, d, volume, RF_HOOK_EVENT_LEADER_CHANGE, rf_cause_word(now->cause));
	c.leader = leader;
	if (leader)
		run(d, &c, "node %u leads %s in epoch %" PRIu64, leader, c.volume_name,
		    c.epoch);
	else
		run(d, &c, "%s has no leader, after node %u", c.volume_name, c.prev_leader);
}

void rf_hook_event_said(struct daemon *d, uint32_t volume, const struct rf_decision *s)
{
	struct rf_hooks_call c;
	char way[32];

	if (s->code == RF_SAY_LOSING)
		rf_hooks_ending(d->hooks, volume, d->config.volume[volume].name, s->epoch);
	/* who shut his gate himself was not fenced */
	if (s->code != RF_SAY_OUT || !(s->a & (RF_WAY_ABORTED | RF_WAY_EXPIRED)))
		return;
	rf_ways_words(way, sizeof(way), (uint32_t)s->a);
	prepare(&c, d, volume, RF_HOOK_EVENT_FENCED, way);
	c.prev_leader = s->node;
	run(d, &c, "node %u can no longer write to %s under an older epoch than %" PRIu64,
	    s->node, c.volume_name, s->epoch);
}

void rf_hook_event_refused(struct daemon *d, uint32_t volume, uint64_t refused)
{
	struct managed *m = &d->managed[volume];
	uint64_t more = refused - m->refused;
	struct rf_hooks_call c;

	if (known[volume].counted && refused > m->refused) {
		prepare(&c, d, volume, RF_HOOK_EVENT_GATE_REFUSED, "stale");
		run(d, &c, "%" PRIu64 " stale writes to %s were refused", more, c.volume_name);
	}
	m->refused = refused;
	known[volume].counted = true;
}

void rf_hook_event_trouble(struct daemon *d, uint32_t volume, const struct rf_fault_report *a)
{
	struct rf_hooks_call c;

	prepare(&c, d, volume, a ? RF_HOOK_EVENT_DEGRADED : RF_HOOK_EVENT_RECOVERED,
		a ? a->cause : "none");
	run(d, &c, "this node's part in %s is %s%s", c.volume_name,
	    a ? "degraded: " : "good again", a ? a->text : "");
}

void rf_hook_event_health(struct daemon *d, uint32_t volume)
{
	struct rf_hooks_call c;

	prepare(&c, d, volume, RF_HOOK_EVENT_HEALTH, "none");
	c.checks = true;
	rf_hooks_run(d->hooks, &c); /* of a runner that is gone the log has told once */
}

/* ---- pre-campaign ---- */

/* Priority 0: never campaigns here, whatever a hook says. */
static void abstain(struct daemon *d, uint32_t volume, bool on)
{
	struct managed *m = &d->managed[volume];

	m->abstains = on || !d->config.volume[volume].priority;
	rf_volume_can(m);
}

void rf_hook_event_start(struct daemon *d)
{
	for (uint32_t i = 0; i < d->config.volumes; i++)
		abstain(d, i, d->config.hooks.ask && !known[i].willing);
}

static void ask(struct daemon *d, uint32_t volume)
{
	struct managed *m = &d->managed[volume];
	uint64_t now = rf_loop_clock_ns();
	struct rf_core_volume v;
	struct rf_hooks_call c;

	rf_volume_now(m, &v);
	if (v.has_leader && known[volume].willing) { /* consent was for that time */
		known[volume].willing = false;
		abstain(d, volume, true);
	}
	if (v.has_leader || v.role != RF_ROLE_FOLLOWER || known[volume].asking ||
	    known[volume].willing || now < known[volume].ask_again_ns ||
	    !d->config.volume[volume].priority)
		return;
	known[volume].asking = true;
	prepare(&c, d, volume, RF_HOOK_EVENT_PRE_CAMPAIGN, rf_cause_word(v.cause));
	c.tells = false; /* nothing of an earlier leadership may still run */
	if (run(d, &c, "%s has no leader: may this node campaign?", c.volume_name) != 0)
		rf_hook_event_done(d, volume, RF_HOOK_EVENT_PRE_CAMPAIGN, -EIO);
}

void rf_hook_event_done(struct daemon *d, uint32_t volume, uint32_t hook, int32_t status)
{
	if (hook != RF_HOOK_EVENT_PRE_CAMPAIGN)
		return; /* its output and status are in the log */
	known[volume].asking = false;
	known[volume].ask_again_ns = rf_loop_clock_ns() + ASK_AGAIN_NS;
	if (status) {
		rf_log(RF_LOG_INFO, "pre-campaign volume=%s status=%d: this node abstains",
		       d->config.volume[volume].name, status);
		return;
	}
	known[volume].willing = true;
	abstain(d, volume, false);
}

void rf_hook_event_look(struct member *p)
{
	struct daemon *d = p->daemon;

	for (uint32_t i = 0; i < d->config.volumes && d->config.hooks.ask; i++)
		if (d->managed[i].member == p && p->joined && !p->halted)
			ask(d, i);
}
