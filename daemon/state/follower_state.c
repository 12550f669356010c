/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * State and work for whoever asks a node that does not lead: read from the quorum disks,
 * a majority of them. One read an area at a time; who asks meanwhile waits for the next.
 */
#include <errno.h>
#include <string.h>

#include "daemon/lib/format/timing.h"
#include "daemon/node/daemon.h"
#include "leader_state.h"

#define LIMIT_MS 600u /* the tool gives an answer up after 900 */

static uint32_t count(uint32_t disks)
{
	return (uint32_t)__builtin_popcount(disks);
}

static void look_done(void *owner, uint32_t op, uint32_t disk, int status, bool wrote,
		      const uint8_t *data, size_t len, bool late);

/* A disk that still has a read of before is not given another: it may hang for ever. */
static void submit(struct member *p, uint32_t disk)
{
	const struct rf_super *s = &p->area.super;
	struct rf_leader_state_look *l = p->look;
	struct rf_disk_request r = {
		.done = look_done,
		.op = l->turn,
		.disk = disk,
		.read_offset = rf_geo_state(s, l->number, 1, 0),
		.read_len = (uint32_t)(2 * rf_geo_half_bytes(s) * s->id.nodes),
		.deadline_ns = rf_loop_clock_ns() + LIMIT_MS * RF_MS_NS,
	};

	if (!(l->stuck & 1u << disk) && rf_disks_submit(p->disks, &r) == 0)
		l->stuck |= 1u << disk;
	else
		l->failed |= 1u << disk;
}

static void begin(struct member *p, uint32_t volume)
{
	struct rf_leader_state *k = p->daemon->managed[volume].state;
	struct rf_leader_state_look *l = p->look;

	k->wanted = false;
	k->newest = (struct rf_newest){.payload = k->seen};
	l->busy = true;
	l->turn++;
	l->volume = volume;
	l->number = p->daemon->managed[volume].number;
	l->done = l->failed = 0;
	for (uint32_t d = 0; d < p->area.super.disk_count; d++)
		submit(p, d);
	/* what failed at once is told from the loop's next turn */
	rf_loop_timer(p->daemon->loop, &l->timer, rf_loop_clock_ns());
}

void rf_leader_state_look(struct daemon *d, uint32_t volume)
{
	struct member *p = d->managed[volume].member;

	if (p->look->busy)
		d->managed[volume].state->wanted = true;
	else
		begin(p, volume);
}

static void answer(struct member *p, int rc)
{
	uint32_t volume = p->look->volume;
	struct daemon *d = p->daemon;
	struct rf_leader_state *k = d->managed[volume].state;

	p->look->busy = false;
	if (!rc)
		rc = rf_blob_decode(&k->seen_blob, k->seen, k->newest.bytes);
	k->seen_bad = rc;
	k->fresh = true;
	rf_control_read(d->control, volume);
	k->fresh = false;
	for (uint32_t i = 0; i < d->config.volumes && !p->look->busy; i++)
		if (d->managed[i].member == p && d->managed[i].state->wanted)
			begin(p, i);
}

static void settle(struct member *p)
{
	const struct rf_leader_state_look *l = p->look;
	uint32_t disks = p->area.super.disk_count;

	if (l->busy && count(l->done) > disks / 2)
		answer(p, 0);
	else if (l->busy && count(l->failed) >= disks - disks / 2)
		answer(p, -EIO);
}

static void again(struct rf_timer *t, uint64_t now_ns)
{
	(void)now_ns;
	settle(t->owner);
}

void rf_leader_state_look_open(struct member *p)
{
	p->look->timer = (struct rf_timer){.fire = again, .owner = p};
}

/* A read of an earlier turn may end at any time: it only gives its disk back. */
static void look_done(void *owner, uint32_t op, uint32_t disk, int status, bool wrote,
		      const uint8_t *data, size_t len, bool late)
{
	struct member *p = owner;
	struct rf_leader_state_look *l = p->look;

	(void)wrote;
	(void)len;
	if (status != -ETIME || late) /* off the kernel */
		l->stuck &= ~(1u << disk);
	if (!l->busy || op != l->turn || late)
		return;
	if (status == 0) {
		rf_newest_disk(&p->daemon->managed[l->volume].state->newest, &p->area.super,
			       l->number, data);
		l->done |= 1u << disk;
	} else {
		l->failed |= 1u << disk;
	}
	settle(p);
}
