/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Sends packets to one client of the control socket and manages its request timeout. */
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include "client.h"
#include "daemon/lib/sys/clock.h"

void rf_control_wake(struct rf_control *c)
{
	uint64_t one = 1;

	(void)!write(c->wake_fd, &one, sizeof(one));
}

int rf_client_send(struct client *k, const void *packet, size_t bytes)
{
	ssize_t n = send(k->fd, packet, bytes, MSG_NOSIGNAL | MSG_DONTWAIT);

	if (n == (ssize_t)bytes)
		return 0;
	if (n < 0 && (errno == EAGAIN || errno == ENOBUFS || errno == ENOMEM))
		return -EAGAIN;
	k->is_disconnected = true;
	return -EPIPE;
}

void rf_client_send_done(struct client *k, uint32_t code, const char *format, ...)
{
	struct rf_ctl_done d = {.h = {RF_CTL_MAGIC, RF_CTL_VERSION, RF_CTL_DONE},
				.code = code,
				.rows = k->rows};
	va_list ap;

	va_start(ap, format);
	vsnprintf(d.text, sizeof(d.text), format, ap);
	va_end(ap);
	k->rows = 0;
	/* Disconnect a client that sends requests but does not read the replies. */
	if (rf_client_send(k, &d, sizeof(d)) < 0)
		k->is_disconnected = true;
}

bool rf_client_send_row(void *client, void *row, size_t bytes)
{
	struct client *k = client;
	struct rf_ctl_head *h = row;

	h->magic = RF_CTL_MAGIC;
	h->version = RF_CTL_VERSION;
	if (k->is_disconnected || rf_client_send(k, row, bytes) < 0) {
		k->is_disconnected = true;
		return false;
	}
	k->rows++;
	return true;
}

void rf_client_update_events(struct rf_control *c, struct client *k)
{
	struct epoll_event e = {.events = k->is_writable         ? 0
					  : k->stream            ? EPOLLOUT
					  : k->has_pending_event ? EPOLLIN | EPOLLOUT
					  : k->is_deferred       ? 0
								 : EPOLLIN,
				.data.u32 = (uint32_t)(k - c->client)};

	epoll_ctl(c->epoll, EPOLL_CTL_MOD, k->fd, &e);
}

void rf_client_flush_pending(struct rf_control *c, struct client *k)
{
	int r = k->has_pending_event ? rf_client_send(k, &k->slot->pending_event,
						      sizeof(k->slot->pending_event))
				     : 0;

	k->has_pending_event = r == -EAGAIN;
	rf_client_save_checkpoint(c, k);
	rf_client_update_events(c, k);
}

void rf_control_arm_timer(struct rf_control *c)
{
	struct itimerspec t = {0};
	uint64_t first = 0;

	for (uint32_t i = 0; i < c->end; i++) {
		const struct client *k = &c->client[i];

		if (k->fd >= 0 && k->waiting_verb && k->wait_deadline_ns &&
		    (!first || k->wait_deadline_ns < first))
			first = k->wait_deadline_ns;
	}
	t.it_value.tv_sec = (time_t)(first / 1000000000u);
	t.it_value.tv_nsec = (long)(first % 1000000000u);
	timerfd_settime(c->timer, TFD_TIMER_ABSTIME, &t, NULL);
}

void rf_client_start_wait(struct rf_control *c, struct client *k,
			  const struct rf_ctl_request *q, int volume)
{
	k->waiting_verb = q->verb;
	k->wait_volume = (uint32_t)volume;
	k->released_epoch = 0;
	k->wait_deadline_ns = q->timeout_ms ? rf_boot_ns() + q->timeout_ms * 1000000ull : 0;
	rf_control_arm_timer(c);
}

bool rf_verb_modifies_state(uint32_t verb)
{
	return verb == RF_CTL_STATE_PUT || verb == RF_CTL_WORK_BEGIN || verb == RF_CTL_WORK_END;
}

bool rf_verb_uses_state(uint32_t verb)
{
	return rf_verb_modifies_state(verb) || verb == RF_CTL_STATE_GET ||
	       verb == RF_CTL_WORK_LIST;
}

/* Returns why a pool does not support a request, or NULL if it does. */
static const char *find_pool_refusal(uint32_t verb)
{
	if (verb == RF_CTL_RUN)
		return "has no leader. Use `ringfence lock` to run a command on one host at a "
		       "time";
	if (verb == RF_CTL_HANDOVER || verb == RF_CTL_CHECK_HANDOVER || verb == RF_CTL_MOVE)
		return "has no leader to hand over. Release a lock to let another host acquire "
		       "it";
	return rf_verb_uses_state(verb) ? "stores no state or work items. Use a volume for them"
					: NULL;
}

int rf_client_find_volume(struct rf_control *c, struct client *k,
			  const struct rf_ctl_request *q)
{
	int v = c->ops.find_volume(c->ops.ctx, q->volume);

	if (v >= 0 && find_pool_refusal(q->verb) && c->ops.is_pool &&
	    c->ops.is_pool(c->ops.ctx, (uint32_t)v)) {
		rf_client_send_done(k, RF_EXIT_BAD_VALUE, "%s is a pool, which %s.", q->volume,
				    find_pool_refusal(q->verb));
		return -1;
	}
	if (v >= 0 && (uint32_t)v < RF_CONTROL_VOLUMES_MAX)
		return v;
	rf_client_send_done(k, RF_EXIT_NO_SUCH,
			    "Volume \"%s\" is not configured on this host. Run `ringfence "
			    "status` to list the volumes.",
			    q->volume);
	return -1;
}
