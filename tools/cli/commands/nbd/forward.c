/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Forwards requests, and repeats the unanswered ones on a new connection if the connection to
 * the server is lost. That is safe, because the server refuses late writes of the old
 * connection, and refuses the new connection if it may have lost an acknowledged write
 * (fence/nbdkit/restart.c).
 */
#include <errno.h>
#include <poll.h>
#include <sys/prctl.h>

#include "tools/common/tool.h"
#include "downstream.h"
#include "forward.h"

#define SLOTS 64
/*
 * The server returns ESHUTDOWN if the connection is fenced. nbdkit also returns it while it
 * exits (protocol_recv_request_send_reply() in server/protocol.c), and then closes the
 * connection after its last reply. A connection that stays open for this time is therefore
 * fenced.
 */
#define CLOSE_MS 3000

enum slot_state {
	SLOT_FREE = 0,
	SLOT_QUEUED, /* The request has yet to be sent on the current connection. */
	SLOT_SENT,
	SLOT_ANSWERED, /* `error` holds the result. */
	SLOT_HELD,     /* The result is ESHUTDOWN, and the server may be exiting. */
	SLOT_STATES
};

struct slot {
	enum slot_state state;
	int error;
	struct request request;
};

struct forwarder {
	struct upstream *upstream;
	struct nbd_handle *nbd; /* Is NULL after the connection was lost. */
	int client;
	bool is_fenced;
	bool is_disconnecting; /* The client sends no more requests. */
	struct slot slot[SLOTS];
	/* The number of slots in each state, as of the last call of send_replies(). */
	unsigned count[SLOT_STATES];
};

static int on_completion(void *data, int *error)
{
	struct slot *s = data;

	/* libnbd completes the requests of a lost connection with ENOTCONN (abort_commands() in
	 * generator/states.c). */
	s->state = *error == ENOTCONN    ? SLOT_QUEUED
		   : *error == ESHUTDOWN ? SLOT_HELD
					 : SLOT_ANSWERED;
	s->error = *error;
	return 1;
}

/* Passes a request to libnbd. Returns 0 or an errno. */
static int submit_request(struct nbd_handle *nbd, struct slot *s)
{
	const nbd_completion_callback done = {.callback = on_completion, .user_data = s};
	const struct request *q = &s->request;
	int64_t rc;

	switch (q->type) {
	case REQUEST_READ:
		rc = libnbd.aio_pread(nbd, q->data, q->bytes, q->offset, done, q->flags);
		break;
	case REQUEST_WRITE:
		rc = libnbd.aio_pwrite(nbd, q->data, q->bytes, q->offset, done, q->flags);
		break;
	case REQUEST_FLUSH:
		rc = libnbd.aio_flush(nbd, done, 0);
		break;
	case REQUEST_TRIM:
		rc = libnbd.aio_trim(nbd, q->bytes, q->offset, done, q->flags);
		break;
	case REQUEST_ZERO:
		rc = libnbd.aio_zero(nbd, q->bytes, q->offset, done, q->flags);
		break;
	default:
		return EINVAL;
	}
	return rc >= 0 ? 0 : libnbd.get_errno() ?: EIO;
}

static bool is_lost(struct nbd_handle *nbd)
{
	return libnbd.aio_is_dead(nbd) || libnbd.aio_is_closed(nbd);
}

static void change_states(struct forwarder *f, enum slot_state from, enum slot_state to)
{
	for (struct slot *s = f->slot; s < f->slot + SLOTS; s++)
		if (s->state == from)
			s->state = to;
}

static void drop_connection(struct forwarder *f)
{
	libnbd.close(f->nbd);
	f->nbd = NULL;
	change_states(f, SLOT_SENT, SLOT_QUEUED);
	change_states(f, SLOT_HELD, SLOT_QUEUED);
}

/* Sends the queued requests, and connects first if necessary. Returns false if that fails. */
static bool send_requests(struct forwarder *f)
{
	for (struct slot *s = f->slot; s < f->slot + SLOTS; s++) {
		int error;

		if (s->state != SLOT_QUEUED)
			continue;
		/* A fenced client can never write again. */
		if (!f->nbd &&
		    (f->is_fenced || !(f->nbd = upstream_connect(f->upstream, f->client))))
			return false;
		if (is_lost(f->nbd))
			break;
		s->state = SLOT_SENT;
		error = submit_request(f->nbd, s);
		if (error && !is_lost(f->nbd))
			on_completion(s, &error);
	}
	if (f->nbd && is_lost(f->nbd))
		drop_connection(f);
	return true;
}

/* Sends the results to the client and counts the slots. Returns false if the client has left.
 */
static bool send_replies(struct forwarder *f)
{
	for (int state = 0; state < SLOT_STATES; state++)
		f->count[state] = 0;
	for (struct slot *s = f->slot; s < f->slot + SLOTS; s++) {
		if (s->state == SLOT_ANSWERED || (s->state == SLOT_HELD && f->is_fenced)) {
			s->state = SLOT_FREE;
			if (!downstream_reply(f->client, &s->request, s->error))
				return false;
		}
		f->count[s->state]++;
	}
	return true;
}

static bool receive_request(struct forwarder *f)
{
	struct slot *s = f->slot;

	while (s->state != SLOT_FREE)
		s++;
	if (!downstream_receive(f->client, &s->request))
		return false;
	if (s->request.type == REQUEST_DISCONNECT)
		f->is_disconnecting = true;
	else
		s->state = SLOT_QUEUED;
	return true;
}

/* Waits for the next event and handles it. Returns false if the client has left. */
static bool handle_events(struct forwarder *f)
{
	const unsigned direction = f->nbd ? libnbd.aio_get_direction(f->nbd) : 0;
	const bool accepts =
		f->count[SLOT_FREE] && !f->count[SLOT_HELD] && !f->is_disconnecting;
	const bool awaits_close = f->count[SLOT_HELD] && !f->count[SLOT_SENT];
	struct pollfd fds[2] = {
		{.fd = f->client, .events = accepts ? POLLIN : 0},
		{.fd = f->nbd ? libnbd.aio_get_fd(f->nbd) : -1,
		 .events = (direction & LIBNBD_AIO_DIRECTION_READ ? POLLIN : 0) |
			   (direction & LIBNBD_AIO_DIRECTION_WRITE ? POLLOUT : 0)}};

	if (!poll(fds, 2,
		  f->count[SLOT_QUEUED] ? 0
		  : awaits_close        ? CLOSE_MS
					: -1) &&
	    awaits_close)
		f->is_fenced = true;
	if (fds[0].revents & (POLLHUP | POLLERR))
		return false;
	if (fds[1].revents & ~POLLOUT && direction & LIBNBD_AIO_DIRECTION_READ)
		libnbd.aio_notify_read(f->nbd);
	else if (fds[1].revents)
		libnbd.aio_notify_write(f->nbd);
	return !fds[0].revents || receive_request(f);
}

int forward_requests(struct upstream *u, int client)
{
	static struct forwarder f;
	bool is_open;

	/*
	 * The kernel may write back through this process to free memory, so its allocations
	 * must not wait for I/O. Only a privileged process serves a block device and can set
	 * the flag.
	 */
	prctl(PR_SET_IO_FLUSHER, 1, 0, 0, 0);
	/* Connect before the handshake, so that the server sees the clients in their own order.
	 */
	f = (struct forwarder){
		.upstream = u, .client = client, .nbd = upstream_connect(u, client)};
	if (!f.nbd)
		return RF_EXIT_UNREACHABLE;
	is_open = downstream_negotiate(client, u->bytes, u->is_read_only);
	while (is_open) {
		if (!send_requests(&f))
			return RF_EXIT_UNREACHABLE;
		is_open = send_replies(&f) &&
			  !(f.is_disconnecting && f.count[SLOT_FREE] == SLOTS) &&
			  handle_events(&f);
	}
	if (f.nbd && f.count[SLOT_SENT] == 0)
		libnbd.shutdown(f.nbd, 0);
	return 0;
}
