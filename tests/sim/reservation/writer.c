/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Simulates writers, and the host's block layer below them.
 * This file replaces fence/fencer/reservation/host_activity.c.
 *
 * A writer pauses while all its writes would be rejected, and resumes as soon as its host is
 * registered. While the host's queue is stalled, writes wait there without being counted, as in
 * a multipath device without a usable path.
 */
#include <stdio.h>
#include <string.h>

#include "daemon/lib/cache/page_cache.h"
#include "fence/fencer/reservation/host_activity.h"
#include "world.h"

#define QUEUED_MAX 4u
#define TRANSITS_MAX 256u

/* Describes a write on its way from the host to the target. */
static struct transit {
	struct path *path; /* This pointer is NULL in an unused entry. */
	uint64_t submitted, lands_in;
	uint32_t outages; /* This was the count of the path when the write was sent. */
} transits[TRANSITS_MAX];

void writers_begin(void)
{
	memset(transits, 0, sizeof(transits));
}

static void on_write_arrival(void *who, uint64_t arg)
{
	struct transit *w = who;

	(void)arg;
	w->path->writes_in_transit--;
	/* A write on a failed session returns to the multipath device. */
	if (w->path->cut || w->path->outages != w->outages ||
	    !target_write(w->path->nexus, w->submitted, w->lands_in)) {
		w->path->host->in_flight--;
		w->path->errors++;
	}
	w->path = NULL;
}

/* A4: a write that has left its host lands within the grace period or never, unless it stalls
 * in the target. */
static void dispatch_write(void *who, uint64_t submitted)
{
	struct host *h = who;
	uint64_t lives = mix.short_writes ? MS : rng_edge(&sim_rng, MS, mix.grace_ms * MS);
	uint64_t travels = rng_below(&sim_rng, 2) ? rng_below(&sim_rng, lives) : 50;
	unsigned first = (unsigned)rng_below(&sim_rng, mix.paths);
	struct path *p = &h->path[h->path[first].is_held && !h->path[first].is_active_again
					  ? (first + 1) % mix.paths
					  : first];
	struct transit *w = transits;

	if (p->is_held && !p->is_active_again)
		return;
	while (w->path)
		if (++w == transits + TRANSITS_MAX)
			return;
	*w = (struct transit){p, submitted, lives - travels, p->outages};
	p->writes_in_transit++;
	h->in_flight++;
	schedule_event(travels, on_write_arrival, w, 0);
}

static void dequeue_write(void *who, uint64_t submitted)
{
	struct host *h = who;

	if (h->stalled_until > now) {
		schedule_event(h->stalled_until - now, dequeue_write, h, submitted);
		return;
	}
	h->queued_writes--;
	dispatch_write(h, submitted);
}

static void submit_write(struct host *h)
{
	if (h->stalled_until <= now) {
		dispatch_write(h, now);
	} else if (h->queued_writes < QUEUED_MAX) {
		h->queued_writes++;
		dequeue_write(h, now);
	}
}

static void on_write_timer(void *who, uint64_t arg)
{
	struct host *h = who;
	bool may = false;

	(void)arg;
	for (unsigned i = 0; i < mix.paths; i++)
		may |= target_lets_write(h->path[i].nexus);
	h->writes = may;
	if (!may)
		return;
	if (h->frozen_until <= now && h->in_flight < mix.depth && h->user_epoch &&
	    !h->revoked && !(h->is_read_only && mix.are_programs))
		submit_write(h);
	schedule_event(rng_scale(&sim_rng, 200, mix.write_us), on_write_timer, h, 0);
}

void writers_wake(struct host *h)
{
	if (!h->writes)
		schedule_event(rng_below(&sim_rng, MS), on_write_timer, h, 0);
	h->writes = true;
}

/* The following functions implement fence/fencer/reservation/host_activity.h. */

void rf_pr_read_activity(const char *sysfs, dev_t device, bool with_holders,
			 struct rf_pr_activity *activity)
{
	struct host *h = running->host;

	(void)sysfs, (void)device;
	memset(activity, 0, sizeof(*activity));
	/* A write may wait in a device above the LUN, so only a complete walk finds it. */
	if (!h->in_flight)
		h->idle_at = now;
	else if (with_holders)
		strcpy(activity->busy_reason, "writes are in flight");
}

bool rf_read_through_queues(const char *device)
{
	const struct host *h = running->host;

	(void)device;
	do
		fiber_sleep((h->stalled_until > now ? h->stalled_until - now : 0) + 50);
	while (h->stalled_until > now);
	return true;
}

bool rf_pr_find_user(const char *device, bool is_joining, char *user, size_t user_bytes)
{
	(void)device, (void)is_joining;
	snprintf(user, user_bytes, "a logical volume");
	return running->host->user_epoch;
}

int rf_pr_set_read_only(const char *device, bool is_read_only)
{
	(void)device;
	running->host->is_read_only = is_read_only;
	return 0;
}

/* The model derives the mark from the commands that a dead fencer process still waits for. */
void rf_pr_mark_abort(int fd, bool is_pending)
{
	(void)fd, (void)is_pending;
}

bool rf_pr_is_abort_marked(int fd)
{
	(void)fd;
	if (now < running->host->abort_marked_until ||
	    (!is_pool && scsi_has_orphaned_abort(running->host)))
		return true;
	return (is_pool || mix.forgets_sessions) && scsi_has_orphaned_register(running->host);
}
