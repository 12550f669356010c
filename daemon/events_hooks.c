/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Converts the results of hooks and the end of client work into events for the core. */
#include <errno.h>

#include "daemon/health/failover.h"
#include "daemon/health/takeover_record.h"
#include "daemon/hooks/dispatch.h"
#include "daemon/lib/log/log.h"
#include "daemon/metrics/counters.h"
#include "daemon/state/leader_state.h"
#include "daemon/stop/stop.h"
#include "ringfenced.h"

static void dispatch_quiet_if_done(struct daemon *d, uint32_t volume)
{
	struct volume_state *m = &d->volume_state[volume];
	struct rf_event e = {.kind = RF_EV_WORK_STOPPED};

	if (!m->cancel_epoch || !m->control_quiet || !m->hooks_quiet)
		return;
	e.quiet.volume = m->number;
	e.quiet.epoch = m->cancel_epoch;
	m->cancel_epoch = 0;
	rf_area_dispatch(m->area_state, &e);
}

static void on_hook_done(void *owner, uint32_t volume, uint32_t hook, uint64_t epoch,
			 int32_t status)
{
	struct daemon *d = owner;
	struct rf_event e = {.kind = RF_EV_HOOK};

	rf_metrics_on_hook(&d->metrics->volume[volume], rf_hook_event_name(hook), status);
	if (hook == RF_HOOK_EVENT_HEALTH)
		rf_failover_on_service_check(d, volume, epoch, status);
	rf_stop_on_hook_done(d, volume, hook, epoch, status);
	if (hook > RF_HOOK_LAST) {
		rf_hook_on_pre_campaign_done(d, volume, hook, status);
		return;
	}
	if (hook == RF_HOOK_RECONCILE && status != -ECANCELED)
		rf_takeover_on_result(&d->volume_state[volume], RF_OBSTACLE_BACKOFF, status);
	if (hook == RF_HOOK_RECONCILE && !status &&
	    rf_group_handle_reconciled(&d->volume_state[volume], epoch))
		return;
	e.hook.volume = d->volume_state[volume].number;
	e.hook.hook = hook;
	e.hook.epoch = epoch;
	e.hook.status = status;
	rf_area_dispatch(d->volume_state[volume].area_state, &e);
}

static void on_hooks_quiet(void *owner, uint32_t volume, uint64_t epoch)
{
	struct daemon *d = owner;

	if (d->volume_state[volume].cancel_epoch == epoch)
		d->volume_state[volume].hooks_quiet = true;
	dispatch_quiet_if_done(d, volume);
}

void rf_events_on_control_quiet(void *owner, uint32_t volume, uint64_t epoch)
{
	struct daemon *d = owner;

	rf_stop_on_clients_stopped(d, volume);
	if (d->volume_state[volume].cancel_epoch == epoch)
		d->volume_state[volume].control_quiet = true;
	dispatch_quiet_if_done(d, volume);
}

static void on_health_result(void *owner, bool passed)
{
	rf_failover_on_host_check(owner, passed);
}

static void on_hook_runner_exit(void *owner)
{
	((struct daemon *)owner)->is_helper_restarting = true;
	rf_log(RF_LOG_ERR,
	       "hook-runner: The hook runner exited and could not be restarted. No hook "
	       "runs until a retry succeeds. Check the memory and process limits of the "
	       "service.");
}

static void on_hook_runner_restart(void *owner)
{
	struct daemon *d = owner;

	rf_log(RF_LOG_WARNING, "hook-runner: The hook runner exited and was restarted. "
			       "Interrupted hooks will run again.");
	for (uint32_t i = 0; i < d->config.volumes; i++) {
		d->volume_state[i].state->needs_hook_update = true;
		rf_leader_state_sync_hooks(d, i);
	}
}

const struct rf_hooks_ops rf_events_hooks_ops = {.on_done = on_hook_done,
						 .on_quiet = on_hooks_quiet,
						 .on_line = rf_hook_log_output,
						 .on_health = on_health_result,
						 .on_runner_exit = on_hook_runner_exit,
						 .on_runner_restart = on_hook_runner_restart};
