/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Defines which faults the simulator may combine without violating the protocol's assumptions.
 *
 * Each seed draws its own mix of faults (swarm testing). Most faults are absent from most
 * seeds, so that the remaining ones are explored in depth. The limits follow from the
 * assumptions in ringfence-protocol(7):
 *
 * - A1: A write that is in flight when its host loses power may be torn. The record is then
 *   unreadable, but never wrong. A write of a running host is never torn. With one disk, a torn
 *   ballot or epoch record would correctly block the volume permanently, so these records tear
 *   on only a minority of the disks.
 * - A2: A read returns the latest completed write. Each read and each write takes effect at one
 *   moment between its submission and its completion.
 * - A3: Clock rates differ by less than epsilon. Simulated real time runs at the rate of the
 *   fastest legal clock. The grace period G and the maximum in-flight time are in real time, so
 *   they do not grow on a slow host. In runs with `drift_beyond`, a host gate may legally fail,
 *   and oracles 1 and 2 check only volumes that are fenced at the storage.
 * - A4: A write that a host gate has admitted reaches the medium within G or never, and the
 *   boot clock runs while the machine runs. F_VM_PAUSE stops both the clock and the gate, so it
 *   is drawn only if every volume is fenced at the storage.
 * - A5: A disk never shows different contents to two hosts.
 *
 * The simulator also keeps to these limits:
 *
 * - A write of a dead process reaches the disk within the maximum in-flight time or never. A
 *   write of a running process may take half an hour.
 * - Any disk may fail or have unreadable sectors during the fault phase. This may interrupt
 *   leadership, but must not affect safety. After the fault phase, all records except torn ones
 *   are readable again.
 * - Any host that has mounted a volume without a fence (driver none) can write to it. For such
 *   a volume the oracles check leases instead of writes. The exception is the profile `direct`,
 *   whose programs meet the conditions of `fence = expiry` in ringfence(7).
 * - Forged and replayed datagrams may arrive at any time and must have no effect.
 * - Formatting an area while its daemons run discards its contents. An incarnation of the old
 *   area may continue until its lease expires. It may also corrupt records of the new area
 *   permanently, because no node overwrites a record that it cannot read. After the fault
 *   phase, such an area is formatted again with all daemons stopped, as the manual requires.
 *   This fault is not combined with duplicate node IDs, which only the slots of a single area
 *   can detect.
 * - If two hosts have the same node ID, the disks are fast and no daemon is paused, the second
 *   host must be rejected. In runs with `allows_id_theft`, the first host may appear dead and
 *   lose its ID. Its delayed writes may then overwrite newer slots.
 * - Restoring a quorum disk from a snapshot violates A2 and happens to only one disk in a run.
 *   If that is the only disk, the area is formatted at the end. A rollback is undetectable if
 *   the only hosts that knew the lost data are down or have not yet joined. A gate that the
 *   snapshot shows as closed would then stay open for its lease, and a lost epoch would get a
 *   second owner. A rollback therefore occurs only if a joined node can observe it, or if every
 *   host has stored an epoch that is missing from the snapshot. One of several disks is rolled
 *   back only if a majority holds the newest state without it.
 */
#ifndef RF_TESTS_SIM_CORE_FAULT_MIX_H
#define RF_TESTS_SIM_CORE_FAULT_MIX_H

#include <stdint.h>

#include "daemon/lib/format/codec.h"
#include "random.h"

/* Each seed of the profile "pool" runs this many fault schedules (pool_schedule.c). */
#define POOL_SCHEDULES 50u

enum fault {
	F_KILL,       /* The daemon is killed between two events. */
	F_KILL_STEP,  /* The daemon is killed partway through the effects of one step. */
	F_REBOOT,     /* The host reboots, which changes its boot ID and removes its gates. */
	F_PAUSE,      /* The daemon is paused while the host's gate keeps running. */
	F_VM_PAUSE,   /* The whole machine is paused, including its clock. */
	F_PATH_SLOW,  /* One host's operations on one disk are slow. */
	F_PATH_STUCK, /* One host's operations on one disk hang for some time. */
	F_PATH_LOST,  /* One host's operations on one disk fail. */
	F_DISK_SLOW,  /* The F_DISK_* faults are like F_PATH_*, but affect all hosts. */
	F_DISK_STUCK,
	F_DISK_LOST,
	F_MEDIUM_ERROR, /* One stride of a disk is unreadable for some time. */
	F_CUT,          /* One network link fails in one direction. */
	F_PARTITION,    /* The network splits into two partitions. */
	F_NET_HEAL,
	F_RESIGN,
	F_HANDOVER,
	F_OP_PAUSE, /* An administrator pauses or resumes a node. */
	F_SHUTDOWN,
	F_STOP_REQUEST,
	F_PUT,
	F_DUPLICATE_NODE, /* A second host starts with the ID of a running node. */
	F_GATE_CLOSE,     /* A gate closes without a request from the daemon. */
	F_REPLAY,         /* Old datagrams are delivered again. */
	F_FORGE,          /* A sender without the cluster key forges datagrams. */
	F_FORMAT,         /* An administrator reformats the area while daemons run. */
	F_ROLLBACK,       /* The array takes or restores a snapshot of a quorum disk. */
	F_REPAIR,         /* Claim records are lost, and are repaired with all nodes stopped. */
	F_REPLACE,        /* One of several quorum disks is replaced with a blank disk. */
	F_IMPAIRMENT,     /* A host reports lost paths or a failed health check. */
	F_EVICT,          /* An administrator evicts a host from a pool. */
	F_LOCK_CORRUPT,   /* A lock record is corrupt until it is rewritten. */
	F_LOCK_REPEAT,    /* An old write of a lock record is applied again (violates A7). */
	F_POOL_FENCE,     /* A host's evictions and registrations fail or are delayed. */
	F_COUNT
};

enum fence {
	FENCE_GATE,   /* The host rejects writes after the lease deadline. */
	FENCE_TARGET, /* The storage rejects writes of older epochs. */
	FENCE_NONE,   /* No fence enforces the lease, so writers must stop voluntarily. */
};

/*
 * Selects the fence for programs that use the LUN directly (direct_writer.c). With such
 * programs, all volumes have FENCE_NONE.
 */
enum direct_fence { DIRECT_OFF, DIRECT_EXPIRY, DIRECT_RESERVATION };

struct fault_mix {
	const char *profile;
	uint32_t nodes, disks, volumes, quorum;
	uint32_t unused_ids; /* The area has this many node IDs without a host. */
	struct rf_timing timing;
	uint32_t weight[F_COUNT];
	/* These are the mean interval between faults and the length of the fault phase. */
	uint64_t fault_every_ns, faults_ns;
	/* This is the probability that a fault targets a leader. */
	uint32_t leader_ppm;

	uint32_t loss_ppm, duplicate_ppm, reorder_ppm;
	/* These are the normal network delay and the delay of a reordered datagram. */
	uint64_t net_ns, net_late_ns;

	uint64_t io_ns; /* This is the upper limit of the normal disk latency. */
	uint32_t io_slow_ppm, io_error_ppm, io_lost_ppm, port_error_ppm;
	uint64_t io_slow_ns;
	/* These are the probabilities that a write in flight at a crash is delayed or torn. */
	uint32_t delayed_write_ppm, torn_ppm;
	/* This is the probability that a write of the epoch record is slow. */
	uint32_t sector_slow_ppm;

	uint64_t restart_min_ns, restart_max_ns, pause_min_ns, pause_max_ns;
	uint64_t write_every_ns, target_delay_ns;
	uint32_t fence_fail_ppm, fence_slow_ppm, hook_fail_ppm, hook_slow_ppm;
	uint32_t drift_ppm; /* Host clocks run slower than real time by at most this rate. */
	bool drift_beyond;
	uint8_t fence[RF_VOLUMES_MAX]; /* Each element is an enum fence. */
	/* The hosts declare their fences. */
	bool declares_fences;
	/* If bit i is set, host i uses a second NBD server for the same medium. */
	uint8_t other_server;
	uint32_t absent; /* This many nodes stay down after the fault phase. */
	bool follower_cut, replay_quiet, torn_disk[RF_DISKS_MAX];
	/* This is the probability that a daemon is killed while it joins. */
	uint32_t kill_join_ppm;
	/* This is the probability that a daemon is killed while it writes a state. */
	uint32_t kill_state_ppm;
	/*
	 * Hosts lose /run and so have no record that an earlier incarnation crashed. Records
	 * may then be overwritten with older ones, but no stale write may reach a volume.
	 */
	bool forgets_crash;
	/* Hosts cannot keep a crash marker across a reboot. */
	bool is_diskless;
	/* Hosts have a machine identity, and a reboot ends their queued writes (assumption A8).
	 */
	bool has_machine_id;
	/* Probability that a host reboots before its daemon starts again. */
	uint32_t reboot_ppm;
	/* Daemons may be paused for so long that another host takes their node ID. */
	bool allows_id_theft;
	/* This is the probability that all hosts lose power when a duplicate node starts. */
	uint32_t blackout_ppm;
	/*
	 * This is the probability that a duplicate node's first write resumes the paused
	 * original.
	 */
	uint32_t duplicate_wakes_ppm;
	bool has_clone; /* The duplicate node has the name and the files of the original. */
	/* The quorum area is changed repeatedly during the run. */
	bool has_migrations;
	/* A state holder process keeps each daemon's checkpoint for the next daemon. */
	bool has_restarts;
	/* This is the probability that a daemon is killed in any one step. */
	uint32_t restart_ppm;
	/* A revoke request that reports failure has had no effect. */
	bool drops_failed_revokes;
	uint32_t failing_verb; /* The only request that fence_fail_ppm affects; 0 = all. */
	enum direct_fence direct;
	/* A program that uses the LUN directly needs up to this long to stop after SIGTERM. */
	uint64_t stop_ns;
	/* Only the daemon signals that program, as it would with a demote hook. */
	bool unsupervised;
	/* In an orderly stop, the programs and then the writeback need up to this long. */
	uint64_t programs_stop_ns, writeback_ns;
	uint32_t writeback_hang_ppm;
	bool probes_devices; /* The data devices answer while a renewal is overdue. */
	/* Leaderships end only voluntarily. Hosts, disks and the network always work. */
	bool is_fault_free;
	/* This is the fence of a pool, or DIRECT_OFF if the area is not a pool. */
	enum direct_fence pool;
	uint32_t locks, lock_buckets;
	/* A scenario script drives the run, and no random faults are injected. */
	bool scripted;
};

/*
 * Draws the fault mix for a seed. If `profile` is NULL, all faults are eligible. Returns 0, or
 * -1 if the profile is unknown.
 */
int fault_mix_draw(struct fault_mix *a, uint64_t seed, const char *profile);
/* Print the name of each profile that fault_mix_draw() accepts, one per line. */
void fault_mix_print_profiles(void);
void fault_mix_calm(struct fault_mix *a, uint32_t nodes, uint32_t disks, uint32_t volumes);
/* Draws the delays and error rates of the network and the disks for the mix's timings. */
void fault_mix_draw_latency(struct fault_mix *a, struct rng *r);
const char *fault_name(enum fault f);

/* pool_mix.c */
void fault_mix_draw_pool(struct fault_mix *a, struct rng *r);
/* Turns the area into a pool with one host lease per node. */
void fault_mix_set_pool(struct fault_mix *a, enum direct_fence fence);

/* stop_mix.c */
/* Adds slow and hanging stops to the mix of another profile. */
void fault_mix_draw_stops(struct fault_mix *a, uint64_t seed);
void fault_mix_draw_orderly(struct fault_mix *a, uint64_t seed);

#endif
