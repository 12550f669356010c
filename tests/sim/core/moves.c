/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * `ringfence change`, again and again, among the faults of any mix: to other disks, another
 * number of them and of nodes, another lease. Nobody is asked first, and the command does
 * nothing after its decision. Copying, sealing and crossing are the product's own code.
 */
#include "daemon/migrate/switch.h"
#include "oracle.h"

#include <stdlib.h>
#include <string.h>

uint32_t site_view(struct world *w, uint32_t site)
{
	struct moves *m = &w->moves;
	uint32_t was = m->in_view;

	if (site == was)
		return was;
	memcpy(m->site[was].disk, w->disk, sizeof(w->disk));
	memcpy(w->disk, m->site[site].disk, sizeof(w->disk));
	w->super = m->site[site].super;
	w->strides = (uint32_t)w->super.area_strides;
	m->in_view = site;
	return was;
}

static enum rf_progress progress(struct world *w)
{
	struct site_store s;

	if (!w->moves.newest || w->moves.stage == RF_STAGE_DONE)
		return RF_PROGRESS_SETTLED;
	s = site_store(w, w->moves.newest, NULL);
	return w->moves.stage == RF_STAGE_DECIDED ? rf_store_progress(&s.store)
						  : RF_PROGRESS_COPY;
}

uint32_t site_current(struct world *w)
{
	return w->moves.newest - (progress(w) == RF_PROGRESS_COPY);
}

/* ---- the command ---- */

static void drop_site(struct site *s)
{
	for (uint32_t d = 0; d < RF_DISKS_MAX; d++) {
		free(s->disk[d].cells);
		free(s->disk[d].bad);
	}
	memset(s, 0, sizeof(*s));
}

static void draw_site(struct world *w, uint32_t n)
{
	struct site *s = &w->moves.site[n];

	s->super = w->moves.site[0].super;
	s->super.id.area[1] = (uint8_t)n;
	s->super.changes = n;
	s->super.id.nodes += (uint32_t)rng_below(&w->rng, MOVES_MORE_NODES + 1);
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
	}
}

static void propose(struct world *w)
{
	struct moves *m = &w->moves;
	struct site_store from = site_store(w, m->newest, NULL), to;

	draw_site(w, m->newest + 1);
	to = site_store(w, m->newest + 1, NULL);
	if (rf_legacy_copy(&from.store, &to.store)) {
		drop_site(&m->site[m->newest + 1]);
		return;
	}
	m->newest++;
	m->stage = RF_STAGE_PROPOSED;
	trace(w, "change: site %u, %u disks, lease %u ms", m->newest, to.store.super.disk_count,
	      to.store.super.timing.lease_ms);
}

static void command(struct world *w)
{
	struct moves *m = &w->moves;

	if (m->stage == RF_STAGE_DECIDED && progress(w) == RF_PROGRESS_SETTLED) {
		trace(w, "change: done");
		m->stage = RF_STAGE_DONE;
		w->tally.changes++;
	} else if (w->phase == PHASE_FAULTS && m->stage == RF_STAGE_PROPOSED) {
		trace(w, "change: decided");
		m->stage = RF_STAGE_DECIDED;
	} else if (w->phase == PHASE_FAULTS && m->stage == RF_STAGE_DONE &&
		   m->newest + 1 < SITES_MAX) {
		propose(w);
	}
	after(w, w->now + rng_below(&w->rng, 3ull * w->mix.timing.lease_ms * RF_MS_NS),
	      EV_CHANGE, 0, 0, 0, 0);
}

/* ---- a daemon, as daemon/migrate has it ---- */

static void scout(struct world *w, struct host *h)
{
	const struct moves *m = &w->moves;
	struct rf_event e = {.kind = RF_EV_CHANGE, .change.decided = true};
	struct site_store from = site_store(w, h->site, NULL);
	const uint8_t *successor = m->site[m->newest].super.id.area;

	if (!h->alive || h->paused_until > w->now || h->site == m->newest)
		return;
	if (m->stage == RF_STAGE_DECIDED && h->site + 1 == m->newest) {
		h->crosses =
			h->joined &&
			rf_cross_readable(&from.store, rf_legacy_sealed(&from.store, successor),
					  successor);
		memcpy(e.change.successor, successor, RF_UUID_BYTES);
		if (!h->crosses) /* who finds a seal writes none */
			host_event(w, h, &e);
	}
	if (!h->crosses && site_current(w) == h->site)
		return;
	host_kill(w, h);
	after(w, w->now + rng_below(&w->rng, 30 * RF_MS_NS), EV_START, h->index, 0, h->life, 0);
}

bool moves_start(struct world *w, struct host *h)
{
	const struct moves *m = &w->moves;
	uint32_t site = site_current(w);
	bool settled = progress(w) == RF_PROGRESS_SETTLED, crosses = h->crosses;

	h->crosses = false;
	if (h->standin.life && h->site + 1 == m->newest && m->stage == RF_STAGE_DECIDED &&
	    !settled && (crosses || site == m->newest)) {
		crossing_begin(w, h);
		return false;
	}
	if (site != h->site)
		standin_end(h);
	h->site = site;
	h->old = (struct rf_old_leases){0};
	if (site == m->newest && !settled) {
		struct site_store from = site_store(w, site - 1, NULL);

		rf_legacy_leases(&from.store,
				 rf_legacy_sealed(&from.store, m->site[site].super.id.area),
				 &h->old);
	}
	site_view(w, site);
	return true;
}

/* At times a scout hangs for longer than any lease: only the seal stops that host then. */
static uint64_t next_look_ns(struct world *w)
{
	uint64_t lease_ns = w->mix.timing.lease_ms * RF_MS_NS, at;

	if (w->phase != PHASE_FAULTS)
		return w->now + rng_scale(&w->rng, 10 * RF_MS_NS, 100 * RF_MS_NS);
	at = w->now + rng_below(&w->rng, 12 * lease_ns);
	if (w->moves.stage == RF_STAGE_PROPOSED && at < w->mix.faults_ns &&
	    !rng_below(&w->rng, 30))
		return at;
	return w->now + rng_scale(&w->rng, 10 * RF_MS_NS, lease_ns);
}

void moves_event(struct world *w, const struct happening *e)
{
	if (e->kind == EV_CHANGE) {
		command(w);
	} else if (e->kind == EV_CROSS) {
		crossing_event(w, &w->host[e->host]);
	} else {
		scout(w, &w->host[e->host]);
		after(w, next_look_ns(w), EV_SCOUT, e->host, 0, 0, 0);
	}
}

void moves_begin(struct world *w)
{
	w->moves.site[0].super = w->super;
	w->moves.stage = RF_STAGE_DONE;
	after(w, w->now + rng_below(&w->rng, w->mix.faults_ns / 4), EV_CHANGE, 0, 0, 0, 0);
	for (uint32_t i = 0; i < w->hosts; i++)
		after(w, w->now, EV_SCOUT, i, 0, 0, 0);
}

void moves_end(struct world *w)
{
	for (uint32_t i = 0; i < w->hosts; i++)
		crossing_end(w, &w->host[i]);
	site_view(w, 0);
	for (; w->moves.newest; w->moves.newest--)
		drop_site(&w->moves.site[w->moves.newest]);
}
