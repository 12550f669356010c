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

#define SEND_BYTES (4 << 20)  /* a whole STATUS fits */
#define ROOT_ONLY 8u          /* seats that only root may take */
#define IDLE_NS 3000000000ull /* a tool asks at once, or after a second with a slow daemon */

void rf_client_leave(struct rf_control *c, struct client *k)
{
	if (k->begun)
		rf_control_wake(c); /* closing counts as QUIET */
	/* closing does it only when no other process has the file: epoll(7) */
	epoll_ctl(c->epoll, EPOLL_CTL_DEL, k->fd, NULL);
	close(k->fd);
	memset(k, 0, sizeof(*k));
	k->fd = -1;
	rf_client_note(c, k);
}

bool rf_client_may_stay(const struct rf_control *c)
{
	uint32_t stay = 0;

	for (uint32_t i = 0; i < RF_CONTROL_CLIENTS_MAX; i++)
		stay += c->client[i].fd >= 0 && (c->client[i].watch || c->client[i].run);
	return stay < RF_CONTROL_STAY_MAX;
}

/* ---- a free one ---- */

static struct client *free_seat(struct rf_control *c, bool root)
{
	struct client *found = NULL;
	uint32_t free = 0;

	for (uint32_t i = 0; i < RF_CONTROL_CLIENTS_MAX; i++) {
		if (c->client[i].fd >= 0)
			continue;
		found = &c->client[i];
		free++;
	}
	return root || free > ROOT_ONLY ? found : NULL;
}

static bool idle(const struct client *k, uint64_t now_ns)
{
	return k->fd >= 0 && !k->watch && !k->run && !k->waiting && !k->held &&
	       now_ns - k->heard_ns >= IDLE_NS;
}

/* The seat of who has asked nothing for the longest time; root's only for root. */
static struct client *forgotten_seat(struct rf_control *c, bool root)
{
	uint64_t now = rf_boot_ns();
	struct client *found = NULL;

	for (uint32_t i = 0; i < RF_CONTROL_CLIENTS_MAX; i++) {
		struct client *k = &c->client[i];

		if (idle(k, now) && (root || !k->root) &&
		    (!found || k->heard_ns < found->heard_ns))
			found = k;
	}
	if (!found)
		return NULL;
	rf_client_done(found, RF_EXIT_AGAIN,
		       "this connection asked nothing for %llu s, and its place was needed",
		       (unsigned long long)((now - found->heard_ns) / 1000000000u));
	rf_client_leave(c, found);
	return found;
}

/* ---- newcomers ---- */

static bool is_root(int fd)
{
	struct ucred who = {.uid = (uid_t)-1};
	socklen_t len = sizeof(who);

	if (getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &who, &len) < 0)
		return false;
	return who.uid == 0 || who.uid == geteuid();
}

static void set_room(int fd)
{
	int bytes = SEND_BYTES;

	if (setsockopt(fd, SOL_SOCKET, SO_SNDBUFFORCE, &bytes, sizeof(bytes)) < 0)
		setsockopt(fd, SOL_SOCKET, SO_SNDBUF, &bytes, sizeof(bytes));
}

/* A request that is left unread would make the answer an error (ECONNRESET). */
static void turn_away(int fd, const char *why)
{
	struct client k = {.fd = fd};
	char request[sizeof(struct rf_ctl_request)];

	(void)!recv(fd, request, sizeof(request), MSG_DONTWAIT);
	rf_client_done(&k, RF_EXIT_AGAIN, "%s", why);
	close(fd);
}

static int take_one(const struct rf_control *c)
{
	/* cppcheck-suppress nullPointer ; nobody asks for the address, accept(2) */
	return accept4(c->listen, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
}

/* No more files may be open: whoever waits would keep the listening end readable for ever.
 * The spare one makes room to tell him. */
static int accept_without_room(struct rf_control *c)
{
	int fd;

	if (forgotten_seat(c, true))
		return take_one(c);
	close(c->spare);
	fd = take_one(c);
	if (fd >= 0)
		turn_away(fd, "ringfenced may not open more files: raise its LimitNOFILE");
	c->spare = eventfd(0, EFD_CLOEXEC);
	return -1;
}

void rf_client_seat(struct rf_control *c)
{
	int fd = take_one(c);
	struct epoll_event e = {.events = EPOLLIN};
	struct client *k;
	bool root;

	if (fd < 0 && (errno == EMFILE || errno == ENFILE))
		fd = accept_without_room(c);
	if (fd < 0)
		return;
	root = is_root(fd);
	k = free_seat(c, root);
	if (!k)
		k = forgotten_seat(c, root);
	if (!k) {
		turn_away(fd, "too many clients: try again");
		return;
	}
	set_room(fd);
	memset(k, 0, sizeof(*k));
	k->fd = fd;
	k->root = root;
	k->heard_ns = rf_boot_ns();
	e.data.u32 = (uint32_t)(k - c->client);
	if (epoll_ctl(c->epoll, EPOLL_CTL_ADD, fd, &e) < 0)
		rf_client_leave(c, k);
}
