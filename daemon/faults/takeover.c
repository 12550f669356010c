/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Detects a takeover or an eviction that keeps failing. See takeover.h.
 *
 * A series of failures starts with a failed EVICT request and can span several epochs. The
 * series outlasts the last attempt, because a pool retries only for a lock request, and the
 * administrator reads the status after that request has failed.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "daemon/lib/array/array.h"
#include "daemon/lib/format/timing.h"
#include "daemon/node/daemon.h"
#include "faults.h"
#include "takeover.h"

#define ERROR_MIN_MS 2000u

/* A series of failed attempts to fence another node. */
struct failed_takeover {
	uint64_t epoch; /* The epoch of the last attempt; 0 = no attempt has failed. */
	uint64_t since_ns, last_ns; /* The times of the first and of the last failure. */
	/* The time of the first error since the fence last reported a wait; 0 = no error. */
	uint64_t error_since_ns;
	uint64_t error_epoch; /* The epoch of that error. */
	uint32_t node;        /* The node to be fenced; 0 = unknown. */
	bool is_reported;     /* The failures have lasted long enough to be a fault. */
	bool has_cause;       /* `text` describes a failure other than a timeout. */
	char text[RF_FENCE_TEXT_BYTES];
};

static struct failed_takeover *get_series(const struct volume_state *m)
{
	static struct failed_takeover series[RF_CONFIG_VOLUMES_MAX];

	return &series[m - m->area_state->daemon->volume_state];
}

/* Return the time for which an error must last. */
static uint64_t get_error_limit_ns(const struct area_state *p)
{
	return MAX(p->area.super.timing.suspect_ms, ERROR_MIN_MS) * RF_MS_NS;
}

/* Return the time for which a working fence may wait, first for another abort and then for its
 * own. */
static uint64_t get_wait_limit_ns(const struct area_state *p)
{
	uint64_t ms = 2ull * RF_ARRAY_ABORT_MS + p->area.super.timing.grace_ms;

	return ms * RF_MS_NS + 2 * get_error_limit_ns(p);
}

/* Return true if no series has started, or if the old writer no longer concerns this node. */
static bool has_series_ended(const struct volume_state *m)
{
	const struct failed_takeover *f = get_series(m);
	struct rf_core_volume v;

	if (!f->epoch)
		return true;
	rf_core_volume(rf_node_core(m->area_state->node), m->number, &v);
	if (v.fenced_below >= f->epoch)
		return true;
	/* A leader with only a gate does not declare that it has opened its fence. */
	return rf_loop_clock_ns() - f->last_ns > get_wait_limit_ns(m->area_state) &&
	       (!f->is_reported || (v.has_leader && v.epoch > f->epoch));
}

static void record_failure(struct volume_state *m, const struct rf_fence_reply *r)
{
	const struct area_state *p = m->area_state;
	struct failed_takeover *f = get_series(m);
	struct rf_core_wait w;

	rf_core_wait(rf_node_core(p->node), m->number, &w);
	if (m->own_lease)
		f->node = rf_host_of_lease(m->number);
	else if (w.reason == RF_WAIT_EXCLUSION)
		f->node = w.node;
	f->epoch = MAX(f->epoch, r->epoch);
	f->last_ns = rf_loop_clock_ns();
	/* Each attempt begins with a wait, which does not end the error of an earlier epoch. */
	if (rf_fence_is_waiting(r->error) && f->error_epoch == r->epoch)
		f->error_since_ns = 0;
	/* A fencer that waits lets requests time out, and only its own replies give a cause. */
	if (r->error == ETIMEDOUT ? !f->has_cause
				  : !rf_fence_is_waiting(r->error) || !f->error_since_ns)
		snprintf(f->text, sizeof(f->text), "%s", r->text);
	f->has_cause |= r->error != ETIMEDOUT;
	if (!rf_fence_is_waiting(r->error) && r->error != ETIMEDOUT) {
		if (!f->error_since_ns) {
			f->error_since_ns = f->last_ns;
			f->error_epoch = r->epoch;
		}
		f->is_reported |= f->last_ns - f->error_since_ns >= get_error_limit_ns(p);
	}
	f->is_reported |= f->last_ns - f->since_ns >= get_wait_limit_ns(p);
}

void rf_takeover_on_reply(struct volume_state *m, const struct rf_fence_reply *r)
{
	/* An eviction ends with its EVICT, and a takeover with the GRANT that follows. */
	uint32_t last_verb = m->own_lease ? RF_FENCE_EVICT : RF_FENCE_GRANT;
	struct failed_takeover *f = get_series(m);
	struct rf_core_volume v;

	/* On the own lease of a pool, EVICT registers this host (rule HOST_REGISTER). */
	if ((r->verb != RF_FENCE_EVICT && r->verb != last_verb) ||
	    (rf_is_pool(m->area_state) && !m->own_lease))
		return;
	/* A key that stays blocks no lock, and has the fault `leftover-key`. */
	rf_core_volume(rf_node_core(m->area_state->node), m->number, &v);
	if (v.is_removing_key)
		return;
	if (has_series_ended(m) || (r->result == RF_FENCE_OK && r->verb == last_verb))
		*f = (struct failed_takeover){.since_ns = rf_loop_clock_ns()};
	if (r->result != RF_FENCE_OK && r->result != RF_FENCE_STALE &&
	    (f->epoch || r->verb == RF_FENCE_EVICT))
		record_failure(m, r);
}

static const struct volume_state *find_failing_takeover(const struct volume_state *m)
{
	while (m && (!get_series(m)->is_reported || has_series_ended(m)))
		m = rf_next_foreign_lease(m);
	return m;
}

bool rf_is_takeover_failing(const struct volume_state *m)
{
	return find_failing_takeover(m);
}

void rf_describe_failing_takeover(struct rf_fault_report *r, const struct volume_state *m)
{
	const struct failed_takeover *f = get_series(find_failing_takeover(m) ?: m);
	bool is_pool = rf_is_pool(m->area_state);
	int length = (int)strlen(f->text);
	char node[64] = "the previous leader";
	struct rf_core_peer peer;

	if (f->node) {
		rf_core_peer(rf_node_core(m->area_state->node), f->node, &peer);
		snprintf(node, sizeof(node), "node %u (%.40s)", f->node, peer.host);
	}
	snprintf(r->text, sizeof(r->text),
		 "The %s %s has been failing for %" PRIu64 " s: %.*s. %s",
		 is_pool ? "eviction of" : "takeover from", node,
		 (rf_loop_clock_ns() - f->since_ns) / 1000000000u,
		 length - (length && f->text[length - 1] == '.'), f->text,
		 is_pool ? "Fix the cause, then request its locks again."
			 : "Fix the cause, then run `ringfence resume`.");
}
