/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Simulates the programs that take the locks of a pool through the control socket, and checks
 * three properties from their point of view:
 *
 * - Two programs never hold a lock in conflicting modes, unless the host of one is fenced.
 * - A program loses its session only after a fault that can silence or stop a host.
 * - While no fault is active, each request succeeds or reports a conflict, and each program
 *   gets a lock from time to time.
 */
#include <errno.h>
#include <string.h>

#include "tests/sim/core/pool.h"

#include "daemon_sim.h"

#define PROGRAMS 2u /* Each host runs this many programs. */
#define LOCKS 4u
#define STEP_NS (400 * RF_MS_NS) /* A program acts at least this often. */
/* A program keeps using its locks for up to this long after it has lost them. */
#define LINGER_NS (3 * SECOND_NS)
#define WAIT_MS 2000u
#define STARVATION_NS (120 * SECOND_NS)

/* Refers to a connection, whose entry in machine.client is reused after it has closed. */
struct connection {
	struct client *client;
	uint32_t serial;
};

struct lock_program {
	struct machine *machine;
	struct connection session, request;
	uint64_t id, boot;
	uint64_t epoch;   /* This is the epoch of the BEGIN event, or 0 before it. */
	uint64_t exit_at; /* The program has lost its locks and exits at this time; 0 = no. */
	uint32_t held[LOCKS];
	uint32_t lock, mode; /* These describe the last request. */
};

static struct lock_program programs[MACHINES * PROGRAMS];
/* This is the time of each program's last grant, or of the last fault if that is later. */
static uint64_t served_at[MACHINES * PROGRAMS];
static uint64_t sessions;
bool may_lose_locks;

static bool is_open(const struct connection *c)
{
	return c->client && c->client->busy && c->client->serial == c->serial;
}

static bool can_write(const struct lock_program *p)
{
	return p->id && p->boot == p->machine->host->boot &&
	       !pool_is_fenced(test_env, p->machine->host);
}

static void check_holders(const struct lock_program *p)
{
	for (const struct lock_program *q = programs; q < programs + MACHINES * PROGRAMS; q++)
		for (uint32_t i = 0; q != p && can_write(p) && can_write(q) && i < LOCKS; i++)
			if (p->held[i] && q->held[i] &&
			    (p->held[i] != RF_MODE_SHARED || q->held[i] != RF_MODE_SHARED))
				report_violation(test_env, "lock",
						 "programs of n%u and n%u hold lock %u in the "
						 "modes %u and %u",
						 p->machine->host->id, q->machine->host->id, i,
						 p->held[i], q->held[i]);
}

static void lose_locks(struct lock_program *p)
{
	if (p->exit_at)
		return;
	if (p->epoch && !may_lose_locks)
		report_violation(test_env, "kept", "the live host n%u loses its locks",
				 p->machine->host->id);
	p->exit_at = test_env->now + rng_scale(&test_env->rng, RF_MS_NS, LINGER_NS);
}

static void on_session_event(struct client *c, const struct rf_ctl_head *h, size_t bytes)
{
	const struct rf_ctl_event *e = (const void *)h;

	(void)bytes;
	if (h->kind == RF_CTL_EVENT && e->event == RF_CTL_EV_BEGIN)
		programs[c->a].epoch = e->epoch;
	else if (h->kind == RF_CTL_EVENT && e->event == RF_CTL_EV_END)
		lose_locks(&programs[c->a]);
}

static void on_lock_result(struct client *c, const struct rf_ctl_head *h, size_t bytes)
{
	const struct rf_ctl_result *r = (const void *)h;
	struct lock_program *p = &programs[c->a];

	(void)bytes;
	if (h->kind != RF_CTL_ROW_RESULT || c->b != p->id)
		return;
	trace(test_env, "program %u of n%u: lock %u in mode %u: %s", (uint32_t)c->a,
	      p->machine->host->id, p->lock, p->mode, strerror((int)r->error));
	if (r->error && r->error != EAGAIN && test_env->phase == PHASE_STEADY &&
	    c->since > test_env->fault_end)
		report_violation(test_env, "lock", "n%u fails a request without a fault: %s",
				 p->machine->host->id, strerror((int)r->error));
	if (r->error || p->mode <= p->held[p->lock])
		return;
	p->held[p->lock] = p->mode;
	served_at[c->a] = test_env->now;
	test_env->counters.grants++;
	check_holders(p);
}

static struct client *connect_program(struct lock_program *p, struct connection *to,
				      uint32_t verb)
{
	struct client *c = client_new(p->machine, verb, 0);

	if (!c)
		return NULL;
	*to = (struct connection){c, c->serial};
	c->a = (uint64_t)(p - programs);
	c->q.timeout_ms = 0;
	strcpy(c->q.volume, POOL_NAME);
	return c;
}

static void start_program(struct lock_program *p)
{
	struct client *c = connect_program(p, &p->session, RF_CTL_SESSION);

	if (!c)
		return;
	p->id = c->q.epoch = ++sessions << 8;
	p->boot = p->machine->host->boot;
	c->is_persistent = true;
	c->row = on_session_event;
	client_send(c, NULL, 0);
}

/* Closes the connections without releasing the locks, as a killed program does. */
static void exit_program(struct lock_program *p)
{
	struct machine *m = p->machine;

	if (is_open(&p->request))
		client_close(p->request.client);
	if (is_open(&p->session))
		client_close(p->session.client);
	*p = (struct lock_program){.machine = m};
	process_run(m);
}

/* Acquires, converts or releases a random lock. */
static void send_lock_request(struct lock_program *p)
{
	struct client *c = connect_program(p, &p->request, RF_CTL_LOCK);
	struct rf_ctl_lock_arg arg = {.session = p->id};
	struct rng *rng = &test_env->rng;

	if (!c)
		return;
	/* A held lock is usually chosen again, or readers would never let a writer in. */
	if (!p->held[p->lock] || !rng_below(rng, 4))
		p->lock = (uint32_t)rng_below(rng, LOCKS);
	p->mode = p->held[p->lock] && rng_below(rng, 4)
			  ? RF_MODE_NONE
			  : RF_MODE_SHARED + (uint32_t)rng_below(rng, 2);
	if (p->mode < p->held[p->lock])
		p->held[p->lock] = p->mode;
	arg.mode = (uint16_t)p->mode;
	/* A conflict is logged without this flag, and a fault-free period must be quiet. */
	if (test_env->phase != PHASE_FAULTS || rng_below(rng, 2))
		arg.flags = RF_CTL_LOCK_WAIT;
	arg.cursor = p->mode && rng_below(rng, 2) ? WAIT_MS : 0;
	snprintf(arg.name, sizeof(arg.name), "%s", pool_lock_name(p->lock));
	c->b = p->id;
	c->q.epoch = p->epoch;
	c->row = on_lock_result;
	client_send(c, &arg, sizeof(arg));
}

static void advance_program(struct lock_program *p)
{
	struct pool_host *host = pool_host(p->machine->host);

	if (!p->id)
		start_program(p);
	else if (p->boot != p->machine->host->boot ||
		 (p->exit_at ? test_env->now >= p->exit_at : !rng_below(&test_env->rng, 50)))
		exit_program(p);
	else if (!is_open(&p->session))
		lose_locks(p);
	else if (p->epoch && !p->exit_at && !is_open(&p->request))
		send_lock_request(p);
	/*
	 * The fencer does not register while a program can write (rule PR_DRAIN). That is
	 * modelled only without a connection, so that it cannot hide an error of the daemon.
	 */
	if (p->id && !is_open(&p->session))
		host->idle_at = test_env->now + STEP_NS;
}

void lock_clients_step(uint32_t number)
{
	struct lock_program *p = &programs[number];

	if (test_env->phase != PHASE_STEADY)
		served_at[number] = test_env->now;
	if (test_env->now > served_at[number] + STARVATION_NS)
		report_violation(test_env, "live", "a program of n%u gets no lock",
				 p->machine->host->id);
	check_holders(p);
	if (!p->machine->host->vm_paused)
		advance_program(p);
	schedule_timer(p->machine, rng_range(&test_env->rng, 1, STEP_NS), LATER_LOCK, 0,
		       number);
}

bool lock_clients_hold_locks(const struct machine *m)
{
	for (const struct lock_program *p = programs; p < programs + MACHINES * PROGRAMS; p++)
		for (uint32_t i = 0; p->machine == m && is_open(&p->session) && i < LOCKS; i++)
			if (p->held[i])
				return true;
	return false;
}

void lock_clients_on_daemon_exit(struct machine *m)
{
	pool_host(m->host)->idle_at = test_env->now + STEP_NS;
}

void lock_clients_begin(void)
{
	for (uint32_t i = 0; i < MACHINES * PROGRAMS; i++) {
		programs[i].machine = &machines[i / PROGRAMS];
		lock_clients_step(i);
	}
}
