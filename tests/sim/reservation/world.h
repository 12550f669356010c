/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Declares the simulator for the reservation driver. The real driver runs on two or three
 * hosts, between a model of the daemon and a model of Linux, multipath and one array.
 *
 * Time is virtual. Each thread of a fencer is a fiber that blocks during its commands while the
 * rest of the simulation continues. Every random choice comes from one generator, so a seed
 * reproduces a run exactly.
 */
#ifndef RF_TESTS_SIM_RESERVATION_WORLD_H
#define RF_TESTS_SIM_RESERVATION_WORLD_H

#include <stddef.h>
#include <stdint.h>

#include "array/passthrough.h"
#include "fence/fencer/reservation/failures.h"
#include "ringfence/fence.h"
#include "tests/sim/core/random.h"

#define MS 1000ull /* Simulated time is counted in microseconds. */
#define SECOND (1000 * MS)
#define NEVER UINT64_MAX
#define SD_TIMEOUT_MS 30000u /* Linux gives each read and write this timeout. */
#define HEARTBEAT_US (250 * MS)
#define AREA_ID "00112233445566778899aabbccddeeff"

#define DISK_MAJOR 8u
#define MAP_NUMBER makedev(253, 0)

#define HOSTS_MAX 3u
#define PATHS_MAX 3u
#define QUEUED_MAX 4u

struct host;

/* fiber.c implements virtual time and fibers. */

struct fiber {
	/* A fiber starts from the first jump buffer, and resumes from the second. */
	void *start_point[5], *resume_point[5];
	char *stack;
	void (*run)(void *);
	void *arg;
	struct host *host; /* The fiber does not run while this host or its fencer is paused. */
	/* Counts the fiber's starts. A wakeup for an earlier start is ignored. */
	uint64_t run_id;
	bool alive, entered;
	/* worker.c sets these when the fiber waits for its workers and when one is idle. */
	bool waits_for_workers, has_idle_worker;
	uint64_t turn;
};

extern struct rng sim_rng;
extern uint64_t now; /* This is the simulated time in microseconds. */
extern struct fiber *running;

typedef void event_fn(void *who, uint64_t arg);

void time_begin(uint64_t seed);
void schedule_event(uint64_t us, event_fn *what, void *who, uint64_t arg);
/* Runs the events of the next `us` microseconds, or until the first violation. */
void run_for(uint64_t us);

void fiber_start(struct fiber *f, struct host *host, void (*run)(void *), void *arg);
void fiber_end(struct fiber *f);
/* Blocks the calling fiber until it is woken. */
void fiber_wait(void);
void fiber_sleep(uint64_t us);
void fiber_wake(struct fiber *f, uint64_t run_id, uint64_t us);

static inline bool one_in(uint64_t n)
{
	return !rng_below(&sim_rng, n);
}

static inline uint64_t draw_time(uint64_t low, uint64_t high)
{
	return rng_scale(&sim_rng, low, high);
}

/* faults.c draws the faults of a run. */

enum gate_type { GATE_NONE, GATE_MAP, GATE_DEADLINE };

/* A run can concentrate its faults, so that they coincide more often. */
enum focus { FOCUS_NONE, FOCUS_PATHS, FOCUS_ABORTS };

struct fault_mix {
	enum focus focus;
	unsigned hosts, paths;
	struct target_traits array;
	/* The kernel returns the raw status of an NVMe command, as Linux 6.1 does. */
	bool old_kernel;
	bool trusts_abort;     /* The setting reservation-drain is abort. */
	bool forgets_sessions; /* Each reconnection creates a nexus without a registration. */
	bool can_reset;        /* The hosts can send a logical unit reset. */
	bool shares_group;     /* The first two paths of a host use the same portal group. */
	bool hides_ports;      /* sysfs does not show the ends of a path. */
	bool is_tested;        /* The array has passed the array test. */
	/* The array delays its response to the second of two concurrent changes. */
	bool one_at_a_time;
	enum gate_type gate;
	/* A write may stall in the target for this long. 0 disables stalls. */
	uint64_t stall_us;
	unsigned depth;    /* A host has at most this many writes in flight. */
	bool short_writes; /* Every write completes within a millisecond. */
	uint32_t grace_ms, check_ms, abort_ms;
	uint64_t lease_us;
	/* These are the probabilities that a command fails, and that it is interrupted. */
	uint32_t command_fault_ppm, interruption_ppm;
	/* These are the longest intervals between claims, faults and writes. */
	uint64_t claim_us, fault_us, write_us;
	uint64_t read_us; /* A read of the quorum disks takes at most this time. */
	/* The other LUNs delay the reply to EVICT by up to this time. 0 means that there are
	 * none. */
	uint64_t other_luns_us;
	uint64_t end_us; /* The faults last for this time. */
};
extern struct fault_mix mix;
extern bool is_pool; /* The hosts form a pool (--pool). */
/* No random fault begins any more, and the hosts have then recovered from the last one. */
extern bool faults_have_ended, is_settled;

void fault_mix_draw(void);
void fault_mix_describe(void);
void faults_begin(void);
void faults_end(void);
/* May cut paths of a host that is about to register, so that they return without a key. */
void before_admission(struct host *h);

/* interrupt.c pauses or kills a host around its commands. */

enum interruption {
	PAUSE_HOST,
	PAUSE_FENCER,
	KILL_HOST,
	KILL_FENCER,
	PAUSE_THEN_KILL_FENCER, /* The fencer is killed at the next boundary after its pause. */
	INTERRUPTIONS
};
extern struct sweep {
	unsigned points; /* Counts the boundaries that this run has passed. */
	unsigned point;  /* The run is interrupted at this boundary, unless it is 0. */
	enum interruption kind;
} sweep;
/* A fiber calls this before and after each command, and each operation on a hold. */
void pass_boundary(bool changes_state);
/* Lets the host that is `distance` places after `victim` claim the lease of `victim`. */
void on_rival_claim(void *victim, uint64_t distance);
void pause_host(struct host *h, uint64_t us);
void pause_fencer(struct host *h, uint64_t us);
/* Cuts the power of a host, which boots after `us`, or as soon as its writes have ended. */
void power_off(void *host, uint64_t us);
/* Boots a host that was to stay off for the time NEVER. */
void plug_in(struct host *h);

/* multipath.c simulates the paths, the multipath device and the holds. */

struct path {
	struct host *host;
	unsigned nexus, group;
	uint32_t minor;
	uint64_t diskseq;
	bool cut;        /* The path has lost its session. */
	bool is_offline; /* The kernel has detected the loss of the session. */
	bool is_new;     /* udev delays the event on which multipathd adds the disk. */
	/* udev waits until the fencer lists the disk as ready, or until the deadline. */
	bool is_ready, was_held_by_udev;
	uint64_t udev_deadline;
	bool is_in_map;    /* The table of the multipath device contains the path. */
	bool is_failed;    /* The multipath device sends no data to the path. */
	bool is_guarded;   /* The path guard keeps the path failed. */
	bool is_withdrawn; /* See hold.h. */
	bool is_held;      /* A loop device has claimed the disk, and records `held_key`. */
	uint64_t held_key;
	uint64_t lost_diskseq, lost_key; /* A deleted disk of this path is held, unless 0. */
	bool needs_fail;                 /* The driver has asked the guard to fail the path. */
	bool sends_flushes;              /* See caching.h. */
	bool has_orphaned_mark;          /* A dead process had marked a command (marks.h). */
	uint32_t outages, errors;
};

void paths_begin(struct host *h);
/* Resets the state that a host's kernel keeps about its paths. */
void paths_boot(struct host *h);
void path_cut(struct path *p);
void path_restore(void *path, uint64_t is_new_disk);
/* Loads a new table with every known disk that is not held. All its paths are active. */
void reload_map(void *host, uint64_t arg);
void guard_exits(struct host *h);

static inline bool carries_data(const struct path *p)
{
	return p->is_in_map && !p->is_failed;
}

/* writer.c simulates the programs, the gate and the block layer. */

/* A program has submitted this write under the lease of `host` in `epoch`. */
struct write {
	struct host *host;
	uint64_t epoch;
	unsigned boots; /* This was the host's count. */
};

void writers_begin(void);
/* Lets the host write at once, because it may have gained access. */
void writers_wake(struct host *h);
/* Fails the writes that wait in the host's queues. */
void discard_queued_writes(struct host *h);
/* Does that if the multipath device has no path and does not queue. Returns true then. */
bool fail_writes_without_path(struct host *h);
/* Ends a write that the array has accepted. */
void complete_write(const struct write *w);
/* Queues a write again whose path has failed. */
void retry_write(const struct write *w);

/* array.c connects the model of array/target.h to virtual time and to the oracle. */

extern struct target lun;
extern uint64_t array_down_until;

void array_begin(void);
bool array_has_room(void);
void array_execute(unsigned nexus, const struct pr_command *o, struct pr_response *a);
/* Returns the SCSI status. An accepted write lands after `lands_in`, unless it stalls. */
uint8_t array_write(struct path *p, const struct write *w, uint64_t lands_in);
void array_restart(void);
/* Lets a host give up and repeat the writes of a path, which the array continues to execute. */
void abandon_writes(struct path *p);
/* Sends a write of its host's current epoch through a path, and stalls it for `us`
 * microseconds. */
void stall_write(struct path *p, uint64_t us);

/* scsi.c, kernel.c and worker.c simulate the Linux layers below the driver. */

void scsi_begin(void);
void scsi_attempt(struct path *p, const struct pr_command *o, struct result *r);
/* Returns true if a thread of a dead fencer process still waits for a command. */
bool scsi_has_orphan(const struct host *h);
/* Returns true while a command that a fault has hit may still arrive or time out. */
bool scsi_is_disturbed(void);
/* Forgets the threads of a host that has lost power. */
void scsi_drop_orphans(const struct host *h);
/* Frees the memory and the descriptors of the host's fencer process. */
void kernel_reap(struct host *h);
void workers_kill(const struct host *h);

/* fencer.c simulates the fencer process. */

void fencer_start(struct host *h);
/* Ends the process without running any of its code. */
void fencer_kill(struct host *h);
/* Kills the host's fencer and lets the daemon start a new one. */
void fencer_restart(void *host, uint64_t arg);
/* Closes the fencer's socket, as a daemon does that exits. */
void fencer_stop(struct host *h);
void fencer_submit(struct host *h, const struct rf_fence_request *q);
void fencer_wake(struct host *h);
void fencer_set_timer(struct host *h, uint64_t us);

/* daemon.c simulates the quorum disks and the daemons. */

/* A volume has one lease. A pool has one for each host. */
struct lease {
	/* These are the newest epochs that the quorum disks show in each state. */
	uint64_t claimed, opened, drained;
};
extern struct lease leases[HOSTS_MAX];

/* Holds a daemon's progress in an epoch that it has claimed. */
struct campaign {
	struct host *host;
	unsigned lease;
	enum { IDLE, EVICTING, PROVED, OPEN, ENDING } phase;
	uint64_t epoch, evidence;
	uint64_t request; /* This is the ID of the request without a reply, or 0. */
	uint64_t requested_at;
	unsigned failures;              /* Counts the consecutive errors of EVICT. */
	uint64_t claimed_at, proved_at; /* The takeover began and ended at these times. */
	uint64_t renewed_at;            /* The last confirming read began at this time. */
	uint64_t read_at;               /* The current read began at this time, or it is 0. */
	uint64_t turn;                  /* Events for an earlier turn are ignored. */
};

struct host {
	unsigned number;
	struct path path[PATHS_MAX];
	bool is_off;
	bool is_unplugged;    /* The host does not boot. */
	uint64_t boots_after; /* Until then, a command of its last boot may be on its way. */
	bool is_old;          /* The host runs 0.4.0, so old_host.c sends its commands. */
	unsigned boots;
	uint64_t frozen_until;
	/* The following fields model the programs and the block layer. */
	uint64_t
		user_epoch; /* The programs of this host write in this epoch, unless it is 0. */
	uint64_t gate_epoch, gate_deadline; /* The gate admits this epoch until this time. */
	uint64_t revoked_epoch;             /* The gate never admits this or an older epoch. */
	struct write queue[QUEUED_MAX + WRITES_MAX];
	unsigned queued, in_flight;
	unsigned io_errors;     /* Counts the writes that ended in a reservation conflict. */
	bool is_read_only;      /* This is the kernel's read-only flag for the device. */
	uint64_t stalled_until; /* The request queue delays all requests until this time. */
	uint64_t write_turn;
	bool fails_without_path; /* The multipath device does not queue. */
	bool is_suspended;       /* The multipath device is being reloaded. */
	/* The following fields model the path guard. */
	bool has_guard, guards_sessions;
	/* The fabric drops this frame of the host's next PREEMPT AND ABORT. */
	enum lost_frame { LOSES_NOTHING, LOSES_COMMAND, LOSES_RESPONSE } lost_frame;
	/* This function is called once, before the next REGISTER that creates a key. */
	void (*before_register)(struct host *h);
	void (*before_unregister)(struct host *h); /* This one is called each time. */
	bool delays_command; /* The next such REGISTER fails, and arrives as late as possible.
			      */
	/* The following fields model the fencer. */
	void *state; /* This is the driver's private state. */
	bool waits, is_stopping;
	struct rf_pr_failures failures; /* This is the record in /run. */
	uint64_t paused_until, timer_at;
	unsigned dies_in; /* The fencer is killed after this many boundaries, unless it is 0. */
	bool has_new_disk;
	struct rf_fence_request requests[16];
	unsigned request_count;
	uint32_t can;                 /* The fencer last reported these capabilities. */
	struct rf_fence_reply status; /* This is the last reply to STATUS. */
	/* The following fields model the daemon. */
	struct campaign campaign[HOSTS_MAX]; /* This array is indexed by the lease. */
	bool shows_open;                     /* The slot shows the gate or the lease as open. */
	uint64_t opened_epoch;     /* The host has last opened this epoch of its own lease. */
	bool misses_failure;       /* The host will report a drain although a write remains. */
	bool stays_out;            /* The host does not join the pool. */
	uint64_t unreadable_until; /* The quorum disks fail until this time. */
};
extern struct host hosts[HOSTS_MAX];

#define for_each_host(h) for (struct host *h = hosts; h < hosts + mix.hosts; h++)
#define for_each_path(p, h) for (struct path *p = (h)->path; p < (h)->path + mix.paths; p++)

/* Returns the number of the lease under which a host writes. */
static inline unsigned get_lease(const struct host *h)
{
	return is_pool ? h->number : 0;
}

static inline struct campaign *own_campaign(struct host *h)
{
	return &h->campaign[get_lease(h)];
}

void daemons_begin(void);
void daemon_start(struct host *h);
void daemon_kill(struct host *h);
/* Replaces the daemon and the fencer of a volume, which leave its gate open. */
void daemon_crash(struct host *h);
/* Makes `h` claim the lease under which `victim` writes, if the daemon would do that. */
void supersede(struct host *h, const struct host *victim);
void end_lease(struct host *h);
void daemon_handle_reply(struct host *h, const struct rf_fence_reply *r);
void daemon_lose_requests(struct host *h);
/* Returns true if the host writes in the newest epoch of its lease. */
bool is_active(struct host *h);

/* oracle.c judges the writes that reach the medium. */

void oracle_begin(void);
/* Records that no write of an epoch before `epoch` may land any more. */
void oracle_exclude(unsigned lease, uint64_t epoch);
void oracle_landed(const struct write *w, uint64_t accepted_at);
__attribute__((format(printf, 1, 2))) void report_violation(const char *fmt, ...);
extern bool violated;
extern char violation[256];

struct sim_counters {
	uint64_t exclusions, landed, refused, commands, holds, interruptions;
	uint64_t changes; /* Counts the PERSISTENT RESERVE OUT commands. */
	uint64_t resets;
};
extern struct sim_counters counters;

extern bool traced;
__attribute__((format(printf, 1, 2))) void print_trace(const char *fmt, ...);
#define trace(...) (traced ? print_trace(__VA_ARGS__) : (void)0)

/* recovery.c and the remaining files check liveness and cost, and run directed scenarios. */

/* Runs until `is_done(h)`, and reports a violation if that takes longer than `us`. */
void await(bool (*is_done)(struct host *), struct host *h, uint64_t us, const char *goal);
/* Returns a time in which every takeover, join and eviction must complete. */
uint64_t get_recovery_limit(void);
/* Returns true if the host is active, and all its paths carry data and are admitted. */
bool uses_all_paths(struct host *h);
void check_flushes(struct host *h);
bool can_lose_frames(void);
bool is_abort_trusted(void);
void check_idle_array(void);
/* Checks that an active host survives the short loss of some or all paths without an error. */
void check_returning_paths(struct host *h);
/* Ends the random faults, and waits until the last of them is over. */
void outlast_faults(void);
/* Updates `status` and `can` of a host. */
void query_status(struct host *h);
void check_key_loss_report(const struct host *h);
/* The following checks end a run. */
void check_late_register(struct host *h);
void check_volume(void);
void check_pool(void);
void check_old_host_of_volume(struct host *leader, struct host *next);
void check_old_evictor_of_pool(struct host *old, struct host *victim);
void check_old_victim_of_pool(struct host *evictor, struct host *old);

#endif
