/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Simulates the programs of a host, its gate and the block layer below them. This file replaces
 * fence/fencer/reservation/host_activity.c and the two gates of fence/fencer/gate/local.h.
 *
 * Programs write from the first grant until the daemon has stopped them, and never check for
 * permission. While the host's queue is stalled or has no path, writes wait there without being
 * counted, as in a multipath device with queue_if_no_path.
 */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "daemon/lib/cache/page_cache.h"
#include "fence/fencer/driver.h"
#include "fence/fencer/gate/local.h"
#include "fence/fencer/reservation/host_activity.h"
#include "world.h"

#define TRANSITS_MAX 128u
#define DRAIN_POLL_US (20 * MS)
#define DRAIN_POLLS 50u

/* Describes a write on its way from the host to the array. */
static struct transit {
	struct path *path; /* This pointer is NULL in an unused entry. */
	struct write write;
	uint64_t lands_in;
	unsigned outages; /* This was the path's count when the write was sent. */
} transits[TRANSITS_MAX];

void writers_begin(void)
{
	memset(transits, 0, sizeof(transits));
}

void complete_write(const struct write *w)
{
	w->host->in_flight -= w->host->boots == w->boots;
}

void retry_write(const struct write *w)
{
	if (w->host->boots != w->boots)
		return;
	w->host->queue[w->host->queued++] = *w;
	writers_wake(w->host);
}

void discard_queued_writes(struct host *h)
{
	h->queued = 0;
}

static void on_write_arrival(void *who, uint64_t arg)
{
	const struct transit t = *(struct transit *)who;
	struct path *p = t.path;
	struct host *h = p->host;
	uint8_t status = SAM_CHECK;

	(void)arg;
	((struct transit *)who)->path = NULL;
	if (!p->cut && p->outages == t.outages && now >= array_down_until)
		status = array_write(p, &t.write, t.lands_in);
	if (status == SAM_GOOD)
		return;
	complete_write(&t.write);
	if (h->boots != t.write.boots)
		return;
	p->errors++;
	p->is_failed |= p->cut;
	/* The kernel retries every error but a conflict (scsi_decide_disposition()). */
	if (status == SAM_CONFLICT) {
		trace("host %u.%u: a write fails with a conflict", h->number + 1, p->nexus);
		h->io_errors++;
	} else if (now >= array_down_until) {
		retry_write(&t.write);
	}
}

static struct path *select_path(struct host *h)
{
	const unsigned first = (unsigned)rng_below(&sim_rng, mix.paths);

	for (unsigned i = 0; i < mix.paths && h->stalled_until <= now && !h->is_suspended; i++)
		if (carries_data(&h->path[(first + i) % mix.paths]))
			return &h->path[(first + i) % mix.paths];
	return NULL;
}

bool fail_writes_without_path(struct host *h)
{
	if (!h->fails_without_path || h->stalled_until > now || h->is_suspended ||
	    select_path(h))
		return false;
	h->io_errors += h->queued;
	discard_queued_writes(h);
	return true;
}

/* A write that has left its host lands within the grace period, unless it stalls (A4). */
static void dispatch_write(struct path *p, const struct write *w)
{
	const uint64_t lives =
		mix.short_writes ? MS : rng_edge(&sim_rng, MS, mix.grace_ms * MS);
	const uint64_t travels = one_in(2) ? rng_below(&sim_rng, lives) : 50;
	struct transit *t = transits;

	while (t->path)
		if (++t == transits + TRANSITS_MAX)
			return;
	*t = (struct transit){p, *w, lives - travels, p->outages};
	p->host->in_flight++;
	schedule_event(travels, on_write_arrival, t, 0);
}

static bool may_submit(const struct host *h)
{
	if (!h->user_epoch || h->in_flight + h->queued >= mix.depth + !h->in_flight ||
	    h->queued >= QUEUED_MAX)
		return false;
	/* The read-only flag does not stop a mapped device, such as a logical volume. */
	if (mix.gate == GATE_NONE || h->is_old)
		return is_pool || !h->is_read_only;
	return h->gate_epoch == h->user_epoch && now < h->gate_deadline;
}

static void on_write_timer(void *who, uint64_t turn)
{
	struct host *h = who;
	struct path *p;

	if (h->write_turn != turn || (!h->user_epoch && !h->queued))
		return;
	if (h->frozen_until > now) {
		schedule_event(h->frozen_until - now, on_write_timer, h, turn);
		return;
	}
	if (may_submit(h))
		h->queue[h->queued++] = (struct write){h, h->user_epoch, h->boots};
	while (h->queued && (p = select_path(h)))
		dispatch_write(p, &h->queue[--h->queued]);
	fail_writes_without_path(h);
	schedule_event(draw_time(mix.write_us / 16, mix.write_us), on_write_timer, h, turn);
}

void writers_wake(struct host *h)
{
	if (h->user_epoch || h->queued)
		schedule_event(rng_below(&sim_rng, MS), on_write_timer, h, ++h->write_turn);
}

/* The following functions implement fence/fencer/gate/local.h. */

static int start_gate(void **state, char *const *params, char *err, size_t err_bytes)
{
	(void)params, (void)err, (void)err_bytes;
	*state = running->host;
	return 0;
}

static bool close_gate(struct host *h, uint64_t epoch)
{
	h->revoked_epoch = epoch > h->revoked_epoch ? epoch : h->revoked_epoch;
	if (h->gate_epoch > epoch)
		return true;
	h->gate_epoch = 0;
	for (unsigned i = 0; i < DRAIN_POLLS && h->in_flight + h->queued; i++)
		fiber_sleep(DRAIN_POLL_US);
	return !h->in_flight && !h->queued;
}

static void serve_gate(void *host, const struct rf_fence_request *q, struct rf_fence_reply *r)
{
	struct host *h = host;
	bool is_done = true;

	pass_boundary(false);
	if (q->verb == RF_FENCE_REVOKE) {
		is_done = close_gate(h, q->epoch);
	} else if (q->verb == RF_FENCE_GRANT) {
		is_done = q->epoch > h->revoked_epoch;
		h->gate_epoch = is_done ? q->epoch : h->gate_epoch;
		h->gate_deadline = q->deadline_ns / 1000;
	}
	r->result = is_done ? RF_FENCE_OK : RF_FENCE_FAILED;
	r->error = is_done ? 0 : EBUSY;
}

static void stop_gate(void *host)
{
	(void)host;
}

const struct rf_driver rf_driver_lease_gate = {.can = RF_FENCE_CAN_DEADLINE |
						      RF_FENCE_CAN_DRAIN | RF_FENCE_AT_GATE,
					       .start = start_gate,
					       .serve = serve_gate,
					       .stop = stop_gate};
const struct rf_driver rf_driver_linear_gate = {
	.start = start_gate, .serve = serve_gate, .stop = stop_gate};

/* The following functions implement fence/fencer/reservation/host_activity.h. */

void rf_pr_read_activity(const char *sysfs, dev_t device, bool with_holders,
			 struct rf_pr_activity *activity)
{
	(void)sysfs, (void)device;
	memset(activity, 0, sizeof(*activity));
	/* A write may wait in a device above the LUN, so only a complete walk finds it. */
	if (running->host->in_flight && with_holders)
		strcpy(activity->busy_reason, "writes are in flight");
}

bool rf_read_through_queues(const char *device)
{
	struct host *h = running->host;
	struct path *p;

	(void)device;
	fiber_sleep(50);
	while (!fail_writes_without_path(h) && (h->queued || !(p = select_path(h)) || p->cut)) {
		if (!h->queued && (p = select_path(h)))
			p->is_failed = p->cut;
		fiber_sleep(100 * MS);
	}
	return true;
}

/* A closed map is no longer above the LUN. The search can leave out a gate device. */
bool rf_pr_find_user(const char *device, enum rf_pr_users scope, char *user, size_t user_bytes)
{
	const struct host *h = running->host;

	(void)device;
	if (!h->user_epoch || (mix.gate == GATE_MAP && !h->gate_epoch) ||
	    (mix.gate == GATE_DEADLINE && scope == RF_PR_USERS_OUTSIDE_GATE))
		return false;
	snprintf(user, user_bytes, "a program");
	return true;
}

void rf_pr_share_search(const char *)
{
}

bool rf_pr_is_read_only(const char *device)
{
	(void)device;
	return running->host->is_read_only;
}

int rf_pr_set_read_only(const char *device, bool is_read_only)
{
	(void)device;
	running->host->is_read_only = is_read_only;
	return 0;
}
