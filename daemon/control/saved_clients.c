/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Saves and restores control clients, so that their connections survive a daemon restart. */
#include <errno.h>
#include <stdio.h>
#include <sys/epoll.h>

#include "client.h"
#include "daemon/lib/sys/clock.h"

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

bool rf_control_is_idle(const struct rf_control *c)
{
	for (uint32_t i = 0; i < RF_CONTROL_CLIENTS_MAX; i++)
		if (c->client[i].fd >= 0 && c->client[i].waiting_verb)
			return false;
	return true;
}

void rf_control_save_all_clients(struct rf_control *c)
{
	for (const struct client *k = c->client; k < c->client + RF_CONTROL_CLIENTS_MAX; k++)
		save_client(c, k, k->run || (!k->waiting_verb && !k->is_disconnected));
}

int rf_clients_restore(struct rf_control *c)
{
	c->sequence = c->ops.checkpoint->sequence;
	for (uint32_t i = 0; i < RF_CONTROL_CLIENTS_MAX; i++) {
		const struct rf_client_checkpoint *s = &c->ops.checkpoint->client[i];
		struct epoll_event e = {.events = EPOLLIN, .data.u32 = i};
		struct client *k = &c->client[i];

		if (s->fd < 0)
			continue;
		*k = (struct client){.fd = s->fd,
				     .is_root = s->is_root,
				     .watch = s->watch,
				     .run = s->run,
				     .volume = s->volume,
				     .begun = s->begun,
				     .epoch = s->epoch,
				     .last_request_ns = rf_boot_ns(),
				     .pending_event.epoch = s->epoch};
		if (k->run)
			snprintf(k->pending_event.volume, sizeof(k->pending_event.volume), "%s",
				 c->ops.volume_name(c->ops.ctx, (uint32_t)k->volume));
		rf_client_save_checkpoint(c, k);
		if (epoll_ctl(c->epoll, EPOLL_CTL_ADD, k->fd, &e) < 0)
			return -errno;
	}
	return 0;
}
