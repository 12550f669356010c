/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Detects when the next leader has become active after a handover. This module polls the quorum
 * disks for the history record that a new leader writes when it becomes active. Heartbeats
 * cannot be used for this. They show only that the new leader may have write access, and at
 * that point its reconcile hook can still fail.
 */
#include <errno.h>
#include <stdlib.h>

#include "daemon/control/server.h"
#include "daemon/lib/format/timing.h"
#include "daemon/node/daemon.h"
#include "roles.h"

#define NEXT_LEADER_POLL_NS (10 * RF_MS_NS)
#define HISTORY_READ_TIMEOUT_NS (500 * RF_MS_NS)

struct rf_next_leader_watch {
	struct daemon *daemon;
	uint32_t volume;
	struct rf_timer timer;
	bool reading;
	/*
	 * The quorum disk to read next, and a bitmap of the disks that have an outstanding
	 * read.
	 */
	uint32_t disk, busy_disks;
	uint64_t epoch; /* The epoch whose history record is being read. */
};

static void on_next_leader_read(void *owner, uint32_t op, uint32_t disk, int status, bool wrote,
				const uint8_t *data, size_t len, bool late)
{
	struct area_state *p = owner;
	struct daemon *d = p->daemon;
	struct rf_next_leader_watch *s = &d->next_leader[op];
	const struct volume_state *m = &d->volume_state[op];
	const struct rf_super *super = &p->area.super;
	struct rf_history h;

	(void)wrote;
	(void)len;
	if (status != -ETIME || late)
		s->busy_disks &= ~(1u << disk);
	if (late)
		return;
	s->reading = false;
	if (status)
		s->disk = (disk + 1) % super->disk_count;
	else if (rf_history_decode(data, &super->id, m->number,
				   (uint32_t)(s->epoch % super->history), &h) == RF_RECORD_OK &&
		 h.epoch == s->epoch)
		rf_control_on_next_leader(d->control, op, h.owner, h.epoch);
}

static void read_next_leader_entry(struct rf_next_leader_watch *s, uint64_t epoch,
				   uint64_t now_ns)
{
	const struct volume_state *m = &s->daemon->volume_state[s->volume];
	const struct rf_super *super = &m->area_state->area.super;
	struct rf_disk_request r = {
		.done = on_next_leader_read,
		.op = s->volume,
		.disk = s->disk,
		.read_offset =
			rf_geo_history(super, m->number, (uint32_t)(epoch % super->history)),
		.read_len = super->sector_bytes,
		.deadline_ns = now_ns + HISTORY_READ_TIMEOUT_NS,
	};

	s->epoch = epoch;
	s->reading = !(s->busy_disks & 1u << s->disk) &&
		     rf_disks_submit(m->area_state->disks, &r) == 0;
	if (s->reading)
		s->busy_disks |= 1u << s->disk;
	else
		s->disk = (s->disk + 1) % super->disk_count;
}

static void on_next_leader_timer(struct rf_timer *t, uint64_t now_ns)
{
	struct rf_next_leader_watch *s = t->owner;
	struct daemon *d = s->daemon;
	struct rf_core_volume v;

	if (!rf_control_awaits_next_leader(d->control, s->volume))
		return;
	rf_volume_core_view(&d->volume_state[s->volume], &v);
	if (v.role == RF_ROLE_ACTIVE)
		rf_control_on_next_leader(d->control, s->volume, d->config.node, v.epoch);
	else if (v.has_leader && v.owner != d->config.node && !s->reading)
		read_next_leader_entry(s, v.epoch, now_ns);
	rf_loop_set_timer(d->loop, t, now_ns + NEXT_LEADER_POLL_NS);
}

int rf_next_leader_init(struct daemon *d)
{
	d->next_leader = calloc(d->config.volumes, sizeof(*d->next_leader));
	for (uint32_t i = 0; d->next_leader && i < d->config.volumes; i++) {
		struct rf_next_leader_watch *s = &d->next_leader[i];

		*s = (struct rf_next_leader_watch){.daemon = d, .volume = i};
		s->timer = (struct rf_timer){.fire = on_next_leader_timer, .owner = s};
	}
	return d->next_leader ? 0 : -ENOMEM;
}

void rf_next_leader_start_watch(struct daemon *d, uint32_t volume)
{
	if (rf_control_awaits_next_leader(d->control, volume))
		rf_loop_set_timer(d->loop, &d->next_leader[volume].timer, rf_loop_clock_ns());
}
