/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Converts the replies and failures of the fencer processes into events for the protocol core,
 * and records the condition of each fence.
 */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "daemon/control/status.h"
#include "daemon/faults/takeover.h"
#include "daemon/lib/format/fence_caps.h"
#include "daemon/lib/log/log.h"
#include "daemon/metrics/counters.h"
#include "daemon/migrate/migrate.h"
#include "daemon/watchdog/policy.h"
#include "fencer_respawn.h"
#include "ringfenced.h"

#define FENCE_ERROR_LOG_INTERVAL_NS 10000000000ull
#define WAIT_LOG_DELAY_NS 5000000000ull

/* What this file remembers of each fencer's earlier replies, indexed like volume_state. */
static struct {
	/* The epoch that the fence reported when it last rejected an older one; 0 = none. */
	uint64_t newest_epoch;
	/* The error that was logged last. It is not logged again before `again_ns`. */
	struct logged_error {
		uint32_t verb, result, repeated;
		uint64_t epoch, again_ns;
		bool is_wait;
	} logged;
} replies[RF_CONFIG_VOLUMES_MAX];

static const char *name_or_unknown(const char *const *names, uint32_t count, uint32_t i)
{
	return i < count ? names[i] : "unknown";
}

static bool is_wait(const struct rf_fence_reply *r)
{
	return r->verb == RF_FENCE_EVICT && r->result != RF_FENCE_OK &&
	       rf_fence_is_waiting(r->error);
}

/* Returns the state of the volume or host lease that a reply of the fencer refers to. */
static struct volume_state *find_subject(struct daemon *d, uint32_t volume,
					 const struct rf_fence_reply *r)
{
	const struct area_state *p = d->volume_state[volume].area_state;
	const uint32_t lease = rf_fencer_request_volume(r);

	if (rf_is_pool(p) && r->verb == RF_FENCE_EVICT && lease < p->area.super.volumes)
		volume = p->state_index[lease];
	return &d->volume_state[volume];
}

/*
 * Logs a failed fence request. An error that repeats, for example while the NBD server is down,
 * is logged at most once in ten seconds.
 */
static void log_fence_error(struct daemon *d, uint32_t volume, const struct rf_fence_reply *r)
{
	struct logged_error *last = &replies[volume].logged;
	uint64_t now = rf_loop_clock_ns();

	if (r->verb != last->verb || r->result != last->result || r->epoch != last->epoch)
		last->again_ns = last->repeated = 0;
	/* A short wait for the array is a normal part of an eviction. */
	if (is_wait(r) && !last->again_ns) {
		*last = (struct logged_error){
			r->verb, r->result, 0, r->epoch, now + WAIT_LOG_DELAY_NS, true};
		return;
	}
	if (last->is_wait && !is_wait(r))
		last->again_ns = 0;
	if (now < last->again_ns) {
		last->repeated++;
		return;
	}
	rf_log(RF_LOG_WARNING,
	       "fencer volume=%s driver=%s way=%s epoch=%llu result=%s repeated=%u msg=\"%s\"",
	       rf_volume_config(d, volume)->name,
	       d->volume_state[rf_config_index(d, volume)].driver,
	       name_or_unknown(rf_metrics_verbs, RF_METRICS_VERBS, r->verb),
	       (unsigned long long)r->epoch,
	       name_or_unknown(rf_metrics_results, RF_METRICS_RESULTS, r->result),
	       last->repeated, r->text);
	last->verb = r->verb;
	last->result = r->result;
	last->epoch = r->epoch;
	last->repeated = 0;
	last->is_wait = is_wait(r);
	last->again_ns = now + FENCE_ERROR_LOG_INTERVAL_NS;
}

static void on_fence_newer_epoch(void *owner, uint32_t volume, uint64_t epoch)
{
	(void)owner;
	replies[volume].newest_epoch = epoch;
}

/* Returns the number of devices that a reply does not report as present. */
static uint32_t count_missing_devices(const struct rf_config_volume *v,
				      const struct rf_fence_reply *r)
{
	uint32_t count = 0;

	for (uint32_t i = 0; v->missing_devices && i < v->devices; i++)
		count += r->device_count != v->devices || !rf_bit_get(r->present, i);
	return count;
}

static void record_present_devices(struct volume_state *m, const struct rf_config_volume *v,
				   const struct rf_fence_reply *r)
{
	if (!v->missing_devices || r->device_count != v->devices || r->verb == RF_FENCE_REVOKE)
		return;
	memcpy(m->present_devices, r->present, sizeof(m->present_devices));
	m->missing_count = count_missing_devices(v, r);
}

static void on_fencer_reply(void *owner, uint32_t volume, const struct rf_fence_reply *r)
{
	struct daemon *d = owner;
	struct volume_state *m = find_subject(d, volume, r);
	struct rf_event e = {.kind = RF_EV_FENCE};

	if (r->verb == RF_FENCE_FLUSH) {
		rf_fencers_handle_flush_reply(d, volume, r);
		return;
	}
	if (r->verb == RF_FENCE_MAP) {
		rf_fencers_handle_map_reply(d, volume, r);
		return;
	}
	if (r->verb > RF_FENCE_VERB_LAST) {
		rf_migrate_on_fence_reply(d, volume, r);
		return;
	}
	if (!is_wait(r))
		rf_metrics_on_fence_reply(&d->metrics->volume[volume], r);
	record_present_devices(m, rf_volume_config(d, volume), r);
	rf_watchdog_on_fence_reply(m, r->verb, r->result);
	/*
	 * The fencer's status reply is used only for monitoring and is not passed to the
	 * protocol core.
	 */
	if (r->verb == RF_FENCE_STATUS) {
		rf_fencer_poll_on_reply(d, volume, r);
		return;
	}
	if (r->result != RF_FENCE_OK || r->verb == 0)
		log_fence_error(d, (uint32_t)(m - d->volume_state), r);
	if (rf_is_pool(m->area_state) && !m->own_lease && r->verb == RF_FENCE_EVICT)
		snprintf(m->area_state->join_error, sizeof(m->area_state->join_error), "%s",
			 r->result == RF_FENCE_OK ? "" : r->text);
	rf_takeover_on_reply(m, r);
	e.fence.volume = m->number;
	e.fence.verb = r->verb;
	e.fence.epoch = r->epoch;
	e.fence.result = r->result;
	e.fence.error = r->error;
	e.fence.is_partial = r->verb == RF_FENCE_REVOKE &&
			     (r->error || count_missing_devices(rf_config_of(m), r));
	e.fence.ruling_epoch = r->result == RF_FENCE_STALE ? replies[volume].newest_epoch : 0;
	rf_area_dispatch(m->area_state, &e);
}

static void on_late_fencer_failure(void *owner, uint32_t volume, const struct rf_fence_reply *r)
{
	struct volume_state *m = find_subject(owner, volume, r);
	struct rf_event e = {.kind = RF_EV_FENCE,
			     .fence = {m->number, r->verb, r->epoch, r->result,
				       .error = r->error, .is_late = true}};

	rf_takeover_on_reply(m, r);
	if (r->verb == RF_FENCE_EVICT)
		rf_area_dispatch(m->area_state, &e);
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
	m->max_inflight_s = rf_status_max_inflight_s(m->fence.kind, capabilities);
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
			      rf_fence_has_defect(capabilities) ? hello->text : "");
	}
	rf_volume_update_eligibility(m);
	/* The reservation fencer of 0.5.0 closes the existing maps, but no other one does. */
	if (rf_fence_has(m->fence.kind, RF_CAP_ADVISORY))
		rf_fencers_require_maps(d, volume);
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

	/* A fencer that fails to start reports the cause before it exits. */
	if (rf_fencers_handle_exit(d, volume) && !(m->fence_unavailable && *m->fence_error))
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

const struct rf_fencer_ops rf_events_fencer_ops = {.on_reply = on_fencer_reply,
						   .on_late_failure = on_late_fencer_failure,
						   .on_newer_epoch = on_fence_newer_epoch,
						   .on_hello = on_fencer_hello,
						   .on_failure = on_fencer_failure,
						   .on_exit = on_fencer_exit};
