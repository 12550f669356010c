/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Declares the simulator that runs the real ringfenced for days of virtual time.
 *
 * The objects of ringfenced are linked into a shared object whose C library calls are
 * redirected to call_*.c. These files simulate the kernel's clock, files, sockets, processes
 * and io_uring. The object is loaded once per host, so each daemon has its own global
 * variables. Each daemon runs main() on its own stack until it blocks. The disks, network,
 * gates, faults and oracles come from tests/sim/core.
 *
 * - main.c parses the options, runs clusters in parallel and prints the results.
 * - cluster.c runs one cluster of three hosts.
 * - files.c creates the quorum area, keys and configuration, and clears files at boot.
 * - process.c loads, schedules and terminates a daemon.
 * - io_uring.c simulates io_uring.
 * - call_*.c simulate the C library calls.
 * - child.c simulates the fencers, the hook runner and the helper processes.
 * - client.c simulates clients of the control socket.
 * - operator.c sends periodic requests and checks the replies.
 * - worker.c simulates work that runs under a leadership.
 * - lock_clients.c simulates the programs of a pool and checks their locks.
 * - faults.c injects one fault per hour.
 * - uptime_checks.c detects resource leaks, stalls and delays.
 * - counter_wrap.c starts counters shortly before they overflow.
 * - injected_bugs.c injects bugs that the checks must detect.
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
#define CHILDREN 24u
#define CLIENTS 8u
#define ARMED 64u
#define DISK_OPS 512u
#define POOL_NAME "pool0"

struct io_uring;
struct io_uring_sqe;
struct io_uring_cqe;
struct io_uring_buf_ring;
struct machine;

struct disk_wait { /* Tracks a linked write and read that are pending on a disk. */
	/* These hold the io_uring user data, or 0 if that part is absent or completed. */
	uint64_t write, read;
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
	/* This is the user data of the multishot receive, or 0 if none is armed. */
	uint64_t receiver;
	/* Each receive buffer reserves this many bytes for the sender's address. */
	size_t name_bytes;
	struct {
		int fd;
		uint64_t data;
	} armed[ARMED];
	uint32_t arms, hint;
	struct disk_wait disk[DISK_OPS];
	/* Counts loop iterations without blocking, to detect a busy loop. */
	uint32_t idle_turns;
};

enum child_kind { CHILD_NONE, CHILD_FENCER, CHILD_RUNNER, CHILD_HELPER };

struct pending_fence_request {
	uint64_t id, epoch;
	uint32_t verb, volume;
};

struct child {
	bool is_epoch_guard;
	uint32_t guard_work; /* The step of an orderly stop that such a guard performs. */
	enum child_kind kind;
	int fd; /* This is the child's end of the socket, or -1 after the child has exited. */
	ino_t daemon_end;
	pid_t pid;
	uint32_t serial;
	/* A helper process started this child, so the daemon does not reap it. */
	bool orphan;
	uint32_t volume; /* For a fencer, this is the index of its volume in the area. */
	struct pending_fence_request pending[16];
	uint64_t admitted;
	/*
	 * A helper process has a name, an entry point, and a copy of the daemon's state at fork
	 * time.
	 */
	char name[20];
	void (*work)(void *daemon, int socket);
	void *copy;
};

struct client { /* Models one request on the control socket. */
	/* A persistent client stays connected, like `ringfence run`. */
	bool busy, is_persistent;
	int fd;
	struct rf_ctl_request q;
	uint64_t since;
	uint32_t rows, serial;
	void (*row)(struct client *c, const struct rf_ctl_head *h, size_t bytes);
	void (*done)(struct client *c, uint32_t code, const char *text);
	struct machine *machine;
	uint64_t a, b; /* These are arguments for row() and done(). */
};

enum process_state { PROCESS_NONE, PROCESS_RUNS, PROCESS_WAITS, PROCESS_EXITED };

/*
 * Selects the configuration that `ringfence reload` reads. The first two variants differ in one
 * reloadable setting.
 */
enum config_variant { CONFIG_ONE, CONFIG_OTHER, CONFIG_BROKEN };

struct resource_usage { /* Holds a daemon's resource usage. */
	uint64_t memory, descriptors, children;
};

struct machine {
	struct host *host;
	char root[PATH_BYTES]; /* This directory is the root of the machine's file system. */
	char object_path[PATH_BYTES + 32];
	uint64_t boot; /* Identifies the boot in which the daemon last started. */
	/* The machine's wall clock is ahead of the simulator's by this much. */
	int64_t wall_ns;
	ino_t disk_inode[RF_DISKS_MAX];
	/* Counts the removals of each disk. A removal invalidates older descriptors. */
	uint32_t lost[RF_DISKS_MAX];

	/* The following fields describe the daemon process. */
	enum process_state state;
	int code;
	char exit_reason[160]; /* Describes why the daemon exited, unless main() returned. */
	void *object, *stack;
	int (*entry)(int argc, char **argv);
	ucontext_t start_context;
	jmp_buf resume_point;
	bool begun;
	struct daemon *daemon; /* This pointer is set when the daemon begins its startup. */
	bool needs_poll;       /* A descriptor may have become readable. */
	/* The daemon has sent data or closed a socket, so a client may have a reply. */
	bool has_output;
	struct ring ring;

	struct child child[CHILDREN], *running_helper;
	uint32_t pids;
	/*
	 * These are the sending end of the signalfd, the last socket pair created, and the
	 * descriptor that the next child gets as descriptor 3.
	 */
	int signals, pair[2], spawned;
	int timer; /* This is the timer descriptor of the control socket. */
	uint32_t timer_serial;
	struct client client[CLIENTS];
	uint32_t clients;

	/* NOTIFY_SOCKET is set in the daemon's environment. */
	bool notify;
	/* These track the service manager's watchdog. */
	uint64_t petted, pets_every;
	uint64_t watchdog_petted, watchdog_timeout_ns; /* These track the watchdog device. */
	uint64_t log_lines, fault_free_lines, memory;
	enum config_variant variant;
	struct resource_usage first;
	uint32_t first_run_id;
	uint64_t seen_seq;
};

extern struct machine machines[MACHINES];
/* Points to the machine whose daemon or helper process is currently running. */
extern struct machine *running;
extern struct sim *test_env;

static inline struct machine *machine_of(const struct host *h)
{
	return &machines[h->index];
}

/* process.c */
extern const struct program days_program;
/* Runs the daemon until it blocks again. Does nothing while its host is paused. */
void process_run(struct machine *m);
/* Blocks the calling daemon until it is woken or its clock reaches clock_ns. */
void process_wait(struct machine *m, uint64_t clock_ns);
void process_sleep(struct machine *m, uint64_t ns);
__attribute__((noreturn, format(printf, 2, 3))) void process_exit(struct machine *m,
								  const char *format, ...);
/* Marks a point at which the fault F_KILL_STEP can kill the daemon. */
void process_kill_point(struct machine *m);

/* io_uring.c */
void ring_free(struct machine *m);
/* Posts a completion for each polled descriptor that is readable. */
void ring_poll(struct machine *m);
bool ring_ready(const struct machine *m);
void ring_disk(struct machine *m, const struct rf_event *e);
void ring_wrote(struct machine *m, uint32_t op);
void ring_datagram(struct machine *m, const uint8_t *data, size_t len);

/* call_*.c */
enum descriptor_kind { KIND_OTHER, KIND_DISK, KIND_NET, KIND_NOTIFY, KIND_WATCHDOG };
struct descriptor {
	struct machine *owner;
	enum descriptor_kind kind;
	/* For a disk, these are its index and its removal count when it was opened. */
	uint32_t index, lost;
	ino_t inode, peer; /* For a socket pair, these are the inodes of both ends. */
};
struct descriptor *descriptor_of(int fd);
void descriptor_register(struct machine *m, int fd, enum descriptor_kind kind);
void descriptor_close(int fd);
void descriptors_close(struct machine *m);
uint32_t descriptors_count(const struct machine *m);
/* Frees all of the daemon's memory, or with `helper` only the helper processes' memory. */
void memory_free(struct machine *m, bool helper);
const char *path_inside(const struct machine *m, const char *path, char out[PATH_BYTES]);

/* child.c */
pid_t child_create(struct machine *m, enum child_kind kind, int socket, uint32_t volume);
struct child *child_of(struct machine *m, pid_t pid);
/* Notifies the child that the daemon has written to or closed this end of a socket pair. */
void child_on_input(struct machine *m, ino_t daemon_end);
void child_exit(struct child *c);
void children_end(struct machine *m);
uint32_t children_count(const struct machine *m);
void child_event(struct machine *m, const struct rf_event *e);
void child_run(struct machine *m, uint32_t number, uint32_t serial);
struct child *child_fencer(struct machine *m, uint32_t volume);
struct child *child_runner(struct machine *m);
void child_health(struct machine *m, bool good);

/* client.c */
/*
 * Connects to the control socket. Returns the client, or NULL if the daemon is not listening.
 * The caller may modify the request until it is sent.
 */
struct client *client_new(struct machine *m, uint32_t verb, uint32_t volume);
void client_send(struct client *c, const void *data, size_t bytes);
void client_close(struct client *c);
void clients_poll(struct machine *m);
void clients_end(struct machine *m);
void client_admin(struct machine *m, const struct rf_event *e);
void machine_signal(struct machine *m, int signal);

/* files.c */
__attribute__((noreturn, format(printf, 1, 2))) void exit_with_error(const char *format, ...);
void files_begin(void);
void files_end(bool keep);
void files_format(uint8_t *const cells[], uint32_t disks, size_t bytes);
void machine_install(struct machine *m);
void machine_configure(struct machine *m, enum config_variant variant);
/* Removes the files that do not survive a reboot, if the host has rebooted. */
void machine_boot(struct machine *m);

/* cluster.c */
enum timer_kind {
	LATER_CHILD = 1,
	LATER_TIMER,
	LATER_QUIET,
	LATER_SECOND,
	LATER_HEAL,
	LATER_LOCK
};
void schedule_timer(struct machine *m, uint64_t ns, enum timer_kind what, uint32_t a,
		    uint32_t b);

struct options {
	uint64_t seed;
	double days;
	/* Names the bug to inject into a daemon (injected_bugs.c), or is NULL. */
	const char *plant;
	bool trace, keep;
	bool is_pool;             /* The area is a pool with `fence = reservation`. */
	bool keeps_daemons_alive; /* Faults that terminate a daemon are not injected. */
	uint64_t every_ns;        /* This is the interval between two faults. */
};

struct result {
	uint64_t ns, faults, violations;
	/* These hold the growth in resource usage during the run. */
	uint64_t memory_kib, descriptors, children;
	uint64_t log_lines, leaderless_ms;
	uint64_t grants, evictions; /* These are counted in a pool. */
};
void cluster_run(const struct options *o, struct result *r);

/* counter_wrap.c */
void age_records(void);
void age_clocks(void);
void age_daemon_counters(struct daemon *d);

/* faults.c */
void fault_period_begin(const struct options *o, uint64_t number);
void fault_period_end(void);

/* injected_bugs.c */
/* Selects the bug to inject, or none for NULL. An unknown name terminates the run. */
void plant_reset(const char *name);
void plant_second(void);
bool plant_drops_completions(const struct machine *m);

/* worker.c */
bool worker_is_running(struct machine *m);
void worker_second(struct machine *m, bool peace);
void worker_quiet(struct machine *m, uint32_t number, uint32_t serial);

/* lock_clients.c */
/* This is true from a fault that can silence or stop a host until the next fault. */
extern bool may_lose_locks;
void lock_clients_begin(void);
bool lock_clients_hold_locks(const struct machine *m);
void lock_clients_step(uint32_t number);
void lock_clients_on_daemon_exit(struct machine *m);

/* operator.c */
void send_periodic_request(void);

/* uptime_checks.c */
void watch_decision(struct machine *m, const struct rf_decision *d);
void watch_ended(struct machine *m);
void watch_second(void);
/* Checks resource usage at the end of a fault-free period. */
void watch_fault_free_period(void);
void watch_result(struct result *r);

#endif
