/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Simulates the state holder process (daemon/restart), which outlives a crashed daemon. It
 * notifies the other nodes, and then either passes the checkpoint to the next daemon or closes
 * the gates and frees the slot. The decisions come from the real code in
 * daemon/core/checkpoint.c. The checkpoint of a pool with reservations is a file, which needs
 * no such process.
 */
#include <stdlib.h>

#include "oracle.h"
#include "sim.h"

void holder_save_checkpoint(void *host)
{
	struct host *h = host;

	if (h->kill_at && ++h->calls >= h->kill_at)
		return; /* The daemon can also be killed just before it saves the checkpoint. */
	if (!h->holder.checkpoint)
		h->holder.checkpoint =
			calloc(1, rf_core_checkpoint_bytes(h->sim->super.volumes));
	if (!h->holder.checkpoint)
		abort();
	rf_core_checkpoint(rf_node_core(h->node), h->holder.checkpoint);
}

static void schedule_holder_poll(struct sim *w, struct host *h)
{
	schedule_event(w, w->now + HOLDER_POLL_NS, EV_HOLDER, h->index, 0, h->run_id, 0);
}

bool holder_begin(struct sim *w, struct host *h)
{
	struct holder *s = &h->holder;
	uint64_t lease = w->super.timing.lease_ms * RF_MS_NS, deadline;

	if (!s->checkpoint || !s->checkpoint->resumable || h->halted ||
	    !host_in_current_area(w, h))
		return false;
	if (rf_checkpoint_is_kept(s->checkpoint)) {
		disk_complete_after_exit(w, h, NEVER);
		s->stage = HOLDER_WAITING;
		if (w->mix.scripted || rng_below(&w->rng, 2))
			net_send_exit_message(w, h, RF_EXIT_MESSAGE_RESTARTING);
		return true;
	}
	s->completed = disk_complete_after_exit(w, h, lease);
	if (s->completed == NEVER)
		return false;
	deadline = host_when(w, h, rf_checkpoint_deadline_ns(s->checkpoint, w->super.volumes));
	s->until = deadline < w->now + lease ? deadline : w->now + lease;
	s->stage = HOLDER_ANNOUNCING;
	net_send_exit_message(w, h, RF_EXIT_MESSAGE_RESTARTING);
	schedule_holder_poll(w, h);
	return true;
}

/* Returns the mask of disks on which the state holder may write the slot. */
static uint8_t slot_writable_disks(struct sim *w, struct host *h)
{
	uint8_t disks = 0;

	for (uint32_t d = 0; d < w->super.disk_count; d++)
		if (h->path[d].lost_until <= w->now && w->disk[d].path.lost_until <= w->now &&
		    rf_checkpoint_can_write_slot(
			    h->holder.checkpoint, &w->super, h->id, d,
			    disk_cell(w, d, rf_geo_slot(&w->super, h->id))))
			disks |= 1u << d;
	return disks;
}

static void write_slot(struct sim *w, struct host *h, uint8_t disks)
{
	for (uint32_t d = 0; d < w->super.disk_count; d++)
		if (disks >> d & 1)
			disk_write_now(w, h, d, rf_geo_slot(&w->super, h->id),
				       h->holder.checkpoint->slot);
	h->holder.checkpoint->slot_in_flight &= ~disks;
}

static void announce_restart(struct sim *w, struct host *h)
{
	struct holder *s = &h->holder;
	uint8_t disks = slot_writable_disks(w, h);

	trace(w, "stand-in of n%u says restarting on disks %x", h->id, disks);
	rf_checkpoint_mark_restarting(s->checkpoint, &w->super, h->id,
				      (uint32_t)((s->until - w->now) / RF_MS_NS),
				      UNIX_START_NS + w->now);
	write_slot(w, h, disks);
	s->stage = HOLDER_WAITING;
}

static void begin_teardown(struct sim *w, struct host *h)
{
	trace(w, "stand-in of n%u gives up", h->id);
	net_send_exit_message(w, h, RF_EXIT_MESSAGE_DIED);
	for (uint32_t v = 0; v < w->super.volumes; v++) {
		struct rf_effect e = {
			.fence = {.volume = v, .epoch = h->holder.checkpoint->volume[v].epoch}};

		if (h->holder.checkpoint->volume[v].open)
			fence_submit(w, h, RF_FENCE_REVOKE, &e);
	}
	h->holder.stage = HOLDER_CLOSING;
	h->holder.until = w->now + 2 * w->super.timing.grace_ms * RF_MS_NS;
}

void holder_revoked(struct host *h, uint32_t volume, uint64_t epoch)
{
	if (h->holder.stage != HOLDER_CLOSING ||
	    h->holder.checkpoint->volume[volume].epoch != epoch)
		return;
	h->holder.checkpoint->volume[volume].open = false;
	/* The state holder's hooks have closed the device. */
	h->gate[volume].has_opener = false;
}

static void free_slot(struct sim *w, struct host *h)
{
	struct holder *s = &h->holder;
	uint8_t disks;

	if (w->now >= s->completed + w->super.timing.grace_ms * RF_MS_NS)
		s->checkpoint->slot_in_flight = s->checkpoint->other_in_flight = 0;
	disks = slot_writable_disks(w, h);
	if (rf_checkpoint_release_slot(s->checkpoint, &w->super, h->id, h->run_id % 2,
				       UNIX_START_NS + w->now)) {
		trace(w, "stand-in of n%u says free on disks %x", h->id, disks);
		write_slot(w, h, disks);
		h->crashed = h->has_marker = disks != (1u << w->super.disk_count) - 1;
		holder_end(h);
	} else if (w->now >= s->until) {
		holder_end(h);
	}
}

void holder_await_old_io(struct sim *w, struct host *h)
{
	struct rf_event e = {.kind = RF_EV_ADMIN, .admin.verb = RF_ADMIN_OLD_IO_DONE};

	if (h->paused_until || disk_has_old_write(w, h))
		schedule_holder_poll(w, h);
	else
		host_event(w, h, &e);
}

void holder_event(struct sim *w, const struct sim_event *e)
{
	struct host *h = &w->host[e->host];
	struct holder *s = &h->holder;

	if (h->run_id != e->b)
		return;
	if (h->alive) {
		holder_await_old_io(w, h);
		return;
	}
	if (!s->stage || rf_checkpoint_is_kept(s->checkpoint))
		return;
	if (!host_in_current_area(w, h))
		holder_end(h);
	else if (s->stage == HOLDER_CLOSING)
		free_slot(w, h);
	else if (w->now >= s->until)
		begin_teardown(w, h);
	else if (s->stage == HOLDER_ANNOUNCING &&
		 rf_checkpoint_is_quiescent(s->checkpoint, w->now > s->completed))
		announce_restart(w, h);
	schedule_holder_poll(w, h);
}

void holder_discard(struct sim *w, struct host *h)
{
	if (!h->alive && h->holder.checkpoint && rf_checkpoint_is_kept(h->holder.checkpoint))
		disk_orphan(w, h);
	holder_end(h);
}

void holder_end(struct host *h)
{
	free(h->holder.checkpoint);
	h->holder = (struct holder){0};
}
