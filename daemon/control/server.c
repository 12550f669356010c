/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The server for the control socket. It never blocks on a client. If a client's socket buffer
 * is full, the result depends on the packet:
 * - An ordinary event is dropped and counted.
 * - An event that starts or stops the command of `ringfence run` is retried later.
 * - A streamed reply continues when the client has read its earlier rows (stream.c).
 * - If another reply cannot be sent, the client is disconnected.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <sys/timerfd.h>
#include <time.h>
#include <unistd.h>

#include "daemon/lib/sys/clock.h"
#include "daemon/lib/sys/helper.h"
#include "client.h"
#include "ringfence/error.h"

#define TURNS_MAX 32
/*
 * Read at most this many packets from a client at a time, so that one busy client cannot
 * monopolize the event loop.
 */
#define PACKETS_PER_TURN 8
/* A dispatch produces at most this many steps of streamed replies. Other requests go first. */
#define STEPS_PER_DISPATCH 4
#define TAG_LISTEN RF_CONTROL_CLIENTS_MAX
#define TAG_TIMER (TAG_LISTEN + 1)
#define TAG_WAKE (TAG_LISTEN + 2)

static const char *timeout_message(const struct client *k)
{
	uint32_t verb = k->waiting_verb;

	if (k->released_epoch)
		return "This node released the volume, but timed out waiting for a new leader. "
		       "Run `ringfence status` to see why.";
	if (rf_verb_modifies_state(verb))
		return "Timed out waiting for the commit. The change may still be committed "
		       "later. Read the state or the work list before you retry.";
	if (rf_verb_uses_state(verb))
		return "Timed out reading the state from the quorum disks. Check the disks and "
		       "their paths.";
	if (verb == RF_CTL_EVICT)
		return "Timed out waiting for the eviction. The host may still write to the "
		       "pool. Check the fence with `ringfence status`.";
	if (rf_verb_uses_pool(verb))
		return "Timed out waiting for the quorum disks or for an eviction. Run "
		       "`ringfence status` to see why.";
	if (verb == RF_CTL_RELOAD)
		return "Timed out reading the configuration or fencing an added device. Check "
		       "whether its file system hangs, or the log shows a wait for the array. "
		       "ringfenced continues the reload, and logs the result.";
	return "Timed out waiting for this node to release the volume. The release continues "
	       "in the background. Check it with `ringfence status`.";
}

static void expire_waiting_clients(struct rf_control *c)
{
	uint64_t now = rf_boot_ns(), ticks;

	(void)!read(c->timer, &ticks, sizeof(ticks));
	for (uint32_t i = 0; i < c->end; i++) {
		struct client *k = &c->client[i];

		if (k->fd < 0 || !k->waiting_verb || !k->wait_deadline_ns ||
		    k->wait_deadline_ns > now)
			continue;
		rf_client_send_done(k, RF_EXIT_TIMED_OUT, "%s", timeout_message(k));
		rf_client_leave_pool(c, k);
		k->waiting_verb = 0;
	}
	rf_control_arm_timer(c);
}

static void read_client_requests(struct rf_control *c, struct client *k)
{
	for (int i = 0; i < PACKETS_PER_TURN && !k->is_disconnected && !k->stream &&
			!rf_client_must_defer(c, k);
	     i++) {
		struct rf_ctl_request *q = &c->request.q;
		const char *problem;
		ssize_t n;

		memset(q, 0, sizeof(*q));
		/* close() can block on a file of FUSE, so only root may pass a descriptor. */
		c->request_fd = -1;
		n = rf_packet_try_receive(k->fd, &c->request, sizeof(c->request),
					  &c->request_fd, k->is_root);
		if (n < 0 && (errno == EAGAIN || errno == EINTR))
			return;
		if (n <= 0) {
			k->is_disconnected = true;
			return;
		}
		k->last_request_ns = rf_boot_ns();
		problem = rf_request_validate(q, n);
		if (!problem) {
			rf_request_serve(c, k, q, (size_t)n - sizeof(*q));
		} else {
			rf_client_send_done(k, RF_EXIT_BAD_VALUE, "%s", problem);
			k->is_disconnected = true;
		}
		if (c->request_fd >= 0)
			close(rf_control_take_fd(c));
	}
}

int rf_control_fd(const struct rf_control *c)
{
	return c->epoll;
}

static void handle_client_events(struct rf_control *c, struct client *k, uint32_t events)
{
	if (k->fd < 0)
		return; /* Ignore epoll events for a connection that has just been closed. */
	if (k->stream) {
		k->is_disconnected |= (events & (EPOLLHUP | EPOLLERR)) != 0;
		k->is_writable = true;
		rf_client_update_events(c, k);
		return;
	}
	if (events & EPOLLOUT)
		rf_client_flush_pending(c, k);
	if (k->is_deferred)
		k->is_disconnected |= (events & (EPOLLHUP | EPOLLERR)) != 0;
	else if (events & (EPOLLIN | EPOLLHUP | EPOLLERR))
		read_client_requests(c, k);
}

static void close_disconnected_clients(struct rf_control *c)
{
	for (uint32_t i = 0; i < c->end; i++) {
		struct client *k = &c->client[i];

		if (k->fd < 0 || !k->is_disconnected)
			continue;
		if (!k->run || !c->ops.may_close_session ||
		    c->ops.may_close_session(c->ops.ctx, rf_client_get_slot(c, k),
					     (uint32_t)k->volume))
			rf_client_close(c, k);
		else /* The end of file would make the event loop spin. */
			epoll_ctl(c->epoll, EPOLL_CTL_DEL, k->fd, NULL);
	}
}

/* Handle one batch of epoll events. Returns false if there were none. */
static bool poll_control_once(struct rf_control *c)
{
	struct epoll_event e[16];
	uint64_t count;
	int n = epoll_wait(c->epoll, e, 16, 0);

	for (int i = 0; i < n; i++) {
		if (e[i].data.u32 < RF_CONTROL_CLIENTS_MAX)
			handle_client_events(c, &c->client[e[i].data.u32], e[i].events);
		else if (e[i].data.u32 == TAG_TIMER)
			expire_waiting_clients(c);
		else if (e[i].data.u32 == TAG_WAKE)
			(void)!read(c->wake_fd, &count, sizeof(count));
	}
	/*
	 * Close clients before accepting new ones, so that their entries can be reused at once.
	 */
	close_disconnected_clients(c);
	for (int i = 0; i < n; i++)
		if (e[i].data.u32 == TAG_LISTEN)
			rf_client_accept(c);
	return n > 0;
}

/*
 * The event loop may be edge-triggered, so this function must handle all pending input. If it
 * reaches its iteration limit first, it wakes itself to continue later.
 */
void rf_control_dispatch(struct rf_control *c)
{
	int turns = TURNS_MAX, steps = STEPS_PER_DISPATCH;

	do {
		while (turns && poll_control_once(c))
			turns--;
	} while (rf_control_continue_stream(c) && --steps);
	rf_control_report_quiet(c);
	if (!turns || !steps)
		rf_control_wake(c);
}

static int add_to_epoll(struct rf_control *c, int fd, uint32_t tag)
{
	struct epoll_event e = {.events = EPOLLIN, .data.u32 = tag};

	return fd < 0 || epoll_ctl(c->epoll, EPOLL_CTL_ADD, fd, &e) < 0 ? -errno : 0;
}

int rf_control_open(struct rf_control **control, const char *path, gid_t gid,
		    const struct rf_control_ops *ops, char *err, size_t bytes)
{
	struct rf_control *c = calloc(1, sizeof(*c));
	int r;

	*control = NULL;
	*err = 0;
	if (!c)
		return -ENOMEM;
	c->ops = *ops;
	for (uint32_t i = 0; i < RF_CONTROL_CLIENTS_MAX; i++)
		c->client[i].fd = -1;
	c->capacity = rf_clients_get_capacity();
	c->listen = c->request_fd = -1;
	c->spare_fd = eventfd(0, EFD_CLOEXEC);
	c->epoll = epoll_create1(EPOLL_CLOEXEC);
	c->timer = timerfd_create(CLOCK_BOOTTIME, TFD_CLOEXEC | TFD_NONBLOCK);
	c->wake_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	c->listen = ops->checkpoint && ops->checkpoint->listen >= 0
			    ? ops->checkpoint->listen
			    : rf_control_listen(path, gid, err, bytes);
	r = c->listen < 0 ? c->listen : 0;
	if (!r)
		snprintf(c->path, sizeof(c->path), "%s", path);
	if (!r && (add_to_epoll(c, c->timer, TAG_TIMER) < 0 ||
		   add_to_epoll(c, c->wake_fd, TAG_WAKE) < 0 ||
		   add_to_epoll(c, c->listen, TAG_LISTEN) < 0))
		r = -errno;
	if (!r && ops->checkpoint) {
		ops->checkpoint->listen = c->listen;
		r = rf_clients_restore(c);
	}
	if (r < 0) {
		if (!*err)
			snprintf(err, bytes, "control socket %s: %s", path, rf_error_text(-r));
		rf_control_close(c);
		c = NULL;
	}
	*control = c;
	return r;
}

void rf_control_close(struct rf_control *c)
{
	if (!c)
		return;
	/* Remove the socket first, so that a client cannot reconnect to the closing server. */
	if (c->path[0])
		unlink(c->path);
	for (uint32_t i = 0; i < c->end; i++)
		if (c->client[i].fd >= 0)
			close(c->client[i].fd);
	if (c->listen >= 0)
		close(c->listen);
	if (c->spare_fd >= 0)
		close(c->spare_fd);
	if (c->wake_fd >= 0)
		close(c->wake_fd);
	if (c->timer >= 0)
		close(c->timer);
	if (c->epoll >= 0)
		close(c->epoll);
	free(c);
}
