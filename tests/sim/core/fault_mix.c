/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Draws the mix of faults for a seed, within the limits described in fault_mix.h. */
#include "fault_mix.h"

#include <stdio.h>
#include <string.h>

#include "daemon/lib/format/timing.h"
#include "random.h"

#define MS RF_MS_NS

static const char *const names[F_COUNT] = {
	[F_KILL] = "kill",
	[F_KILL_STEP] = "kill-step",
	[F_REBOOT] = "reboot",
	[F_PAUSE] = "pause",
	[F_VM_PAUSE] = "vm-pause",
	[F_PATH_SLOW] = "path-slow",
	[F_PATH_STUCK] = "path-stuck",
	[F_PATH_LOST] = "path-lost",
	[F_DISK_SLOW] = "disk-slow",
	[F_DISK_STUCK] = "disk-stuck",
	[F_DISK_LOST] = "disk-lost",
	[F_MEDIUM_ERROR] = "rot",
	[F_CUT] = "cut",
	[F_PARTITION] = "partition",
	[F_NET_HEAL] = "net-heal",
	[F_RESIGN] = "resign",
	[F_HANDOVER] = "handover",
	[F_OP_PAUSE] = "operator-pause",
	[F_SHUTDOWN] = "shutdown",
	[F_STOP_REQUEST] = "stop-order",
	[F_PUT] = "put",
	[F_DUPLICATE_NODE] = "impostor",
	[F_GATE_CLOSE] = "gate-shut",
	[F_IMPAIRMENT] = "impairment",
	[F_REPLAY] = "replay",
	[F_FORGE] = "forge",
	[F_FORMAT] = "format",
	[F_ROLLBACK] = "rollback",
	[F_REPAIR] = "repair",
	[F_REPLACE] = "replace",
	[F_EVICT] = "evict",
	[F_LOCK_CORRUPT] = "lock-corrupt",
	[F_LOCK_REPEAT] = "lock-repeat",
	[F_POOL_FENCE] = "pool-fence",
};

const char *fault_name(enum fault f)
{
	return f < F_COUNT ? names[f] : "none";
}

/* Draws timings that vary around the profile "fast", scaled by `percent`. */
static void draw_timing(struct fault_mix *a, struct rng *r, uint32_t percent)
{
	struct rf_timing *t = &a->timing;

	rf_timing_profile("fast", t);
	t->heartbeat_ms = t->heartbeat_ms * percent / 100;
	t->suspect_ms = (uint32_t)rng_range(r, 3 * t->heartbeat_ms, 5 * t->heartbeat_ms);
	t->lease_ms = (uint32_t)rng_range(r, 6 * t->heartbeat_ms, 14 * t->heartbeat_ms);
	t->grace_ms = (uint32_t)rng_range(r, t->heartbeat_ms / 2, 4 * t->heartbeat_ms);
	t->hold_ms = (uint32_t)rng_range(r, t->heartbeat_ms, t->lease_ms);
	t->isolation_ms = (uint32_t)rng_range(r, t->suspect_ms, 2 * t->suspect_ms);
	t->slot_timeout_ms = (uint32_t)rng_range(r, 4 * t->heartbeat_ms, 12 * t->heartbeat_ms);
	t->inflight_ms = (uint32_t)rng_range(r, t->lease_ms, 3 * t->lease_ms);
}

static uint32_t pick_random(struct rng *r, const uint32_t *from, uint32_t count)
{
	return from[rng_below(r, count)];
}

static void draw_cluster_shape(struct fault_mix *a, struct rng *r)
{
	static const uint32_t nodes[] = {2, 2, 3, 3, 3, 3, 3, 4, 5, 9};
	static const uint32_t disks[] = {1, 1, 1, 1, 3, 3, 5};
	static const uint32_t volumes[] = {1, 1, 1, 1, 2, 4};
	uint32_t work;

	a->nodes = pick_random(r, nodes, 10);
	a->disks = pick_random(r, disks, 7);
	a->volumes = pick_random(r, volumes, 6);
	a->quorum = rng_below(r, 2) ? RF_QUORUM_MAJORITY : RF_QUORUM_SURVIVORS;
	/* Larger clusters get slower heartbeats, so that every seed takes a similar time. */
	work = a->nodes * a->disks * (2 + a->volumes);
	draw_timing(a, r, work <= 9 ? 100 : work <= 30 ? 200 : work <= 90 ? 300 : 500);
}

void fault_mix_calm(struct fault_mix *a, uint32_t nodes, uint32_t disks, uint32_t volumes)
{
	memset(a, 0, sizeof(*a));
	a->profile = "calm";
	a->nodes = nodes;
	a->disks = disks;
	a->volumes = volumes;
	a->quorum = nodes == 2 ? RF_QUORUM_SURVIVORS : RF_QUORUM_MAJORITY;
	rf_timing_profile("fast", &a->timing);
	a->net_ns = MS / 5;
	a->io_ns = MS / 2;
	a->io_slow_ns = MS;
	a->write_every_ns = 50 * MS;
	a->target_delay_ns = MS;
	a->restart_min_ns = 1;
	a->restart_max_ns = 1;
	a->pause_max_ns = MS;
}

static void draw_fault_weight(struct fault_mix *a, struct rng *r, enum fault f,
			      uint32_t chance_percent, uint32_t most)
{
	if (rng_below(r, 100) < chance_percent)
		a->weight[f] = 1 + (uint32_t)rng_below(r, most);
}

static void swarm_faults(struct fault_mix *a, struct rng *r)
{
	draw_fault_weight(a, r, F_KILL, 50, 8);
	draw_fault_weight(a, r, F_KILL_STEP, 40, 8);
	draw_fault_weight(a, r, F_REBOOT, 30, 4);
	draw_fault_weight(a, r, F_PAUSE, 50, 8);
	draw_fault_weight(a, r, F_PATH_SLOW, 40, 8);
	draw_fault_weight(a, r, F_PATH_STUCK, 40, 8);
	draw_fault_weight(a, r, F_PATH_LOST, 25, 4);
	draw_fault_weight(a, r, F_DISK_SLOW, 25, 4);
	draw_fault_weight(a, r, F_DISK_STUCK, 20, 3);
	draw_fault_weight(a, r, F_DISK_LOST, 20, 3);
	draw_fault_weight(a, r, F_MEDIUM_ERROR, 20, 8);
	draw_fault_weight(a, r, F_CUT, 30, 8);
	draw_fault_weight(a, r, F_PARTITION, 25, 4);
	draw_fault_weight(a, r, F_NET_HEAL, 80, 6);
	draw_fault_weight(a, r, F_RESIGN, 25, 4);
	draw_fault_weight(a, r, F_HANDOVER, 25, 4);
	draw_fault_weight(a, r, F_OP_PAUSE, 10, 2);
	draw_fault_weight(a, r, F_SHUTDOWN, 20, 3);
	draw_fault_weight(a, r, F_STOP_REQUEST, 10, 2);
	draw_fault_weight(a, r, F_PUT, 50, 12);
	draw_fault_weight(a, r, F_GATE_CLOSE, 10, 3);
	draw_fault_weight(a, r, F_REPLAY, 25, 8);
	draw_fault_weight(a, r, F_FORGE, 15, 6);
	draw_fault_weight(a, r, F_FORMAT, 4, 2);
}

static uint32_t draw_optional_ppm(struct rng *r, uint32_t percent, uint32_t most_ppm)
{
	return rng_below(r, 100) < percent ? (uint32_t)rng_scale(r, 100, most_ppm) : 0;
}

void fault_mix_draw_latency(struct fault_mix *a, struct rng *r)
{
	uint64_t lease = a->timing.lease_ms * MS;

	a->net_ns = rng_scale(r, MS / 20, a->timing.heartbeat_ms * MS / 20);
	a->net_late_ns = 2 * lease;
	a->loss_ppm = draw_optional_ppm(r, 40, 300000);
	a->duplicate_ppm = draw_optional_ppm(r, 30, 200000);
	a->reorder_ppm = draw_optional_ppm(r, 30, 200000);
	a->io_ns = rng_scale(r, MS / 5, a->timing.heartbeat_ms * MS / 20);
	a->io_slow_ppm = draw_optional_ppm(r, 40, 50000);
	a->io_slow_ns = rng_scale(r, 20 * MS, 3 * lease);
	a->io_error_ppm = draw_optional_ppm(r, 20, 20000);
	a->io_lost_ppm = draw_optional_ppm(r, 20, 1000);
	a->port_error_ppm = draw_optional_ppm(r, 15, 5000);
	a->delayed_write_ppm = (uint32_t)rng_below(r, 1000000);
	a->torn_ppm = draw_optional_ppm(r, 30, 300000);
	a->sector_slow_ppm = draw_optional_ppm(r, 20, 500000);
	a->restart_min_ns = MS / 10;
	a->restart_max_ns = rng_scale(r, 10 * MS, 4 * lease);
	a->pause_max_ns = rng_scale(r, lease / 4, 4 * lease);
}

static void swarm_hosts(struct fault_mix *a, struct rng *r)
{
	bool all = true;

	a->write_every_ns = a->timing.heartbeat_ms * MS;
	a->target_delay_ns = 2ull * a->timing.lease_ms * MS;
	a->fence_fail_ppm = draw_optional_ppm(r, 20, 200000);
	a->fence_slow_ppm = draw_optional_ppm(r, 30, 100000);
	a->hook_fail_ppm = draw_optional_ppm(r, 15, 200000);
	a->hook_slow_ppm = draw_optional_ppm(r, 20, 300000);
	for (uint32_t v = 0; v < a->volumes; v++) {
		uint64_t kind = rng_below(r, 10);

		a->fence[v] = kind < 3 ? FENCE_TARGET : kind < 4 ? FENCE_NONE : FENCE_GATE;
		all &= a->fence[v] == FENCE_TARGET;
	}
	/* Assumption A4 allows a VM pause only if every volume is fenced at the storage. */
	if (all)
		draw_fault_weight(a, r, F_VM_PAUSE, 60, 8);
	a->drift_ppm = a->timing.epsilon_ppm - 200;
	/* A few runs exceed the clock drift that assumption A3 allows. */
	if (rng_below(r, 50) == 0) {
		a->drift_beyond = true;
		a->drift_ppm = 5 * a->timing.epsilon_ppm;
	}
}

static void swarm_end(struct fault_mix *a, struct rng *r)
{
	uint32_t spare = a->quorum == RF_QUORUM_SURVIVORS ? a->nodes - 1 : (a->nodes - 1) / 2;

	if (rng_below(r, 3) == 0)
		a->absent = (uint32_t)rng_below(r, spare + 1);
	a->follower_cut = rng_below(r, 2);
	a->replay_quiet = a->weight[F_REPLAY] && rng_below(r, 2);
	/* Assumption A1 allows a torn ballot on a minority of the disks. */
	for (uint32_t d = 0; d < (a->disks - 1) / 2; d++)
		a->torn_disk[d] = true;
	a->leader_ppm = (uint32_t)rng_range(r, 200000, 900000);
	a->fault_every_ns = rng_scale(r, 200 * MS, 3000 * MS) * a->timing.heartbeat_ms / 100;
	a->faults_ns = 45000 * MS;
}

static void draw_swarm(struct fault_mix *a, struct rng *r)
{
	memset(a, 0, sizeof(*a));
	a->profile = "swarm";
	draw_cluster_shape(a, r);
	swarm_faults(a, r);
	fault_mix_draw_latency(a, r);
	swarm_hosts(a, r);
	swarm_end(a, r);
}

/* Each of the following profiles steers a run toward one corner case. */

static void clear_faults(struct fault_mix *a)
{
	memset(a->weight, 0, sizeof(a->weight));
	a->loss_ppm = a->duplicate_ppm = a->reorder_ppm = 0;
	a->io_slow_ppm = a->io_error_ppm = a->io_lost_ppm = a->port_error_ppm = 0;
	a->fence_fail_ppm = a->fence_slow_ppm = a->hook_fail_ppm = a->hook_slow_ppm = 0;
	a->sector_slow_ppm = a->torn_ppm = 0;
	a->drift_beyond = false;
	a->drift_ppm = a->timing.epsilon_ppm - 200;
}

/* Injects no faults, so no leadership may be lost. */
static void profile_calm(struct fault_mix *a, struct rng *r)
{
	(void)r;
	clear_faults(a);
	a->absent = 0;
	a->faults_ns = 8000 * MS;
}

/* Starts two hosts with the same node ID. */
static void profile_twins(struct fault_mix *a, struct rng *r)
{
	clear_faults(a);
	a->weight[F_DUPLICATE_NODE] = 4;
	a->weight[F_SHUTDOWN] = (uint32_t)rng_below(r, 3);
	a->weight[F_KILL] = (uint32_t)rng_below(r, 2);
	a->delayed_write_ppm =
		0; /* No record or file reveals another host's delayed first write. */
	a->restart_max_ns = 50 * MS;
	a->fault_every_ns = 400 * MS;
}

/* Combines long-delayed writes of dead daemons with fast restarts. */
static void profile_ghosts(struct fault_mix *a, struct rng *r)
{
	clear_faults(a);
	a->weight[F_KILL] = 6;
	a->weight[F_KILL_STEP] = 6;
	a->weight[F_PATH_SLOW] = 6;
	a->weight[F_PATH_STUCK] = 3;
	a->weight[F_SHUTDOWN] = 5;
	a->weight[F_PAUSE] = 2;
	a->delayed_write_ppm = 900000;
	a->kill_join_ppm = 200000;
	a->forgets_crash = rng_below(r, 4) == 0;
	a->io_error_ppm = (uint32_t)rng_below(r, 30000);
	a->io_slow_ppm = 100000;
	a->io_slow_ns = 2ull * a->timing.lease_ms * MS;
	a->restart_min_ns = MS / 10;
	a->restart_max_ns = 20 * MS;
	a->leader_ppm = 600000;
	a->fault_every_ns = rng_scale(r, 100 * MS, 600 * MS);
}

/* Pauses a host for so long that another host takes its node ID. */
static void profile_theft(struct fault_mix *a, struct rng *r)
{
	clear_faults(a);
	a->weight[F_DUPLICATE_NODE] = 4;
	a->weight[F_PAUSE] = 4;
	a->delayed_write_ppm = 0;
	a->allows_id_theft = true;
	a->restart_max_ns = 50 * MS;
	a->pause_max_ns = 8ull * a->timing.inflight_ms * MS;
	a->fault_every_ns = rng_scale(r, 400 * MS, 2000 * MS);
}

/* Kills daemons while they join with a slot that was left free. */
static void profile_births(struct fault_mix *a, struct rng *r)
{
	clear_faults(a);
	a->nodes = 2;
	a->disks = 1;
	a->volumes = 1;
	a->absent = 0;
	a->quorum = RF_QUORUM_SURVIVORS;
	draw_timing(a, r, 100);
	a->timing.inflight_ms = 3 * a->timing.lease_ms;
	a->fence[0] = FENCE_GATE;
	a->weight[F_SHUTDOWN] = 8;
	a->weight[F_PAUSE] = 1;
	a->delayed_write_ppm = 900000;
	a->kill_join_ppm = 700000;
	a->forgets_crash = rng_below(r, 2);
	a->io_ns = 10 * MS;
	a->restart_min_ns = MS / 10;
	a->restart_max_ns = MS;
	a->fault_every_ns = rng_scale(r, 500 * MS, 3000 * MS);
}

/* Makes all nodes compete for claims while I/O is slow. */
static void profile_ballots(struct fault_mix *a, struct rng *r)
{
	clear_faults(a);
	a->nodes = (uint32_t)rng_range(r, 2, 3);
	a->volumes = 1;
	a->absent = 0;
	a->quorum = RF_QUORUM_SURVIVORS;
	a->disks = rng_below(r, 2) ? 1 : 3;
	draw_timing(a, r, 100);
	a->weight[F_PAUSE] = 8;
	a->weight[F_PATH_SLOW] = 4;
	a->weight[F_RESIGN] = 4;
	a->weight[F_KILL] = (uint32_t)rng_below(r, 4);
	a->weight[F_CUT] = 3;
	a->weight[F_NET_HEAL] = 1;
	a->weight[F_MEDIUM_ERROR] = rng_below(r, 2) ? 4 : 0;
	a->io_slow_ppm = (uint32_t)rng_scale(r, 20000, 400000);
	a->io_slow_ns = rng_scale(r, 50 * MS, 3ull * a->timing.lease_ms * MS);
	a->sector_slow_ppm = (uint32_t)rng_below(r, 500000);
	a->pause_max_ns = 3ull * a->timing.lease_ms * MS;
	a->leader_ppm = 500000;
	a->fault_every_ns = rng_scale(r, 100 * MS, 600 * MS);
	a->fence[0] = FENCE_GATE;
}

/* Delays the winner's write of the epoch record. */
static void profile_late(struct fault_mix *a, struct rng *r)
{
	profile_ballots(a, r);
	a->disks = 1;
	a->nodes = 3;
	a->weight[F_KILL] = 6;
	a->weight[F_KILL_STEP] = 6;
	a->weight[F_MEDIUM_ERROR] = 0;
	a->restart_max_ns = 20 * MS;
	a->delayed_write_ppm = 300000;
	a->io_slow_ppm = (uint32_t)rng_below(r, 100000);
	a->sector_slow_ppm = 900000;
	a->timing.inflight_ms = a->timing.lease_ms;
	a->timing.slot_timeout_ms = 2 * a->timing.heartbeat_ms;
}

/* Uses three disks whose paths fail and slow down independently. */
static void profile_disks(struct fault_mix *a, struct rng *r)
{
	profile_ballots(a, r);
	a->disks = 3;
	a->nodes = 3;
	a->weight[F_PATH_SLOW] = 8;
	a->weight[F_PATH_STUCK] = 12;
	a->weight[F_PATH_LOST] = 8;
	a->weight[F_MEDIUM_ERROR] = 0;
}

/* Delays disks by part of a heartbeat, with no margin in the lease or grace period. */
static void profile_lags(struct fault_mix *a, struct rng *r)
{
	profile_disks(a, r);
	a->timing.grace_ms = a->timing.heartbeat_ms / 8;
	a->timing.epsilon_ppm = 1000;
	a->drift_ppm = 0;
	a->weight[F_KILL] = 4;
	a->weight[F_PAUSE] = 12;
	a->weight[F_PATH_LOST] = 2;
	a->weight[F_PATH_STUCK] = 2;
	a->sector_slow_ppm = 0;
	/* Slow paths must be frequent, so that two disks are often affected together. */
	a->weight[F_PATH_SLOW] = 30;
	a->io_slow_ppm = 50000;
	a->io_slow_ns = 3ull * a->timing.heartbeat_ms * MS;
	a->leader_ppm = 900000;
}

/* Makes records temporarily unreadable. */
static void profile_rot(struct fault_mix *a, struct rng *r)
{
	profile_ballots(a, r);
	a->weight[F_MEDIUM_ERROR] = 24;
	a->io_slow_ppm = (uint32_t)rng_below(r, 50000);
}

/* Writes the state continuously while the leader changes often. */
static void profile_state(struct fault_mix *a, struct rng *r)
{
	profile_ballots(a, r);
	a->weight[F_PUT] = 200;
	a->disks = 3;
	a->nodes = 3;
	a->io_slow_ppm = (uint32_t)rng_range(r, 50000, 300000);
	a->weight[F_MEDIUM_ERROR] = 0;
	a->weight[F_PATH_LOST] = 10;
	a->fault_every_ns = rng_scale(r, 10 * MS, 60 * MS);
}

/* Configures one gated volume that every node may lead. All nodes restart after the faults. */
static void one_volume(struct fault_mix *a, uint32_t nodes, uint32_t disks)
{
	a->nodes = nodes;
	a->disks = disks;
	a->volumes = 1;
	a->absent = 0;
	a->quorum = RF_QUORUM_SURVIVORS;
	a->fence[0] = FENCE_GATE;
}

/* Writes the state continuously, and tears state writes on any disk by killing the writer. */
static void profile_tears(struct fault_mix *a, struct rng *r)
{
	profile_ballots(a, r);
	one_volume(a, (uint32_t)rng_range(r, 1, 2), 3);
	a->kill_state_ppm = (uint32_t)rng_below(r, 300000);
	a->weight[F_PUT] = 60;
	a->weight[F_MEDIUM_ERROR] = a->weight[F_CUT] = 0;
	a->weight[F_PAUSE] = 1;
	a->weight[F_PATH_LOST] = 12;
	a->weight[F_KILL] = 2;
	a->io_slow_ppm = (uint32_t)rng_below(r, 100000);
	a->torn_ppm = 600000;
	a->delayed_write_ppm = 300000;
	/* Ballots are never torn in this profile. */
	memset(a->torn_disk, 0, sizeof(a->torn_disk));
	a->timing.inflight_ms = a->timing.lease_ms;
	a->timing.slot_timeout_ms = 2 * a->timing.heartbeat_ms;
	a->restart_max_ns = 20 * MS;
	a->leader_ppm = 900000;
	a->fault_every_ns = rng_scale(r, 10 * MS, 200 * MS);
}

/* Starts a duplicate node while the original is paused and disks and fencers are slow. */
static void profile_twinslow(struct fault_mix *a, struct rng *r)
{
	profile_twins(a, r);
	one_volume(a, (uint32_t)rng_range(r, 2, 3), rng_below(r, 3) ? 1 : 3);
	a->allows_id_theft = true;
	a->weight[F_DUPLICATE_NODE] = 8;
	a->weight[F_SHUTDOWN] = 2;
	a->weight[F_KILL] = 4;
	a->weight[F_PATH_SLOW] = 6;
	a->weight[F_PAUSE] = 4;
	a->pause_max_ns = 2ull * a->timing.lease_ms * MS;
	a->fence_slow_ppm = 500000;
	a->fence_fail_ppm = (uint32_t)rng_below(r, 400000);
	a->io_slow_ppm = (uint32_t)rng_below(r, 100000);
	a->io_slow_ns = rng_scale(r, 20 * MS, 1ull * a->timing.lease_ms * MS);
	a->leader_ppm = 900000;
	a->fault_every_ns = rng_scale(r, 50 * MS, 500 * MS);
}

/*
 * Extends profile_theft() with a long delay between a joining node's last slot read and its
 * first write. The delay comes from fencers that are slow to revoke the previous incarnation's
 * gates.
 */
static void profile_theftjoin(struct fault_mix *a, struct rng *r)
{
	profile_theft(a, r);
	one_volume(a, (uint32_t)rng_range(r, 2, 3), rng_below(r, 3) ? 1 : 3);
	a->weight[F_DUPLICATE_NODE] = 6;
	a->weight[F_PAUSE] = 10;
	a->weight[F_KILL] = 2;
	a->pause_max_ns = 4ull * a->timing.inflight_ms * MS;
	a->blackout_ppm = (uint32_t)rng_below(r, 900000);
	a->duplicate_wakes_ppm = (uint32_t)rng_below(r, 900000);
	a->fence_slow_ppm = 700000;
	a->leader_ppm = 500000;
	a->fault_every_ns = rng_scale(r, 100 * MS, 800 * MS);
}

/* Makes the duplicate node a clone, which takes the slot for that of its own earlier boot. */
static void profile_clones(struct fault_mix *a, struct rng *r)
{
	profile_theftjoin(a, r);
	a->has_clone = a->declares_fences = true;
	a->fence[0] = rng_below(r, 4) ? FENCE_TARGET : FENCE_GATE;
	a->reboot_ppm = 500000;
}

/* Restores a quorum disk from a snapshot while nodes stop and restart. */
static void profile_rollback(struct fault_mix *a, struct rng *r)
{
	clear_faults(a);
	one_volume(a, (uint32_t)rng_range(r, 2, 3), rng_below(r, 2) ? 1 : 3);
	a->weight[F_ROLLBACK] = 6;
	a->weight[F_PUT] = 12;
	a->weight[F_RESIGN] = 4;
	a->weight[F_KILL] = 4;
	a->weight[F_REBOOT] = 2;
	a->weight[F_SHUTDOWN] = 2;
	a->weight[F_PAUSE] = (uint32_t)rng_below(r, 4);
	a->leader_ppm = 500000;
	a->fault_every_ns = rng_scale(r, 100 * MS, 1000 * MS);
}

/* Repeatedly destroys ballot and epoch records and repairs them. */
static void profile_repair(struct fault_mix *a, struct rng *r)
{
	profile_ballots(a, r);
	a->weight[F_REPAIR] = 4;
	a->weight[F_KILL] = 3;
	a->weight[F_KILL_STEP] = 6;
	a->weight[F_MEDIUM_ERROR] = 0;
	a->delayed_write_ppm = 300000;
	a->restart_max_ns = 20 * MS;
}

/* Fails and replaces one quorum disk after another. */
static void profile_replace(struct fault_mix *a, struct rng *r)
{
	profile_ballots(a, r);
	a->disks = rng_below(r, 4) ? 3 : 5;
	a->weight[F_REPLACE] = 6;
	a->weight[F_PUT] = 8;
	a->weight[F_MEDIUM_ERROR] = 0;
	a->weight[F_KILL] = 3;
	a->weight[F_PATH_LOST] = (uint32_t)rng_below(r, 3);
	a->delayed_write_ppm = 300000;
	a->restart_max_ns = rng_scale(r, 10 * MS, 4000 * MS);
}

/* Replays and forges datagrams throughout the run. */
static void profile_replay(struct fault_mix *a, struct rng *r)
{
	clear_faults(a);
	a->weight[F_REPLAY] = 20;
	a->weight[F_FORGE] = 10;
	a->weight[F_KILL] = 1;
	a->weight[F_REBOOT] = 1;
	a->replay_quiet = true;
	a->fault_every_ns = 50 * MS;
	a->restart_max_ns = rng_scale(r, 10 * MS, 3000 * MS);
}

/* Formats the quorum area while its daemons run. */
static void profile_format(struct fault_mix *a, struct rng *r)
{
	a->weight[F_FORMAT] = 6;
	a->weight[F_KILL] = 4;
	a->weight[F_PAUSE] = 6;
	a->weight[F_SHUTDOWN] = 2;
	a->fault_every_ns = rng_scale(r, 400 * MS, 3000 * MS);
}

/* Uses no fence, so only the lease keeps a stale node from writing. */
static void profile_advisory(struct fault_mix *a, struct rng *r)
{
	profile_ballots(a, r);
	a->weight[F_KILL] = 3;
	a->weight[F_MEDIUM_ERROR] = 0;
	a->fence[0] = FENCE_NONE;
}

/* The hosts reach one medium through two NBD servers, and revokes fail. */
static void profile_servers(struct fault_mix *a, struct rng *r)
{
	profile_ballots(a, r);
	a->weight[F_KILL] = 4;
	a->weight[F_MEDIUM_ERROR] = 0;
	a->fence[0] = FENCE_TARGET;
	a->declares_fences = true;
	a->other_server = (uint8_t)rng_below(r, 8);
	a->drops_failed_revokes = true;
	a->fence_fail_ppm = rng_below(r, 2) ? 950000 : (uint32_t)rng_below(r, 300000);
}

/* Makes leaders give up their volumes because of impairments, among other faults. */
static void profile_impaired(struct fault_mix *a, struct rng *r)
{
	clear_faults(a);
	a->weight[F_IMPAIRMENT] = 12;
	a->weight[F_PATH_STUCK] = a->weight[F_PAUSE] = a->weight[F_NET_HEAL] = 2;
	a->weight[F_KILL] = a->weight[F_CUT] = 1;
	a->fault_every_ns = rng_range(r, 500, 3000) * MS;
	a->faults_ns = 30 * a->fault_every_ns;
	a->fence[0] = FENCE_TARGET;
	a->declares_fences = true;
}

/*
 * Lets programs use the LUN directly, with only those faults under which ringfence-run(8)
 * guarantees safety. An unsupervised program needs a running daemon and must stop quickly.
 */
static void profile_direct(struct fault_mix *a, struct rng *r)
{
	memset(a->fence, FENCE_NONE, sizeof(a->fence));
	a->direct = rng_below(r, 3) ? DIRECT_EXPIRY : DIRECT_RESERVATION;
	a->unsupervised = a->direct == DIRECT_EXPIRY && !rng_below(r, 3);
	a->stop_ns =
		a->unsupervised ? a->timing.grace_ms * MS / 4 : 3 * MS * a->timing.lease_ms;
	a->weight[F_VM_PAUSE] = a->weight[F_FORMAT] = a->weight[F_DUPLICATE_NODE] = 0;
	a->weight[F_HANDOVER] += 3;
	a->allows_id_theft = a->drift_beyond = false;
	a->drift_ppm = a->timing.epsilon_ppm / 2;
	if (!a->unsupervised)
		return;
	a->weight[F_KILL] = a->weight[F_KILL_STEP] = a->weight[F_PAUSE] = 0;
	a->weight[F_PATH_LOST] += 3;
	a->weight[F_PARTITION] += 3;
	a->kill_join_ppm = a->kill_state_ppm = 0;
}

/* Reboots hosts after shutdowns and crashes, while their writes are still in flight. */
static void profile_reboots(struct fault_mix *a, struct rng *r)
{
	if (rng_below(r, 2))
		profile_births(a, r);
	else
		profile_ghosts(a, r);
	a->forgets_crash = false;
	a->is_diskless = rng_below(r, 4) == 0;
	a->reboot_ppm = 500000;
	a->weight[F_REBOOT] = 4;
	a->restart_max_ns = rng_scale(r, 10 * MS, 2ull * a->timing.inflight_ms * MS);
	a->has_machine_id = !a->is_diskless && rng_below(r, 2);
}

/* Runs two hosts with a fence at the storage, a short suspect timeout and a long lease. */
static void profile_split(struct fault_mix *a, struct rng *r)
{
	struct rf_timing *t = &a->timing;

	one_volume(a, 2, 1);
	t->heartbeat_ms = (uint32_t)rng_range(r, 100, 1000);
	t->suspect_ms = 5 * t->heartbeat_ms;
	t->lease_ms = (uint32_t)rng_range(r, 20000, 60000);
	t->grace_ms = (uint32_t)rng_range(r, 2000, 10000);
	t->hold_ms = (uint32_t)rng_range(r, 5000, t->lease_ms / 2);
	t->isolation_ms = t->slot_timeout_ms = 20000;
	t->inflight_ms = 2 * t->lease_ms;
	fault_mix_draw_latency(a, r);
	memset(a->torn_disk, 0, sizeof(a->torn_disk));
	a->fence[0] = FENCE_TARGET;
	a->write_every_ns = t->heartbeat_ms * MS;
	a->reboot_ppm = 300000;
	a->fault_every_ns = rng_scale(r, 2000 * MS, 30000 * MS);
	a->faults_ns = 10 * MS * t->lease_ms;
}

/* Profiles that have found more bugs have a higher weight. */
static const struct {
	const char *name;
	void (*draw)(struct fault_mix *a, struct rng *r);
	uint32_t weight;
} profiles[] = {
	{"calm", profile_calm, 2},           {"twins", profile_twins, 3},
	{"ghosts", profile_ghosts, 6},       {"ballots", profile_ballots, 6},
	{"disks", profile_disks, 6},         {"rot", profile_rot, 3},
	{"births", profile_births, 4},       {"lags", profile_lags, 4},
	{"late", profile_late, 6},           {"theft", profile_theft, 4},
	{"state", profile_state, 2},         {"replay", profile_replay, 2},
	{"format", profile_format, 3},       {"advisory", profile_advisory, 3},
	{"tears", profile_tears, 3},         {"twinslow", profile_twinslow, 3},
	{"theftjoin", profile_theftjoin, 3}, {"rollback", profile_rollback, 0},
	{"repair", profile_repair, 0},       {"replace", profile_replace, 0},
	{"servers", profile_servers, 0},     {"direct", profile_direct, 0},
	{"reboots", profile_reboots, 0},     {"split", profile_split, 0},
	{"impaired", profile_impaired, 0},   {"pool", fault_mix_draw_pool, 0},
	{"clones", profile_clones, 0},
};

#define PROFILES (sizeof(profiles) / sizeof(profiles[0]))

static uint32_t draw_profile(struct rng *r)
{
	uint64_t sum = 0, at;
	uint32_t i = 0;

	for (uint32_t n = 0; n < PROFILES; n++)
		sum += profiles[n].weight;
	at = rng_below(r, sum);
	while (at >= profiles[i].weight)
		at -= profiles[i++].weight;
	return i;
}

/*
 * Extends a mix so that daemons are killed at any step and usually restart in time to resume.
 */
static void add_restarts(struct fault_mix *a, uint64_t seed)
{
	struct rng r;

	rng_seed(&r, seed);
	a->has_restarts = true;
	a->restart_ppm = (uint32_t)rng_scale(&r, 1000, 20000);
	a->restart_min_ns = MS;
	a->restart_max_ns = rng_scale(&r, 20 * MS, 4ull * a->timing.lease_ms * MS);
}

/*
 * Adds area changes to a mix. Removes the faults that need a manual repair, because an
 * administrator would repair them before a change.
 */
static void add_migrations(struct fault_mix *a)
{
	a->has_migrations = true;
	a->restart_ppm /= 8;
	a->weight[F_FORMAT] = a->weight[F_DUPLICATE_NODE] = 0;
	a->weight[F_PUT] += 4;
	memset(a->torn_disk, 0, sizeof(a->torn_disk));
}

/*
 * Draws another profile, and adds so many volumes and unused node IDs that leaders skip the
 * vacant ballots. Hosts leave often, which makes their IDs vacant too.
 */
static void draw_vacant(struct fault_mix *a, uint64_t seed)
{
	static const char *const bases[] = {"swarm", "restarts", "moves",  "disks",   "lags",
					    "rot",   "ghosts",   "clones", "rollback"};

	fault_mix_draw(a, seed, bases[seed % (sizeof(bases) / sizeof(bases[0]))]);
	a->profile = "vacant";
	a->nodes = a->nodes < 3 ? a->nodes : 3;
	a->absent = 0;
	a->unused_ids = 8;
	a->volumes = 6;
	a->weight[F_VM_PAUSE] = 0; /* The added volumes use gates (A4). */
	a->weight[F_SHUTDOWN] += 8;
}

void fault_mix_print_profiles(void)
{
	puts("swarm\nrestarts\nmoves\npool-moves\nstops\norderly\nvacant");
	for (uint32_t i = 0; i < PROFILES; i++)
		puts(profiles[i].name);
}

int fault_mix_draw(struct fault_mix *a, uint64_t seed, const char *profile)
{
	struct rng r;

	if (profile && !strcmp(profile, "moves")) {
		fault_mix_draw(a, seed, "restarts");
		add_migrations(a);
		return 0;
	}
	if (profile && !strcmp(profile, "pool-moves")) {
		fault_mix_draw(a, seed, "pool");
		a->has_restarts = a->has_migrations = true;
		a->weight[F_LOCK_CORRUPT] = a->weight[F_LOCK_REPEAT] = 0;
		a->torn_disk[0] = false;
		return 0;
	}
	if (profile && !strcmp(profile, "stops")) {
		fault_mix_draw_stops(a, seed);
		return 0;
	}
	if (profile && !strcmp(profile, "orderly")) {
		fault_mix_draw_orderly(a, seed);
		return 0;
	}
	if (profile && !strcmp(profile, "vacant")) {
		draw_vacant(a, seed);
		return 0;
	}
	if (profile && !strcmp(profile, "restarts")) {
		fault_mix_draw(a, seed, NULL);
		add_restarts(a, seed);
		return 0;
	}
	rng_seed(&r, seed ^ 0x61746c6173ull);
	draw_swarm(a, &r);
	if (!profile && rng_below(&r, 3) == 0) { /* A third of the seeds use a profile. */
		uint32_t i = draw_profile(&r);

		a->profile = profiles[i].name;
		profiles[i].draw(a, &r);
		return 0;
	}
	for (uint32_t i = 0; profile && i < PROFILES; i++)
		if (!strcmp(profile, profiles[i].name)) {
			a->profile = profiles[i].name;
			profiles[i].draw(a, &r);
			return 0;
		}
	return profile && strcmp(profile, "swarm") ? -1 : 0;
}
