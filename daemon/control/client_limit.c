/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Who gets a seat at the control socket. Programs forget connections, and others keep theirs
 * for days (WATCH, RUN): neither may shut out who has a question. Whoever is turned away is
 * told why.
 */
#include <errno.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <unistd.h>

#include "client.h"
#include "daemon/lib/sys/clock.h"

#define SEND_BUFFER_BYTES (4 << 20) /* a whole STATUS fits */
#define ROOT_RESERVED_SLOTS 8u      /* seats that only root may take */
#define IDLE_TIMEOUT_NS \
	3000000000ull /* a tool asks at once, or after a second with a slow daemon */

void rf_client_close(struct rf_control *c, struct client *k)
{
	if (k->begun)
		rf_control_wake(c); /* closing counts as QUIET */
	/* closing does it only when no other process has the file: epoll(7) */
	epoll_ctl(c->epoll, EPOLL_CTL_DEL, k->fd, NULL);
	close(k->fd);
	memset(k, 0, sizeof(*k));
	k->fd = -1;
	rf_client_save_checkpoint(c, k);
}

bool rf_client_can_subscribe(const struct rf_control *c)
{
	uint32_t subscribers = 0;

	for (uint32_t i = 0; i < RF_CONTROL_CLIENTS_MAX; i++)
		subscribers += c->client[i].fd >= 0 && (c->client[i].watch || c->client[i].run);
	return subscribers < RF_CONTROL_SUBSCRIBERS_MAX;
}

/* ---- a free one ---- */

static struct client *find_free_client(struct rf_control *c, bool root)
{
	struct client *found = NULL;
	uint32_t free_count = 0;

	for (uint32_t i = 0; i < RF_CONTROL_CLIENTS_MAX; i++) {
		if (c->client[i].fd >= 0)
			continue;
		found = &c->client[i];
		free_count++;
	}
	return root || free_count > ROOT_RESERVED_SLOTS ? found : NULL;
}

static bool is_client_idle(const struct client *k, uint64_t now_ns)
{
	return k->fd >= 0 && !k->watch && !k->run && !k->waiting_verb && !k->is_deferred &&
	       now_ns - k->last_request_ns >= IDLE_TIMEOUT_NS;
}

/* The seat of who has asked nothing for the longest time; root's only for root. */
static struct client *evict_idle_client(struct rf_control *c, bool root)
{
	uint64_t now = rf_boot_ns();
	struct client *found = NULL;

	for (uint32_t i = 0; i < RF_CONTROL_CLIENTS_MAX; i++) {
		struct client *k = &c->client[i];

		if (is_client_idle(k, now) && (root || !k->is_root) &&
		    (!found || k->last_request_ns < found->last_request_ns))
			found = k;
	}
	if (!found)
		return NULL;
	rf_client_send_done(
		found, RF_EXIT_AGAIN,
		"this connection asked nothing for %llu s, and its place was needed",
		(unsigned long long)((now - found->last_request_ns) / 1000000000u));
	rf_client_close(c, found);
	return found;
}

/* ---- newcomers ---- */

static bool is_peer_root(int fd)
{
	struct ucred credentials = {.uid = (uid_t)-1};
	socklen_t len = sizeof(credentials);

	if (getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &credentials, &len) < 0)
		return false;
	return credentials.uid == 0 || credentials.uid == geteuid();
}

static void set_send_buffer(int fd)
{
	int bytes = SEND_BUFFER_BYTES;

	if (setsockopt(fd, SOL_SOCKET, SO_SNDBUFFORCE, &bytes, sizeof(bytes)) < 0)
		setsockopt(fd, SOL_SOCKET, SO_SNDBUF, &bytes, sizeof(bytes));
}

/* A request that is left unread would make the answer an error (ECONNRESET). */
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
	/* cppcheck-suppress nullPointer ; nobody asks for the address, accept(2) */
	return accept4(c->listen, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
}

/* No more files may be open: whoever waits would keep the listening end readable for ever.
 * The spare one makes room to tell him. */
static int accept_at_fd_limit(struct rf_control *c)
{
	int fd;

	if (evict_idle_client(c, true))
		return accept_connection(c);
	close(c->spare_fd);
	fd = accept_connection(c);
	if (fd >= 0)
		reject_connection(fd,
				  "ringfenced may not open more files: raise its LimitNOFILE");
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
	k = find_free_client(c, root);
	if (!k)
		k = evict_idle_client(c, root);
	if (!k) {
		reject_connection(fd, "too many clients: try again");
		return;
	}
	set_send_buffer(fd);
	memset(k, 0, sizeof(*k));
	k->fd = fd;
	k->is_root = root;
	k->last_request_ns = rf_boot_ns();
	e.data.u32 = (uint32_t)(k - c->client);
	if (epoll_ctl(c->epoll, EPOLL_CTL_ADD, fd, &e) < 0)
		rf_client_close(c, k);
}
