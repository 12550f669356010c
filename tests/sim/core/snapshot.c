/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Simulates an array that takes a snapshot of a quorum disk and later restores it. */
#include <stdlib.h>
#include <string.h>

#include "sim.h"

static size_t cells_bytes(const struct sim *w)
{
	return (size_t)w->strides * w->cell_bytes;
}

void disk_drop_snapshot(struct sim *w, uint32_t disk)
{
	free(w->disk[disk].snapshot);
	w->disk[disk].snapshot = NULL;
	w->disk[disk].rollback_ns = 0;
}

void disk_snapshot(struct sim *w, uint32_t disk)
{
	struct disk *d = &w->disk[disk];

	if (!d->snapshot)
		d->snapshot = malloc(cells_bytes(w));
	if (!d->snapshot)
		abort();
	memcpy(d->snapshot, d->cells, cells_bytes(w));
	trace(w, "disk %u: snapshot", disk);
}

/* Restores the snapshot. Writes in flight still reach the disk afterwards. */
void disk_erase(struct sim *w, uint32_t disk)
{
	memset(w->disk[disk].cells, 0, cells_bytes(w));
}

void disk_rollback(struct sim *w, uint32_t disk)
{
	struct disk *d = &w->disk[disk];

	if (!d->snapshot)
		return;
	memcpy(d->cells, d->snapshot, cells_bytes(w));
	d->rollback_ns = w->now;
	w->rolled_back |= w->super.disk_count == 1;
	trace(w, "disk %u: goes back to its snapshot", disk);
}

/* Returns the last epoch that the snapshot shows as decided. */
static uint64_t snapshot_last_epoch(const struct sim *w, uint32_t disk, uint32_t volume)
{
	const uint8_t *at = w->disk[disk].snapshot + rf_geo_region(&w->super, volume) /
							     w->super.id.stride_bytes *
							     w->cell_bytes;
	struct rf_epoch sector = {0};
	uint64_t most;

	rf_epoch_decode(at, &w->super.id, volume, &sector);
	most = sector.epoch;
	for (uint32_t n = 1; n <= w->super.id.nodes; n++) {
		struct rf_ballot b = {0};

		rf_ballot_decode(at + (size_t)n * w->cell_bytes, &w->super.id, volume, n, &b);
		if (b.instance && b.instance - !b.bal > most)
			most = b.instance - !b.bal;
	}
	return most;
}

/* Returns the newest state record on a disk. */
static struct rf_state newest_state(struct sim *w, uint32_t disk, uint32_t volume)
{
	struct rf_state most = {0}, s;

	for (uint32_t n = 2; n < 2 * w->super.id.nodes + 2; n++) {
		const uint8_t *at =
			disk_cell(w, disk, rf_geo_state(&w->super, volume, n / 2, n % 2));

		if (rf_state_decode(at, &w->super.id, volume, n / 2, n % 2, &s) ==
			    RF_RECORD_OK &&
		    (s.epoch > most.epoch ||
		     (s.epoch == most.epoch && s.version > most.version)))
			most = s;
	}
	return most;
}

/* Returns true if a majority of disks holds the newest state without this disk. */
static bool state_survives_rollback(struct sim *w, uint32_t disk)
{
	for (uint32_t v = 0; v < w->super.volumes; v++) {
		struct rf_state here = newest_state(w, disk, v);
		uint32_t have = 0;

		for (uint32_t d = 0; d < w->super.disk_count; d++) {
			struct rf_state there = newest_state(w, d, v);

			have += d != disk && there.epoch >= here.epoch &&
				(there.epoch > here.epoch || there.version >= here.version);
		}
		if (2 * have <= w->super.disk_count)
			return false;
	}
	return true;
}

/* Returns true if a rollback of this disk is within the limits described in fault_mix.h. */
static bool is_rollback_detectable(struct sim *w, uint32_t disk)
{
	bool all = true;

	if (w->super.disk_count > 1)
		return state_survives_rollback(w, disk);
	for (uint32_t i = 0; i < w->hosts; i++) {
		const struct host *h = &w->host[i];

		if (h->alive && h->joined && !h->paused_until && host_in_current_area(w, h))
			return true;
		for (uint32_t v = 0; v < w->super.volumes; v++)
			all &= h->seen_epochs[v] > snapshot_last_epoch(w, disk, v);
	}
	return all;
}

/*
 * Takes or restores a snapshot, always of the same disk within a run. Some daemons may be
 * killed first, as in an outage that prompts an administrator to restore a snapshot.
 */
void fault_rollback(struct sim *w)
{
	uint32_t disk = (uint32_t)(w->seed % w->super.disk_count);

	if (!w->disk[disk].snapshot || rng_below(&w->rng, 2)) {
		disk_snapshot(w, disk);
		return;
	}
	for (uint64_t n = rng_below(&w->rng, w->hosts + 1); n; n--)
		host_kill(w, &w->host[rng_below(&w->rng, w->hosts)]);
	if (is_rollback_detectable(w, disk))
		disk_rollback(w, disk);
}
