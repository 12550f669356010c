/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Polls the status of the fencer processes. The core never sees the replies themselves. */
#include <errno.h>
#include <string.h>
#include <sys/param.h>

#include "daemon/faults/cluster_view.h"
#include "daemon/faults/faults.h"
#include "daemon/faults/fence_mismatch.h"
#include "daemon/faults/pool_readiness.h"
#include "daemon/hooks/dispatch.h"
#include "daemon/lib/format/timing.h"
#include "daemon/storage/timing_monitor.h"
#include "fencer_respawn.h"
#include "ringfence/rule.h"
#include "ringfenced.h"

/* Interval at which the daemon compares the measured latencies with the configured timeouts. */
#define TIMING_CHECK_NS 5000000000ull
/* Longest interval between two status requests to a fencer. */
#define FENCE_POLL_MAX_MS 5000u
/*
 * Timeout of a status request to a fencer process. The fencer may have to query the NBD server
 * to answer, so this timeout is longer than the fencer's timeout for that query.
 */
#define FENCE_POLL_TIMEOUT_NS 7000000000ull
/* A status reply lists keys that the fencer has read up to 2.5 s earlier. */
#define KEY_LIST_AGE_NS 3000000000ull

/* A key of a host that has left or is evicted, which the fencer has listed in each reply. */
struct key_sighting {
	uint64_t since_ns; /* Time of the first such reply; 0 = no such key. */
	/* The host's lease and slot at that time. A change of either makes it another key. */
	uint64_t fenced_below, incarnation;
};

/* True for each fencer that has not yet answered the last status request. */
static bool is_poll_pending[RF_CONFIG_VOLUMES_MAX];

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
		m->fence_advice = rf_is_pool(m->area_state)
					  ? "The daemon replaces it if this continues. Check "
					    "the LUNs and their paths."
					  : "It may be waiting for the storage, so check the "
					    "device and its paths "
					    "first. If they work and this fault remains, "
					    "restart ringfenced.";
	} else if (!is_hung && !strcmp(m->fence_error, text)) {
		m->fence_error[0] = 0;
	}
}

static void request_removal(struct area_state *p, uint32_t verb, uint32_t node)
{
	rf_area_dispatch(p, &(struct rf_event){.kind = RF_EV_ADMIN,
					       .admin = {.verb = verb, .node = node}});
}

/*
 * Lets the core remove the key of a host that has left the pool or is evicted. Reports the
 * fault `leftover-key` if the key of a host that has left stays.
 */
static void check_leftover_keys(struct volume_state *m, const struct rf_fence_reply *r)
{
	static struct key_sighting sightings[RF_CONFIG_VOLUMES_MAX];
	struct area_state *p = m->area_state;

	p->leftover_key_node = 0;
	while ((m = rf_next_foreign_lease(m))) {
		struct key_sighting *seen = &sightings[m - p->daemon->volume_state];
		const uint32_t node = rf_host_of_lease(m->number);
		const bool has_key =
			rf_bit_get(r->present, m->number) || r->partial_node == node;
		struct rf_core_volume lease;
		struct rf_core_peer peer;
		bool has_left, is_evicted, is_certain;

		rf_volume_core_view(m, &lease);
		rf_core_peer(rf_node_core(p->node), node, &peer);
		has_left = peer.state == RF_SLOT_FREE;
		is_evicted = rf_is_host_evicted(&lease, node);
		/* Without the quorum disks, this node cannot see that a host has joined. */
		if (!has_key || !(has_left || is_evicted) || p->is_heartbeat_late)
			seen->since_ns = 0;
		else if (!seen->since_ns || seen->fenced_below != lease.fenced_below ||
			 seen->incarnation != peer.incarnation)
			*seen = (struct key_sighting){rf_loop_clock_ns(), lease.fenced_below,
						      peer.incarnation};
		/* Until then, the list of keys may be older than the last eviction. */
		is_certain =
			seen->since_ns && rf_loop_clock_ns() - seen->since_ns > KEY_LIST_AGE_NS;
		if (has_left && is_certain) {
			p->leftover_key_node = node;
			p->leftover_key_incarnation = peer.incarnation;
		}
		if (is_evicted && r->partial_node == node) {
			if (RF_RULE(EVICT_AGAIN, is_certain))
				request_removal(p, RF_ADMIN_EVICT, node);
		} else if (has_key && !lease.has_leader && (!is_evicted || is_certain)) {
			request_removal(p, RF_ADMIN_REMOVE_KEY, node);
		}
	}
}

void rf_fencer_poll_on_reply(struct daemon *d, uint32_t volume, const struct rf_fence_reply *r)
{
	struct volume_state *m = &d->volume_state[volume];

	is_poll_pending[volume] = false;
	m->fence_status_overdue &= r->result != RF_FENCE_OK;
	set_fencer_hung(m, r->result == RF_FENCE_FAILED && r->error == ETIMEDOUT);
	rf_pool_readiness_on_poll(m, r->result != RF_FENCE_OK && !m->is_fencer_hung);
	if (r->result != RF_FENCE_OK)
		return;
	rf_hook_dispatch_gate_refused(d, volume, r->refused);
	if (rf_is_pool(m->area_state)) {
		rf_fence_mismatch_check_keys(m, r->present);
		check_leftover_keys(m, r);
	} else {
		rf_fence_mismatch_check_view(m, r->epoch);
	}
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

	for (uint32_t i = 0; i < d->areas; i++)
		ms = MIN(ms, rf_faults_report_delay_ms(d->area_state[i]) * 9 / 20);
	return ms * RF_MS_NS;
}

static void poll_fencer(struct volume_state *m)
{
	const struct daemon *d = m->area_state->daemon;
	const struct rf_fence_request r = {
		.verb = RF_FENCE_STATUS, .node = d->config.node, .volume = m->number};
	bool *is_pending = &is_poll_pending[m - d->volume_state];

	if (m->capabilities && !*is_pending && is_role_stable(m))
		*is_pending = rf_fencer_send_request(m->fencer, &r, FENCE_POLL_TIMEOUT_NS) == 0;
}

void rf_fencer_poll_on_timer(struct rf_timer *t, uint64_t now_ns)
{
	static uint64_t timing_checked_ns;
	struct daemon *d = t->owner;

	for (uint32_t i = 0; i < d->state_count; i++)
		rf_fence_mismatch_check(&d->volume_state[i]);
	for (uint32_t i = 0; i < d->config.volumes; i++) {
		d->volume_state[i].fence_status_overdue |= is_poll_pending[i];
		poll_fencer(&d->volume_state[i]);
		rf_fencers_replace_hung(d, i, fence_poll_interval_ns(d));
	}
	for (uint32_t i = 0; i < d->areas && now_ns - timing_checked_ns >= TIMING_CHECK_NS; i++)
		rf_timing_monitor_check(d->area_state[i]);
	if (now_ns - timing_checked_ns >= TIMING_CHECK_NS)
		timing_checked_ns = now_ns;
	rf_loop_set_timer(d->loop, t, now_ns + fence_poll_interval_ns(d));
}
