/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Renews the deadline of an open gate in a thread, so that the gate and the reservation do not
 * wait for each other. A reservation command can block for longer than the lease. The renewal
 * of a dm-flakey gate waits for the I/O in flight, which may in turn wait until the reservation
 * driver has restored a path.
 */
#include <errno.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <unistd.h>

#include "daemon/lib/sys/block.h"
#include "daemon/lib/sys/clock.h"
#include "fence/fencer/requests.h"
#include "local.h"
#include "ringfence/error.h"

/* The main thread waits this long for a renewal: in a request, and in work that can be skipped.
 */
#define REQUEST_WAIT_MS 2000u
#define ROUTINE_WAIT_MS 100u

struct renewer {
	void *gate; /* The state of the driver `gate`. Only the holder of `gate_lock` uses it.
		     */
	pthread_mutex_t gate_lock;
	int epoll_fd, gate_fd;
	pthread_t thread;
	/* The gate's latest capabilities and status, for use while a renewal hangs. */
	uint32_t can;
	struct rf_fence_reply status;

	pthread_mutex_t lock; /* This lock protects the remaining members. */
	pthread_cond_t has_work;
	uint64_t open_epoch;             /* The epoch for which the gate is open, or 0. */
	struct rf_fence_request renewal; /* The waiting renewal; verb 0 = none. */
	bool should_exit;
};

static bool lock_gate(struct renewer *r, unsigned limit_ms)
{
	const struct timespec end = rf_make_deadline(limit_ms);

	return !pthread_mutex_clocklock(&r->gate_lock, CLOCK_MONOTONIC, &end);
}

static void set_open_epoch(struct renewer *r, uint64_t epoch)
{
	pthread_mutex_lock(&r->lock);
	r->open_epoch = epoch;
	pthread_mutex_unlock(&r->lock);
}

static bool is_open_for(struct renewer *r, uint64_t epoch)
{
	bool is_open;

	pthread_mutex_lock(&r->lock);
	is_open = r->open_epoch == epoch;
	pthread_mutex_unlock(&r->lock);
	return is_open;
}

/* An event that nothing can read would keep waking the main thread. */
static void watch_gate_events(const struct renewer *r, bool is_watched)
{
	struct epoll_event event = {.events = is_watched ? EPOLLIN : 0};

	epoll_ctl(r->epoll_fd, EPOLL_CTL_MOD, r->gate_fd, &event);
}

static void serve_renewal(struct renewer *r, const struct rf_fence_request *request)
{
	struct rf_fence_reply reply = {.magic = RF_FENCE_MAGIC,
				       .verb = request->verb,
				       .id = request->id,
				       .epoch = request->epoch,
				       .result = RF_FENCE_FAILED};

	pthread_mutex_lock(&r->gate_lock);
	watch_gate_events(r, false);
	if (is_open_for(r, request->epoch)) {
		rf_driver_gate.serve(r->gate, request, &reply);
	} else {
		reply.error = ESHUTDOWN;
		rf_reply_set_text(&reply,
				  "The lease was not renewed, because the gate has closed");
	}
	watch_gate_events(r, true);
	pthread_mutex_unlock(&r->gate_lock);
	rf_requests_send_reply(&reply);
}

static void *run_renewer(void *arg)
{
	struct renewer *r = arg;

	pthread_mutex_lock(&r->lock);
	while (!r->should_exit) {
		const struct rf_fence_request request = r->renewal;

		if (!request.verb) {
			pthread_cond_wait(&r->has_work, &r->lock);
			continue;
		}
		r->renewal.verb = 0;
		pthread_mutex_unlock(&r->lock);
		serve_renewal(r, &request);
		pthread_mutex_lock(&r->lock);
	}
	pthread_mutex_unlock(&r->lock);
	return NULL;
}

/* The daemon sends a renewal only after the previous one was answered or has timed out. */
static bool take_renewal(void *state, const struct rf_fence_request *request)
{
	struct renewer *r = state;
	bool is_renewal;

	pthread_mutex_lock(&r->lock);
	is_renewal = request->verb == RF_FENCE_GRANT && r->open_epoch &&
		     request->epoch == r->open_epoch;
	if (is_renewal) {
		r->renewal = *request;
		pthread_cond_signal(&r->has_work);
	}
	pthread_mutex_unlock(&r->lock);
	return is_renewal;
}

/* Returns 0 or -errno. The thread blocks all signals, so that the main thread receives them. */
static int start_renewer_thread(struct renewer *r)
{
	struct epoll_event in = {.events = EPOLLIN};
	sigset_t all, before;
	int error;

	r->gate_fd = rf_driver_gate.event_fd(r->gate);
	r->epoll_fd = epoll_create1(EPOLL_CLOEXEC);
	if (r->epoll_fd < 0)
		return -errno;
	sigfillset(&all);
	pthread_sigmask(SIG_SETMASK, &all, &before);
	error = epoll_ctl(r->epoll_fd, EPOLL_CTL_ADD, r->gate_fd, &in)
			? errno
			: pthread_create(&r->thread, NULL, run_renewer, r);
	pthread_sigmask(SIG_SETMASK, &before, NULL);
	if (error)
		close(r->epoll_fd);
	return -error;
}

static int renewer_start(void **state, char *const *params, char *err, size_t err_bytes)
{
	struct renewer *r = malloc(sizeof(*r));
	int rc;

	if (!r)
		return -ENOMEM;
	*r = (struct renewer){.gate_lock = PTHREAD_MUTEX_INITIALIZER,
			      .lock = PTHREAD_MUTEX_INITIALIZER,
			      .has_work = PTHREAD_COND_INITIALIZER};
	rc = rf_driver_gate.start(&r->gate, params, err, err_bytes);
	if (!rc && (rc = start_renewer_thread(r))) {
		snprintf(err, err_bytes, "Failed to start the thread that renews the gate: %s",
			 rf_error_text(-rc));
		rf_driver_gate.stop(r->gate);
	}
	if (rc) {
		free(r);
		return rc;
	}
	rf_dm_share_library();
	rf_requests_divert(take_renewal, r);
	*state = r;
	return 0;
}

static void renewer_begin(void *state)
{
	rf_driver_gate.begin(((struct renewer *)state)->gate);
}

static void renewer_maintain(void *state)
{
	struct renewer *r = state;

	if (!lock_gate(r, ROUTINE_WAIT_MS))
		return;
	rf_driver_gate.maintain(r->gate);
	pthread_mutex_unlock(&r->gate_lock);
}

static uint32_t renewer_get_caps(void *state, char *text, size_t bytes)
{
	struct renewer *r = state;

	if (lock_gate(r, ROUTINE_WAIT_MS)) {
		r->can = rf_driver_gate.get_caps(r->gate, text, bytes);
		pthread_mutex_unlock(&r->gate_lock);
	}
	return r->can;
}

static void report_gate_status(struct renewer *r, const struct rf_fence_request *request,
			       struct rf_fence_reply *reply)
{
	if (lock_gate(r, ROUTINE_WAIT_MS)) {
		r->status = *reply;
		rf_driver_gate.serve(r->gate, request, &r->status);
		pthread_mutex_unlock(&r->gate_lock);
	}
	*reply = r->status;
}

static void renewer_serve(void *state, const struct rf_fence_request *request,
			  struct rf_fence_reply *reply)
{
	struct renewer *r = state;

	if (request->verb == RF_FENCE_STATUS) {
		report_gate_status(r, request, reply);
		return;
	}
	if (request->verb == RF_FENCE_REVOKE)
		set_open_epoch(r, 0);
	if (!lock_gate(r, REQUEST_WAIT_MS)) {
		reply->error = ETIMEDOUT;
		rf_reply_set_text(reply, "The gate is waiting for I/O that hangs. Check the "
					 "device, the quorum disks and their paths");
		return;
	}
	rf_driver_gate.serve(r->gate, request, reply);
	if (request->verb == RF_FENCE_GRANT && reply->result == RF_FENCE_OK)
		set_open_epoch(r, request->epoch);
	pthread_mutex_unlock(&r->gate_lock);
}

static int renewer_event_fd(void *state)
{
	return ((struct renewer *)state)->epoll_fd;
}

static bool renewer_read_event(void *state, struct rf_fence_reply *reply)
{
	struct renewer *r = state;
	bool has_closed;

	if (!lock_gate(r, ROUTINE_WAIT_MS))
		return false;
	has_closed = rf_driver_gate.read_event(r->gate, reply);
	if (has_closed)
		set_open_epoch(r, 0);
	pthread_mutex_unlock(&r->gate_lock);
	return has_closed;
}

/* A renewal that hangs ends with the lease, when the gate closes by itself. */
static void renewer_stop(void *state)
{
	struct renewer *r = state;

	rf_requests_divert(NULL, NULL);
	pthread_mutex_lock(&r->lock);
	r->should_exit = true;
	pthread_cond_signal(&r->has_work);
	pthread_mutex_unlock(&r->lock);
	pthread_join(r->thread, NULL);
	rf_driver_gate.stop(r->gate);
	close(r->epoll_fd);
	free(r);
}

const struct rf_driver rf_driver_lease_gate = {
	.start = renewer_start,
	.begin = renewer_begin,
	.maintain = renewer_maintain,
	.get_caps = renewer_get_caps,
	.serve = renewer_serve,
	.event_fd = renewer_event_fd,
	.read_event = renewer_read_event,
	.stop = renewer_stop,
};
