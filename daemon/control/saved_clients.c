/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Saves and restores control clients, so that their connections survive a daemon restart. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "client.h"
#include "daemon/lib/sys/clock.h"

#define RECENT_STREAM_NS 1000000000ull

static void save_client(struct rf_control *c, const struct client *k, bool survives)
{
	struct rf_client_checkpoint *s = &c->ops.checkpoint->client[k - c->client];
	bool begin_unsent = k->has_pending_event && k->pending_event.event == RF_CTL_EV_BEGIN;

	if (!survives) {
		s->fd = -1;
		return;
	}
	s->volume = k->watch || k->run ? k->volume : -1;
	s->is_root = k->is_root;
	s->watch = k->watch;
	s->run = k->run;
	s->is_guard = k->is_guard;
	s->epoch = begin_unsent ? 0 : k->epoch;
	s->begun = k->begun && !begin_unsent;
	/*
	 * Store the client's descriptor last, because a restarted daemon restores every
	 * checkpoint entry that has a descriptor. A crash then cannot make it restore a
	 * half-written entry.
	 */
	__atomic_store_n(&s->fd, k->fd, __ATOMIC_RELEASE);
}

void rf_client_save_checkpoint(struct rf_control *c, const struct client *k)
{
	if (c->ops.checkpoint)
		save_client(c, k, k->watch || k->run);
}

/* A restart closes a connection in the middle of its reply, so it waits for a prompt reader. */
static bool has_recent_stream(const struct client *k)
{
	return k->stream && rf_boot_ns() - k->last_request_ns < RECENT_STREAM_NS;
}

bool rf_control_is_idle(const struct rf_control *c)
{
	for (uint32_t i = 0; i < RF_CONTROL_CLIENTS_MAX; i++)
		if (c->client[i].fd >= 0 &&
		    (c->client[i].waiting_verb || has_recent_stream(&c->client[i])))
			return false;
	return true;
}

void rf_control_save_all_clients(struct rf_control *c)
{
	for (const struct client *k = c->client; k < c->client + RF_CONTROL_CLIENTS_MAX; k++)
		save_client(c, k,
			    k->run || (!k->waiting_verb && !k->stream && !k->is_disconnected));
}

static int restore_client(struct rf_control *c, uint32_t i, struct rf_client_checkpoint s)
{
	struct epoll_event e = {.events = EPOLLIN, .data.u32 = i};
	struct client *k = &c->client[i];

	*k = (struct client){.fd = s.fd,
			     .is_root = s.is_root,
			     .watch = s.watch,
			     .run = s.run,
			     .is_guard = s.is_guard,
			     .volume = s.volume,
			     .begun = s.begun,
			     .epoch = s.epoch,
			     .last_request_ns = rf_boot_ns(),
			     .pending_event.epoch = s.epoch};
	if (k->run)
		snprintf(k->pending_event.volume, sizeof(k->pending_event.volume), "%s",
			 c->ops.volume_name(c->ops.ctx, (uint32_t)k->volume));
	rf_client_save_checkpoint(c, k);
	return epoll_ctl(c->epoll, EPOLL_CTL_ADD, k->fd, &e) < 0 ? -errno : 0;
}

int rf_clients_restore(struct rf_control *c)
{
	int rc = 0;

	c->sequence = c->ops.checkpoint->sequence;
	for (uint32_t i = 0; i < RF_CONTROL_CLIENTS_MAX && !rc; i++)
		if (c->ops.checkpoint->client[i].fd >= 0)
			rc = restore_client(c, i, c->ops.checkpoint->client[i]);
	return rc;
}

/* A socket that was never connected reports a hangup, like one whose peer has closed it. */
void rf_control_restore_session(struct rf_control *c, uint32_t client, uint32_t volume,
				uint64_t epoch)
{
	const struct rf_client_checkpoint s = {
		.fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0),
		.volume = (int32_t)volume,
		.is_root = true,
		.run = true,
		.begun = true,
		.epoch = epoch};

	if (s.fd >= 0)
		restore_client(c, client, s);
}

/* dup3() keeps the number under which the checkpoint lists the session's descriptor. */
bool rf_client_move_connection(struct rf_control *c, struct client *from, struct client *to)
{
	struct epoll_event e = {.events = EPOLLIN, .data.u32 = (uint32_t)(to - c->client)};

	epoll_ctl(c->epoll, EPOLL_CTL_DEL, to->fd, NULL);
	to->is_disconnected = dup3(from->fd, to->fd, O_CLOEXEC) < 0 ||
			      epoll_ctl(c->epoll, EPOLL_CTL_ADD, to->fd, &e) < 0;
	from->is_disconnected = true;
	return !to->is_disconnected;
}
