/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * One attempt to have a command done, as Linux's SCSI layer sees it: it is carried out and
 * answered; or it never arrives; or its answer is lost; or it is carried out after the host
 * has given it up. What a program is told in the last three is the same.
 */
#include <stdlib.h>
#include <string.h>

#include "world.h"

#define ATTEMPTS_MAX 256u
#define TIMEOUT_US (7 * SECOND) /* BLK_MIN_SG_TIMEOUT */

struct attempt {
	bool waited_for, travels, queued;
	struct fiber *fiber;
	uint64_t life;
	unsigned nexus;
	struct order order;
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
		if (!attempts[i].waited_for && !attempts[i].travels)
			return &attempts[i];
	abort();
}

/* The host has an answer, or has given up. */
static void ended(void *who, uint64_t host)
{
	struct attempt *a = who;

	a->result.host = (uint8_t)host;
	if (host == DID_OK && a->fiber->life == a->life)
		target_heard(a->nexus, &a->order, &a->result.answer);
	if (a->fiber->life == a->life)
		fiber_wake(a->fiber, a->life, 0);
	else
		a->waited_for = false; /* that program is dead */
}

static void arrives(void *who, uint64_t answered)
{
	struct attempt *a = who;

	a->travels = false;
	tally.commands++;
	target_serve(a->nexus, &a->order, &a->result.answer);
	trace("  target: host %u.%u %s%u %016lx %016lx -> %02x/%x/%02x%s",
	      a->fiber->host->number + 1, a->nexus, a->order.in ? "in " : "out ",
	      a->order.action, a->order.key, a->order.other, a->result.answer.status,
	      a->result.answer.sense, a->result.answer.asc, answered ? "" : " (unheard)");
	if (answered)
		after(a->result.answer.takes_us + a->queued * QUEUED_US +
			      rng_scale(&chance, 20, 5 * MS),
		      ended, a, DID_OK);
}

static void goes_wrong(struct attempt *a)
{
	uint64_t gives_up = rng_scale(&chance, MS, SECOND), fate = rng_below(&chance, 3);
	bool times_out = rng_below(&chance, 4) == 0;

	if (times_out)
		gives_up = TIMEOUT_US;
	if (fate) /* 1: in time, 2: whenever (A4) */
		after(fate == 1 ? rng_below(&chance, gives_up)
				: rng_below(&chance, mix.grace_ms * MS),
		      arrives, a, 0);
	a->travels = fate != 0;
	after(gives_up, ended, a, times_out ? DID_TIME_OUT : DID_TRANSPORT_DISRUPTED);
}

/* Is another change of this host before the array? */
static bool comes_second(const struct attempt *a)
{
	for (const struct attempt *b = attempts; b < attempts + ATTEMPTS_MAX; b++)
		if (b->nexus != a->nexus && b->waited_for && b->fiber->life == b->life &&
		    !b->queued && !b->order.in && b->fiber->host == a->fiber->host)
			return !a->order.in;
	return false;
}

void scsi_attempt(struct path *p, const struct order *o, struct result *r)
{
	struct attempt *a = new_attempt();

	*a = (struct attempt){.waited_for = true,
			      .fiber = running,
			      .life = running->life,
			      .nexus = p->nexus,
			      .order = *o};
	a->order.looked_at = running->host->preempt_looked_at;
	a->queued = one_at_a_time && comes_second(a);
	running->host->queued_commands += a->queued;
	if (p->cut) {
		p->away = true;
		after(rng_scale(&chance, MS, SECOND), ended, a, DID_NO_CONNECT);
	} else if (rng_ppm(&chance, mix.wrong_ppm)) {
		goes_wrong(a);
	} else {
		a->travels = true;
		after(rng_scale(&chance, 20, 5 * MS), arrives, a, 1);
	}
	fiber_wait();
	*r = a->result;
	a->waited_for = false;
}
