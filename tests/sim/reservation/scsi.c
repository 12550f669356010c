/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Simulates one attempt to run a command in the Linux SCSI layer. The command may complete
 * normally, be lost, lose its response, or run after the host has given up on it. The calling
 * program cannot distinguish the last three cases.
 */
#include <stdlib.h>
#include <string.h>

#include "ringfence/reservation.h"
#include "world.h"

#define ATTEMPTS_MAX 256u
#define TIMEOUT_US (7 * SECOND) /* This value equals the kernel's BLK_MIN_SG_TIMEOUT. */

struct attempt {
	bool waited_for, in_transit, queued, is_lost, has_ended;
	struct fiber *fiber;
	uint64_t run_id;
	const struct host *host;
	unsigned nexus;
	uint64_t register_us; /* See struct path. */
	struct pr_command command;
	struct result result;
};

static struct attempt attempts[ATTEMPTS_MAX];

void scsi_begin(void)
{
	memset(attempts, 0, sizeof(attempts));
}

static struct attempt *new_attempt(void)
{
	for (unsigned i = 0; i < ATTEMPTS_MAX; i++)
		if (!attempts[i].waited_for && !attempts[i].in_transit)
			return &attempts[i];
	abort();
}

/* Ends an attempt because the host has received a response or has given up. */
static void on_attempt_ended(void *who, uint64_t host)
{
	struct attempt *a = who;

	a->has_ended = true;
	a->result.host = (uint8_t)host;
	if (host == DID_OK && a->fiber->run_id == a->run_id)
		target_response_seen(a->nexus, &a->command, &a->result.response);
	if (a->fiber->run_id == a->run_id)
		fiber_wake(a->fiber, a->run_id, 0);
	else
		a->waited_for = false; /* The program that sent the command has died. */
}

static void on_command_arrival(void *who, uint64_t answered)
{
	struct attempt *a = who;

	a->in_transit = false;
	counters.commands++;
	counters.changes += !a->command.in;
	target_serve(a->nexus, &a->command, &a->result.response);
	if (!a->command.in && a->command.action == OUT_REGISTER &&
	    a->result.response.status == SAM_GOOD)
		a->result.response.takes_us += a->register_us;
	trace("  target: host %u.%u %s%u %016lx %016lx -> %02x/%x/%02x%s", a->host->number + 1,
	      a->nexus, a->command.in ? "in " : "out ", a->command.action, a->command.key,
	      a->command.other, a->result.response.status, a->result.response.sense,
	      a->result.response.asc, answered ? "" : " (unheard)");
	if (answered && a->command.timeout_us &&
	    a->result.response.takes_us > a->command.timeout_us)
		schedule_event(a->command.timeout_us, on_attempt_ended, a, DID_TIME_OUT);
	else if (answered)
		schedule_event(a->result.response.takes_us + a->queued * QUEUED_US +
				       rng_scale(&sim_rng, 20, 5 * MS),
			       on_attempt_ended, a, DID_OK);
}

static void inject_command_fault(struct attempt *a)
{
	uint64_t gives_up = rng_scale(&sim_rng, MS, SECOND), fate = rng_below(&sim_rng, 3);
	bool times_out = rng_below(&sim_rng, 4) == 0;

	if (times_out)
		gives_up = TIMEOUT_US;
	/*
	 * With fate 1 the command arrives before the host gives up. With fate 2 it arrives at
	 * any time within the grace period (A4).
	 */
	if (fate)
		schedule_event(fate == 1 ? rng_below(&sim_rng, gives_up)
					 : rng_below(&sim_rng, mix.grace_ms * MS),
			       on_command_arrival, a, 0);
	a->in_transit = fate != 0;
	schedule_event(gives_up, on_attempt_ended, a,
		       times_out ? DID_TIME_OUT : DID_TRANSPORT_DISRUPTED);
}

/*
 * Returns true if this is a PERSISTENT RESERVE OUT and the same host has another one pending.
 */
static bool comes_second(const struct attempt *a)
{
	for (const struct attempt *b = attempts; b < attempts + ATTEMPTS_MAX; b++)
		if (b->nexus != a->nexus && b->waited_for && b->fiber->run_id == b->run_id &&
		    !b->queued && !b->is_lost && !b->command.in &&
		    b->fiber->host == a->fiber->host)
			return !a->command.in;
	return false;
}

bool scsi_has_orphaned_register(const struct host *h)
{
	for (const struct attempt *a = attempts; a < attempts + ATTEMPTS_MAX; a++)
		if (a->in_transit && a->host == h && a->fiber->run_id != a->run_id &&
		    !a->command.in && a->command.action == OUT_REGISTER &&
		    (is_pool || rf_pr_key_test(a->command.other)))
			return true;
	return false;
}

bool scsi_has_orphaned_abort(const struct host *h)
{
	for (const struct attempt *a = attempts; a < attempts + ATTEMPTS_MAX; a++)
		if (a->waited_for && !a->has_ended && a->host == h &&
		    a->fiber->run_id != a->run_id && !a->command.in &&
		    a->command.action == OUT_PREEMPT_ABORT)
			return true;
	return false;
}

void scsi_attempt(struct path *p, const struct pr_command *o, struct result *r)
{
	bool restores = p->is_held && p->host->is_guarded && !o->in &&
			o->action == OUT_REGISTER && !o->key;
	bool replaces_test_key = is_pool && !o->in && o->action == OUT_REGISTER &&
				 rf_pr_key_test(o->key) && o->other &&
				 !rf_pr_key_test(o->other);
	const uint64_t diskseq = p->diskseq;
	struct attempt *a;

	if (is_pool && !o->in && o->action == OUT_REGISTER && !o->key)
		pool_before_register(p->host);
	else if (!o->in && o->action == OUT_REGISTER && !o->key)
		host_before_register(p->host, restores);
	if (replaces_test_key)
		pool_before_test_key_change(p->host);
	if (is_pool && !o->in && o->action == OUT_REGISTER &&
	    (o->key | o->other) & RF_PR_UNSETTLED)
		pool_on_unsettled_key(p->host, !o->other);
	pass_command_boundary(p->host);
	a = new_attempt();
	*a = (struct attempt){.waited_for = true,
			      .fiber = running,
			      .host = p->host,
			      .run_id = running->run_id,
			      .nexus = p->nexus,
			      .register_us = p->register_us,
			      .command = *o};
	a->command.keys_read_at = running->host->preempt_keys_read_at;
	a->command.restores = restores;
	a->queued = one_at_a_time && comes_second(a);
	running->host->queued_commands += a->queued;
	/* If the disk was removed during a pause, its descriptor cannot reach the new session.
	 */
	if (p->cut || p->diskseq != diskseq) {
		p->is_offline |= p->cut;
		schedule_event(rng_scale(&sim_rng, MS, SECOND), on_attempt_ended, a,
			       DID_NO_CONNECT);
	} else if (p->host->lost_frame && !o->in && o->action == OUT_PREEMPT_ABORT) {
		a->is_lost = true;
		a->in_transit = p->host->lost_frame == LOSES_RESPONSE;
		p->host->lost_frame = LOSES_NOTHING;
		if (a->in_transit)
			schedule_event(MS, on_command_arrival, a, 0);
		schedule_event(o->timeout_us, on_attempt_ended, a, DID_TIME_OUT);
	} else if (rng_ppm(&sim_rng, mix.command_fault_ppm)) {
		inject_command_fault(a);
	} else {
		a->in_transit = true;
		schedule_event(rng_scale(&sim_rng, 20, 5 * MS), on_command_arrival, a, 1);
	}
	fiber_wait();
	*r = a->result;
	p->errors += r->host || r->response.status;
	a->waited_for = false;
	pass_command_boundary(p->host);
	if (replaces_test_key)
		pool_after_test_key_change(p->host);
}
