/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Draws the fault mix of the profile "pool". Idle heartbeats take most of a simulation's time,
 * so the timeouts are only a few heartbeats long and most pools are small.
 */
#include <string.h>

#include "daemon/lib/format/timing.h"
#include "fault_mix.h"

static void draw_pool_timing(struct rf_timing *t, struct rng *r)
{
	t->suspect_ms = t->isolation_ms = (uint32_t)rng_range(r, 210, 300);
	t->lease_ms = (uint32_t)rng_range(r, 350, rng_below(r, 4) ? 500 : 1000);
	t->grace_ms = (uint32_t)rng_range(r, 30, 150);
	t->hold_ms = (uint32_t)rng_range(r, 100, t->lease_ms);
	t->slot_timeout_ms = (uint32_t)rng_range(r, 250, 400);
	t->inflight_ms = (uint32_t)rng_range(r, t->lease_ms, t->lease_ms + 200);
}

static void draw_pool_faults(struct fault_mix *a, struct rng *r)
{
	static const uint8_t highest_weight[F_COUNT] = {
		[F_KILL] = 4,         [F_KILL_STEP] = 4,    [F_REBOOT] = 3,
		[F_PAUSE] = 10,       [F_VM_PAUSE] = 10,    [F_PATH_SLOW] = 8,
		[F_PATH_STUCK] = 8,   [F_PATH_LOST] = 6,    [F_DISK_SLOW] = 3,
		[F_DISK_STUCK] = 3,   [F_DISK_LOST] = 3,    [F_MEDIUM_ERROR] = 3,
		[F_CUT] = 8,          [F_PARTITION] = 6,    [F_RESIGN] = 2,
		[F_SHUTDOWN] = 2,     [F_STOP_REQUEST] = 1, [F_EVICT] = 4,
		[F_LOCK_CORRUPT] = 6, [F_POOL_FENCE] = 6,
	};

	for (uint32_t f = 0; f < F_COUNT; f++)
		if (highest_weight[f] && (f == F_PAUSE || rng_below(r, 3)))
			a->weight[f] = (uint32_t)rng_range(r, 1, highest_weight[f]);
	/* Assumption A4 allows a VM pause only with a fence at the storage. */
	if (a->pool == DIRECT_EXPIRY)
		a->weight[F_VM_PAUSE] = a->weight[F_POOL_FENCE] = 0;
}

void fault_mix_draw_pool(struct fault_mix *a, struct rng *r)
{
	static const uint8_t members[] = {2, 2, 2, 2, 2, 2, 2, 2, 2, 3, 3, 3, 3, 3, 3, 4};
	uint32_t spares = !rng_below(r, 8);
	uint32_t nodes = members[rng_below(r, sizeof(members))] + spares;

	fault_mix_calm(a, nodes, rng_below(r, 5) ? 1 : 3, nodes);
	fault_mix_set_pool(a, rng_below(r, 4) ? DIRECT_RESERVATION : DIRECT_EXPIRY);
	a->profile = "pool";
	a->absent = spares;
	a->locks = (uint32_t)rng_range(r, 1, 4);
	a->lock_buckets = (uint32_t)rng_range(r, 1, 3);
	draw_pool_timing(&a->timing, r);
	draw_pool_faults(a, r);
	fault_mix_draw_latency(a, r);
	a->torn_disk[0] = a->disks > 1;
	/* Rule LOCK_WITNESS does not cover a repeated write while the witness is corrupt. */
	if (a->lock_buckets > 1 && !rng_below(r, 3)) {
		a->weight[F_LOCK_REPEAT] = 40;
		a->weight[F_LOCK_CORRUPT] = a->weight[F_MEDIUM_ERROR] = 0;
		a->torn_disk[0] = false;
	}
	a->leader_ppm = 900000;
	a->has_restarts = rng_below(r, 3);
	a->restart_ppm = a->has_restarts && !rng_below(r, 4) ? 3000 : 0;
	a->fence_fail_ppm = rng_below(r, 4) ? 0 : 200000;
	a->fence_slow_ppm = rng_below(r, 3) ? 0 : 300000;
	a->drift_ppm = a->timing.epsilon_ppm - 200;
	a->write_every_ns = a->timing.heartbeat_ms * RF_MS_NS;
	a->target_delay_ns = 2 * RF_MS_NS * a->timing.suspect_ms;
	a->faults_ns = (rng_below(r, 8) ? 2 : 6) * RF_MS_NS * a->timing.lease_ms;
	a->pause_min_ns = a->timing.suspect_ms * RF_MS_NS / 2;
	a->pause_max_ns = a->restart_max_ns = 4 * RF_MS_NS * a->timing.lease_ms;
	a->restart_min_ns = 10 * RF_MS_NS;
}

void fault_mix_set_pool(struct fault_mix *a, enum direct_fence fence)
{
	a->pool = fence;
	a->volumes = a->nodes;
	a->quorum = RF_QUORUM_SURVIVORS;
	a->declares_fences = true;
	memset(a->fence, FENCE_NONE, sizeof(a->fence));
}
