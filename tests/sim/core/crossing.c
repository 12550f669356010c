/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The product's crossing (daemon/migrate/switch.c) blocks on its disks, so it runs on a stack
 * of its own: the world goes on during each read and write, and the daemon may die at any of
 * them.
 */
#include "daemon/migrate/switch.h"
#include "sim.h"

#include <stdlib.h>
#include <string.h>
#include <ucontext.h>

struct crossing {
	struct host *host;
	struct rf_life *life;
	bool dead, over;
	ucontext_t own, world;
	char stack[256 << 10];
};

/* False: it fails. What was under way at the death still lands. */
static bool take_time(struct world *w, struct crossing *x, uint32_t disk)
{
	uint64_t ns = rng_range(&w->rng, w->mix.io_ns / 8, w->mix.io_ns);
	bool faults = w->phase == PHASE_FAULTS;

	if (x->dead)
		return false;
	if (faults && !rng_below(&w->rng, 150))
		ns = rng_below(&w->rng, w->super.timing.inflight_ms * RF_MS_NS);
	if (faults && w->now + ns > w->mix.faults_ns) /* it ends with the other faults */
		ns = w->mix.faults_ns - w->now;
	x->dead = faults && !rng_below(&w->rng, 150);
	after(w, w->now + ns, EV_CROSS, x->host->index, 0, 0, 0);
	swapcontext(&x->own, &x->world);
	return x->host->path[disk].lost_until <= w->now &&
	       !(faults && rng_ppm(&w->rng, w->mix.io_error_ppm));
}

static bool transfer(struct rf_store *store, uint32_t disk, uint64_t at, uint8_t *buf,
		     size_t bytes, bool writes)
{
	const struct site_store *s = (struct site_store *)store;
	const uint32_t stride = store->super.id.stride_bytes;
	struct world *w = s->world;
	uint32_t was;

	if (s->crossing && !take_time(w, s->crossing, disk))
		return false;
	was = site_view(w, s->site);
	for (size_t i = 0; i < bytes; i += stride)
		if (writes)
			memcpy(disk_cell(w, disk, at + i), buf + i, w->cell_bytes);
		else if (s->crossing && w->disk[disk].bad[(at + i) / stride])
			memset(buf + i, 0, w->cell_bytes);
		else
			memcpy(buf + i, disk_cell(w, disk, at + i), w->cell_bytes);
	site_view(w, was);
	return true;
}

static bool site_read(struct rf_store *s, uint32_t disk, uint64_t at, void *buf, size_t bytes)
{
	return transfer(s, disk, at, buf, bytes, false);
}

static bool site_write(struct rf_store *s, uint32_t disk, uint64_t at, const void *buf,
		       size_t bytes)
{
	return transfer(s, disk, at, (uint8_t *)buf, bytes, true);
}

struct site_store site_store(struct world *w, uint32_t site, struct crossing *x)
{
	return (struct site_store){
		{w->moves.site[site].super, site_read, site_write}, w, site, x};
}

static struct crossing *beginning; /* makecontext(3) passes no pointer */

static void cross(void)
{
	struct crossing *x = beginning;
	struct host *h = x->host;
	struct world *w = h->world;
	struct site_store from = site_store(w, h->site, x), to = site_store(w, h->site + 1, x);
	const char *why = rf_cross(&from.store, &to.store, h->id, x->life, host_clock(w, h));

	trace(w, "n%u crosses: %s", h->id, x->dead ? "dies" : why ? why : "done");
	x->over = true;
}

void crossing_begin(struct world *w, struct host *h)
{
	struct crossing *x = beginning = h->crossing = calloc(1, sizeof(*x));

	if (!x || getcontext(&x->own))
		abort();
	x->host = h;
	x->life = h->standin.life;
	h->standin = (struct standin){0};
	x->own.uc_stack = (stack_t){.ss_sp = x->stack, .ss_size = sizeof(x->stack)};
	x->own.uc_link = &x->world;
	makecontext(&x->own, cross, 0);
	crossing_event(w, h);
}

void crossing_event(struct world *w, struct host *h)
{
	struct crossing *x = h->crossing;

	swapcontext(&x->world, &x->own);
	if (!x->over)
		return;
	if (x->life->resumable && !x->dead) {
		h->site++;
		h->standin.life = x->life;
		for (uint32_t v = 0; v < w->super.volumes; v++)
			w->tally.carried += x->life->volume[v].active;
	} else {
		free(x->life);
	}
	free(x);
	h->crossing = NULL;
	after(w, w->now, EV_START, h->index, 0, h->life, 0);
}

void crossing_dies(struct host *h)
{
	if (h->crossing)
		h->crossing->dead = true;
}

void crossing_end(struct world *w, struct host *h)
{
	crossing_dies(h);
	if (h->crossing)
		crossing_event(w, h);
}
