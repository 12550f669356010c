/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The requests that came while another was being served; see requests.h. */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

#include "driver.h"
#include "requests.h"

#define QUEUE_MAX 32u

static struct request_queue {
	struct rf_fence_request request[QUEUE_MAX];
	unsigned count;
	bool ended; /* no daemon any more */
} queue;

static bool request_good(const struct rf_fence_request *r, ssize_t bytes)
{
	return bytes == (ssize_t)sizeof(*r) && r->magic == RF_FENCE_MAGIC &&
	       r->verb >= RF_FENCE_GRANT && r->verb <= RF_FENCE_FLUSH;
}

/* One packet into the queue. false: none was there, or no room. */
static bool receive(int flags)
{
	struct rf_fence_request r;
	ssize_t n;

	if (queue.ended || queue.count == QUEUE_MAX)
		return false;
	n = recv(RF_FENCE_FD, &r, sizeof(r), flags | MSG_TRUNC);
	if (n < 0 && (errno == EAGAIN || errno == EWOULDBLOCK || errno == EINTR))
		return false;
	if (n <= 0) {
		queue.ended = true;
		return false;
	}
	if (request_good(&r, n))
		queue.request[queue.count++] = r;
	else
		fprintf(stderr,
			"ringfence-fencer: packet of %zd bytes is no request; "
			"daemon and fencer of different builds?\n",
			n);
	return true;
}

bool rf_fencer_urgent(void)
{
	unsigned i;

	while (receive(MSG_DONTWAIT))
		;
	for (i = 0; i < queue.count; i++)
		if (queue.request[i].verb == RF_FENCE_REVOKE)
			return true;
	return queue.ended;
}

bool rf_fencer_wanted(void)
{
	return rf_fencer_urgent() || queue.count;
}

void rf_requests_answer(const struct rf_fence_reply *reply)
{
	ssize_t n;

	do
		n = send(RF_FENCE_FD, reply, sizeof(*reply), MSG_NOSIGNAL);
	while (n < 0 && errno == EINTR);
	if (n < 0)
		queue.ended = true;
}

bool rf_requests_next(struct rf_fence_request *r)
{
	receive(MSG_DONTWAIT);
	if (!queue.count)
		return false;
	*r = queue.request[0];
	queue.count--;
	memmove(queue.request, queue.request + 1, queue.count * sizeof(*r));
	return true;
}

bool rf_requests_ended(void)
{
	return queue.ended && !queue.count;
}
