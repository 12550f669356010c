/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Interrupts a host before or after a command, while other hosts take over. The interruption
 * occurs at random, or at the one point of a run that a sweep has selected.
 */
#include "world.h"

struct sweep sweep;

static void kill_fencer(void *host, uint64_t arg)
{
	(void)arg;
	fencer_restarts(host);
}

static void supersede(void *host, uint64_t distance)
{
	const struct host *h = host;
	struct host *other = &hosts[(h->number + distance) % mix.hosts];

	if (other == h)
		return;
	if (is_pool)
		pool_evict(other, h);
	else
		host_claims(other);
}

static void on_reload(void *host, uint64_t arg)
{
	(void)arg;
	reload_map(host);
}

static void interrupt(struct host *h, enum interruption kind)
{
	const uint64_t pause =
		rng_scale(&sim_rng, 100 * MS, 2 * mix.abort_ms * MS + 4 * SECOND);

	trace("host %u: interruption %u", h->number + 1, kind);
	schedule_event(0, supersede, h, 1);
	if (rng_below(&sim_rng, 2))
		schedule_event(rng_below(&sim_rng, pause), supersede, h, 2);
	if (kind == KILL_FENCER || kind == KILL_HOST)
		schedule_event(0, kind == KILL_HOST ? host_loses_power : kill_fencer, h, 0);
	else
		h->frozen_until = now + pause;
	if (kind == PAUSE_AND_RELOAD)
		schedule_event(pause, on_reload, h, 0);
	fiber_sleep(1);
}

void pass_command_boundary(struct host *h)
{
	if (faults_have_ended())
		return;
	if (++sweep.points == sweep.point)
		interrupt(h, sweep.kind);
	else if (rng_ppm(&sim_rng, mix.interruption_ppm))
		interrupt(h, (enum interruption)rng_below(&sim_rng, INTERRUPTIONS));
}
