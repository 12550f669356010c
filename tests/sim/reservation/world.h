/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A world for the reservation driver: the real driver on two or three hosts, below it
 * Linux's SCSI layer as it answers ioctls, and one target that keeps the rules of SPC-4.
 *
 * Time is virtual. A fencer is a fiber: it stands still while a command of it is on its
 * way, and everybody else goes on. Every choice is drawn from one generator, so a seed is a
 * schedule.
 */
#ifndef RF_TESTS_SIM_RESERVATION_WORLD_H
#define RF_TESTS_SIM_RESERVATION_WORLD_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <ucontext.h>

#include "tests/sim/core/random.h"
#include "ringfence/fence.h"

#define MS 1000ull /* in microseconds, in which time is counted */
#define SECOND (1000 * MS)
#define NEVER UINT64_MAX

#define HOSTS_MAX 3u
#define PATHS_MAX 2u
#define NODES_MAX 64u /* devices that a host ever had for its paths */
#define NEXUS_MAX 64u
#define WRITES_MAX 64u

/* ---- time, and who stands still in it: fiber.c ---- */

struct host;

struct fiber {
	ucontext_t context;    /* to begin with, */
	void *resume_point[5]; /* and then */
	bool entered;
	char *stack;
	void (*run)(void *);
	void *arg;
	struct host *host; /* which may stand still as a whole */
	uint64_t run_id;   /* a wake for an earlier one is for nobody */
	bool alive;
	bool waits_for_workers,
		has_idle_worker; /* worker.c: it waits for its workers; one has come to rest */
	uint64_t turn;
	uint64_t keys_read_at; /* the target gave it the keys */
};

extern struct rng sim_rng;
extern uint64_t now; /* microseconds */
extern struct fiber *running;

typedef void event_fn(void *who, uint64_t arg);

void time_begin(uint64_t seed);
void schedule_event(uint64_t us, event_fn *what, void *who, uint64_t arg);
/* The next thing happens; false: nothing is left, or it comes later than `end`. */
bool run_next_event(uint64_t end);

void fiber_start(struct fiber *f, struct host *host, void (*run)(void *), void *arg);
void fiber_end(struct fiber *f);
/* By the fiber itself: until somebody wakes it. */
void fiber_wait(void);
void fiber_sleep(uint64_t us);
void fiber_wake(struct fiber *f, uint64_t run_id, uint64_t us);

/* ---- what may happen in this schedule: mix.c ---- */

enum abort_support { ABORT_GOOD, ABORT_ILLEGAL, ABORT_VAGUE };

struct fault_mix {
	unsigned hosts, paths;
	bool nvme;
	bool old_kernel; /* Linux 6.1 gives the raw status of an NVMe command */
	enum abort_support abort;
	bool full_status; /* the target knows READ FULL STATUS */
	bool aptpl;
	bool aborts_by_key; /* the target selects commands by the holder's key, as Linux's does
			     */
	uint64_t stall_us;  /* how long a write may stall in the target; 0 = never */
	unsigned depth;     /* writes that a host has in flight at most */
	bool short_writes;  /* every write completes within a millisecond */
	bool are_programs;  /* the writers are programs, which the read-only flag stops */
	uint32_t grace_ms, check_ms, abort_ms;
	unsigned chained; /* the host with a chain of fences; none: HOSTS_MAX */
	bool gate;        /* which has a gate behind the reservation, */
	uint64_t gate_us; /* that takes so long at most, and may fail if that is long, */
	uint32_t chain_timeout_ms;             /* and waits so long for them */
	uint32_t command_fault_ppm;            /* of commands: see scsi.c */
	uint64_t claim_us, fault_us, write_us; /* how long between two, at most */
	uint64_t other_luns_us;                /* what each of them takes */
	uint64_t end_us;                       /* then everything works */
};
extern struct fault_mix mix;
extern bool all_rough;    /* else one schedule in six is */
extern bool several_luns; /* a takeover is prepared, and goes on after those of the others */
#define QUEUED_US (5 * SECOND)
extern bool one_at_a_time; /* the array answers the second of two changes that much later */

void fault_mix_draw(void);
void fault_mix_describe(void);

/* ---- the target: target.c ---- */

enum action { /* of PERSISTENT RESERVE OUT, with SPC's numbers */
	      OUT_REGISTER = 0,
	      OUT_RESERVE = 1,
	      OUT_RELEASE = 2,
	      OUT_CLEAR = 3,
	      OUT_PREEMPT = 4,
	      OUT_PREEMPT_ABORT = 5,
	      OUT_REGISTER_IGNORE = 6,
};

struct pr_command {
	bool in; /* PERSISTENT RESERVE IN */
	unsigned action, type;
	uint64_t key, other;
	bool aptpl;
	uint64_t keys_read_at; /* time of the reading on which a preempt is based */
};

#define RESPONSE_BYTES 2048u
enum { SAM_GOOD = 0, SAM_CHECK = 2, SAM_CONFLICT = 0x18 };

struct pr_response {
	uint8_t status, sense, asc, ascq;
	uint64_t takes_us;     /* until it is given */
	bool restored_key;     /* a key that somebody else had taken away */
	uint64_t keys_read_at; /* the keys are of then; 0: none were asked for */
	uint8_t data[RESPONSE_BYTES];
	size_t bytes;
};

void target_begin(void);
/* A nexus of its own for each session that the target takes for a new one. */
unsigned target_login(struct host *host);
void target_serve(unsigned nexus, const struct pr_command *o, struct pr_response *a);
/* The host has heard that this was done; or does not know any more what was. */
void target_response_seen(unsigned nexus, const struct pr_command *o,
			  const struct pr_response *a);
void target_forget_known_key(unsigned nexus);
/* Return false if the write is rejected. An accepted write lands after `lands_in`. */
bool target_write(unsigned nexus, uint64_t submitted, uint64_t lands_in);
/* Return true if an abort that `host` has sent is waiting for a stalled write. */
bool target_is_aborting(const struct host *host);
void target_power_cut(void);
bool target_lets_write(unsigned nexus);

/* ---- Linux below the driver: scsi.c, kernel.c ---- */

struct path {
	struct host *host;
	unsigned nexus;
	uint32_t minor;
	uint64_t diskseq;
	bool cut;        /* its session is gone */
	bool is_offline; /* and the kernel knows */
};

/* What one attempt to have a command done came to; host is Linux's DID_ code. */
struct result {
	uint8_t host;
	struct pr_response response;
};
enum { DID_OK = 0, DID_NO_CONNECT = 1, DID_TIME_OUT = 3, DID_TRANSPORT_DISRUPTED = 0xe };

void scsi_begin(void);
void scsi_attempt(struct path *p, const struct pr_command *o, struct result *r);
void kernel_begin(void);
void workers_begin(void);

/* ---- hosts: host.c ---- */

struct host {
	unsigned number;
	struct path path[PATHS_MAX];
	uint64_t frozen_until;
	unsigned queued_commands;   /* see one_at_a_time */
	uint64_t keys_read_at;      /* the look that its last takeover relied on */
	uint64_t proved, proved_at; /* the last epoch that its driver granted, from that look */
	uint64_t preempt_keys_read_at; /* the look that its current preempts rely on */
	/* the block layer */
	unsigned in_flight, queued_writes;
	bool is_read_only;      /* the kernel's flag of the device */
	uint64_t stalled_until; /* its queue holds all requests back until then */
	uint64_t idle_at;       /* when the driver last found no write in flight */
	/* the fencer */
	uint64_t died_at; /* of its predecessor */
	struct fiber fencer;
	void *state; /* of the driver */
	bool waits;
	uint64_t timer_at;
	struct rf_fence_request queue[8];
	unsigned queued;
	/* the daemon */
	uint64_t epoch; /* claimed, 0 = follows */
	bool leads, is_revoking;
	uint64_t turn; /* of asking: an older one is over */
	bool waited;   /* the grace, in its last takeover */
	unsigned tries;
	bool writes;
};
extern struct host hosts[HOSTS_MAX];
extern uint64_t epochs; /* the last one that was decided */

void hosts_begin(void);
void host_claims(struct host *h);
void host_timer(struct host *h, uint64_t us);
void fencer_starts(struct host *h);
void fencer_submit(struct host *h, const struct rf_fence_request *q);
void daemon_handle_reply(struct host *h, const struct rf_fence_reply *r);
void fencer_dies(struct host *h);
/* Killed; the daemon starts another one. */
void fencer_restarts(struct host *h);
void writers_begin(void);
/* It may write again: writer.c. */
void writers_wake(struct host *h);
void faults_begin(void);
void faults_end(void);
void check_recovery(void);
void doctors_begin(void);
void doctor_start(struct host *h);

/* ---- several fences on one host: chained.c ---- */

void chain_begin(struct host *h);
bool has_chain(const struct host *h);
bool chain_submit(const struct rf_fence_request *q);
/* By the reservation driver of that host. */
void chain_handle_reply(const struct rf_fence_reply *r);
void chain_method_exited(void);

/* ---- what must hold: oracle.c ---- */

void oracle_begin(void);
void oracle_claimed(uint64_t epoch);
void oracle_granted(const struct host *h, uint64_t epoch);
/* admitted: when, by a registration that stands since then, of this epoch (0: without) */
struct admission {
	const struct host *host;
	uint64_t at, since, epoch;
	uint64_t submitted;   /* when the writer issued it */
	bool free;            /* nothing was reserved */
	bool registered_free; /* nothing was reserved when the key was registered */
	bool raced;           /* it is covered by an assumption in ringfence-reservation(7) */
};
void oracle_landed(const struct admission *a);
void oracle_target_forgot(void);
__attribute__((format(printf, 1, 2))) void report_violation(const char *fmt, ...);
extern bool violated;
extern char violation[256];

struct sim_counters {
	uint64_t grants, landed, refused, late, forgotten, raced, commands;
};
extern struct sim_counters counters;

/* ---- for people ---- */

extern bool traced;
__attribute__((format(printf, 1, 2))) void trace(const char *fmt, ...);

#endif
