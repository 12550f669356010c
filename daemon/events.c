/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Converts results from the disks, the network, the fencers, the hooks and the clients into
 * events for the protocol core. This file makes no protocol decisions.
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
#include "daemon/faults/reports.h"
#include "daemon/faults/takeover.h"
#include "daemon/watchdog/policy.h"
#include "ringfenced.h"
#include "fencer_respawn.h"
#include "daemon/health/key_mismatch.h"
#include "daemon/health/failover.h"
#include "daemon/health/unicast_fallback.h"
#include "daemon/migrate/migrate.h"
#include "daemon/state/leader_state.h"

/* Interval at which the daemon compares the measured latencies with the configured timeouts. */
#define TIMING_CHECK_NS 5000000000ull
/* Longest interval between two status requests to a fencer. */
#define FENCE_POLL_MAX_MS 5000u
/*
 * Timeout of a status request to a fencer process. The fencer may have to query the NBD server
 * to answer, so this timeout is longer than the fencer's timeout for that query.
 */
#define FENCE_POLL_TIMEOUT_NS 7000000000ull
#define FENCE_ERROR_LOG_INTERVAL_NS 10000000000ull

void rf_events_on_timer(struct rf_timer *t, uint64_t now_ns)
{
	struct rf_event e = {.kind = RF_EV_TICK};

	(void)now_ns;
	rf_area_dispatch(t->owner, &e);
}

void rf_events_observe_disk(void *owner, uint32_t disk, int status, bool late, uint64_t took_ns)
{
	struct area_state *p = owner;
	struct rf_metrics_area *a = &p->daemon->metrics->area[p->index];

	rf_heartbeat_progress_on_io(p->heartbeat, disk, status, late, rf_loop_clock_ns());
	if (!late)
		rf_metrics_on_disk_io(a, disk, status);
	if (took_ns)
		rf_histogram_add(&a->operation, took_ns);
	/* Failed and timed-out requests are reported as disk faults, not as latency. */
	if (status == 0 && !late)
		rf_timing_monitor_add_latency(p, took_ns);
	rf_reopen_on_io_result(p, disk, status);
}

void rf_events_on_disk_done(void *owner, uint32_t op, uint32_t disk, int status, bool wrote,
			    const uint8_t *data, size_t len, bool late)
{
	struct rf_event e = {.kind = late ? RF_EV_IO_LATE : RF_EV_IO};

	(void)disk;
	e.io.op = op;
	e.io.status = status;
	e.io.wrote = wrote;
	e.io.data = data;
	e.io.len = len;
	rf_area_dispatch(owner, &e);
	rf_timing_monitor_on_io(owner);
}

/*
 * Returns true if the message is a vote for another candidate. Votes are sent to all nodes and
 * make up most of the traffic during a failover in a large cluster, so the daemon drops these
 * early.
 */
static bool is_vote_for_other_node(const struct area_state *p, const uint8_t *message,
				   size_t len)
{
	const struct rf_super *s = &p->area.super;
	struct rf_msg m;

	return rf_msg_decode(message, len, s->id.nodes, s->volumes, &m) == 0 &&
	       m.kind == RF_WIRE_VOTE && m.vote.candidate != p->daemon->config.node;
}

static void dispatch_datagram(struct daemon *d, const struct rf_datagram_info *u,
			      const uint8_t *message)
{
	struct rf_event e = {.kind = RF_EV_MESSAGE};

	e.message.from = u->from;
	e.message.incarnation = u->incarnation;
	e.message.data = message;
	e.message.len = u->len;
	rf_area_dispatch(d->area_state[u->area], &e);
}

void rf_events_on_datagram(void *owner, const uint8_t *data, size_t len)
{
	struct daemon *d = owner;
	uint8_t message[RF_MESSAGE_BYTES];
	struct rf_core_peer peer;
	struct rf_datagram_info u;
	enum rf_reject why;
	struct area_state *p;
	int rc;

	d->received++;
	rc = rf_aead_decrypt(d->aead, data, len, message, &u, &why);
	if (rc < 0)
		d->rejected[why]++;
	if (rc < 0 && (why == RF_REJECT_KEY || why == RF_REJECT_SEAL))
		rf_key_mismatch_on_rejected(d, &u, why);
	if (rc < 0 && why == RF_REJECT_LIFE && u.len && message[0] == RF_WIRE_HEARTBEAT)
		dispatch_datagram(
			d, &u, message); /* A clone may use this node ID (rule NOT_SHARED). */
	if (rc != 0)
		return;
	p = d->area_state[u.area];
	if (u.len && message[0] == RF_WIRE_REPORT) {
		if (!rf_reports_receive(p, &u, message))
			d->rejected[RF_REJECT_FORM]++;
		return;
	}
	rf_unicast_fallback_on_datagram(d, u.area, u.from);
	if (is_vote_for_other_node(p, message, u.len))
		return;
	dispatch_datagram(d, &u, message);
	rf_core_peer(rf_node_core(p->node), u.from, &peer);
	rf_aead_set_incarnation(d->aead, u.area, u.from, peer.incarnation);
	rf_key_mismatch_on_accepted(d, &u);
	rf_metrics_on_datagram(&d->metrics->area[p->index].peer[u.from], &peer);
	rf_metrics_on_message(&d->metrics->area[p->index], &p->area.super, d->config.node,
			      u.from, message, u.len, peer.rtt_us);
}

static const char *name_or_unknown(const char *const *names, uint32_t count, uint32_t i)
{
	return i < count ? names[i] : "unknown";
}

/*
 * Logs a failed fence request. An error that repeats, for example while the NBD server is down,
 * is logged at most once in ten seconds.
 */
static void log_fence_error(struct daemon *d, uint32_t volume, const struct rf_fence_reply *r)
{
	static struct {
		uint32_t verb, result, repeated;
		uint64_t epoch, again_ns;
	} logged[RF_CONFIG_VOLUMES_MAX], *last;
	uint64_t now = rf_loop_clock_ns();

	last = &logged[volume];
	if (r->verb != last->verb || r->result != last->result || r->epoch != last->epoch)
		last->again_ns = last->repeated = 0;
	if (now < last->again_ns) {
		last->repeated++;
		return;
	}
	rf_log(RF_LOG_WARNING,
	       "fencer volume=%s driver=%s way=%s epoch=%llu result=%s repeated=%u msg=\"%s\"",
	       rf_volume_config(d, volume)->name, d->volume_state[volume].driver,
	       name_or_unknown(rf_metrics_verbs, RF_METRICS_VERBS, r->verb),
	       (unsigned long long)r->epoch,
	       name_or_unknown(rf_metrics_results, RF_METRICS_RESULTS, r->result),
	       last->repeated, r->text);
	last->verb = r->verb;
	last->result = r->result;
	last->epoch = r->epoch;
	last->repeated = 0;
	last->again_ns = now + FENCE_ERROR_LOG_INTERVAL_NS;
}

/*
 * A fence rejects a request with an old epoch (RF_FENCE_STALE) and reports its current epoch.
 * This array holds the last epoch reported in that way for each volume.
 */
static uint64_t fence_newest_epoch[RF_CONFIG_VOLUMES_MAX];

static void on_fence_newer_epoch(void *owner, uint32_t volume, uint64_t epoch)
{
	(void)owner;
	fence_newest_epoch[volume] = epoch;
}

/* True for each volume whose fencer has not yet answered the last status request. */
static bool fence_poll_pending[RF_CONFIG_VOLUMES_MAX];

/*
 * Sets or clears the fault for a fencer that does not respond. Status polling continues, so the
 * fencer's next reply clears the fault.
 */
static void set_fencer_hung(struct volume_state *m, bool is_hung)
{
	static const char text[] = "the fencer process is not responding";

	m->is_fencer_hung = is_hung;
	if (is_hung && !m->fence_error[0]) {
		memcpy(m->fence_error, text, sizeof(text));
		m->fence_advice =
			"It may be waiting for the storage, so check the device and its paths "
			"first. If they work and this fault remains, restart ringfenced.";
	} else if (!is_hung && !strcmp(m->fence_error, text)) {
		m->fence_error[0] = 0;
	}
}

static void record_present_devices(struct volume_state *m, const struct rf_config_volume *v,
				   const struct rf_fence_reply *r)
{
	if (!v->missing_devices || r->device_count != v->devices)
		return;
	memcpy(m->present_devices, r->present, sizeof(m->present_devices));
	m->missing_count = 0;
	for (uint32_t i = 0; i < v->devices; i++)
		m->missing_count += !rf_bit_get(r->present, i);
}

static void on_fencer_reply(void *owner, uint32_t volume, const struct rf_fence_reply *r)
{
	struct daemon *d = owner;
	struct volume_state *m = &d->volume_state[volume];
	struct rf_event e = {.kind = RF_EV_FENCE};

	if (r->verb == RF_FENCE_FLUSH) {
		rf_fencers_handle_flush_reply(d, volume, r);
		return;
	}
	if (r->verb > RF_FENCE_VERB_LAST) {
		rf_migrate_on_fence_reply(d, volume, r);
		return;
	}
	if (!m->own_lease || r->verb == RF_FENCE_EVICT)
		rf_metrics_on_fence_reply(&d->metrics->volume[rf_config_index(d, volume)], r);
	record_present_devices(m, rf_volume_config(d, volume), r);
	rf_watchdog_on_fence_reply(m, r->verb, r->result);
	/*
	 * The fencer's status reply is used only for monitoring and is not passed to the
	 * protocol core.
	 */
	if (r->verb == RF_FENCE_STATUS) {
		fence_poll_pending[volume] = false;
		m->fence_status_overdue &= r->result != RF_FENCE_OK;
		set_fencer_hung(m, r->result == RF_FENCE_FAILED && r->error == ETIMEDOUT);
		if (r->result != RF_FENCE_OK)
			return;
		rf_hook_dispatch_gate_refused(d, volume, r->refused);
		/*
		 * Compare the fence's epoch with the daemon's only if the fencer reports one.
		 * Fencers of earlier ringfence versions, which also cannot flush, report no
		 * epoch.
		 */
		if (rf_is_pool(m->area_state))
			rf_fence_mismatch_check_keys(m, r->present);
		else if (rf_fencer_can_flush(m->fencer))
			rf_fence_mismatch_check_view(m, r->epoch);
		return;
	}
	if (r->result != RF_FENCE_OK || r->verb == 0)
		log_fence_error(d, volume, r);
	if (rf_is_pool(m->area_state) && !m->own_lease && r->verb == RF_FENCE_EVICT)
		snprintf(m->area_state->join_error, sizeof(m->area_state->join_error), "%s",
			 r->result == RF_FENCE_OK ? "" : r->text);
	rf_takeover_on_reply(m, r);
	e.fence.volume = m->number;
	e.fence.verb = r->verb;
	e.fence.epoch = r->epoch;
	e.fence.result = r->result;
	e.fence.ruling_epoch = r->result == RF_FENCE_STALE ? fence_newest_epoch[volume] : 0;
	rf_area_dispatch(m->area_state, &e);
}

static void on_late_fencer_failure(void *owner, uint32_t volume, const struct rf_fence_reply *r)
{
	struct daemon *d = owner;

	rf_takeover_on_reply(&d->volume_state[volume], r);
}

/*
 * Marks the volume's fence as unavailable because the kernel may delay a write indefinitely. If
 * this host failed, such a write could land at any time, so no other node could safely take
 * over. If this node already leads the volume, it remains the leader, but it enters no new
 * election.
 */
static void set_unbounded_inflight_fault(struct volume_state *m)
{
	m->fence_unavailable = true;
	snprintf(m->fence_error, sizeof(m->fence_error),
		 "the gate device cannot stop all writes, because the kernel may delay a write "
		 "below the gate indefinitely. No node could safely take over from this host");
	m->fence_advice = "Run `ringfence doctor` for the cause, or accept the risk by setting "
			  "gate-flight = warn in ringfence.conf.";
}

static void on_fencer_hello(void *owner, uint32_t volume, const struct rf_fence_reply *hello)
{
	const char *driver = hello->driver;
	uint32_t capabilities = hello->can;
	bool ready = hello->result == RF_FENCE_OK;
	struct daemon *d = owner;
	struct volume_state *m = &d->volume_state[volume];

	snprintf(m->driver, sizeof(m->driver), "%s", driver);
	m->fences_at_storage = rf_status_fences_at_storage(driver, capabilities);
	m->fence.kind = rf_fence_kind_from_can(capabilities);
	/*
	 * Keep the last known ID of the NBD server if the fencer reports none, which happens
	 * while the server is unreachable.
	 */
	if (hello->identity)
		m->fence.id.server = hello->identity;
	rf_unsafe_set(m, RF_UNSAFE_CONFIG,
		      rf_config_unsafe_fence(rf_volume_config(d, volume)) ?: "");
	m->max_inflight_s = rf_status_max_inflight_s(m->fence.kind, capabilities,
						     m->area_state->area.super.compat);
	m->fence_status_overdue = false;
	m->fence_unavailable = !ready;
	m->capabilities = ready ? capabilities : 0;
	if (m->max_inflight_s == RF_FENCE_HOLDS_EVER)
		set_unbounded_inflight_fault(m);
	else if (ready)
		m->fence_error[0] = 0;
	if (ready) {
		rf_unsafe_set(m, RF_UNSAFE_DRIVER,
			      capabilities & RF_FENCE_UNSAFE ? hello->text : "");
		rf_unsafe_set(m, RF_UNSAFE_ARRAY,
			      capabilities & RF_FENCE_DEFECT ? hello->text : "");
	}
	rf_volume_update_eligibility(m);
}

static void on_fencer_failure(void *owner, uint32_t volume, const char *driver,
			      const char *text)
{
	struct daemon *d = owner;
	struct volume_state *m = &d->volume_state[volume];

	snprintf(m->driver, sizeof(m->driver), "%s", driver);
	snprintf(m->fence_error, sizeof(m->fence_error), "%s", text);
	m->fence_advice = rf_config_find_fence(rf_volume_config(d, volume), RF_CAP_USES_SERVER)
				  ? "This host cannot write to the volume. Check "
				    "ringfence-target.service on the storage host."
			  : rf_is_pool(m->area_state)
				  ? "This host may be unable to join the pool or to evict a "
				    "host. Run `ringfence doctor`."
				  : "This host cannot lead the volume. Run `ringfence doctor`.";
	/*
	 * Keep this node out of elections while its fence does not work. If it won, it could
	 * not enable writes to the volume and would only waste an epoch number.
	 */
	m->fence_unavailable = true;
	m->capabilities = 0;
	rf_volume_update_eligibility(m);
}

static void on_fencer_exit(void *owner, uint32_t volume)
{
	struct daemon *d = owner;
	struct volume_state *m = &d->volume_state[volume];

	if (rf_fencers_handle_exit(d, volume))
		snprintf(m->fence_error, sizeof(m->fence_error), "the fencer process exited");
	m->fence_advice = "The daemon restarts the fencer automatically.";
	/*
	 * The volume's fence is unavailable until a new fencer process has started and reported
	 * its capabilities.
	 */
	m->fence_unavailable = true;
	m->capabilities = 0;
	rf_volume_update_eligibility(m);
}

/*
 * Returns true if no change of leader is in progress, so that a status request cannot delay an
 * urgent fence request.
 */
static bool is_role_stable(const struct volume_state *m)
{
	struct rf_core_volume v;

	rf_volume_core_view(m, &v);
	return v.role == RF_ROLE_ACTIVE || (v.role == RF_ROLE_FOLLOWER && v.has_leader);
}

/*
 * Returns the interval between status requests to the fencer processes. It is less than half of
 * the delay for reporting a fault, because detecting a hung fencer takes up to two intervals.
 */
static uint64_t fence_poll_interval_ns(const struct daemon *d)
{
	uint32_t ms = FENCE_POLL_MAX_MS;

	for (uint32_t i = 0; i < d->areas; i++) {
		uint32_t poll_ms = rf_faults_report_delay_ms(d->area_state[i]) * 9 / 20;

		ms = poll_ms < ms ? poll_ms : ms;
	}
	return ms * RF_MS_NS;
}

static void poll_fencer(struct volume_state *m)
{
	const struct daemon *d = m->area_state->daemon;
	const struct rf_fence_request r = {
		.verb = RF_FENCE_STATUS, .node = d->config.node, .volume = m->number};
	bool *is_pending = &fence_poll_pending[m - d->volume_state];

	if (m->capabilities && !*is_pending && is_role_stable(m))
		*is_pending = rf_fencer_send_request(m->fencer, &r, FENCE_POLL_TIMEOUT_NS) == 0;
}

void rf_events_on_poll_timer(struct rf_timer *t, uint64_t now_ns)
{
	static uint64_t timing_checked_ns;
	struct daemon *d = t->owner;

	for (uint32_t i = 0; i < d->fencer_count; i++)
		rf_fence_mismatch_check(&d->volume_state[i]);
	for (uint32_t i = 0; i < d->config.volumes; i++) {
		d->volume_state[i].fence_status_overdue |= fence_poll_pending[i];
		poll_fencer(&d->volume_state[i]);
	}
	for (uint32_t i = 0; i < d->areas && now_ns - timing_checked_ns >= TIMING_CHECK_NS; i++)
		rf_timing_monitor_check(d->area_state[i]);
	if (now_ns - timing_checked_ns >= TIMING_CHECK_NS)
		timing_checked_ns = now_ns;
	rf_loop_set_timer(d->loop, t, now_ns + fence_poll_interval_ns(d));
}

const struct rf_fencer_ops rf_events_fencer_ops = {.on_reply = on_fencer_reply,
						   .on_late_failure = on_late_fencer_failure,
						   .on_newer_epoch = on_fence_newer_epoch,
						   .on_hello = on_fencer_hello,
						   .on_failure = on_fencer_failure,
						   .on_exit = on_fencer_exit};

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
	if (hook > RF_HOOK_LAST) {
		rf_hook_on_pre_campaign_done(d, volume, hook, status);
		return;
	}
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
