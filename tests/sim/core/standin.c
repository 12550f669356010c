/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What outlives a daemon on a living host (daemon/restart): it tells the others, gives the life
 * to the next daemon, or shuts the gates and frees the slot. What it may do when is the
 * product's own code, core/checkpoint.c.
 */
#include <stdlib.h>

#include "oracle.h"
#include "sim.h"

void standin_keep(void *host)
{
	struct host *h = host;

	if (h->kill_at && ++h->calls >= h->kill_at)
		return; /* one more place to die at */
	if (!h->standin.life)
		h->standin.life = calloc(1, rf_life_bytes(h->world->super.volumes));
	if (!h->standin.life)
		abort();
	rf_core_life(rf_node_core(h->node), h->standin.life);
}

static void look_again(struct world *w, struct host *h)
{
	after(w, w->now + STANDIN_LOOK_NS, EV_STANDIN, h->index, 0, h->life, 0);
}

bool standin_begin(struct world *w, struct host *h)
{
	struct standin *s = &h->standin;
	uint64_t lease = w->super.timing.lease_ms * RF_MS_NS, deadline;

	if (!s->life || !s->life->resumable || h->halted || !host_current(w, h))
		return false;
	s->completed = disk_outlive(w, h, lease);
	if (s->completed == NEVER)
		return false;
	deadline = host_when(w, h, rf_life_deadline_ns(s->life, w->super.volumes));
	s->until = deadline < w->now + lease ? deadline : w->now + lease;
	s->stage = STANDIN_TELLS;
	net_will(w, h, RF_WILL_RESTARTS);
	look_again(w, h);
	return true;
}

/* Disks on which the slot may be written now. */
static uint8_t writable(struct world *w, struct host *h)
{
	uint8_t disks = 0;

	for (uint32_t d = 0; d < w->super.disk_count; d++)
		if (h->path[d].lost_until <= w->now && w->disk[d].path.lost_until <= w->now &&
		    rf_life_slot_writable(h->standin.life, &w->super, h->id, d,
					  disk_cell(w, d, rf_geo_slot(&w->super, h->id))))
			disks |= 1u << d;
	return disks;
}

static void write_slot(struct world *w, struct host *h, uint8_t disks)
{
	for (uint32_t d = 0; d < w->super.disk_count; d++)
		if (disks >> d & 1)
			disk_write_now(w, h, d, rf_geo_slot(&w->super, h->id),
				       h->standin.life->slot);
	h->standin.life->slot_in_flight &= ~disks;
}

static void tell(struct world *w, struct host *h)
{
	struct standin *s = &h->standin;
	uint8_t disks = writable(w, h);

	trace(w, "stand-in of n%u says restarting on disks %x", h->id, disks);
	rf_life_slot_restarting(s->life, &w->super, h->id,
				(uint32_t)((s->until - w->now) / RF_MS_NS),
				UNIX_START_NS + w->now);
	write_slot(w, h, disks);
	s->stage = STANDIN_WAITS;
}

static void give_up(struct world *w, struct host *h)
{
	trace(w, "stand-in of n%u gives up", h->id);
	net_will(w, h, RF_WILL_DIED);
	for (uint32_t v = 0; v < w->super.volumes; v++) {
		struct rf_effect e = {
			.fence = {.volume = v, .epoch = h->standin.life->volume[v].epoch}};

		if (h->standin.life->volume[v].open)
			fence_submit(w, h, RF_FENCE_REVOKE, &e);
	}
	h->standin.stage = STANDIN_CLOSES;
	h->standin.until = w->now + 2 * w->super.timing.grace_ms * RF_MS_NS;
}

void standin_revoked(struct host *h, uint32_t volume, uint64_t epoch)
{
	if (h->standin.stage != STANDIN_CLOSES ||
	    h->standin.life->volume[volume].epoch != epoch)
		return;
	h->standin.life->volume[volume].open = false;
	h->gate[volume].opener = false; /* by its hooks */
}

static void free_slot(struct world *w, struct host *h)
{
	struct standin *s = &h->standin;
	uint8_t disks;

	if (w->now >= s->completed + w->super.timing.grace_ms * RF_MS_NS)
		s->life->slot_in_flight = s->life->rest_in_flight = 0;
	disks = writable(w, h);
	if (rf_life_slot_free(s->life, &w->super, h->id, h->life % 2, UNIX_START_NS + w->now)) {
		trace(w, "stand-in of n%u says free on disks %x", h->id, disks);
		write_slot(w, h, disks);
		h->crashed = disks != (1u << w->super.disk_count) - 1;
		standin_end(h);
	} else if (w->now >= s->until) {
		standin_end(h);
	}
}

void standin_event(struct world *w, const struct happening *e)
{
	struct host *h = &w->host[e->host];
	struct standin *s = &h->standin;

	if (!s->stage || h->life != e->b)
		return;
	if (!host_current(w, h))
		standin_end(h);
	else if (s->stage == STANDIN_CLOSES)
		free_slot(w, h);
	else if (w->now >= s->until)
		give_up(w, h);
	else if (s->stage == STANDIN_TELLS && rf_life_at_rest(s->life, w->now > s->completed))
		tell(w, h);
	look_again(w, h);
}

void standin_end(struct host *h)
{
	free(h->standin.life);
	h->standin = (struct standin){0};
}
