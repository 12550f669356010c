/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A cluster of three hosts, and one day after the other. An hour is half an hour of peace,
 * one fault, the time until everything is well again, and peace again.
 */
#include <inttypes.h>
#include <string.h>
#include <unistd.h>

#include "days.h"

#define VOLUMES 2u

/* The world's disks hold what `ringfence format` wrote. */
static void load_area(void)
{
	size_t bytes = (size_t)world->strides * world->cell_bytes;
	uint8_t *cells[RF_DISKS_MAX];
	struct rf_super s;

	for (uint32_t d = 0; d < world->super.disk_count; d++)
		cells[d] = world->disk[d].cells;
	files_format(cells, world->super.disk_count, bytes);
	if (rf_super_decode(cells[0], &s) != RF_RECORD_OK ||
	    rf_geo_strides(&s) != world->strides || s.volumes != world->super.volumes)
		give_up("the area is not as tests/sim/core would have made it");
	world->super = s;
}

/* ---- the world ---- */

void later(struct machine *m, uint64_t ns, enum later what, uint32_t a, uint32_t b)
{
	after(world, world->now + ns, EV_SCRIPT, m->host->index, 0,
	      (uint64_t)what << 56 | (uint64_t)m->host->index << 48 | (uint64_t)a << 32 | b, 0);
}

static void control_timer(struct machine *m, uint32_t serial)
{
	const uint64_t one = 1;

	if (m->timer_serial != serial || !m->daemon)
		return;
	m->looks = write(m->timer, &one, sizeof(one)) > 0;
	process_run(m);
}

static void second(uint32_t number)
{
	plant_second();
	watch_second();
	if (number % 60 == 0)
		people_minute();
}

static void script(void *listener, uint64_t arg)
{
	struct machine *m = &machines[arg >> 48 & 255];

	(void)listener;
	switch ((enum later)(arg >> 56)) {
	case LATER_CHILD:
		child_works(m, arg >> 32 & 0xffff, (uint32_t)arg);
		break;
	case LATER_TIMER:
		control_timer(m, (uint32_t)arg);
		break;
	case LATER_QUIET:
		worker_quiet(m, arg >> 32 & 0xffff, (uint32_t)arg);
		break;
	case LATER_SECOND:
		second((uint32_t)arg);
		later(m, SECOND_NS, LATER_SECOND, 0, (uint32_t)arg + 1);
		break;
	case LATER_HEAL:
		trouble_ends();
		break;
	}
}

static void draw(struct fault_mix *a, uint64_t seed)
{
	fault_mix_calm(a, MACHINES, seed % 2 ? 1 : 3, VOLUMES);
	a->profile = "days";
	a->fence[0] = FENCE_GATE;
	a->fence[1] = FENCE_TARGET;
	a->faults_ns = 5 * SECOND_NS; /* to begin with: none is meant to find a leader yet */
	a->leader_ppm = 600000;
	a->ghost_ppm = 300000;
	a->io_slow_ns = 500 * RF_MS_NS;
	a->pause_max_ns = 3 * SECOND_NS;
	a->restart_min_ns = 200 * RF_MS_NS;
	a->restart_max_ns = 4 * SECOND_NS;
	a->write_every_ns = SECOND_NS;
}

static void begin(const struct options *o)
{
	struct fault_mix a;

	files_begin();
	draw(&a, o->seed);
	world = world_new();
	world->cell_bytes = 4096;
	world->program = &days_program;
	world->script = script;
	world->trace = o->trace ? stdout : NULL;
	world_reset(world, o->seed, &a);
	load_area();
	for (uint32_t i = 0; i < MACHINES; i++) {
		machines[i].host = &world->host[i];
		machine_install(&machines[i]);
	}
	age_records();
	age_clocks();
	plant_reset(o->plant);
	later(&machines[0], SECOND_NS, LATER_SECOND, 0, 0);
}

static void end(const struct options *o)
{
	for (uint32_t i = 0; i < world->hosts; i++)
		if (world->host[i].alive)
			days_program.end(world, &world->host[i]);
	files_end(o->keep || world->violated);
	world_free(world);
}

/* world_run() returns when all was well until steady_end. */
void cluster_live(const struct options *o, struct result *r)
{
	uint64_t all = (uint64_t)(o->days * (double)DAY_NS), next = o->every_ns / 2;

	begin(o);
	for (;; next += o->every_ns) {
		world->steady_end = next < all ? next : all;
		world_run(world);
		if (!world->violated)
			watch_peace();
		if (world->violated || next >= all)
			break;
		trouble_begins(o, r->faults++);
	}
	r->ns = world->now;
	r->violations = world->violated;
	watch_result(r);
	if (world->violated)
		printf("violation: %s\nagain: rf-days --seed %llu --days %g --every %g%s%s%s "
		       "--trace\n",
		       world->violation, (unsigned long long)o->seed, o->days,
		       (double)o->every_ns / (60.0 * (double)SECOND_NS),
		       o->lasting ? " --lasting" : "", o->plant ? " --plant " : "",
		       o->plant ? o->plant : "");
	end(o);
}
