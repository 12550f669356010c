/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Runs the daemon's switch to a new quorum area (daemon/migrate/switch.c) in the simulator.
 * That code blocks on disk I/O, so it runs on its own stack. The simulation continues during
 * each read and write, and the daemon may be killed at any of them.
 */
#include "daemon/migrate/switch.h"
#include "sim.h"

#include <stdlib.h>
#include <string.h>
#include <ucontext.h>

struct area_switch {
	struct host *host;
	struct rf_core_checkpoint *checkpoint;
	bool dead, finished;
	ucontext_t own_context, sim_context;
	char stack[256 << 10];
};

/*
 * Waits for one simulated disk operation and returns false if it fails. An operation that is in
 * flight when the daemon dies still takes effect.
 */
static bool wait_for_disk_io(struct sim *w, struct area_switch *x, uint32_t disk)
{
	uint64_t ns = rng_range(&w->rng, w->mix.io_ns / 8, w->mix.io_ns);
	bool faults = w->phase == PHASE_FAULTS;

	if (x->dead)
		return false;
	if (faults && !rng_below(&w->rng, 150))
		ns = rng_below(&w->rng, w->super.timing.inflight_ms * RF_MS_NS);
	/* The delay must not outlast the fault phase. */
	if (faults && w->now + ns > get_fault_end(w))
		ns = get_fault_end(w) > w->now ? get_fault_end(w) - w->now : 0;
	x->dead = faults && !rng_below(&w->rng, 150);
	schedule_event(w, w->now + ns, EV_SWITCH_IO, x->host->index, 0, 0, 0);
	swapcontext(&x->own_context, &x->sim_context);
	return x->host->path[disk].lost_until <= w->now &&
	       !(faults && rng_ppm(&w->rng, w->mix.io_error_ppm));
}

static bool transfer_strides(struct rf_store *store, uint32_t disk, uint64_t at, uint8_t *buf,
			     size_t bytes, bool writes)
{
	const struct area_store *s = (struct area_store *)store;
	const uint32_t stride = store->super.id.stride_bytes;
	struct sim *w = s->sim;
	uint32_t was;

	if (s->area_switch && !wait_for_disk_io(w, s->area_switch, disk))
		return false;
	was = select_area(w, s->area_index);
	for (size_t i = 0; i < bytes; i += stride)
		if (writes)
			memcpy(disk_cell(w, disk, at + i), buf + i, w->cell_bytes);
		else if (s->area_switch && w->disk[disk].bad[(at + i) / stride])
			memset(buf + i, 0, w->cell_bytes);
		else
			memcpy(buf + i, disk_cell(w, disk, at + i), w->cell_bytes);
	select_area(w, was);
	return true;
}

static bool area_store_read(struct rf_store *s, uint32_t disk, uint64_t at, void *buf,
			    size_t bytes)
{
	return transfer_strides(s, disk, at, buf, bytes, false);
}

static bool area_store_write(struct rf_store *s, uint32_t disk, uint64_t at, const void *buf,
			     size_t bytes)
{
	return transfer_strides(s, disk, at, (uint8_t *)buf, bytes, true);
}

struct area_store area_store(struct sim *w, uint32_t area_index, struct area_switch *x)
{
	return (struct area_store){
		{w->migration.areas[area_index].super, area_store_read, area_store_write},
		w,
		area_index,
		x};
}

/* This is global because makecontext(3) cannot pass a pointer. */
static struct area_switch *starting_switch;

static void run_area_switch(void)
{
	struct area_switch *x = starting_switch;
	struct host *h = x->host;
	struct sim *w = h->sim;
	struct area_store from = area_store(w, h->area_index, x),
			  to = area_store(w, h->area_index + 1, x);
	const char *why =
		rf_switch_area(&from.store, &to.store, h->id, x->checkpoint, host_clock(w, h));

	trace(w, "n%u crosses: %s", h->id, x->dead ? "dies" : why ? why : "done");
	x->finished = true;
}

void area_switch_begin(struct sim *w, struct host *h)
{
	struct area_switch *x = starting_switch = h->area_switch = calloc(1, sizeof(*x));

	if (!x || getcontext(&x->own_context))
		abort();
	x->host = h;
	x->checkpoint = h->holder.checkpoint;
	/* No later daemon waits for the writes to the old area beyond the in-flight time. */
	if (rf_checkpoint_is_kept(x->checkpoint))
		disk_orphan(w, h);
	h->holder = (struct holder){0};
	x->own_context.uc_stack = (stack_t){.ss_sp = x->stack, .ss_size = sizeof(x->stack)};
	x->own_context.uc_link = &x->sim_context;
	makecontext(&x->own_context, run_area_switch, 0);
	area_switch_event(w, h);
}

void area_switch_event(struct sim *w, struct host *h)
{
	struct area_switch *x = h->area_switch;

	swapcontext(&x->sim_context, &x->own_context);
	if (!x->finished)
		return;
	if (x->checkpoint->resumable && !x->dead) {
		h->area_index++;
		h->holder.checkpoint = x->checkpoint;
		for (uint32_t v = 0; v < w->super.volumes; v++)
			w->counters.carried += x->checkpoint->volume[v].active;
	} else {
		free(x->checkpoint);
	}
	free(x);
	h->area_switch = NULL;
	schedule_event(w, w->now, EV_START, h->index, 0, h->run_id, 0);
}

void area_switch_kill(struct host *h)
{
	if (h->area_switch)
		h->area_switch->dead = true;
}

void area_switch_end(struct sim *w, struct host *h)
{
	area_switch_kill(h);
	if (h->area_switch)
		area_switch_event(w, h);
}
