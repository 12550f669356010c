/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Limits the number of connections to the control socket. Some programs leak connections, and
 * `ringfence events`, `ringfence run` and lock requests can stay connected for days. These
 * connections must not lock out clients with short requests. A rejected client receives an
 * error message with the reason.
 */
#include <errno.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/param.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#include "client.h"
#include "daemon/lib/sys/clock.h"
#include "daemon/lib/sys/helper.h"

/* This number of connections is reserved for root. */
#define ROOT_RESERVED_CLIENTS 8u
/* This number of connections is never used by subscribers and pending pool requests together.
 */
#define SHORT_REQUEST_CLIENTS 16u
/*
 * A control client counts as idle after this time without a request, and may then be
 * disconnected at the connection limit. Normal clients send a request within a second of
 * connecting.
 */
#define IDLE_TIMEOUT_NS 3000000000ull

void rf_client_close(struct rf_control *c, struct client *k)
{
	rf_client_leave_pool(c, k);
	if (k->run && c->ops.close_session)
		c->ops.close_session(c->ops.ctx, rf_client_get_slot(c, k), (uint32_t)k->volume);
	/*
	 * The daemon may be waiting for the command of this `ringfence run` client to stop. A
	 * disconnect counts as that stop, so wake the control server to report it.
	 */
	if (k->begun)
		rf_control_wake(c);
	/*
	 * Remove the socket from the epoll set explicitly. close() does not do that while
	 * another process has a copy of the descriptor. See epoll(7).
	 */
	epoll_ctl(c->epoll, EPOLL_CTL_DEL, k->fd, NULL);
	rf_client_release_slot(c, k);
	close(k->fd);
	*k = (struct client){.fd = -1};
	while (c->end && c->client[c->end - 1].fd < 0)
		c->end--;
}

uint32_t rf_clients_get_capacity(void)
{
	struct rlimit limit = {0};

	getrlimit(RLIMIT_NOFILE, &limit);
	return (uint32_t)MIN(
		MAX(limit.rlim_cur / 2, RF_CONTROL_SLOTS + 2 * SHORT_REQUEST_CLIENTS),
		RF_CONTROL_CLIENTS_MAX);
}

static enum rf_client_rank get_request_rank(const struct rf_control *c)
{
	struct rf_ctl_lock_arg lock;

	if (c->request.q.verb != RF_CTL_LOCK)
		return rf_verb_uses_pool(c->request.q.verb) ? RF_RANK_REQUEST : RF_RANK_HOLDER;
	memcpy(&lock, c->request.data, sizeof(lock));
	if (lock.mode == RF_MODE_NONE)
		return RF_RANK_HOLDER;
	if (lock.wait_ms)
		return RF_RANK_WAITER;
	return lock.flags & RF_CTL_LOCK_WAIT ? RF_RANK_RETRY : RF_RANK_REQUEST;
}

bool rf_client_admit(struct rf_control *c, struct client *k)
{
	struct client *last = k;
	uint32_t used = 0;

	k->rank = get_request_rank(c);
	for (struct client *o = c->client; o < c->client + c->end; o++) {
		const bool is_pending =
			rf_verb_uses_pool(o->waiting_verb) && !o->is_disconnected;

		used += o->watch || o->run || is_pending;
		/* The newest request of a rank has the least to lose in the queue. */
		if (is_pending &&
		    (o->rank < last->rank ||
		     (o->rank == last->rank && o->last_request_ns > last->last_request_ns)))
			last = o;
	}
	if (used < c->capacity - SHORT_REQUEST_CLIENTS)
		return true;
	rf_client_send_done(last, RF_EXIT_AGAIN,
			    "ringfenced has too many clients that wait for locks or for the "
			    "quorum disks. Try again later.");
	last->is_disconnected = true;
	return last != k;
}

static bool has_free_entry(const struct rf_control *c, bool root)
{
	uint32_t free_count = c->capacity;

	for (uint32_t i = 0; i < c->end; i++)
		free_count -= c->client[i].fd >= 0;
	return free_count > (root ? 0 : ROOT_RESERVED_CLIENTS);
}

static bool is_client_idle(const struct client *k, uint64_t now_ns)
{
	return k->fd >= 0 && !k->watch && !k->run && !k->waiting_verb && !k->is_deferred &&
	       (k->is_single_use || now_ns - k->last_request_ns >= IDLE_TIMEOUT_NS);
}

/*
 * Disconnect the client that has been idle for the longest time. Return false
 * if no client is idle. Only a root client can displace another root client.
 */
static bool evict_idle_client(struct rf_control *c, bool root)
{
	uint64_t now = rf_boot_ns();
	struct client *found = NULL;

	for (uint32_t i = 0; i < c->end; i++) {
		struct client *k = &c->client[i];

		if (is_client_idle(k, now) && (root || !k->is_root) &&
		    (!found || k->last_request_ns < found->last_request_ns))
			found = k;
	}
	if (!found)
		return false;
	rf_client_send_done(found, RF_EXIT_AGAIN,
			    "ringfenced closed this connection because it was idle for %llu s "
			    "and the connection limit was reached. Reconnect.",
			    (unsigned long long)((now - found->last_request_ns) / 1000000000u));
	rf_client_close(c, found);
	return true;
}

static bool is_peer_root(int fd)
{
	struct ucred credentials = {.uid = (uid_t)-1};
	socklen_t len = sizeof(credentials);

	if (getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &credentials, &len) < 0)
		return false;
	return credentials.uid == 0 || credentials.uid == geteuid();
}

/*
 * Send an error to a new connection and close it. The request is read first, because closing a
 * socket with unread data gives the client ECONNRESET instead of the reply.
 */
static void reject_connection(int fd, const char *why)
{
	struct client k = {.fd = fd};
	char request[sizeof(struct rf_ctl_request)];

	(void)!recv(fd, request, sizeof(request), MSG_DONTWAIT);
	rf_client_send_done(&k, RF_EXIT_AGAIN, "%s", why);
	close(fd);
}

static int accept_connection(const struct rf_control *c)
{
	/* cppcheck-suppress nullPointer ; accept(2) allows a NULL address. */
	return accept4(c->listen, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
}

/*
 * Handle a new connection when the process has reached its open-file limit. A connection that
 * is not accepted would keep the listening socket readable permanently. If no idle client can
 * be closed, the spare descriptor is used to accept and reject the connection. Returns the
 * accepted socket or -1.
 */
static int accept_at_fd_limit(struct rf_control *c)
{
	int fd;

	if (evict_idle_client(c, true))
		return accept_connection(c);
	close(c->spare_fd);
	fd = accept_connection(c);
	if (fd >= 0)
		reject_connection(
			fd, "ringfenced has reached its limit of open files and cannot accept "
			    "this connection. Raise LimitNOFILE in ringfenced.service.");
	c->spare_fd = eventfd(0, EFD_CLOEXEC);
	return -1;
}

void rf_client_accept(struct rf_control *c)
{
	int fd = accept_connection(c);
	struct epoll_event e = {.events = EPOLLIN};
	struct client *k;
	bool root;

	if (fd < 0 && (errno == EMFILE || errno == ENFILE))
		fd = accept_at_fd_limit(c);
	if (fd < 0)
		return;
	root = is_peer_root(fd);
	if (!has_free_entry(c, root) && !evict_idle_client(c, root)) {
		reject_connection(fd, "ringfenced has too many clients on its control socket. "
				      "Try again later.");
		return;
	}
	rf_packet_set_buffer(fd, RF_CLIENT_BUFFER_BYTES);
	k = rf_client_create(c, fd);
	k->is_root = root;
	e.data.u32 = (uint32_t)(k - c->client);
	if (epoll_ctl(c->epoll, EPOLL_CTL_ADD, fd, &e) < 0)
		rf_client_close(c, k);
}
