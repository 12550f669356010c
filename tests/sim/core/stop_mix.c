/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Draws the fault mixes in which an orderly stop takes time. In all others, it is immediate. */
#include "daemon/lib/format/timing.h"
#include "fault_mix.h"

static void add_slow_stops(struct fault_mix *a, struct rng *r)
{
	const uint64_t lease_ns = a->timing.lease_ms * RF_MS_NS;

	a->programs_stop_ns = rng_scale(r, lease_ns / 4, 4 * lease_ns);
	a->writeback_ns = rng_scale(r, lease_ns / 4, 4 * lease_ns);
	a->weight[F_RESIGN] += 4;
	a->weight[F_HANDOVER] += 4;
	a->weight[F_SHUTDOWN] += 2;
}

void fault_mix_draw_stops(struct fault_mix *a, uint64_t seed)
{
	static const char *const bases[] = {NULL,    NULL,        "restarts", "restarts",
					    "moves", "direct",    "impaired", "pool",
					    "pool",  "pool-moves"};
	struct rng r;

	rng_seed(&r, seed ^ 0x73746f7073ull);
	fault_mix_draw(a, seed, bases[rng_below(&r, sizeof(bases) / sizeof(*bases))]);
	add_slow_stops(a, &r);
	a->weight[F_STOP_REQUEST]++;
	a->probes_devices = seed % 2;
	if (rng_below(&r, 4))
		return;
	a->writeback_hang_ppm = 100000;
	if (!a->pool)
		a->faults_ns += RF_STOP_MAX_MS * RF_MS_NS;
}

void fault_mix_draw_orderly(struct fault_mix *a, uint64_t seed)
{
	struct rng r;

	rng_seed(&r, seed ^ 0x6f72646572ull);
	fault_mix_draw(a, seed, "calm");
	a->profile = "orderly";
	add_slow_stops(a, &r);
	a->is_fault_free = true;
	a->hook_fail_ppm = rng_below(&r, 2) ? 200000 : 0;
	a->faults_ns = 40ull * a->timing.lease_ms * RF_MS_NS;
}
