/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Creates hook events from state changes in the daemon. The notification events (leader-change,
 * fenced, gate-refused, degraded, recovered, service-change) do not affect the leadership. With
 * `pre-campaign = yes`, this node campaigns for a volume only after the pre-campaign hook has
 * succeeded. That result is valid until the volume has a leader again.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "daemon/lib/sys/clock.h"
#include "daemon/lib/format/names.h"
#include "daemon/node/decision_text.h"
#include "daemon/lib/log/log.h"
#include "daemon/node/daemon.h"
#include "daemon/node/data_path.h"
#include "daemon/faults/faults.h"
#include "dispatch.h"
#include "client.h"
#include "ringfence/error.h"

#define PRE_CAMPAIGN_RETRY_NS 2000000000u

static struct {
	/* True once the daemon has read how many writes the volume's fence has rejected. */
	bool counted;
	bool is_pending;  /* The pre-campaign hook is running. */
	bool is_approved; /* The pre-campaign hook has succeeded. */
	uint64_t retry_at_ns;
} hook_state[RF_CONFIG_VOLUMES_MAX];

/*
 * Initializes a notification event from the current state of the volume. The caller overrides
 * the fields that are specific to its event.
 */
static void init_hook_call(struct rf_hooks_call *c, struct daemon *d, uint32_t volume,
			   enum rf_hook_event event, const char *reason)
{
	struct volume_state *m = &d->volume_state[volume];
	struct rf_core_volume v;

	rf_volume_core_view(m, &v);
	*c = (struct rf_hooks_call){
		.volume = volume,
		.hook = event,
		.is_notification = true,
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
	rf_format_data_path(c->device, sizeof(c->device), &d->config, &d->config.volume[volume],
			    0);
	snprintf(c->host, sizeof(c->host), "%s", d->host);
}

__attribute__((format(printf, 3, 4))) static int submit_hook_call(struct daemon *d,
								  struct rf_hooks_call *c,
								  const char *format, ...)
{
	va_list ap;
	int rc;

	va_start(ap, format);
	vsnprintf(c->desc, sizeof(c->desc), format, ap);
	va_end(ap);
	rc = rf_hooks_run(d->hooks, c);
	if (rc)
		rf_log(RF_LOG_WARNING,
		       "hook %s %s: Failed to submit the event to the hook runner: %s. Its "
		       "scripts were not run.",
		       c->event, c->volume_name, rf_error_text(-rc));
	return rc;
}

int rf_hook_dispatch_leadership(struct daemon *d, uint32_t volume, const struct rf_effect *e,
				uint32_t timeout_ms)
{
	bool is_demotion = e->hook.hook == RF_HOOK_DEMOTE || e->hook.hook == RF_HOOK_LOST;
	struct rf_hooks_call c = {
		.volume = volume,
		.hook = e->hook.hook,
		.node = d->config.node,
		.leader = is_demotion ? 0 : d->config.node,
		.prev_leader = e->hook.prev_owner,
		.epoch = e->hook.epoch,
		.prev_epoch = e->hook.prev_epoch,
		.unix_ns = rf_unix_ns(),
		.deadline_ns = e->hook.deadline_ns,
		.timeout_ms = timeout_ms,
	};

	c.sequence = ++d->volume_state[volume].sequence;
	snprintf(c.event, sizeof(c.event), "%s", rf_hook_event_name(e->hook.hook));
	snprintf(c.role, sizeof(c.role), "%s", is_demotion ? "follower" : "leader");
	snprintf(c.prev_role, sizeof(c.prev_role), "%s",
		 is_demotion || e->hook.hook == RF_HOOK_EVENT_PRE_DEMOTE ? "leader"
									 : "follower");
	snprintf(c.reason, sizeof(c.reason), "%s", rf_cause_name(e->hook.cause));
	snprintf(c.cluster, sizeof(c.cluster), "%s", d->config.cluster);
	snprintf(c.host, sizeof(c.host), "%s", d->host);
	snprintf(c.volume_name, sizeof(c.volume_name), "%s", d->config.volume[volume].name);
	rf_format_data_path(c.device, sizeof(c.device), &d->config, &d->config.volume[volume],
			    0);
	snprintf(c.desc, sizeof(c.desc), "%s epoch %llu of %s: %s", c.event,
		 (unsigned long long)c.epoch, c.volume_name, c.reason);
	return rf_hooks_run(d->hooks, &c);
}

void rf_hook_log_output(void *owner, bool warning, const char *from, const char *text)
{
	(void)owner;
	/*
	 * Log a warning if a script was not run because it is unsafe or unreadable, since that
	 * can make every attempt to lead the volume fail.
	 */
	warning = warning || !strncmp(text, RF_HOOKS_REFUSED, strlen(RF_HOOKS_REFUSED));
	rf_log(warning ? RF_LOG_WARNING : RF_LOG_INFO, "hook %s: %s", from, text);
}

void rf_hook_dispatch_leader_change(struct daemon *d, uint32_t volume,
				    const struct rf_core_volume *now, uint32_t leader)
{
	struct rf_hooks_call c;

	if (d->config.volume[volume].is_pool)
		return;
	init_hook_call(&c, d, volume, RF_HOOK_EVENT_LEADER_CHANGE, rf_cause_name(now->cause));
	c.leader = leader;
	if (leader)
		submit_hook_call(d, &c, "node %u leads %s in epoch %" PRIu64, leader,
				 c.volume_name, c.epoch);
	else
		submit_hook_call(d, &c, "%s has no leader, the previous leader was node %u",
				 c.volume_name, c.prev_leader);
}

void rf_hook_dispatch_eviction(struct daemon *d, uint32_t pool, const struct rf_decision *s)
{
	struct rf_hooks_call c;

	init_hook_call(&c, d, pool, RF_HOOK_EVENT_FENCED, "evicted");
	c.prev_leader = s->node;
	submit_hook_call(d, &c, "node %u was evicted from the pool %s, and its locks are free",
			 s->node, c.volume_name);
}

void rf_hook_dispatch_exclusion(struct daemon *d, uint32_t volume, const struct rf_decision *s)
{
	struct rf_hooks_call c;
	char methods[32];

	rf_format_exclusion_methods(methods, sizeof(methods), (uint32_t)s->a);
	init_hook_call(&c, d, volume, RF_HOOK_EVENT_FENCED, methods);
	c.prev_leader = s->node;
	submit_hook_call(
		d, &c,
		"node %u was fenced and can no longer write to %s with an epoch below %" PRIu64,
		s->node, c.volume_name, s->epoch);
}

void rf_hook_dispatch_gate_refused(struct daemon *d, uint32_t volume, uint64_t refused)
{
	struct volume_state *m = &d->volume_state[volume];
	uint64_t more = refused - m->refused;
	struct rf_hooks_call c;

	if (hook_state[volume].counted && refused > m->refused) {
		init_hook_call(&c, d, volume, RF_HOOK_EVENT_GATE_REFUSED, "stale");
		submit_hook_call(d, &c, "%" PRIu64 " stale writes to %s were refused", more,
				 c.volume_name);
	}
	m->refused = refused;
	hook_state[volume].counted = true;
}

void rf_hook_dispatch_fault(struct daemon *d, uint32_t volume, const struct rf_fault_report *a)
{
	struct rf_hooks_call c;

	init_hook_call(&c, d, volume, a ? RF_HOOK_EVENT_DEGRADED : RF_HOOK_EVENT_RECOVERED,
		       a ? a->cause : "none");
	if (a)
		submit_hook_call(d, &c, "%s is degraded on this node: %s", c.volume_name,
				 a->text);
	else
		submit_hook_call(d, &c, "all faults of %s on this node have cleared",
				 c.volume_name);
}

void rf_hook_dispatch_service_change(struct daemon *d, uint32_t volume,
				     const struct rf_service_change *change)
{
	struct rf_hooks_call c;

	init_hook_call(&c, d, volume, RF_HOOK_EVENT_SERVICE_CHANGE, change->cause);
	snprintf(c.service, sizeof(c.service), "%s", change->service);
	snprintf(c.state, sizeof(c.state), "%s", change->state);
	snprintf(c.prev_state, sizeof(c.prev_state), "%s", change->previous_state);
	snprintf(c.user, sizeof(c.user), "%s", change->user);
	c.outage_ms = change->outage_ms;
	submit_hook_call(d, &c, "%s", change->text);
}

void rf_hook_dispatch_health(struct daemon *d, uint32_t volume)
{
	struct rf_hooks_call c;

	init_hook_call(&c, d, volume, RF_HOOK_EVENT_HEALTH, "none");
	c.is_health_check = true;
	/*
	 * A failure to send is ignored, because the daemon has already logged that the hook
	 * runner exited.
	 */
	rf_hooks_run(d->hooks, &c);
}

/*
 * Keeps this node out of the elections for a volume if `on` is true, and admits it again
 * otherwise. A node with priority 0 always stays out, even if its pre-campaign hook has
 * succeeded.
 */
static void set_abstaining(struct daemon *d, uint32_t volume, bool on)
{
	struct volume_state *m = &d->volume_state[volume];

	m->abstains = on || !d->config.volume[volume].priority;
	rf_volume_update_eligibility(m);
}

void rf_hook_init_pre_campaign(struct daemon *d)
{
	for (uint32_t i = 0; i < d->config.volumes; i++)
		set_abstaining(d, i,
			       d->config.hooks.pre_campaign && !hook_state[i].is_approved);
}

static void run_pre_campaign_hook(struct daemon *d, uint32_t volume)
{
	struct volume_state *m = &d->volume_state[volume];
	uint64_t now = rf_loop_clock_ns();
	struct rf_core_volume v;
	struct rf_hooks_call c;

	rf_volume_core_view(m, &v);
	/*
	 * The approval of the pre-campaign hook is valid for one election, so discard it when
	 * the volume has a leader.
	 */
	if (v.has_leader && hook_state[volume].is_approved) {
		hook_state[volume].is_approved = false;
		set_abstaining(d, volume, true);
	}
	if (v.has_leader || v.role != RF_ROLE_FOLLOWER || hook_state[volume].is_pending ||
	    hook_state[volume].is_approved || now < hook_state[volume].retry_at_ns ||
	    !d->config.volume[volume].priority)
		return;
	hook_state[volume].is_pending = true;
	init_hook_call(&c, d, volume, RF_HOOK_EVENT_PRE_CAMPAIGN, rf_cause_name(v.cause));
	/*
	 * Queue the pre-campaign hook behind the hooks of this node's previous leadership,
	 * which must finish first.
	 */
	c.is_notification = false;
	if (submit_hook_call(d, &c,
			     "%s has no leader, and the pre-campaign hook decides whether this "
			     "node may try to become leader",
			     c.volume_name) != 0)
		rf_hook_on_pre_campaign_done(d, volume, RF_HOOK_EVENT_PRE_CAMPAIGN, -EIO);
}

void rf_hook_on_pre_campaign_done(struct daemon *d, uint32_t volume, uint32_t hook,
				  int32_t status)
{
	/*
	 * A hook that only notifies, such as leader-change, needs no further handling. The
	 * output and exit status of its scripts are only logged.
	 */
	if (hook != RF_HOOK_EVENT_PRE_CAMPAIGN)
		return;
	hook_state[volume].is_pending = false;
	hook_state[volume].retry_at_ns = rf_loop_clock_ns() + PRE_CAMPAIGN_RETRY_NS;
	if (status) {
		rf_log(RF_LOG_INFO,
		       "pre-campaign volume=%s status=%d: The pre-campaign hook failed, so "
		       "this node does not try to become leader. The hook runs again in 2 s.",
		       d->config.volume[volume].name, status);
		return;
	}
	hook_state[volume].is_approved = true;
	set_abstaining(d, volume, false);
}

void rf_hook_poll_pre_campaign(struct area_state *p)
{
	struct daemon *d = p->daemon;

	for (uint32_t i = 0; i < d->config.volumes && d->config.hooks.pre_campaign; i++)
		if (d->volume_state[i].area_state == p && p->joined && !p->halted)
			run_pre_campaign_hook(d, i);
}
