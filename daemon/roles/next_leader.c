/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Who leads after a handover. A leader writes the history entry of its epoch
 * when it becomes active, not before; heartbeats tell only that its gate may be open, and its
 * reconcile hook may still refuse.
 */
#include <errno.h>
#include <stdlib.h>

#include "daemon/control/server.h"
#include "daemon/lib/format/timing.h"
#include "daemon/node/daemon.h"
#include "roles.h"

#define LOOK_NS (10 * RF_MS_NS)
#define READ_NS (500 * RF_MS_NS)

struct rf_successor {
	struct daemon *daemon;
	uint32_t volume;
	struct rf_timer timer;
	bool reading;
	uint32_t disk, stuck; /* the next one; those where the kernel has a read of ours */
	uint64_t epoch;       /* that it is for */
};

static void done(void *owner, uint32_t op, uint32_t disk, int status, bool wrote,
		 const uint8_t *data, size_t len, bool late)
{
	struct member *p = owner;
	struct daemon *d = p->daemon;
	struct rf_successor *s = &d->successor[op];
	const struct managed *m = &d->managed[op];
	const struct rf_super *super = &p->area.super;
	struct rf_history h;

	(void)wrote;
	(void)len;
	if (status != -ETIME || late)
		s->stuck &= ~(1u << disk);
	if (late)
		return;
	s->reading = false;
	if (status)
		s->disk = (disk + 1) % super->disk_count;
	else if (rf_history_decode(data, &super->id, m->number,
				   (uint32_t)(s->epoch % super->history), &h) == RF_RECORD_OK &&
		 h.epoch == s->epoch)
		rf_control_led(d->control, op, h.owner, h.epoch);
}

static void read_history(struct rf_successor *s, uint64_t epoch, uint64_t now_ns)
{
	const struct managed *m = &s->daemon->managed[s->volume];
	const struct rf_super *super = &m->member->area.super;
	struct rf_disk_request r = {
		.done = done,
		.op = s->volume,
		.disk = s->disk,
		.read_offset =
			rf_geo_history(super, m->number, (uint32_t)(epoch % super->history)),
		.read_len = super->sector_bytes,
		.deadline_ns = now_ns + READ_NS,
	};

	s->epoch = epoch;
	s->reading = !(s->stuck & 1u << s->disk) && rf_disks_submit(m->member->disks, &r) == 0;
	if (s->reading)
		s->stuck |= 1u << s->disk;
	else
		s->disk = (s->disk + 1) % super->disk_count;
}

static void look(struct rf_timer *t, uint64_t now_ns)
{
	struct rf_successor *s = t->owner;
	struct daemon *d = s->daemon;
	struct rf_core_volume v;

	if (!rf_control_awaits_successor(d->control, s->volume))
		return;
	rf_volume_now(&d->managed[s->volume], &v);
	if (v.role == RF_ROLE_ACTIVE)
		rf_control_led(d->control, s->volume, d->config.node, v.epoch);
	else if (v.has_leader && v.owner != d->config.node && !s->reading)
		read_history(s, v.epoch, now_ns);
	rf_loop_timer(d->loop, t, now_ns + LOOK_NS);
}

int rf_successor_open(struct daemon *d)
{
	d->successor = calloc(d->config.volumes, sizeof(*d->successor));
	for (uint32_t i = 0; d->successor && i < d->config.volumes; i++) {
		struct rf_successor *s = &d->successor[i];

		*s = (struct rf_successor){.daemon = d, .volume = i};
		s->timer = (struct rf_timer){.fire = look, .owner = s};
	}
	return d->successor ? 0 : -ENOMEM;
}

void rf_successor_look(struct daemon *d, uint32_t volume)
{
	if (rf_control_awaits_successor(d->control, volume))
		rf_loop_timer(d->loop, &d->successor[volume].timer, rf_loop_clock_ns());
}
