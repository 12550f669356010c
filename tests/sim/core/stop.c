/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Simulates the daemon's part of the orderly stop (RF_DO_STOP).
 *
 * The host's cache is dirty from the first hook of a leadership until a stop has completed. The
 * programs write until they have stopped, and the writeback follows. The writeback advances
 * only while the fence admits its writes, and may hang.
 */
#include "pool.h"

#define REPORT_EVERY_NS (1000 * RF_MS_NS)
#define PAGE_WRITE_NS 10000u
/* An EV_STOP with this serial number is the answer to a probe. */
#define PROBE_SERIAL 0u

void stop_on_work(struct host *h, uint32_t volume, uint64_t epoch)
{
	h->gate[volume].work = (struct work){.area = h->area, .epoch = epoch, .is_dirty = true};
}

static uint64_t draw_duration(struct sim *w, uint64_t longest_ns)
{
	if (w->mix.scripted || !longest_ns)
		return longest_ns;
	return rng_below(&w->rng, 2) ? rng_scale(&w->rng, RF_MS_NS, longest_ns)
				     : rng_edge(&w->rng, 0, longest_ns);
}

static void schedule_stop_step(struct sim *w, struct host *h, uint32_t volume, uint64_t ns)
{
	struct work *k = &h->gate[volume].work;

	schedule_event(w, w->now + ns, EV_STOP, h->index, volume, k->epoch, ++k->serial);
}

void stop_start(struct sim *w, struct host *h, uint32_t volume, uint64_t epoch)
{
	struct work *k = &h->gate[volume].work;

	if (k->epoch != epoch)
		stop_on_work(h, volume, epoch);
	/* A restarted daemon finds the programs and the cache as the previous one left them. */
	if (!k->has_stop_begun) {
		k->programs_end = w->now + draw_duration(w, w->mix.programs_stop_ns);
		k->writeback_ns = draw_duration(w, w->mix.writeback_ns);
		k->hangs = rng_ppm(&w->rng, w->mix.writeback_hang_ppm);
	}
	k->has_stop_begun = k->is_stopping = true;
	k->reported_ns = host_clock(w, h);
	k->awaits_daemon = w->program;
	direct_stop(w, h, volume);
	schedule_stop_step(w, h, volume, 0);
}

void stop_allow_writeback(struct sim *w, struct host *h, uint32_t volume)
{
	h->gate[volume].work.awaits_daemon = false;
	schedule_stop_step(w, h, volume, 0);
}

/* Writes one dirty page. Returns false if the fence holds the write back or rejects it. */
static bool write_page(struct sim *w, struct host *h, uint32_t volume)
{
	if (w->pool) {
		pool_write(w, h, (uint32_t)rng_below(&w->rng, w->mix.locks), PAGE_WRITE_NS);
		return !pool_is_fenced(w, h);
	}
	if (w->mix.fence[volume] == FENCE_NONE) {
		direct_write_back(w, h, volume);
		return true;
	}
	if (!gate_admits(w, h, volume))
		return false;
	gate_write(w, h, volume, PAGE_WRITE_NS);
	return true;
}

static void report_stop(struct sim *w, struct host *h, uint32_t volume, bool is_done)
{
	struct work *k = &h->gate[volume].work;
	struct rf_event e = {.kind = RF_EV_STOP, .stop = {volume, k->epoch, is_done}};

	k->reported_ns = host_clock(w, h);
	host_event(w, h, &e);
}

void stop_probe_devices(struct sim *w, struct host *h)
{
	const struct rf_timing *t = &w->super.timing;

	for (uint32_t i = 0; w->mix.probes_devices && i < w->super.volumes; i++) {
		struct gate *g = &h->gate[i];
		struct rf_core_volume v;

		rf_core_volume(rf_node_core(h->node), i, &v);
		if (v.role != RF_ROLE_ACTIVE ||
		    w->now < g->work.probed_at + t->heartbeat_ms * RF_MS_NS / 2 ||
		    (!v.has_no_disks && !v.has_no_fence &&
		     host_clock(w, h) + 2 * rf_timing_stop_reserve_ns(t) < v.lease_ns))
			continue;
		g->work.probed_at = w->now;
		schedule_event(w, w->now + RF_MS_NS, EV_STOP, h->index, i, 0, PROBE_SERIAL);
	}
}

void stop_event(struct sim *w, struct host *h, const struct sim_event *e)
{
	struct work *k = &h->gate[e->a].work;
	uint64_t step_ns = w->super.timing.heartbeat_ms * RF_MS_NS;
	bool has_progress = true;

	if (e->c == PROBE_SERIAL) {
		host_event(w, h,
			   &(struct rf_event){.kind = RF_EV_DEVICES_WORK, .stop.volume = e->a});
		return;
	}
	if (!k->is_stopping || k->epoch != e->b || k->serial != e->c)
		return;
	if (w->phase != PHASE_FAULTS) {
		k->programs_end = k->writeback_ns = 0;
		k->hangs = false;
	}
	if (w->now >= k->programs_end && k->awaits_daemon) {
		schedule_stop_step(w, h, e->a, REPORT_EVERY_NS);
		report_stop(w, h, e->a, false);
		return;
	}
	if (w->now >= k->programs_end && !k->writeback_ns && !k->hangs) {
		trace(w, "n%u has written the cache of vol=%u back", h->id, e->a);
		k->is_dirty = k->is_stopping = false;
		report_stop(w, h, e->a, true);
		return;
	}
	if (w->now < k->programs_end) {
		step_ns =
			k->programs_end - w->now < step_ns ? k->programs_end - w->now : step_ns;
	} else if (!k->hangs && write_page(w, h, e->a)) {
		step_ns = k->writeback_ns < step_ns ? k->writeback_ns : step_ns;
		k->writeback_ns -= step_ns;
	} else {
		has_progress = false;
	}
	schedule_stop_step(w, h, e->a, step_ns);
	if (has_progress && host_clock(w, h) - k->reported_ns >= REPORT_EVERY_NS)
		report_stop(w, h, e->a, false);
}
