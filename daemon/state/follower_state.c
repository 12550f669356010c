/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reads a volume's committed state and work list from a majority of the quorum disks, for
 * clients of a node that is not the leader. Each area runs one read at a time and queues
 * further requests.
 */
#include <errno.h>
#include <stdlib.h>

#include "daemon/lib/format/timing.h"
#include "daemon/node/daemon.h"
#include "leader_state.h"

/*
 * The timeout for reading the state from the quorum disks. It must be below 900 ms, after which
 * the client stops waiting for a reply.
 */
#define STATE_READ_TIMEOUT_MS 600u

static uint32_t count_disks(uint32_t disks)
{
	return (uint32_t)__builtin_popcount(disks);
}

static void on_state_read(void *owner, uint32_t op, uint32_t disk, int status, bool wrote,
			  const uint8_t *data, size_t len, bool late);

/*
 * Start reading the state from one disk. A disk that still has an earlier read outstanding
 * counts as failed, because that read may hang indefinitely.
 */
static void submit_state_read(struct area_state *p, uint32_t disk)
{
	const struct rf_super *s = &p->area.super;
	struct rf_state_reader *l = p->state_reader;
	struct rf_disk_request r = {
		.done = on_state_read,
		.op = l->read_id,
		.disk = disk,
		.read_offset = rf_geo_state(s, l->number, 1, 0),
		.read_len = (uint32_t)(2 * rf_geo_half_bytes(s) * s->id.nodes),
		.deadline_ns = rf_loop_clock_ns() + STATE_READ_TIMEOUT_MS * RF_MS_NS,
	};

	if (!(l->busy_disks & 1u << disk) && rf_disks_submit(p->disks, &r) == 0)
		l->busy_disks |= 1u << disk;
	else
		l->failed_disks |= 1u << disk;
}

static void start_state_read(struct area_state *p, uint32_t volume)
{
	struct rf_leader_state *k = p->daemon->volume_state[volume].state;
	struct rf_state_reader *l = p->state_reader;

	k->read_queued = false;
	l->newest = (struct rf_newest_state){.payload = l->payload};
	l->busy = true;
	l->read_id++;
	l->volume = volume;
	l->number = p->daemon->volume_state[volume].number;
	l->done_disks = l->failed_disks = 0;
	for (uint32_t d = 0; d < p->area.super.disk_count; d++)
		submit_state_read(p, d);
	/*
	 * Fire the timer at once, in case the disk reads have already failed. The timer
	 * callback then sends the error to the client. That reply must not be sent from here,
	 * because the control server is still handling the request.
	 */
	rf_loop_set_timer(p->daemon->loop, &l->timer, rf_loop_clock_ns());
}

void rf_follower_state_read(struct daemon *d, uint32_t volume)
{
	struct area_state *p = d->volume_state[volume].area_state;

	if (p->state_reader->busy)
		d->volume_state[volume].state->read_queued = true;
	else
		start_state_read(p, volume);
}

static void finish_state_read(struct area_state *p, int rc)
{
	struct rf_state_reader *l = p->state_reader;
	uint32_t volume = l->volume;
	struct daemon *d = p->daemon;
	struct rf_leader_state *k = d->volume_state[volume].state;

	if (!rc)
		rc = rf_blob_decode(&l->blob, l->payload, l->newest.bytes);
	l->error = rc;
	k->is_replying = true;
	rf_control_finish_read(d->control, volume);
	k->is_replying = false;
	l->busy = false; /* The next read overwrites the result. */
	for (uint32_t i = 0; i < d->config.volumes && !l->busy; i++)
		if (d->volume_state[i].area_state == p && d->volume_state[i].state->read_queued)
			start_state_read(p, i);
}

static void check_state_read_majority(struct area_state *p)
{
	const struct rf_state_reader *l = p->state_reader;
	uint32_t disks = p->area.super.disk_count;

	if (l->busy && count_disks(l->done_disks) > disks / 2)
		finish_state_read(p, 0);
	else if (l->busy && count_disks(l->failed_disks) >= disks - disks / 2)
		finish_state_read(p, -EIO);
}

static void on_state_read_timer(struct rf_timer *t, uint64_t now_ns)
{
	(void)now_ns;
	check_state_read_majority(t->owner);
}

int rf_follower_state_init(struct area_state *p)
{
	p->state_reader->timer = (struct rf_timer){.fire = on_state_read_timer, .owner = p};
	p->state_reader->payload = calloc(1, rf_geo_payload_bytes(&p->area.super));
	return p->state_reader->payload ? 0 : -ENOMEM;
}

/*
 * Handle the completion of a state read from one quorum disk. If the read was started for an
 * earlier client request, its data is ignored and the disk only becomes available for new
 * reads.
 */
static void on_state_read(void *owner, uint32_t op, uint32_t disk, int status, bool wrote,
			  const uint8_t *data, size_t len, bool late)
{
	struct area_state *p = owner;
	struct rf_state_reader *l = p->state_reader;

	(void)wrote;
	(void)len;
	/*
	 * Mark the disk as available only when the kernel has completed the read. After a
	 * timeout, the read is still in flight.
	 */
	if (status != -ETIME || late)
		l->busy_disks &= ~(1u << disk);
	if (!l->busy || op != l->read_id || late)
		return;
	if (status == 0) {
		rf_newest_state_scan_disk(&l->newest, &p->area.super, l->number, data);
		l->done_disks |= 1u << disk;
	} else {
		l->failed_disks |= 1u << disk;
	}
	check_state_read_majority(p);
}
