/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Simulates repeated runs of `ringfence change` among the faults of any mix. A change can
 * replace the disks and alter the number of disks, the number of nodes and the lease. The
 * simulated command does not ask the nodes first and does nothing after its decision. Copying,
 * freezing and switching use the real code.
 */
#include "daemon/lib/area/migrate_copy.h"
#include "daemon/migrate/switch.h"
#include "oracle.h"

#include <stdlib.h>
#include <string.h>

uint64_t get_fault_end(const struct sim *w)
{
	return w->pool ? w->fault_end : w->mix.faults_ns;
}

uint32_t select_area(struct sim *w, uint32_t area_index)
{
	struct migration *m = &w->migration;
	uint32_t was = m->selected;

	if (area_index == was)
		return was;
	memcpy(m->areas[was].disk, w->disk, sizeof(w->disk));
	memcpy(w->disk, m->areas[area_index].disk, sizeof(w->disk));
	w->super = m->areas[area_index].super;
	w->strides = (uint32_t)w->super.area_strides;
	m->selected = area_index;
	return was;
}

static enum rf_migrate_progress migration_progress(struct sim *w)
{
	struct area_store s;

	if (!w->migration.newest || w->migration.stage == RF_STAGE_DONE)
		return RF_PROGRESS_COMPLETE;
	s = area_store(w, w->migration.newest, NULL);
	return w->migration.stage == RF_STAGE_DECIDED ? rf_store_progress(&s.store)
						      : RF_PROGRESS_COPIED;
}

uint32_t current_area(struct sim *w)
{
	return w->migration.newest - (migration_progress(w) == RF_PROGRESS_COPIED);
}

static void free_area(struct sim_area *s)
{
	for (uint32_t d = 0; d < RF_DISKS_MAX; d++) {
		free(s->disk[d].cells);
		free(s->disk[d].bad);
	}
	memset(s, 0, sizeof(*s));
}

static void draw_new_area(struct sim *w, uint32_t n)
{
	struct sim_area *s = &w->migration.areas[n];

	s->super = w->migration.areas[0].super;
	s->super.id.area[1] = (uint8_t)n;
	s->super.changes = n;
	memcpy(s->super.predecessor, w->migration.areas[n - 1].super.id.area, RF_UUID_BYTES);
	/* The simulator has a fixed number of volumes, and a pool has one for each node ID. */
	if (!w->pool)
		s->super.id.nodes += (uint32_t)rng_below(&w->rng, MIGRATION_EXTRA_NODES + 1);
	s->super.disk_count = (uint8_t)(1 + 2 * rng_below(&w->rng, 3));
	if (rng_below(&w->rng, 2)) {
		s->super.timing.lease_ms *= 4;
		s->super.timing.inflight_ms += s->super.timing.lease_ms;
	}
	s->super.area_strides = rf_geo_strides(&s->super);
	for (uint32_t d = 0; d < s->super.disk_count; d++) {
		s->disk[d].cells = calloc(s->super.area_strides, w->cell_bytes);
		s->disk[d].bad = calloc(s->super.area_strides, 1);
		if (!s->disk[d].cells || !s->disk[d].bad)
			abort();
		rf_super_encode(s->disk[d].cells, &s->super, 0);
	}
}

static bool copy_area(struct rf_store *from, struct rf_store *to)
{
	static struct rf_area_copy copy;
	const bool is_read = !rf_area_copy_read(&copy, from, &to->super);

	for (uint64_t n = 0; is_read && n < record_count(&to->super); n++) {
		const struct record r = record_at(&to->super, n);
		void *raw;

		if (r.kind == RF_KIND_SUPERBLOCK || r.kind == RF_KIND_VOLUME)
			continue;
		raw = rf_store_alloc_buffer(r.capacity_bytes);
		rf_area_copy_encode(&copy, &r, raw);
		rf_for_each_disk (to, RF_ALL_DISKS, d)
			to->write(to, d, r.offset_bytes, raw, r.capacity_bytes);
		free(raw);
	}
	rf_area_copy_free(&copy);
	return is_read;
}

static void propose_change(struct sim *w)
{
	struct migration *m = &w->migration;
	struct area_store from = area_store(w, m->newest, NULL), to;

	draw_new_area(w, m->newest + 1);
	to = area_store(w, m->newest + 1, NULL);
	if (!copy_area(&from.store, &to.store)) {
		free_area(&m->areas[m->newest + 1]);
		return;
	}
	m->newest++;
	m->stage = RF_STAGE_PROPOSED;
	trace(w, "change: site %u, %u disks, lease %u ms", m->newest, to.store.super.disk_count,
	      to.store.super.timing.lease_ms);
}

static void step_change_command(struct sim *w)
{
	struct migration *m = &w->migration;

	if (m->stage == RF_STAGE_DECIDED && migration_progress(w) == RF_PROGRESS_COMPLETE) {
		trace(w, "change: done");
		m->stage = RF_STAGE_DONE;
		w->counters.changes++;
	} else if (w->phase == PHASE_FAULTS && m->stage == RF_STAGE_PROPOSED) {
		trace(w, "change: decided");
		m->stage = RF_STAGE_DECIDED;
	} else if (w->phase == PHASE_FAULTS && m->stage == RF_STAGE_DONE &&
		   m->newest + 1 < SIM_AREAS_MAX) {
		propose_change(w);
	}
	schedule_event(w, w->now + rng_below(&w->rng, 3ull * w->mix.timing.lease_ms * RF_MS_NS),
		       EV_CHANGE, 0, 0, 0, 0);
}

/* The following functions simulate the daemon's side of a change (daemon/migrate). */

static void run_preflight(struct sim *w, struct host *h)
{
	const struct migration *m = &w->migration;
	struct rf_event e = {.kind = RF_EV_CHANGE, .change.decided = true};
	struct area_store from = area_store(w, h->area_index, NULL);
	const uint8_t *new_area = m->areas[m->newest].super.id.area;

	if (!h->alive || h->paused_until > w->now || h->area_index == m->newest)
		return;
	if (m->stage == RF_STAGE_DECIDED && h->area_index + 1 == m->newest) {
		h->needs_switch =
			h->joined &&
			rf_switch_can_read_old_area(
				&from.store, rf_migrate_frozen_disks(&from.store, new_area),
				new_area);
		memcpy(e.change.new_area, new_area, RF_UUID_BYTES);
		/* A node that finds the area frozen does not write a freeze itself. */
		if (!h->needs_switch)
			host_event(w, h, &e);
	}
	if (!h->needs_switch && current_area(w) == h->area_index)
		return;
	host_kill(w, h);
	schedule_event(w, w->now + rng_below(&w->rng, 30 * RF_MS_NS), EV_START, h->index, 0,
		       h->run_id, 0);
}

bool migration_start_host(struct sim *w, struct host *h)
{
	const struct migration *m = &w->migration;
	uint32_t area_index = current_area(w);
	bool complete = migration_progress(w) == RF_PROGRESS_COMPLETE,
	     needs_switch = h->needs_switch;

	h->needs_switch = false;
	if (h->holder.checkpoint && h->area_index + 1 == m->newest &&
	    m->stage == RF_STAGE_DECIDED && !complete &&
	    (needs_switch || area_index == m->newest)) {
		area_switch_begin(w, h);
		return false;
	}
	if (area_index != h->area_index)
		holder_discard(w, h);
	h->area_index = area_index;
	h->old = (struct rf_old_leases){0};
	if (area_index == m->newest && !complete) {
		struct area_store from = area_store(w, area_index - 1, NULL);

		rf_migrate_read_leases(&from.store,
				       rf_migrate_frozen_disks(
					       &from.store, m->areas[area_index].super.id.area),
				       &h->old);
	}
	select_area(w, area_index);
	return true;
}

/*
 * Returns the time of a host's next preflight check. The check sometimes hangs for longer than
 * any lease, so that only the freeze stops that host.
 */
static uint64_t next_preflight_ns(struct sim *w)
{
	uint64_t lease_ns = w->mix.timing.lease_ms * RF_MS_NS, at;

	if (w->phase != PHASE_FAULTS)
		return w->now + rng_scale(&w->rng, 10 * RF_MS_NS, 100 * RF_MS_NS);
	at = w->now + rng_below(&w->rng, 12 * lease_ns);
	if (w->migration.stage == RF_STAGE_PROPOSED && at < get_fault_end(w) &&
	    !rng_below(&w->rng, 30))
		return at;
	return w->now + rng_scale(&w->rng, 10 * RF_MS_NS, lease_ns);
}

void migration_event(struct sim *w, const struct sim_event *e)
{
	if (e->kind == EV_CHANGE) {
		step_change_command(w);
	} else if (e->kind == EV_SWITCH_IO) {
		area_switch_event(w, &w->host[e->host]);
	} else {
		run_preflight(w, &w->host[e->host]);
		schedule_event(w, next_preflight_ns(w), EV_PREFLIGHT, e->host, 0, 0, 0);
	}
}

void migration_begin(struct sim *w)
{
	w->migration.areas[0].super = w->super;
	w->migration.stage = RF_STAGE_DONE;
	schedule_event(w, w->now + rng_below(&w->rng, w->mix.faults_ns / 4), EV_CHANGE, 0, 0, 0,
		       0);
	for (uint32_t i = 0; i < w->hosts; i++)
		schedule_event(w, w->now, EV_PREFLIGHT, i, 0, 0, 0);
}

void migration_end(struct sim *w)
{
	for (uint32_t i = 0; i < w->hosts; i++)
		area_switch_end(w, &w->host[i]);
	select_area(w, 0);
	for (; w->migration.newest; w->migration.newest--)
		free_area(&w->migration.areas[w->migration.newest]);
}
