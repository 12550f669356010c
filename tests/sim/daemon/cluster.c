/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Runs a cluster of three hosts for the requested number of days. Each hour consists of half an
 * hour without faults, one fault, the recovery, and another fault-free period.
 */
#include <inttypes.h>
#include <string.h>
#include <unistd.h>

#include "daemon_sim.h"

#define VOLUMES 2u

/* Loads the output of `ringfence format` into the simulated disks. */
static void load_area(void)
{
	size_t bytes = (size_t)test_env->strides * test_env->cell_bytes;
	uint8_t *cells[RF_DISKS_MAX];
	struct rf_super s;

	for (uint32_t d = 0; d < test_env->super.disk_count; d++)
		cells[d] = test_env->disk[d].cells;
	files_format(cells, test_env->super.disk_count, bytes);
	if (rf_super_decode(cells[0], &s) != RF_RECORD_OK ||
	    rf_geo_strides(&s) != test_env->strides || s.volumes != test_env->super.volumes)
		exit_with_error("the area is not as tests/sim/core would have made it");
	test_env->super = s;
}

void schedule_timer(struct machine *m, uint64_t ns, enum timer_kind what, uint32_t a,
		    uint32_t b)
{
	schedule_event(test_env, test_env->now + ns, EV_SCRIPT, m->host->index, 0,
		       (uint64_t)what << 56 | (uint64_t)m->host->index << 48 |
			       (uint64_t)a << 32 | b,
		       0);
}

static void control_timer(struct machine *m, uint32_t serial)
{
	const uint64_t one = 1;

	if (m->timer_serial != serial || !m->daemon)
		return;
	m->needs_poll = write(m->timer, &one, sizeof(one)) > 0;
	process_run(m);
}

static void run_each_second(uint32_t number)
{
	plant_second();
	watch_second();
	if (number % 60 == 0 && !test_env->pool)
		send_periodic_request();
}

static void on_timer(void *listener, uint64_t arg)
{
	struct machine *m = &machines[arg >> 48 & 255];

	(void)listener;
	switch ((enum timer_kind)(arg >> 56)) {
	case LATER_CHILD:
		child_run(m, arg >> 32 & 0xffff, (uint32_t)arg);
		break;
	case LATER_TIMER:
		control_timer(m, (uint32_t)arg);
		break;
	case LATER_QUIET:
		worker_quiet(m, arg >> 32 & 0xffff, (uint32_t)arg);
		break;
	case LATER_SECOND:
		run_each_second((uint32_t)arg);
		schedule_timer(m, SECOND_NS, LATER_SECOND, 0, (uint32_t)arg + 1);
		break;
	case LATER_HEAL:
		fault_period_end();
		break;
	case LATER_LOCK:
		lock_clients_step((uint32_t)arg);
		break;
	}
}

static void init_fault_mix(struct fault_mix *a, uint64_t seed)
{
	fault_mix_calm(a, MACHINES, seed % 2 ? 1 : 3, VOLUMES);
	a->profile = "days";
	a->fence[0] = FENCE_GATE;
	a->fence[1] = FENCE_TARGET;
	/* No volume needs to have a leader during this initial period. */
	a->faults_ns = 5 * SECOND_NS;
	a->leader_ppm = 600000;
	a->delayed_write_ppm = 300000;
	a->io_slow_ns = 500 * RF_MS_NS;
	a->pause_max_ns = 3 * SECOND_NS;
	a->restart_min_ns = 200 * RF_MS_NS;
	a->restart_max_ns = 4 * SECOND_NS;
	a->write_every_ns = SECOND_NS;
	a->programs_stop_ns = a->writeback_ns = 4 * SECOND_NS;
}

static void turn_into_pool(struct fault_mix *a)
{
	fault_mix_set_pool(a, DIRECT_RESERVATION);
	a->lock_buckets = RF_LOCK_BUCKETS_MAX;
	a->locks = 1; /* The programs of tests/sim/core stay idle. */
	/* Most pauses are long enough for an eviction. */
	a->pause_min_ns = a->timing.suspect_ms * RF_MS_NS / 2;
}

static void set_up_cluster(const struct options *o)
{
	struct fault_mix a;

	files_begin();
	init_fault_mix(&a, o->seed);
	if (o->is_pool)
		turn_into_pool(&a);
	test_env = sim_new();
	test_env->cell_bytes = 4096;
	test_env->program = &days_program;
	test_env->script = on_timer;
	test_env->trace = o->trace ? stdout : NULL;
	sim_reset(test_env, o->seed, &a);
	load_area();
	for (uint32_t i = 0; i < MACHINES; i++) {
		machines[i].host = &test_env->host[i];
		machine_install(&machines[i]);
	}
	if (o->is_pool)
		lock_clients_begin();
	else
		age_records();
	age_clocks();
	plant_reset(o->plant);
	schedule_timer(&machines[0], SECOND_NS, LATER_SECOND, 0, 0);
}

static void tear_down_cluster(const struct options *o)
{
	for (uint32_t i = 0; i < test_env->hosts; i++)
		if (test_env->host[i].alive)
			days_program.end(test_env, &test_env->host[i]);
	files_end(o->keep || test_env->violated);
	sim_free(test_env);
}

/* Runs one cluster. Each call of sim_run() returns at steady_end, or at the first violation. */
void cluster_run(const struct options *o, struct result *r)
{
	uint64_t all = (uint64_t)(o->days * (double)DAY_NS), next = o->every_ns / 2;

	set_up_cluster(o);
	for (;; next += o->every_ns) {
		test_env->steady_end = next < all ? next : all;
		sim_run(test_env);
		if (!test_env->violated)
			watch_fault_free_period();
		if (test_env->violated || next >= all)
			break;
		fault_period_begin(o, r->faults++);
	}
	r->ns = test_env->now;
	r->grants = test_env->counters.grants;
	r->violations = test_env->violated;
	watch_result(r);
	if (test_env->violated)
		printf("violation: %s\nagain: rf-sim-daemon --seed %llu --days %g --every "
		       "%g%s%s%s%s "
		       "--trace\n",
		       test_env->violation, (unsigned long long)o->seed, o->days,
		       (double)o->every_ns / (60.0 * (double)SECOND_NS),
		       o->is_pool ? " --pool" : "", o->keeps_daemons_alive ? " --lasting" : "",
		       o->plant ? " --plant " : "", o->plant ? o->plant : "");
	tear_down_cluster(o);
}
