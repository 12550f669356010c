/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Executes the actions (effects) that the protocol core requests in node.h: disk I/O,
 * datagrams, requests to fencer processes, hooks and log lines. The results return to the core
 * through the files events*.c.
 */
#include <errno.h>
#include <stdio.h>

#include "daemon/core/actions.h"
#include "daemon/control/server.h"
#include "daemon/storage/scrub.h"
#include "daemon/lib/format/timing.h"
#include "daemon/hooks/dispatch.h"
#include "daemon/net/exit_message.h"
#include "daemon/lib/log/log.h"
#include "daemon/locks/locks.h"
#include "daemon/metrics/counters.h"
#include "daemon/node/decision_text.h"
#include "daemon/node/decision_log.h"
#include "daemon/node/pool_log.h"
#include "daemon/reload/added_devices.h"
#include "daemon/restart/restart.h"
#include "daemon/state/leader_state.h"
#include "daemon/state/service_records.h"
#include "daemon/watchdog/policy.h"
#include "daemon/stop/daemon_side.h"
#include "daemon/health/supervision.h"
#include "ringfenced.h"
#include "fencer_respawn.h"
#include "daemon/health/failover.h"
#include "daemon/health/health.h"

static int effect_submit_io(void *ctx, const struct rf_effect *e)
{
	struct area_state *p = ctx;
	struct rf_disk_request r = {
		.done = rf_events_on_disk_done,
		.op = e->io.op,
		.disk = e->io.disk,
		.write_offset = e->io.write_offset,
		.read_offset = e->io.read_offset,
		.write_len = e->io.write_len,
		.read_len = e->io.read_len,
		.data_len = e->io.data_len,
		.data = e->io.data,
		.deadline_ns = e->io.deadline_ns,
	};

	/*
	 * If this virtual machine was restored from a snapshot, the daemon's state is stale, so
	 * drop the disk request. The request never completes, which keeps the election protocol
	 * from acting on that state.
	 */
	if (rf_vm_rollback_detected(p->daemon))
		return 0;
	/*
	 * After submitting a write, the daemon no longer counts as cleanly shut down, because
	 * the write could still reach the quorum disk after the daemon has exited.
	 */
	p->left_cleanly &= !r.write_len;
	return rf_disks_submit(p->disks, &r);
}

/*
 * Notifies the fencer process that this node is about to fence the previous leader. This gives
 * the fencer time to prepare while this node claims the leadership, which takes three writes to
 * the quorum disks.
 */
static void send_evict_hint(const struct daemon *d, const struct volume_state *m,
			    uint64_t epoch)
{
	const struct rf_fence_request r = {.verb = RF_FENCE_EXPECT,
					   .epoch = epoch,
					   .node = d->config.node,
					   .volume = m->number};

	if (!m->own_lease && m->capabilities & RF_FENCE_CAN_EXPECT)
		rf_fencer_send_hint(m->fencer, &r);
}

/* The fencer of a pool's own lease also serves the foreign leases. */
static int send_fence_request(struct volume_state *m, struct rf_fence_request *r)
{
	struct daemon *d = m->area_state->daemon;
	const struct rf_timing *t = &m->area_state->area.super.timing;
	const struct volume_state *owner = m->own_lease ?: m;
	uint64_t timeout_ms = t->lease_ms;

	if (r->verb == RF_FENCE_CONFIRM) {
		rf_fencer_send_hint(owner->fencer, r);
		return 0;
	}
	if (r->verb == RF_FENCE_EVICT) {
		timeout_ms = rf_timing_response_timeout_ms(t);
		if (!(owner->capabilities & RF_FENCE_CAN_CONFIRM))
			r->evidence &= RF_FENCE_QUIET;
	} else {
		rf_metrics_on_fence_request(&d->metrics->volume[owner - d->volume_state],
					    r->verb, r->epoch, r->deadline_ns);
	}
	rf_watchdog_on_fence_request(m, r->verb, rf_loop_clock_ns());
	return rf_fencer_send_request(owner->fencer, r, timeout_ms * RF_MS_NS);
}

static int effect_fence(void *ctx, uint32_t verb, const struct rf_effect *e)
{
	struct area_state *p = ctx;
	struct daemon *d = p->daemon;
	uint32_t volume = p->state_index[e->fence.volume];
	struct rf_fence_request r = {
		.verb = verb,
		.epoch = e->fence.epoch,
		.incarnation = e->fence.incarnation,
		.deadline_ns = e->fence.deadline_ns,
		.node = d->config.node,
		.volume = e->fence.volume,
	};

	if (rf_restart_is_left_to_holder(p, e->fence.volume))
		return 0;
	if (volume == UINT32_MAX)
		return -ENOENT;
	if (verb == RF_FENCE_FLUSH)
		return rf_fencers_flush(d, volume, &r);
	if (verb != RF_FENCE_REVOKE && rf_vm_rollback_detected(d))
		return 0;
	if (e->fence.is_for_added_devices) {
		rf_added_devices_send(&r);
		return 0;
	}
	return send_fence_request(&d->volume_state[volume], &r);
}

static int effect_cancel_work(void *ctx, const struct rf_effect *e)
{
	struct area_state *p = ctx;
	struct daemon *d = p->daemon;
	uint32_t volume = p->config_index[e->cancel.volume];
	struct volume_state *m;

	if (volume == UINT32_MAX)
		return -ENOENT;
	m = &d->volume_state[volume];
	rf_stop_on_cancel(d, volume, e->cancel.epoch);
	m->cancel_epoch = e->cancel.epoch;
	m->control_quiet = m->hooks_quiet = false;
	rf_control_cancel(d->control, volume, e->cancel.epoch);
	return rf_hooks_cancel(d->hooks, volume, e->cancel.epoch);
}

static void effect_begin_stop(void *ctx, const struct rf_stop_request *request)
{
	struct area_state *p = ctx;
	uint32_t volume = p->config_index[request->volume];

	if (volume == UINT32_MAX)
		return;
	rf_failover_on_stop(p->daemon, volume);
	rf_supervision_on_role_change(p->daemon, volume);
	rf_stop_on_request(p->daemon, volume, request);
}

int rf_effects_run_hook(struct daemon *d, uint32_t volume, const struct rf_effect *e)
{
	if (rf_leader_state_sync_hooks(d, volume) != 0)
		/*
		 * Do not run the hook if its input could not be sent to the hook runner
		 * process. The input is the application state and the list of unfinished work
		 * that are stored for the volume.
		 */
		return -EAGAIN;
	return rf_hook_dispatch_leadership(d, volume, e, 0);
}

static int effect_run_hook(void *ctx, const struct rf_effect *e)
{
	struct area_state *p = ctx;
	struct daemon *d = p->daemon;
	uint32_t volume = p->config_index[e->hook.volume];

	if (volume == UINT32_MAX)
		return -ENOENT;
	if (e->hook.hook != RF_HOOK_RECONCILE)
		return rf_effects_run_hook(d, volume, e);
	rf_leader_state_load(d, volume, e->hook.epoch);
	rf_service_records_on_loaded(d, volume);
	rf_stop_on_reconcile(d, volume, e);
	return 0;
}

void rf_effects_send_message(struct area_state *p, const uint8_t *message, size_t bytes)
{
	uint8_t datagram[RF_DATAGRAM_BYTES];
	size_t len = 0;

	if (!rf_vm_rollback_detected(p->daemon))
		len = rf_aead_encrypt(p->daemon->aead, p->index, datagram, message, bytes);
	if (len)
		rf_net_send(p->daemon->net, datagram, len);
}

static int effect_send_message(void *ctx, const struct rf_effect *e)
{
	rf_effects_send_message(ctx, e->send.data, e->send.len);
	return 0;
}

static_assert(RF_EXIT_MESSAGES == RF_EXIT_MESSAGE_KINDS,
	      "RF_EXIT_MESSAGES must equal RF_EXIT_MESSAGE_KINDS");

static void effect_set_exit_message(void *ctx, const struct rf_effect *e)
{
	struct area_state *p = ctx;
	uint8_t datagram[RF_DATAGRAM_BYTES];

	if (!rf_vm_rollback_detected(p->daemon))
		rf_exit_message_set(p->daemon->exit_messages, p->index, e->send.exit_message,
				    datagram,
				    rf_aead_encrypt(p->daemon->aead, p->index, datagram,
						    e->send.data, e->send.len));
}

/*
 * Formats the fields that identify the disk or quorum area in a log message from the election
 * protocol. Returns `text`, which receives the fields and may be empty.
 * - The device field is added if the message is about one quorum disk.
 * - The area field is added if the daemon has several quorum areas and the message names no
 *   volume.
 */
static const char *format_decision_location(const struct area_state *p,
					    const struct rf_decision *s, char *text,
					    size_t bytes)
{
	const struct rf_config *c = &p->daemon->config;
	const char *device = "";
	size_t n = 0;

	*text = 0;
	if (rf_decision_has_disk(s->code) && s->a < p->area.super.disk_count)
		device = rf_scrub_device_path(p, (uint32_t)s->a);
	if (*device)
		n = (size_t)snprintf(text, bytes, " device=%s", device);
	if (s->volume == RF_NO_VOLUME && p->daemon->areas > 1 && n < bytes)
		snprintf(text + n, bytes - n, " area=%s", c->area[p->index].disk[0]);
	return text;
}

/* Writes a decision to the log and sends it to the subscribed clients. */
static void publish_decision(const struct area_state *p, const struct rf_decision *s)
{
	static struct rf_repeat_filter repeats[RF_CONFIG_VOLUMES_MAX];
	uint32_t i = s->volume < p->area.super.volumes ? p->state_index[s->volume] : UINT32_MAX;
	const char *name = i == UINT32_MAX ? NULL : rf_volume_config(p->daemon, i)->name;
	struct rf_ctl_event ev = {
		.event = RF_CTL_EV_DECISION, .epoch = s->epoch, .node = s->node};
	char at[2 * RF_CONFIG_PATH_BYTES];

	format_decision_location(p, s, at, sizeof(at));
	if (!name || !rf_is_pool(p))
		rf_log_decision(s, name, at, name ? &repeats[i] : NULL, ev.text,
				sizeof(ev.text));
	else if (!rf_log_pool_decision(p, s, at, ev.text))
		return;
	if (name)
		snprintf(ev.volume, sizeof(ev.volume), "%s", name);
	rf_control_broadcast_event(p->daemon->control, &ev);
}

/* Writes a decision to the log, the event stream and the statistics, and does nothing else. */
static void record_decision(struct area_state *p, uint32_t volume, const struct rf_decision *s)
{
	struct daemon *d = p->daemon;

	if (s->code == RF_DECISION_MESSAGE_REFUSED && s->a < RF_REJECT_COUNT)
		d->rejected[s->a]++;
	if (volume != UINT32_MAX)
		rf_metrics_on_decision(&d->metrics->volume[volume], s, d->config.node,
				       p->incarnation, rf_loop_clock_ns());
	publish_decision(p, s);
	if (s->code == RF_DECISION_JOIN_REFUSED)
		rf_log(RF_LOG_ERR,
		       "node-id %u is in use by host %s. This host cannot join the cluster. "
		       "Give each host its own node-id in ringfence.conf.",
		       s->node, rf_core_slot_host(rf_node_core(p->node)));
}

/*
 * Acts on a decision that the core never drops. `volume` is the index in the configuration, or
 * UINT32_MAX for another host's lease in a pool and for a volume that is not configured.
 */
static void act_on_decision(struct area_state *p, uint32_t volume, const struct rf_decision *s)
{
	struct daemon *d = p->daemon;
	const bool is_volume = volume != UINT32_MAX;

	switch ((enum rf_action)s->code) {
	case RF_ACTION_QUORUM:
		if (p->state_index[s->volume] != UINT32_MAX)
			send_evict_hint(d, &d->volume_state[p->state_index[s->volume]],
					s->epoch);
		break;
	case RF_ACTION_POLICY:
		if (is_volume)
			rf_failover_on_policy(d);
		break;
	case RF_ACTION_IMPAIRED:
		if (is_volume)
			rf_failover_on_impairment(d, volume, s);
		break;
	case RF_ACTION_LOSING:
		if (is_volume && s->a == RF_CAUSE_GATE)
			d->volume_state[volume].given_up = (struct rf_failover_cause){
				(uint8_t)d->config.node, RF_OBSTACLE_FENCE, s->epoch + 1};
		if (is_volume)
			rf_hooks_prepare_demote(d->hooks, volume, d->config.volume[volume].name,
						s->epoch, d->has_units);
		break;
	case RF_ACTION_CLOSED:
		if (is_volume)
			rf_fencers_replace_outdated(d, volume);
		break;
	case RF_ACTION_STATE_COMMITTED:
	case RF_ACTION_STATE_REFUSED:
		if (is_volume)
			rf_leader_state_finish_commit(d, volume,
						      s->code == RF_DECISION_STATE_COMMITTED);
		break;
	case RF_ACTION_NODE_EXCLUDED:
		if (is_volume)
			rf_hook_dispatch_exclusion(d, volume, s);
		break;
	case RF_ACTION_HOST_EVICTED:
		volume = rf_config_index(d, p->state_index[s->volume]);
		d->metrics->volume[volume].evictions++;
		rf_hook_dispatch_eviction(d, volume, s);
		break;
	case RF_ACTION_LEFT:
		p->left_cleanly = p->owns_persistent_marker = true;
		rf_exit_message_set(d->exit_messages, p->index, RF_EXIT_MESSAGE_DIED, NULL, 0);
		break;
	}
}

static void effect_handle_decision(void *ctx, const struct rf_decision *s)
{
	struct area_state *p = ctx;
	uint32_t volume =
		s->volume < p->area.super.volumes ? p->config_index[s->volume] : UINT32_MAX;

	record_decision(p, volume, s);
	if (s->needs_action)
		act_on_decision(p, volume, s);
}

static void effect_halt(void *ctx, uint32_t reason)
{
	struct area_state *p = ctx;
	bool all_halted = true;

	p->halted = true;
	p->halt_reason = reason;
	for (uint32_t i = 0; i < p->daemon->areas; i++)
		all_halted &= p->daemon->area_state[i]->halted;
	if (all_halted)
		rf_loop_stop(p->daemon->loop);
}

static void effect_set_wakeup(void *ctx, uint64_t at_ns)
{
	struct area_state *p = ctx;

	rf_loop_set_timer(p->daemon->loop, &p->timer, at_ns == UINT64_MAX ? 0 : at_ns);
}

static void effect_save_checkpoint(void *ctx)
{
	rf_restart_save_checkpoint(ctx);
}

void rf_effects_get_ops(struct area_state *p, struct rf_effect_ops *ops)
{
	*ops = (struct rf_effect_ops){.ctx = p,
				      .io = effect_submit_io,
				      .fence = effect_fence,
				      .lock = rf_locks_on_core_reply,
				      .cancel = effect_cancel_work,
				      .stop = effect_begin_stop,
				      .hook = effect_run_hook,
				      .send = effect_send_message,
				      .set_exit_message = effect_set_exit_message,
				      .log_decision = effect_handle_decision,
				      .halt = effect_halt,
				      .save_checkpoint = effect_save_checkpoint,
				      .set_wakeup = effect_set_wakeup};
}
