/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Simulates one attempt to run a command in the Linux SCSI layer. The command may complete
 * normally, be lost, lose its response, or run after the host has given up on it. The calling
 * program cannot distinguish the last three cases.
 */
#include <stdlib.h>
#include <string.h>

#include "world.h"

#define ATTEMPTS_MAX 256u
#define TIMEOUT_US (7 * SECOND) /* This value equals the kernel's BLK_MIN_SG_TIMEOUT. */
#define BLOCKED_US (5 * SECOND) /* This is multipath's default for fast_io_fail_tmo. */
#define QUEUED_US (5 * SECOND)  /* See mix.one_at_a_time. */

static struct attempt {
	bool waited_for, in_transit, is_queued, has_ended;
	struct fiber *fiber;
	uint64_t run_id;
	const struct host *host; /* This pointer is NULL after the host has lost power. */
	unsigned nexus;
	struct pr_command command;
	struct result result;
} attempts[ATTEMPTS_MAX];
static unsigned count; /* This many entries have been used. */
static uint64_t disturbed_until;

void scsi_begin(void)
{
	count = 0;
	disturbed_until = 0;
}

bool scsi_is_disturbed(void)
{
	return now < disturbed_until;
}

static struct attempt *new_attempt(const struct path *p, const struct pr_command *o)
{
	struct attempt *a = attempts;

	while (a < attempts + count && (a->in_transit || !a->has_ended ||
					(a->waited_for && a->fiber->run_id == a->run_id)))
		a++;
	if (a == attempts + count && count++ == ATTEMPTS_MAX)
		abort();
	memset(a, 0, offsetof(struct attempt, result.response.data));
	a->waited_for = true;
	a->fiber = running;
	a->run_id = running->run_id;
	a->host = p->host;
	a->nexus = p->nexus;
	a->command = *o;
	if (!o->in)
		a->command.cancel_us = draw_time(50, faults_have_ended ? 5 * MS : 200 * MS);
	return a;
}

/* Ends an attempt because the host has received a response or has given up. */
static void on_attempt_ended(void *who, uint64_t host_status)
{
	struct attempt *a = who;

	a->has_ended = true;
	a->result.host = (uint8_t)host_status;
	if (host_status && a->host)
		trace("host %u.%u: gives up %s%u", a->host->number + 1, a->nexus,
		      a->command.in ? "in " : "out ", a->command.action);
	fiber_wake(a->fiber, a->run_id, 0);
}

static void on_command_arrival(void *who, uint64_t is_answered)
{
	struct attempt *a = who;
	const struct pr_response *response = &a->result.response;

	a->in_transit = false;
	if (now < array_down_until) {
		if (is_answered)
			schedule_event(MS, on_attempt_ended, a, DID_TRANSPORT_DISRUPTED);
		return;
	}
	array_execute(a->nexus, &a->command, &a->result.response);
	if (is_answered && a->command.timeout_us && response->takes_us > a->command.timeout_us)
		schedule_event(a->command.timeout_us, on_attempt_ended, a, DID_TIME_OUT);
	else if (is_answered)
		schedule_event(response->takes_us + a->is_queued * QUEUED_US +
				       draw_time(20, 5 * MS),
			       on_attempt_ended, a, DID_OK);
}

/* A command arrives never, before the host gives up, or within the grace period after that. */
static void inject_command_fault(struct attempt *a)
{
	const bool times_out = one_in(4);
	const uint64_t gives_up = times_out ? TIMEOUT_US : draw_time(MS, SECOND);
	const uint64_t limit = gives_up + mix.grace_ms * MS;
	const uint64_t arrives = one_in(3) ? rng_below(&sim_rng, gives_up)
					   : rng_edge(&sim_rng, gives_up, limit - 1);

	if (disturbed_until < now + limit)
		disturbed_until = now + limit;
	a->in_transit = !one_in(4);
	if (a->in_transit)
		schedule_event(arrives, on_command_arrival, a, false);
	if (mix.focus == FOCUS_PATHS && arrives > 100 * MS && one_in(2))
		schedule_event(arrives - 100 * MS, on_rival_claim, running->host, 1);
	schedule_event(gives_up, on_attempt_ended, a,
		       times_out ? DID_TIME_OUT : DID_TRANSPORT_DISRUPTED);
}

static void on_disk_unblocked(void *attempt, uint64_t minor)
{
	struct attempt *a = attempt;
	struct path *p = a->host ? &hosts[a->host->number].path[minor] : NULL;

	if (p)
		p->is_offline = p->cut;
	if (p && !p->cut && p->nexus == a->nexus) {
		on_command_arrival(a, true);
	} else {
		a->in_transit = false;
		on_attempt_ended(a, DID_TRANSPORT_DISRUPTED);
	}
}

/*
 * The kernel blocks the disk just before a command, and keeps that command in its queue until
 * the session is back. The fencer is often replaced, and its host fenced, in that time.
 */
static void block_disk(struct path *p, struct attempt *a)
{
	const uint64_t us = draw_time(SECOND, BLOCKED_US);

	trace("host %u: path %u is blocked for %lu ms", p->host->number + 1, p->minor,
	      (unsigned long)(us / MS));
	p->is_offline = a->in_transit = true;
	if (disturbed_until < now + us)
		disturbed_until = now + us;
	schedule_event(us, on_disk_unblocked, a, p->minor);
	if (!one_in(4))
		schedule_event(draw_time(MS, SECOND), fencer_restart, p->host, 0);
	schedule_event(rng_below(&sim_rng, us), on_rival_claim, p->host, 1);
}

static bool is_change(const struct pr_command *o)
{
	return !o->in && o->action <= OUT_RESET;
}

/* Returns true if the host has another PERSISTENT RESERVE OUT pending. */
static bool comes_second(const struct attempt *a)
{
	for (const struct attempt *b = attempts; b < attempts + count; b++)
		if (b != a && b->host == a->host && !b->has_ended && !b->is_queued &&
		    is_change(&b->command))
			return true;
	return false;
}

bool scsi_has_orphan(const struct host *h)
{
	for (const struct attempt *a = attempts; a < attempts + count; a++)
		if (a->host == h && !a->has_ended && a->fiber->run_id != a->run_id)
			return true;
	return false;
}

void scsi_drop_orphans(const struct host *h)
{
	for (struct attempt *a = attempts; a < attempts + count; a++)
		if (a->host == h)
			a->host = NULL;
}

static bool creates_key(const struct pr_command *o)
{
	return !o->in && o->action == OUT_REGISTER && !o->key;
}

static uint32_t get_fault_ppm(const struct pr_command *o)
{
	return mix.command_fault_ppm * (mix.focus == FOCUS_PATHS && creates_key(o) ? 50 : 1);
}

static void send_attempt(struct path *p, struct attempt *a)
{
	const struct pr_command *o = &a->command;

	if (p->host->lost_frame && !o->in && o->action == OUT_PREEMPT_ABORT) {
		a->in_transit = p->host->lost_frame == LOSES_RESPONSE;
		p->host->lost_frame = LOSES_NOTHING;
		if (a->in_transit)
			schedule_event(MS, on_command_arrival, a, false);
		schedule_event(o->timeout_us, on_attempt_ended, a, DID_TIME_OUT);
	} else if (p->host->delays_command && creates_key(o)) {
		p->host->delays_command = false;
		a->in_transit = true;
		schedule_event(mix.grace_ms * MS, on_command_arrival, a, false);
		schedule_event(MS, on_attempt_ended, a, DID_TRANSPORT_DISRUPTED);
	} else if (mix.focus == FOCUS_PATHS && !faults_have_ended && creates_key(o) &&
		   one_in(p->is_held ? 3 : 16)) {
		block_disk(p, a);
	} else if (rng_ppm(&sim_rng, get_fault_ppm(o))) {
		inject_command_fault(a);
	} else {
		a->in_transit = true;
		a->is_queued = mix.one_at_a_time && is_change(o) && comes_second(a);
		schedule_event(draw_time(20, 5 * MS), on_command_arrival, a, true);
	}
}

void scsi_attempt(struct path *p, const struct pr_command *o, struct result *r)
{
	const uint64_t diskseq = p->diskseq;
	struct attempt *a;

	if (p->host->before_register && creates_key(o)) {
		p->host->before_register(p->host);
		p->host->before_register = NULL;
		fiber_sleep(0);
	}
	if (p->host->before_unregister && !o->in && o->action == OUT_REGISTER && !o->other) {
		p->host->before_unregister(p->host);
		fiber_sleep(0);
	}
	pass_boundary(is_change(o));
	a = new_attempt(p, o);
	/* The descriptor of a disk that was removed in a pause cannot reach the new session. */
	if (p->cut || p->diskseq != diskseq) {
		p->is_offline |= p->cut;
		schedule_event(draw_time(MS, SECOND), on_attempt_ended, a, DID_NO_CONNECT);
	} else {
		send_attempt(p, a);
	}
	fiber_wait();
	memcpy(r, &a->result,
	       offsetof(struct result, response.data) + a->result.response.bytes);
	p->errors += r->host || r->response.status;
	a->waited_for = false;
	pass_boundary(is_change(o));
}
