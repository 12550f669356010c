/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Queues the daemon's requests that arrive while the fencer is busy. See requests.h. */
#include <errno.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

#include "driver.h"
#include "requests.h"

/* The queue has room for one eviction of each host of a pool. */
#define QUEUE_MAX (32u + RF_NODES_MAX)

static struct request_queue {
	struct rf_fence_request request[QUEUE_MAX];
	unsigned count;
	bool at_eof; /* The daemon has closed the socket. */
	rf_request_taker take;
	void *take_ctx;
} queue;

void rf_requests_divert(rf_request_taker take, void *ctx)
{
	queue.take = take;
	queue.take_ctx = ctx;
}

static bool is_valid_request(const struct rf_fence_request *r, ssize_t bytes)
{
	return bytes == (ssize_t)sizeof(*r) && r->magic == RF_FENCE_MAGIC &&
	       r->verb >= RF_FENCE_GRANT && r->verb <= RF_FENCE_MAP;
}

static void remove_request(unsigned i)
{
	queue.count--;
	memmove(queue.request + i, queue.request + i + 1,
		(queue.count - i) * sizeof(*queue.request));
}

static bool repeats(const struct rf_fence_request *r, const struct rf_fence_request *queued)
{
	return r->verb == queued->verb &&
	       (r->verb == RF_FENCE_CONFIRM ||
		(r->verb == RF_FENCE_EVICT && r->volume == queued->volume &&
		 r->epoch == queued->epoch));
}

/*
 * Drop a queued request that `r` repeats, so that a slow driver builds up no backlog. The
 * daemon repeats an EVICT only after its timeout, and no driver has seen the dropped one.
 */
static void enqueue(struct rf_fence_request *r)
{
	for (unsigned i = 0; i < queue.count; i++) {
		if (!repeats(r, &queue.request[i]))
			continue;
		if (r->verb == RF_FENCE_EVICT)
			r->evidence |= queue.request[i].evidence & RF_FENCE_FIRST;
		remove_request(i);
		break;
	}
	queue.request[queue.count++] = *r;
}

/*
 * Receive one packet into the queue. Return false if no packet is waiting or the queue is full.
 */
static bool receive_request(int flags)
{
	struct rf_fence_request r;
	ssize_t n;

	if (queue.at_eof || queue.count == QUEUE_MAX)
		return false;
	n = recv(RF_FENCE_FD, &r, sizeof(r), flags | MSG_TRUNC);
	if (n < 0 && (errno == EAGAIN || errno == EWOULDBLOCK || errno == EINTR))
		return false;
	if (n <= 0) {
		queue.at_eof = true;
		return false;
	}
	if (!is_valid_request(&r, n))
		fprintf(stderr,
			"ringfence-fencer: Ignored an invalid request of %zd bytes. Check that "
			"ringfenced and ringfence-fencer are from the same release.\n",
			n);
	else if (!queue.take || !queue.take(queue.take_ctx, &r))
		enqueue(&r);
	return true;
}

/* The threads that serve the devices of one request call this function concurrently. */
bool rf_fencer_has_urgent_request(void)
{
	static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
	bool is_urgent;

	pthread_mutex_lock(&lock);
	while (receive_request(MSG_DONTWAIT))
		;
	is_urgent = queue.at_eof;
	for (unsigned i = 0; i < queue.count; i++)
		is_urgent |= queue.request[i].verb == RF_FENCE_REVOKE;
	pthread_mutex_unlock(&lock);
	return is_urgent;
}

bool rf_fencer_has_request(void)
{
	return rf_fencer_has_urgent_request() || queue.count > 1 ||
	       (queue.count && queue.request[0].verb != RF_FENCE_CONFIRM);
}

void rf_requests_send_reply(const struct rf_fence_reply *reply)
{
	ssize_t n;

	do
		n = send(RF_FENCE_FD, reply, sizeof(*reply), MSG_NOSIGNAL);
	while (n < 0 && errno == EINTR);
	if (n < 0)
		queue.at_eof = true;
}

bool rf_requests_dequeue(struct rf_fence_request *r)
{
	while (receive_request(MSG_DONTWAIT))
		;
	if (!queue.count)
		return false;
	*r = queue.request[0];
	remove_request(0);
	return true;
}

bool rf_requests_at_eof(void)
{
	return queue.at_eof && !queue.count;
}
