/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Serves the fencer of added devices during a reload. See added_devices.h. */
#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "added_devices.h"
#include "daemon/lib/format/timing.h"

/* An EVICT request for which the fencer waits is repeated at this interval. */
#define RETRY_NS (50 * RF_MS_NS)
#define NO_LEASE_TEXT "This host has no valid lease. Check the quorum disks, and reload again"

/* A reload handles one volume at a time, so all its fencers share one client. */
static struct {
	struct rf_fencer *fencer;
	struct volume_state *volume; /* NULL while no fencer runs. */
	uint64_t epoch;              /* The epoch that the core has granted; 0 = none yet. */
	struct rf_fence_reply outcome;
	int outcome_fd;
	struct rf_fence_request evict;
	struct rf_timer retry;
} added;

static void finish_fencing(uint32_t result, const char *text)
{
	added.outcome = (struct rf_fence_reply){.result = result, .epoch = added.epoch};
	snprintf(added.outcome.text, sizeof(added.outcome.text), "%s", text);
	rf_fencer_shutdown(added.fencer);
}

void rf_added_devices_send(const struct rf_fence_request *request)
{
	uint64_t grace_ms = added.volume->area_state->area.super.timing.grace_ms;

	if (request->verb == RF_FENCE_EVICT) {
		added.epoch = request->epoch;
		added.evict = *request;
	}
	if (rf_fencer_send_request(added.fencer, request,
				   (RF_ADDED_DEVICES_WAIT_MS + grace_ms) * RF_MS_NS))
		rf_fencer_shutdown(added.fencer);
}

/* The flushes before and after the takeover follow the rules CACHE_EVICT and CACHE_OPEN. */
static void flush_added_devices(const struct daemon *d)
{
	rf_added_devices_send(&(struct rf_fence_request){.verb = RF_FENCE_FLUSH,
							 .epoch = added.volume->epoch,
							 .node = d->config.node,
							 .volume = added.volume->number});
}

static void on_added_hello(void *owner, uint32_t volume, const struct rf_fence_reply *hello)
{
	(void)volume;
	if (hello->result == RF_FENCE_OK && added.volume->role == RF_ROLE_ACTIVE)
		flush_added_devices(owner);
	else if (hello->result == RF_FENCE_OK)
		finish_fencing(RF_FENCE_OK, "");
}

/* The fence of an epoch that has ended must not go on to remove keys. */
static void repeat_eviction(struct rf_timer *t, uint64_t now_ns)
{
	(void)t;
	(void)now_ns;
	if (!added.volume || !added.epoch)
		return;
	if (added.volume->role == RF_ROLE_ACTIVE && added.volume->epoch == added.epoch)
		rf_added_devices_send(&added.evict);
	else
		finish_fencing(RF_FENCE_FAILED, NO_LEASE_TEXT);
}

static void on_added_reply(void *owner, uint32_t volume, const struct rf_fence_reply *r)
{
	struct rf_event e = {.kind = RF_EV_ADMIN, .admin.verb = RF_ADMIN_ADD_DEVICES};
	bool is_flush = r->verb == RF_FENCE_FLUSH;

	(void)volume;
	if (!added.volume || !r->verb || !r->id)
		return;
	if (r->verb == RF_FENCE_EVICT && r->result != RF_FENCE_OK &&
	    rf_fence_is_waiting(r->error)) {
		added.retry.fire = repeat_eviction;
		rf_loop_set_timer(((struct daemon *)owner)->loop, &added.retry,
				  rf_loop_clock_ns() + RETRY_NS);
		return;
	}
	/* For a FLUSH, BUSY means success with a mounted filesystem. */
	if (r->result != RF_FENCE_OK && !(is_flush && r->result == RF_FENCE_BUSY)) {
		finish_fencing(r->result, r->text);
	} else if (!is_flush) {
		flush_added_devices(owner);
	} else if (added.epoch) {
		finish_fencing(RF_FENCE_OK, "");
	} else {
		e.admin.volume = added.volume->number;
		rf_area_dispatch(added.volume->area_state, &e);
		if (!added.epoch)
			finish_fencing(RF_FENCE_FAILED, NO_LEASE_TEXT);
	}
}

static void on_added_failure(void *owner, uint32_t volume, const char *driver, const char *text)
{
	(void)owner;
	(void)volume;
	(void)driver;
	finish_fencing(RF_FENCE_FAILED, text);
}

static void on_added_exit(void *owner, uint32_t volume)
{
	(void)owner;
	(void)volume;
	rf_packet_try_send(added.outcome_fd, &added.outcome, sizeof(added.outcome));
	close(added.outcome_fd);
	added.volume = NULL;
}

void rf_added_devices_attach(struct daemon *d, uint32_t volume, int fd[RF_HELPER_FDS])
{
	const struct rf_fencer_ops ops = {.owner = d,
					  .on_reply = on_added_reply,
					  .on_hello = on_added_hello,
					  .on_failure = on_added_failure,
					  .on_exit = on_added_exit};
	struct rf_fencer_checkpoint first = {.fd = fd[0], .pidfd = -1};

	if (added.volume || fd[1] < 0)
		return;
	if (added.fencer) {
		rf_fencer_adopt(added.fencer, fd[0], -1);
	} else {
		if (rf_fencer_resume(&added.fencer, &first, 0, &ops))
			return;
		rf_fencer_set_checkpoint(added.fencer, NULL);
		rf_fencer_attach(added.fencer, d->loop);
	}
	added.volume = &d->volume_state[volume];
	added.epoch = 0;
	added.outcome = (struct rf_fence_reply){.result = RF_FENCE_FAILED,
						.text = "The fencer exited or did not respond"};
	added.outcome_fd = fd[1];
	fd[0] = fd[1] = -1;
}
