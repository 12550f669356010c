/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Days in the life of a cluster: the daemon that ships, on machines of virtual time.
 *
 * The objects of ringfenced are linked into a shared object once more, with its calls of
 * the C library turned to call_*.c: clock, files, sockets, processes and io_uring are a
 * simulated kernel's. It is loaded once a host, so that each daemon has its own globals,
 * and runs main() on a stack of its own until it waits. Disks, network, gates, faults and
 * oracles are those of tests/sim/core, where a daemon stands in the place of the bare core.
 *
 *   main.c      options, several clusters at once, what is printed
 *   cluster.c   three hosts, one day after the other
 *   files.c     format, keys, configuration, what a boot forgets
 *   process.c   a daemon's life: loaded, run, switched to and away from, ended
 *   io_uring.c      io_uring
 *   call_*.c    the calls of the C library
 *   child.c     fencers, hook runner, helpers: what the daemon starts
 *   client.c    people at the control socket
 *   operator.c    what they ask all day, and which answers are right
 *   worker.c    work that runs under a leadership
 *   faults.c   one fault an hour
 *   uptime_checks.c     what must not grow, stand still, or be late
 *   counter_wrap.c       counters that begin shortly before their ends
 *   injected_bugs.c     faults in a daemon that must be found
 */
#ifndef RF_TESTS_SIM_DAEMON_DAEMON_SIM_H
#define RF_TESTS_SIM_DAEMON_DAEMON_SIM_H

#include <setjmp.h>
#include <sys/types.h>
#include <ucontext.h>

#include "daemon/node/daemon.h"
#include "daemon/state/leader_state.h"

#include "tests/sim/core/oracle.h"

#define MACHINES 3u
#define SECOND_NS 1000000000ull
#define HOUR_NS (3600 * SECOND_NS)
#define DAY_NS (24 * HOUR_NS)
#define PATH_BYTES 512u
#define CHILDREN 16u
#define CLIENTS 8u
#define ARMED 64u
#define DISK_OPS 512u

struct io_uring;
struct io_uring_sqe;
struct io_uring_cqe;
struct io_uring_buf_ring;
struct machine;

/* ---- what the kernel of a machine keeps ---- */

struct disk_wait {            /* a chain that the disk has */
	uint64_t write, read; /* user data, 0 = no such part, or told */
	void *buffer;
	uint32_t write_len, read_len;
	bool used;
};

struct ring {
	struct io_uring *user;
	struct io_uring_sqe *sqes;
	struct io_uring_cqe *cqes;
	unsigned sq_head, sq_tail, cq_head, cq_tail, flags, entries, cq_entries;
	struct io_uring_buf_ring *buffers;
	uint16_t buffer, buffer_count;
	uint64_t receiver; /* user data of the multishot receive, 0 = none */
	size_t name_bytes; /* room that it keeps for a sender */
	struct {
		int fd;
		uint64_t data;
	} armed[ARMED];
	uint32_t arms, hint;
	struct disk_wait disk[DISK_OPS];
	uint32_t idle_turns; /* without waiting: it spins */
};

enum child_kind { CHILD_NONE, CHILD_FENCER, CHILD_RUNNER, CHILD_HELPER };

struct pending_fence_request {
	uint64_t id, epoch;
	uint32_t verb;
};

struct child {
	enum child_kind kind;
	int fd; /* its end of the socket, -1 = it has ended */
	ino_t daemon_end;
	pid_t pid;
	uint32_t serial;
	bool orphan;     /* a helper started it: nobody waits for it */
	uint32_t volume; /* of a fencer, in the area */
	struct pending_fence_request pending[16];
	uint64_t admitted;
	/* a helper's code and the daemon as it was when it was forked */
	char name[20];
	void (*work)(void *daemon, int socket);
	void *copy;
};

struct client {                   /* one request at the control socket */
	bool busy, is_persistent; /* stays: `ringfence run` */
	int fd;
	struct rf_ctl_request q;
	uint64_t since;
	uint32_t rows, serial;
	void (*row)(struct client *c, const struct rf_ctl_head *h, size_t bytes);
	void (*done)(struct client *c, uint32_t code, const char *text);
	struct machine *machine;
	uint64_t a, b; /* for row() and done() */
};

enum process_state { PROCESS_NONE, PROCESS_RUNS, PROCESS_WAITS, PROCESS_EXITED };

/* What `ringfence reload` finds; the first two differ in one thing that lives. */
enum config_variant { CONFIG_ONE, CONFIG_OTHER, CONFIG_BROKEN };

struct resource_usage { /* what a daemon has in use */
	uint64_t memory, descriptors, children;
};

struct machine {
	struct host *host;
	char root[PATH_BYTES]; /* its files */
	char object_path[PATH_BYTES + 32];
	uint64_t boot;   /* of the last start */
	int64_t wall_ns; /* its wall clock is ahead by */
	ino_t disk_inode[RF_DISKS_MAX];
	uint32_t lost[RF_DISKS_MAX]; /* times that a disk went: old descriptors are dead */

	/* the process */
	enum process_state state;
	int code;
	char exit_reason[160]; /* it ended, when not by main() */
	void *object, *stack;
	int (*entry)(int argc, char **argv);
	ucontext_t start_context;
	jmp_buf resume_point;
	bool begun;
	struct daemon *daemon; /* once its start began */
	bool needs_poll;       /* a descriptor may be readable */
	bool has_output;       /* it sent or closed something: clients may have an answer */
	struct ring ring;

	struct child child[CHILDREN], *running_helper;
	uint32_t pids;
	int signals, pair[2], spawned; /* ends of signalfd, last socketpair, descriptor 3 */
	int timer;                     /* the control socket's */
	uint32_t timer_serial;
	struct client client[CLIENTS];
	uint32_t clients;

	bool notify;                                   /* NOTIFY_SOCKET is in its environment */
	uint64_t petted, pets_every;                   /* the service manager's watchdog */
	uint64_t watchdog_petted, watchdog_timeout_ns; /* the device */
	uint64_t log_lines, fault_free_lines, memory;
	enum config_variant variant;
	struct resource_usage first;
	uint32_t first_run_id;
	uint64_t seen_seq;
};

extern struct machine machines[MACHINES];
extern struct machine *running; /* whose daemon, or helper, is at work */
extern struct sim *test_env;

static inline struct machine *machine_of(const struct host *h)
{
	return &machines[h->index];
}

/* ---- process.c ---- */
extern const struct program days_program;
/* Until it waits again. Not while its host is paused. */
void process_run(struct machine *m);
/* By the daemon itself: until it is woken, or its clock shows this. */
void process_wait(struct machine *m, uint64_t clock_ns);
void process_sleep(struct machine *m, uint64_t ns);
__attribute__((noreturn, format(printf, 2, 3))) void process_exit(struct machine *m,
								  const char *format, ...);
/* A place to die at, for F_KILL_STEP. */
void process_kill_point(struct machine *m);

/* ---- io_uring.c ---- */
void ring_free(struct machine *m);
void ring_poll(struct machine *m); /* what polled descriptors are readable? */
bool ring_ready(const struct machine *m);
void ring_disk(struct machine *m, const struct rf_event *e);
void ring_wrote(struct machine *m, uint32_t op);
void ring_datagram(struct machine *m, const uint8_t *data, size_t len);

/* ---- call_*.c ---- */
enum descriptor_kind { KIND_OTHER, KIND_DISK, KIND_NET, KIND_NOTIFY, KIND_WATCHDOG };
struct descriptor {
	struct machine *owner;
	enum descriptor_kind kind;
	uint32_t index, lost; /* of a disk; how often it had gone when this was opened */
	ino_t inode, peer;    /* of a socket pair */
};
struct descriptor *descriptor_of(int fd);
void descriptor_register(struct machine *m, int fd, enum descriptor_kind kind);
void descriptor_close(int fd); /* closes it */
void descriptors_close(struct machine *m);
uint32_t descriptors_count(const struct machine *m);
void memory_free(struct machine *m, bool helper); /* all of it, or what helpers took */
const char *path_inside(const struct machine *m, const char *path, char out[PATH_BYTES]);

/* ---- child.c ---- */
pid_t child_create(struct machine *m, enum child_kind kind, int socket, uint32_t volume);
struct child *child_of(struct machine *m, pid_t pid);
/* The daemon has sent something by this end of a pair, or closed it. */
void child_on_input(struct machine *m, ino_t daemon_end);
void child_exit(struct child *c);
void children_end(struct machine *m);
uint32_t children_count(const struct machine *m);
void child_event(struct machine *m, const struct rf_event *e);
void child_run(struct machine *m, uint32_t number, uint32_t serial);
struct child *child_fencer(struct machine *m, uint32_t volume);
struct child *child_runner(struct machine *m);
void child_health(struct machine *m, bool good);

/* ---- client.c ---- */
/* A connection to the control socket, or NULL: nobody answers there. The request can be
 * changed until it is sent. */
struct client *client_new(struct machine *m, uint32_t verb, uint32_t volume);
void client_send(struct client *c, const void *data, size_t bytes);
void clients_poll(struct machine *m);
void clients_end(struct machine *m);
void client_admin(struct machine *m, const struct rf_event *e);
void machine_signal(struct machine *m, int signal);

/* ---- files.c ---- */
__attribute__((noreturn, format(printf, 1, 2))) void exit_with_error(const char *format, ...);
void files_begin(void);
void files_end(bool keep);
void files_format(uint8_t *const cells[], uint32_t disks, size_t bytes);
void machine_install(struct machine *m);
void machine_configure(struct machine *m, enum config_variant variant);
void machine_boot(struct machine *m); /* when its host has a new one */

/* ---- cluster.c ---- */
enum timer_kind { LATER_CHILD = 1, LATER_TIMER, LATER_QUIET, LATER_SECOND, LATER_HEAL };
void schedule_timer(struct machine *m, uint64_t ns, enum timer_kind what, uint32_t a,
		    uint32_t b);

struct options {
	uint64_t seed;
	double days;
	const char *plant; /* a fault in the daemon that must be found (injected_bugs.c) */
	bool trace, keep;
	bool keeps_daemons_alive; /* no fault that ends a daemon */
	uint64_t every_ns;        /* between two faults */
};

struct result {
	uint64_t ns, faults, violations;
	uint64_t memory_kib, descriptors, children; /* growth */
	uint64_t log_lines, leaderless_ms;
};
void cluster_run(const struct options *o, struct result *r);

/* ---- counter_wrap.c ---- */
void age_records(void);
void age_clocks(void);
void age_daemon_counters(struct daemon *d);

/* ---- faults.c ---- */
void fault_period_begin(const struct options *o, uint64_t number);
void fault_period_end(void);

/* ---- injected_bugs.c ---- */
void plant_reset(const char *name); /* NULL: none; one that it does not know ends the run */
void plant_second(void);
bool plant_drops_completions(const struct machine *m);

/* ---- worker.c ---- */
void worker_second(struct machine *m, bool peace);
void worker_quiet(struct machine *m, uint32_t number, uint32_t serial);

/* ---- operator.c ---- */
void send_periodic_request(void);

/* ---- uptime_checks.c ---- */
void watch_decision(struct machine *m, const struct rf_decision *d);
void watch_ended(struct machine *m);
void watch_second(void);
void watch_fault_free_period(void); /* an hour of it ends */
void watch_result(struct result *r);

#endif
