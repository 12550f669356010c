/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Clients that stay connected over a restart of the daemon: they notice nothing. */
#include <errno.h>
#include <stdio.h>
#include <sys/epoll.h>

#include "client.h"
#include "daemon/lib/sys/clock.h"

static void note(struct rf_control *c, const struct client *k, bool stays)
{
	struct rf_control_seat *s = &c->ops.kept->seat[k - c->client];
	bool untold = k->owes && k->owed.event == RF_CTL_EV_BEGIN;

	if (!stays) {
		s->fd = -1;
		return;
	}
	s->volume = k->watch || k->run ? k->volume : -1;
	s->root = k->root;
	s->watch = k->watch;
	s->run = k->run;
	s->epoch = untold ? 0 : k->epoch;
	s->begun = k->begun && !untold;
	__atomic_store_n(&s->fd, k->fd, __ATOMIC_RELEASE); /* last: the daemon may die here */
}

void rf_client_note(struct rf_control *c, const struct client *k)
{
	if (c->ops.kept)
		note(c, k, k->watch || k->run);
}

bool rf_control_idle(const struct rf_control *c)
{
	for (uint32_t i = 0; i < RF_CONTROL_CLIENTS_MAX; i++)
		if (c->client[i].fd >= 0 && c->client[i].waiting)
			return false;
	return true;
}

void rf_control_keep_all(struct rf_control *c)
{
	for (const struct client *k = c->client; k < c->client + RF_CONTROL_CLIENTS_MAX; k++)
		note(c, k, !k->waiting && !k->gone);
}

int rf_clients_adopt(struct rf_control *c)
{
	c->sequence = c->ops.kept->sequence;
	for (uint32_t i = 0; i < RF_CONTROL_CLIENTS_MAX; i++) {
		const struct rf_control_seat *s = &c->ops.kept->seat[i];
		struct epoll_event e = {.events = EPOLLIN, .data.u32 = i};
		struct client *k = &c->client[i];

		if (s->fd < 0)
			continue;
		*k = (struct client){.fd = s->fd,
				     .root = s->root,
				     .watch = s->watch,
				     .run = s->run,
				     .volume = s->volume,
				     .begun = s->begun,
				     .epoch = s->epoch,
				     .heard_ns = rf_boot_ns(),
				     .owed.epoch = s->epoch};
		if (k->run)
			snprintf(k->owed.volume, sizeof(k->owed.volume), "%s",
				 c->ops.name(c->ops.world, (uint32_t)k->volume));
		rf_client_note(c, k);
		if (epoll_ctl(c->epoll, EPOLL_CTL_ADD, k->fd, &e) < 0)
			return -errno;
	}
	return 0;
}
