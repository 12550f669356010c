/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Declares the simulator for the reservation driver. The real driver runs on two or three
 * hosts, above a model of the Linux SCSI ioctls and one SCSI target that follows SPC-4.
 *
 * Time is virtual. Each fencer is a fiber that blocks during its commands while the rest of the
 * simulation continues. Every random choice comes from one generator, so a seed reproduces a
 * run exactly.
 */
#ifndef RF_TESTS_SIM_RESERVATION_WORLD_H
#define RF_TESTS_SIM_RESERVATION_WORLD_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <ucontext.h>

#include "tests/sim/core/random.h"
#include "ringfence/fence.h"

#define MS 1000ull /* Simulated time is counted in microseconds. */
#define SECOND (1000 * MS)
#define NEVER UINT64_MAX
#define SD_TIMEOUT_MS 30000u /* Linux gives each read and write this timeout. */

#define HOSTS_MAX 3u
#define PATHS_MAX 2u
/* Limits the number of device nodes that a host creates for its paths in a run. */
#define NODES_MAX 64u
#define NEXUS_MAX 64u
#define WRITES_MAX 64u

/* fiber.c implements virtual time and fibers. */

struct host;

struct fiber {
	ucontext_t context;    /* This context is used only to start the fiber. */
	void *resume_point[5]; /* A started fiber resumes from this jump buffer. */
	bool entered;
	char *stack;
	void (*run)(void *);
	void *arg;
	struct host *host; /* The fiber does not run while this host is paused. */
	/* Counts the fiber's starts. A wakeup for an earlier start is ignored. */
	uint64_t run_id;
	bool alive;
	/* worker.c sets these when the fiber waits for its workers and when one is idle. */
	bool waits_for_workers, has_idle_worker;
	uint64_t turn;
	/* The target last returned the registered keys to this fiber at this time. */
	uint64_t keys_read_at;
};

extern struct rng sim_rng;
extern uint64_t now; /* This is the simulated time in microseconds. */
extern struct fiber *running;

typedef void event_fn(void *who, uint64_t arg);

void time_begin(uint64_t seed);
void schedule_event(uint64_t us, event_fn *what, void *who, uint64_t arg);
/* Runs the next event. Returns false if no event is left or the next one is after `end`. */
bool run_next_event(uint64_t end);

void fiber_start(struct fiber *f, struct host *host, void (*run)(void *), void *arg);
void fiber_end(struct fiber *f);
/* Blocks the calling fiber until it is woken. */
void fiber_wait(void);
void fiber_sleep(uint64_t us);
void fiber_wake(struct fiber *f, uint64_t run_id, uint64_t us);

/* faults.c draws the faults of a run. */

enum abort_support { ABORT_GOOD, ABORT_ILLEGAL, ABORT_VAGUE };

struct fault_mix {
	unsigned hosts, paths;
	bool nvme;
	/* The kernel returns the raw status of an NVMe command, as Linux 6.1 does. */
	bool old_kernel;
	enum abort_support abort;
	bool full_status; /* The target supports READ FULL STATUS. */
	bool aptpl;
	/*
	 * The target selects the commands to abort by the holder's key, as the Linux target
	 * does.
	 */
	bool aborts_by_key;
	bool aborts_locally;   /* An abort misses all writes, and the hosts do not know that. */
	bool trusts_abort;     /* The setting reservation-drain is abort. */
	bool forgets_sessions; /* Each reconnection creates a nexus without a registration. */
	bool has_releases;     /* A host stops writing when it has revoked its epoch. */
	bool can_reset;        /* The hosts can send a logical unit reset. */
	/* A write may stall in the target for this long. 0 disables stalls. */
	uint64_t stall_us;
	unsigned depth;    /* A host has at most this many writes in flight. */
	bool short_writes; /* Every write completes within a millisecond. */
	/* The writers are user programs, which the device's read-only flag stops. */
	bool are_programs;
	uint32_t grace_ms, check_ms, abort_ms;
	/* This host has a chain of fences. HOSTS_MAX means that no host has one. */
	unsigned chained;
	bool gate; /* The chain has a gate after the reservation. */
	/* A gate request takes at most this long, and may fail if this exceeds 1 ms. */
	uint64_t gate_us;
	/* The chain waits this long for its fence methods. */
	uint32_t chain_timeout_ms;
	/* This is the probability that a command fails (see scsi.c). */
	uint32_t command_fault_ppm;
	uint32_t interruption_ppm; /* See interrupt.c. */
	/* These are the longest intervals between claims, faults and writes. */
	uint64_t claim_us, fault_us, write_us;
	/* The takeover of each other LUN takes this long. */
	uint64_t other_luns_us;
	uint64_t end_us; /* All faults end at this time. */
};
extern struct fault_mix mix;
/* Every run uses the harsh fault mix (--rough). By default, one run in six does. */
extern bool all_rough;
/* Each takeover is prepared and then waits for the takeovers of other LUNs. */
extern bool several_luns;
#define QUEUED_US (5 * SECOND)
/* The array delays its reply to the second of two concurrent changes by QUEUED_US. */
extern bool one_at_a_time;

/* The hosts form a pool (--pool). */
extern bool is_pool;

void fault_mix_draw(void);
void fault_mix_describe(void);

/* target.c simulates the SCSI target. */

/* These are the service actions of PERSISTENT RESERVE OUT, numbered as in SPC. */
enum action {
	OUT_REGISTER = 0,
	OUT_RESERVE = 1,
	OUT_RELEASE = 2,
	OUT_CLEAR = 3,
	OUT_PREEMPT = 4,
	OUT_PREEMPT_ABORT = 5,
	OUT_REGISTER_IGNORE = 6,
	OUT_RESET = 32, /* This is not a reservation command, but takes the same route. */
};

struct pr_command {
	bool in; /* The command is PERSISTENT RESERVE IN. */
	unsigned action, type;
	uint64_t key, other;
	bool aptpl;
	uint64_t timeout_us; /* The host gives up after this time. 0 means never. */
	bool restores; /* The command registers a path that the guard of a leader holds. */
	uint64_t keys_read_at; /* A preempt is based on the keys that were read at this time. */
};

#define RESPONSE_BYTES 2048u
enum { SAM_GOOD = 0, SAM_CHECK = 2, SAM_CONFLICT = 0x18 };

struct pr_response {
	uint8_t status, sense, asc, ascq;
	uint64_t takes_us; /* The response is delayed by this much. */
	bool restored_key; /* The command registered a key that another host had removed. */
	/* The returned keys were read at this time. 0 means that no keys were requested. */
	uint64_t keys_read_at;
	uint8_t data[RESPONSE_BYTES];
	size_t bytes;
};

void target_begin(void);
/* Creates an I_T nexus for a session that the target treats as new, and returns its index. */
unsigned target_login(struct host *host, unsigned port);
bool target_is_full(void);
bool target_is_nearly_full(void);
void target_serve(unsigned nexus, const struct pr_command *o, struct pr_response *a);
/* Records that the host has received the response to this command. */
void target_response_seen(unsigned nexus, const struct pr_command *o,
			  const struct pr_response *a);
/* Records that the host no longer knows which key it has registered. */
void target_forget_known_key(unsigned nexus);
/* Return false if the write is rejected. An accepted write lands after `lands_in`. */
bool target_write(unsigned nexus, uint64_t submitted, uint64_t lands_in);
void target_power_cut(void);
bool target_lets_write(unsigned nexus);
/* Returns true if the target rejects the writes of a nexus although it is registered. */
bool target_is_blocked(unsigned nexus);
/* Registers a test key, as a `ringfence doctor` does that is then interrupted. */
void target_leave_test_key(unsigned nexus);
/* Stalls a write of the leader `h` in the target for `us` microseconds. */
void target_stall_write(struct host *h, uint64_t us);

/* scsi.c and kernel.c simulate the Linux layers below the driver. */

struct path {
	struct host *host;
	unsigned nexus;
	uint32_t minor;
	uint64_t diskseq;
	bool cut;             /* The path has lost its session. */
	bool is_offline;      /* The kernel has detected the loss of the session. */
	bool is_held;         /* The multipath device sends no data to the path. */
	bool is_active_again; /* A reload has undone the hold, until the guard looks again. */
	uint32_t outages, errors, writes_in_transit;
	uint64_t register_us; /* The response to a successful REGISTER is delayed by this time.
			       */
};

/* Holds the result of one attempt to run a command. `host` is the Linux DID_* code. */
struct result {
	uint8_t host;
	struct pr_response response;
};
enum { DID_OK = 0, DID_NO_CONNECT = 1, DID_TIME_OUT = 3, DID_TRANSPORT_DISRUPTED = 0xe };

void scsi_begin(void);
void scsi_attempt(struct path *p, const struct pr_command *o, struct result *r);
/* Returns true if a REGISTER of a dead fencer on `h` is still on its way to the target. */
bool scsi_has_orphaned_register(const struct host *h);
/* Returns true if a thread of a dead fencer process still waits for a PREEMPT AND ABORT. */
bool scsi_has_orphaned_abort(const struct host *h);
void kernel_begin(void);
void workers_begin(void);

/* host.c simulates the hosts. */

struct host {
	unsigned number;
	struct path path[PATHS_MAX];
	uint64_t frozen_until;
	/* Counts the commands that the array has delayed because of one_at_a_time. */
	unsigned queued_commands;
	/* The host's last takeover relied on the keys read at this time. */
	uint64_t keys_read_at;
	uint64_t settled_epoch; /* That takeover has succeeded for this epoch. */
	/*
	 * These are the last epoch that the driver granted and the time of the key read behind
	 * it.
	 */
	uint64_t proved, proved_at;
	/* The host's current preempts rely on the keys read at this time. */
	uint64_t preempt_keys_read_at;
	/* The following fields model the block layer. */
	unsigned in_flight, queued_writes;
	unsigned refused; /* Counts the writes that ended in a reservation conflict. */
	bool is_guarded;  /* The path guard holds each path that fails. */
	/* The next registration of a held path is delayed by this time, unless it is 0. */
	uint64_t pause_before_restore;
	/* The fabric drops this frame of the host's next PREEMPT AND ABORT. */
	enum lost_frame { LOSES_NOTHING, LOSES_COMMAND, LOSES_RESPONSE } lost_frame;
	bool is_dying; /* The fencer is being killed, so its cleanup has no effect. */
	/* The gate has been closed since the host revoked this epoch. 0 means that it is open.
	 */
	uint64_t revoked;
	uint64_t released_epoch; /* The previous epoch, if it was released before this claim. */
	bool is_read_only;       /* This is the kernel's read-only flag for the device. */
	uint64_t stalled_until;  /* The request queue delays all requests until this time. */
	uint64_t idle_at;        /* The driver last found no write in flight at this time. */
	/* The following fields model the fencer. */
	uint64_t died_at; /* The previous fencer process died at this time. */
	/* An abort of an earlier fencer process counts as pending until this time. */
	uint64_t abort_marked_until;
	struct fiber fencer;
	void *state; /* This is the driver's private state. */
	bool waits;
	uint64_t timer_at;
	struct rf_fence_request queue[8];
	unsigned queued;
	/* The following fields model the daemon. */
	uint64_t epoch; /* This is the epoch that the host has claimed, or 0 for a follower. */
	bool leads, is_revoking;
	uint64_t turn; /* Numbers the renewal timers, so that an outdated timer is ignored. */
	bool waited;   /* The host waited for the grace period in its last takeover. */
	unsigned tries;
	bool writes;
	/* The epoch in which the programs of this host write, or 0. */
	uint64_t user_epoch;
};
extern struct host hosts[HOSTS_MAX];
extern uint64_t epochs; /* This is the last epoch that was decided. */

void hosts_begin(void);
void host_claims(struct host *h);
void end_leadership(struct host *h);
void host_timer(struct host *h, uint64_t us);
void fencer_starts(struct host *h);
void fencer_submit(struct host *h, const struct rf_fence_request *q);
void daemon_handle_reply(struct host *h, const struct rf_fence_reply *r);
void fencer_dies(struct host *h);
/* Kills the host's fencer and lets the daemon start a new one. */
void fencer_restarts(struct host *h);
void writers_begin(void);
/* Resumes the host's writers, because the host may be able to write again (writer.c). */
void writers_wake(struct host *h);
void faults_begin(void);
void faults_end(void);
bool faults_have_ended(void);
/* Returns true if the hosts are attached through Fibre Channel. */
bool can_lose_frames(void);
void run_for(uint64_t us);
void check_recovery(void);
void doctors_begin(void);
void doctor_start(struct host *h);

/* sessions.c simulates paths that fail and return. */

void path_cut(struct path *p);
void path_restore(void *path, uint64_t is_new_disk);
/* Checks that no reservation is changed while nothing happens. */
void check_idle_array(void);
/* Checks that this idle fencer reports a defect if, and only if, the array lacks APTPL. */
void check_key_loss_report(struct fiber *fiber, void *fencer);
/* Checks that a host that may write survives the reconnection of one or all sessions. */
void check_returning_paths(struct host *h);
/* May pause a host that is about to create a registration, and start another takeover. */
void host_before_register(struct host *h, bool restores);

/* Loads a new table, in which all paths are active. */
void reload_map(struct host *h);

/* interrupt.c pauses or kills a host around its commands. */

enum interruption { PAUSE_HOST, PAUSE_AND_RELOAD, KILL_FENCER, KILL_HOST, INTERRUPTIONS };
extern struct sweep {
	unsigned points; /* Counts the boundaries that this run has passed. */
	unsigned point;  /* The run is interrupted at this boundary, unless it is 0. */
	enum interruption kind;
} sweep;
void pass_command_boundary(struct host *h);
void host_loses_power(void *host, uint64_t arg);
void pool_power_off(void *host, uint64_t arg);
void pool_evict(const struct host *evictor, const struct host *victim);

/* chained.c simulates several fences on one host. */

void chain_begin(struct host *h);
bool has_chain(const struct host *h);
bool chain_submit(const struct rf_fence_request *q);
/* Passes a reply of the host's reservation driver to the chain. */
void chain_handle_reply(const struct rf_fence_reply *r);
void chain_method_exited(void);

/* oracle.c checks the properties that every run must satisfy. */

void oracle_begin(void);
void oracle_claimed(uint64_t epoch);
void oracle_granted(const struct host *h, uint64_t epoch);
/*
 * Describes a write that the target accepted at time `at`. The registration that allowed the
 * write has existed since `since` and belongs to `epoch`, which is 0 without a registration.
 */
struct admission {
	const struct host *host;
	uint64_t at, since, epoch;
	uint64_t submitted;   /* The writer issued the write at this time. */
	bool free;            /* No reservation existed when the write was accepted. */
	bool registered_free; /* No reservation existed when the key was registered. */
	bool restored; /* The key was registered on a held path, which excludes a late key. */
};
void oracle_landed(const struct admission *a);
void oracle_target_forgot(void);
/* Returns true if a host may still send a write of an epoch that has been superseded. */
bool has_superseded_writer(void);
__attribute__((format(printf, 1, 2))) void report_violation(const char *fmt, ...);
extern bool violated;
extern char violation[256];

/* pool.c replaces the daemon, the oracle and the recovery check if the hosts form a pool. */

void pool_begin(void);
void pool_start_fencers(struct host *h);
void pool_stop_fencers(const struct host *h);
/* Makes the host leave the pool, or makes another host evict it. */
void pool_disturb(struct host *h);
/* May pause and evict a host that is about to create a registration. */
void pool_before_register(struct host *h);
/* May let other hosts evict a host that is about to replace the test key of a restored path. */
void pool_before_test_key_change(struct host *h);
/* May pause that host again, before it can find that it has put a preempted key back. */
void pool_after_test_key_change(struct host *h);
/* May cut the power of a host that sends a REGISTER from or to an unsettled key. */
void pool_on_unsettled_key(struct host *h, bool unregisters);
void pool_check_write(const struct admission *a);
void pool_check_recovery(void);

struct sim_counters {
	uint64_t grants, landed, refused, commands;
	uint64_t changes; /* Counts the PERSISTENT RESERVE OUT commands. */
};
extern struct sim_counters counters;

extern bool traced;
__attribute__((format(printf, 1, 2))) void trace(const char *fmt, ...);

#endif
