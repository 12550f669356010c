/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Simulates the replacement of a failed quorum disk with a blank one while the nodes run. The
 * real code of `ringfence repair --replace` (tools/cli/commands/repair/resync.c) fills the new
 * disk, and each node then starts to use it at a different time.
 */
#include <string.h>

#include "tools/cli/commands/repair/resync.h"
#include "sim.h"

static uint64_t slot_seq(struct sim *w, uint32_t without, uint32_t node)
{
	uint64_t seq = 0;
	struct rf_slot s;

	for (uint32_t d = 0; d < w->super.disk_count; d++) {
		const uint8_t *cell = disk_cell(w, d, rf_geo_slot(&w->super, node));

		if (d != without && !rf_slot_decode(cell, &w->super.id, node, &s) &&
		    s.seq > seq)
			seq = s.seq;
	}
	return seq;
}

/* Fails a disk and drops its pending writes, which cannot reach the replacement device. */
static void fail_disk(struct sim *w, uint32_t disk)
{
	for (uint32_t i = 0; i < w->ops; i++) {
		struct disk_op *op = w->op[i];

		if (!op->used || op->disk != disk)
			continue;
		op->dropped = true;
		op->status = op->status ? op->status : -5;
	}
	w->disk[disk].path.lost_until = NEVER;
	memset(w->disk[disk].cells, 0, (size_t)w->strides * w->cell_bytes);
	memset(w->disk[disk].bad, 0, w->strides);
	trace(w, "disk %u is gone", disk);
}

void replace_begin(struct sim *w)
{
	uint64_t wait = resync_idle_time_ms(&w->super.timing) * RF_MS_NS;
	uint32_t disk = (uint32_t)rng_below(&w->rng, w->super.disk_count);

	if (w->replacing || w->super.disk_count < 3 || w->now + 2 * wait > w->mix.faults_ns)
		return;
	w->replacing = true;
	fail_disk(w, disk);
	for (uint32_t n = 1; n <= w->super.id.nodes; n++)
		w->slot_seen[n] = slot_seq(w, disk, n);
	schedule_event(w, w->now + wait + rng_below(&w->rng, wait), EV_REPLACE, 0, disk, 0, 0);
}

static void resync_record(struct sim *w, uint32_t disk, const struct record *r,
			  bool owner_alive)
{
	const void *copy[RF_DISKS_MAX], *best;
	unsigned copies = 0;

	for (uint32_t d = 0; d < w->super.disk_count; d++)
		if (d != disk)
			copy[copies++] =
				w->disk[d].bad[r->offset_bytes / w->super.id.stride_bytes]
					? NULL
					: disk_cell(w, d, r->offset_bytes);
	best = resync_choose_copy(&w->super, r, copy, copies, owner_alive);
	if (best)
		memcpy(disk_cell(w, disk, r->offset_bytes), best, w->cell_bytes);
}

void replace_end(struct sim *w, uint32_t disk)
{
	uint64_t heartbeat_ns = w->super.timing.heartbeat_ms * RF_MS_NS;

	for (uint64_t n = 0; n < record_count(&w->super); n++) {
		struct record r = record_at(&w->super, n);
		bool own = r.kind == RF_KIND_SLOT || r.kind == RF_KIND_BALLOT;

		resync_record(w, disk, &r,
			      own && slot_seq(w, disk, r.index) != w->slot_seen[r.index]);
	}
	trace(w, "disk %u: a new one is filled", disk);
	w->disk[disk].path.lost_until = 0;
	for (uint32_t i = 0; i < w->hosts; i++)
		w->host[i].path[disk].lost_until =
			w->now + rng_below(&w->rng, 50 * heartbeat_ns);
	w->replacing = false;
}
