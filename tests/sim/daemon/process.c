/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Simulates a daemon process. Each process is a copy of the shared object with its own global
 * variables, and runs main() on its own stack. All its resources are released when it exits, as
 * the kernel would do.
 */
#include <dlfcn.h>
#include <errno.h>
#include <getopt.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

#include "entry.h"

#include "daemon_sim.h"

#define STACK_BYTES (1u << 20)
#define GUARD_BYTES 4096u

struct machine machines[MACHINES];
struct machine *running;
struct sim *test_env;

static jmp_buf simulator;

/*
 * Switches stacks without a system call. swapcontext() makes one, and a simulated day has fifty
 * million switches. The fortified longjmp() would reject the other stack (see build.mk).
 */
static void switch_to_simulator(struct machine *m, enum process_state state)
{
	m->state = state;
	if (!_setjmp(m->resume_point))
		_longjmp(simulator, 1);
}

static void switch_to_daemon(struct machine *m)
{
	m->state = PROCESS_RUNS;
	if (_setjmp(simulator))
		return;
	if (m->begun)
		_longjmp(m->resume_point, 1);
	m->begun = true;
	setcontext(&m->start_context);
}

void process_exit(struct machine *m, const char *format, ...)
{
	va_list ap;

	va_start(ap, format);
	vsnprintf(m->exit_reason, sizeof(m->exit_reason), format, ap);
	va_end(ap);
	switch_to_simulator(m, PROCESS_EXITED);
	abort(); /* The simulator never resumes a daemon that has exited. */
}

static void run_daemon_main(void)
{
	static char name[] = "ringfenced";
	char *argv[] = {name, NULL};

	optind = 0; /* Setting optind to 0 makes glibc reinitialize getopt(). */
	running->code = running->entry(1, argv);
	process_exit(running, "exit code %d", running->code);
}

void process_wait(struct machine *m, uint64_t clock_ns)
{
	/* The timer is already set if the time is unchanged. */
	if (m->host->wake_ns != clock_ns)
		host_wake(test_env, m->host, clock_ns);
	switch_to_simulator(m, PROCESS_WAITS);
}

void process_sleep(struct machine *m, uint64_t ns)
{
	uint64_t until = host_clock(test_env, m->host) + ns;

	while (host_clock(test_env, m->host) < until)
		process_wait(m, until);
}

void process_kill_point(struct machine *m)
{
	struct host *h = m->host;

	if (h->kill_at && ++h->calls >= h->kill_at)
		process_exit(m, "killed in the middle of a step");
}

/* Handles a daemon that exited by itself, which must not happen while no fault is active. */
static void on_daemon_exit(struct machine *m)
{
	trace(test_env, "daemon of n%u: %s", m->host->id, m->exit_reason);
	if (!strcmp(m->exit_reason, "abort()"))
		report_violation(test_env, "assertion",
				 "the daemon of n%u aborts: see %s/var/log", m->host->id,
				 m->root);
	if (m->code == RF_EXIT_CONFIG || m->code == RF_EXIT_BAD_DATA)
		report_violation(test_env, "start",
				 "the daemon of n%u gives up with exit code %d", m->host->id,
				 m->code);
	if (test_env->phase == PHASE_STEADY)
		report_violation(test_env, "end", "the daemon of n%u ends in peace: %s",
				 m->host->id, m->exit_reason);
	host_kill(test_env, m->host);
}

void process_run(struct machine *m)
{
	struct host *h = m->host;

	if (running)
		abort();
	if (m->state != PROCESS_WAITS || h->paused_until > test_env->now)
		return;
	running = m;
	h->calls = 0;
	test_env->counters.steps++;
	switch_to_daemon(m);
	running = NULL;
	if (m->state == PROCESS_EXITED) {
		on_daemon_exit(m);
		return;
	}
	oracle_stepped(test_env, h);
	if (m->has_output) {
		m->has_output = false;
		clients_poll(m);
	}
}

static void load_daemon_object(struct machine *m)
{
	m->object = dlopen(m->object_path, RTLD_NOW | RTLD_LOCAL);
	if (m->object)
		m->entry = (int (*)(int, char **))dlsym(m->object, "days_main");
	if (m->object && m->entry)
		return;
	fprintf(stderr, "rf-sim-daemon: %s\n", dlerror());
	exit(2);
}

static void make_stack(struct machine *m)
{
	m->stack = mmap(NULL, STACK_BYTES, PROT_READ | PROT_WRITE,
			MAP_PRIVATE | MAP_ANONYMOUS | MAP_STACK, -1, 0);
	if (m->stack == MAP_FAILED || mprotect(m->stack, GUARD_BYTES, PROT_NONE) != 0 ||
	    getcontext(&m->start_context) != 0) {
		perror("rf-sim-daemon: stack");
		exit(2);
	}
	m->start_context.uc_stack.ss_sp = m->stack;
	m->start_context.uc_stack.ss_size = STACK_BYTES;
	makecontext(&m->start_context, run_daemon_main, 0);
}

static void start_daemon(struct sim *w, struct host *h)
{
	struct machine *m = machine_of(h);

	trace(w, "host %u (n%u) starts life %u", h->index, h->id, h->run_id);
	machine_boot(m);
	load_daemon_object(m);
	make_stack(m);
	m->notify = true;
	m->petted = w->now;
	m->begun = false;
	m->code = 0;
	m->exit_reason[0] = 0;
	h->wake_ns = NEVER;
	h->node = NULL;
	m->state = PROCESS_WAITS;
	oracle_started(w, h);
	process_run(m);
}

static void clean_up_daemon(struct sim *w, struct host *h)
{
	struct machine *m = machine_of(h);

	watch_ended(m);
	clients_end(m);
	if (w->pool)
		lock_clients_on_daemon_exit(m);
	children_end(m);
	descriptors_close(m);
	memory_free(m, false);
	ring_free(m);
	if (m->stack)
		munmap(m->stack, STACK_BYTES);
	if (m->object)
		dlclose(m->object);
	if (dlopen(m->object_path, RTLD_NOW | RTLD_NOLOAD)) {
		fprintf(stderr,
			"rf-sim-daemon: %s cannot be unloaded: its next incarnation would find "
			"the "
			"globals of this one\n",
			m->object_path);
		exit(2);
	}
	m->stack = m->object = NULL;
	m->daemon = NULL;
	m->state = PROCESS_NONE;
	h->node = NULL;
}

void days_started(struct daemon *d)
{
	struct host *h = running->host;

	running->daemon = d;
	h->node = d->area_state[0]->node;
	h->incarnation = d->incarnation;
	age_daemon_counters(d);
}

void days_decision(const struct rf_decision *d)
{
	struct host *h = running->host;
	char line[RF_DECISION_BYTES];

	if (test_env->trace) {
		rf_decision_format(line, sizeof(line), d, NULL);
		trace(test_env, "n%u %s", h->id, line);
	}
	if (d->code == RF_DECISION_JOINED) {
		h->joined = true;
		h->joined_at = test_env->now;
	}
	watch_decision(running, d);
	oracle_decision(test_env, h, d);
}

void days_sent(const uint8_t *message, size_t len)
{
	const struct rf_effect e = {.kind = RF_DO_SEND, .send = {.data = message, .len = len}};

	if (message[0] != RF_WIRE_REPORT)
		oracle_sent(test_env, running->host, &e);
}

void days_exit_message(const uint8_t *datagram, size_t len)
{
	struct host *h = running->host;

	if (len > sizeof(h->exit_message[0]))
		abort();
	if (len)
		memcpy(h->exit_message[RF_EXIT_MESSAGE_DIED], datagram, len);
	h->exit_message_len[RF_EXIT_MESSAGE_DIED] = (uint32_t)len;
}

static void on_host_event(struct sim *w, struct host *h, struct rf_event *e)
{
	struct machine *m = machine_of(h);

	(void)w;
	switch (e->kind) {
	case RF_EV_IO:
		ring_disk(m, e);
		break;
	case RF_EV_FENCE:
	case RF_EV_HOOK:
	case RF_EV_WORK_STOPPED:
	case RF_EV_STOP:
		child_event(m, e);
		break;
	case RF_EV_ADMIN:
		client_admin(m, e);
		return; /* client_admin() has already run the daemon. */
	default:
		break;
	}
	process_run(m);
}

static void on_datagram(struct sim *w, struct host *h, const uint8_t *data, size_t len)
{
	struct machine *m = machine_of(h);
	struct rf_wire_envelope e = {.magic = 0};
	struct rf_core_peer before;

	if (len >= sizeof(e))
		memcpy(&e, data, sizeof(e));
	if (!m->daemon || !e.sender || e.sender > w->super.id.nodes)
		return;
	rf_core_peer(rf_node_core(h->node), e.sender, &before);
	ring_datagram(m, data, len);
	process_run(m);
	oracle_received(w, h, e.sender, e.incarnation, &before);
}

static void on_write_completed(struct sim *w, struct host *h, uint32_t op)
{
	(void)w;
	ring_wrote(machine_of(h), op);
}

const struct program days_program = {.start = start_daemon,
				     .end = clean_up_daemon,
				     .event = on_host_event,
				     .datagram = on_datagram,
				     .wrote = on_write_completed};
