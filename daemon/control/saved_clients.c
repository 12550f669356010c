/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Saves and restores control clients, so that their connections survive a daemon restart. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/epoll.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <unistd.h>

#include "client.h"
#include "daemon/lib/sys/clock.h"

#define RECENT_STREAM_NS 1000000000ull

struct client *rf_client_create(struct rf_control *c, int fd)
{
	for (uint32_t i = 0; i < c->capacity; i++)
		if (c->client[i].fd < 0) {
			c->client[i] =
				(struct client){.fd = fd, .last_request_ns = rf_boot_ns()};
			c->end = MAX(c->end, i + 1);
			return &c->client[i];
		}
	return NULL;
}

static struct client_slot *find_unused_slot(struct rf_control *c, bool is_session)
{
	struct client_slot *unused = NULL;
	uint32_t sessions = 0;

	for (struct client_slot *s = c->slot; s < c->slot + RF_CONTROL_SLOTS; s++)
		if (!s->client)
			unused = s;
		else if (is_session && s->client->run && c->ops.is_pool)
			sessions += c->ops.is_pool(c->ops.ctx, (uint32_t)s->client->volume);
	return sessions < RF_CONTROL_SESSIONS_MAX ? unused : NULL;
}

bool rf_control_is_full(struct rf_control *c)
{
	return !find_unused_slot(c, true);
}

bool rf_client_take_slot(struct rf_control *c, struct client *k, bool is_session)
{
	struct client_slot *unused = find_unused_slot(c, is_session);

	if (!unused)
		return false;
	*unused = (struct client_slot){.client = k};
	k->slot = unused;
	return true;
}

void rf_client_release_slot(struct rf_control *c, struct client *k)
{
	if (!k->slot)
		return;
	if (c->ops.checkpoint)
		c->ops.checkpoint->client[rf_client_get_slot(c, k)].fd = -1;
	k->slot->client = NULL;
	k->slot = NULL;
}

static void save_client(struct rf_control *c, const struct client *k, bool survives)
{
	struct rf_client_checkpoint *s = &c->ops.checkpoint->client[rf_client_get_slot(c, k)];
	bool begin_unsent =
		k->has_pending_event && k->slot->pending_event.event == RF_CTL_EV_BEGIN;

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
	if (c->ops.checkpoint && k->slot)
		save_client(c, k, k->watch || k->run);
}

/* A restart closes a connection in the middle of its reply, so it waits for a prompt reader. */
static bool has_recent_stream(const struct client *k)
{
	return k->stream && rf_boot_ns() - k->last_request_ns < RECENT_STREAM_NS;
}

bool rf_control_is_idle(const struct rf_control *c)
{
	for (uint32_t i = 0; i < c->end; i++)
		if (c->client[i].fd >= 0 &&
		    (c->client[i].waiting_verb || has_recent_stream(&c->client[i])))
			return false;
	return true;
}

void rf_control_save_all_clients(struct rf_control *c)
{
	for (struct client *k = c->client; k < c->client + c->end; k++) {
		const bool survives =
			k->fd >= 0 &&
			(k->run || (!k->waiting_verb && !k->stream && !k->is_disconnected));

		if (k->slot || (survives && rf_client_take_slot(c, k, false)))
			save_client(c, k, survives);
	}
}

static int restore_client(struct rf_control *c, uint32_t slot, struct rf_client_checkpoint s)
{
	struct client *k = rf_client_create(c, s.fd);
	struct epoll_event e = {.events = EPOLLIN};

	if (!k)
		return -EMFILE;
	*k = (struct client){.fd = s.fd,
			     .slot = &c->slot[slot],
			     .is_root = s.is_root,
			     .watch = s.watch,
			     .run = s.run,
			     .is_guard = s.is_guard,
			     .volume = s.volume,
			     .begun = s.begun,
			     .epoch = s.epoch,
			     .last_request_ns = rf_boot_ns()};
	*k->slot = (struct client_slot){.client = k, .pending_event.epoch = s.epoch};
	if (k->run)
		snprintf(k->slot->pending_event.volume, sizeof(k->slot->pending_event.volume),
			 "%s", c->ops.volume_name(c->ops.ctx, (uint32_t)k->volume));
	if (k->watch || k->run)
		rf_client_save_checkpoint(c, k);
	else
		rf_client_release_slot(c, k);
	e.data.u32 = (uint32_t)(k - c->client);
	return epoll_ctl(c->epoll, EPOLL_CTL_ADD, k->fd, &e) < 0 ? -errno : 0;
}

int rf_clients_restore(struct rf_control *c)
{
	int rc = 0;

	c->sequence = c->ops.checkpoint->sequence;
	for (uint32_t i = 0; i < RF_CONTROL_SLOTS && !rc; i++)
		if (c->ops.checkpoint->client[i].fd >= 0)
			rc = restore_client(c, i, c->ops.checkpoint->client[i]);
	return rc;
}

/* A socket that was never connected reports a hangup, like one whose peer has closed it. */
void rf_control_restore_session(struct rf_control *c, uint32_t slot, uint32_t volume,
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
		restore_client(c, slot, s);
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
