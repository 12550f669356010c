/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A host: its fencer with the real driver, a daemon that claims epochs as they are decided
 * and asks for them, and writers that never ask.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "fence/fencer/driver.h"
#include "world.h"

#define BEAT_US (100 * MS)
#define TRIES 30u

struct host hosts[HOSTS_MAX];
uint64_t epochs;

/* ---- the fencer, as fence/fencer/main.c has it ---- */

bool rf_fencer_urgent(void)
{
	struct host *h = running->host;

	for (unsigned i = 0; i < h->queued; i++)
		if (h->queue[i].verb == RF_FENCE_REVOKE)
			return true;
	return false;
}

/* Once: a second wake would come in the middle of a command. */
static void rouse(struct host *h)
{
	if (h->waits)
		fiber_wake(&h->fencer, h->fencer.life, 0);
	h->waits = false;
}

static void rings(void *who, uint64_t at)
{
	struct host *h = who;

	if (h->timer_at == at)
		rouse(h);
}

void host_timer(struct host *h, uint64_t us)
{
	h->timer_at = us ? now + us : NEVER;
	if (us)
		after(us, rings, h, h->timer_at);
}

static void say(struct host *h, struct rf_fence_reply *r)
{
	r->can = rf_driver_reservation.can;
	snprintf(r->driver, sizeof(r->driver), "reservation");
	if (chained(h))
		chain_answered(r);
	else
		daemon_hears(h, r);
}

static void shut(struct host *h)
{
	struct rf_fence_reply r = {.id = RF_FENCE_SHUT_ID};

	if (!rf_driver_reservation.event(h->state, &r))
		return;
	trace("host %u: shut: %s", h->number + 1, r.text);
	say(h, &r);
}

static void serve(struct host *h)
{
	const struct rf_fence_request q = h->queue[0];
	struct rf_fence_reply r = {
		.verb = q.verb, .id = q.id, .epoch = q.epoch, .result = RF_FENCE_FAILED};

	memmove(h->queue, h->queue + 1, --h->queued * sizeof(q));
	trace("host %u: verb %u epoch %lu", h->number + 1, q.verb, (unsigned long)q.epoch);
	/* as one LUN of several: the others take no time, or more than the grace */
	if (several_luns && h->proved != q.epoch &&
	    (q.verb == RF_FENCE_EVICT || q.verb == RF_FENCE_GRANT) &&
	    rf_driver_reservation.prepare(h->state, &q))
		fiber_sleep(q.id % 4 * mix.other_luns_us);
	rf_driver_reservation.serve(h->state, &q, &r);
	trace("host %u: verb %u epoch %lu: result %u %s", h->number + 1, q.verb,
	      (unsigned long)q.epoch, r.result, r.text);
	if (r.result == RF_FENCE_OK && h->proved != q.epoch &&
	    (q.verb == RF_FENCE_EVICT || q.verb == RF_FENCE_GRANT)) {
		h->proved = q.epoch;
		h->proved_at = h->looked_at;
	}
	say(h, &r);
}

static void be_fencer(void *who)
{
	struct host *h = who;
	char node[16], grace[32], check[32], limit[32], err[160] = "";
	char *params[] = {"device=/dev/mapper/data",
			  "area=00112233445566778899aabbccddeeff",
			  "volume=0",
			  node,
			  grace,
			  check,
			  limit,
			  NULL};

	snprintf(node, sizeof(node), "node=%u", h->number + 1);
	snprintf(grace, sizeof(grace), "grace-ms=%u", mix.grace_ms);
	snprintf(check, sizeof(check), "check-ms=%u", mix.check_ms);
	snprintf(limit, sizeof(limit), "abort-ms=%u", mix.abort_ms);
	if (rf_driver_reservation.start(&h->state, params, err, sizeof(err))) {
		fprintf(stderr, "rf-reserve: %s\n", err);
		abort();
	}
	if (chained(h))
		say(h, &(struct rf_fence_reply){.id = RF_FENCE_HELLO_ID});
	rf_driver_reservation.begin(h->state);
	for (;;) {
		if (h->queued) {
			serve(h);
		} else if (h->timer_at <= now) {
			h->timer_at = NEVER;
			shut(h);
		} else {
			h->waits = true;
			fiber_wait();
		}
	}
}

void fencer_starts(struct host *h)
{
	h->timer_at = NEVER;
	h->waits = false;
	h->queued = 0;
	fiber_start(&h->fencer, h, be_fencer, h);
}

void fencer_dies(struct host *h)
{
	fiber_end(&h->fencer);
	if (h->state)
		rf_driver_reservation.stop(h->state);
	h->state = NULL;
	h->died_at = now;
	for (unsigned i = 0; i < mix.paths; i++)
		target_unknown(h->path[i].nexus);
}

/* ---- the daemon ---- */

void fencer_asked(struct host *h, const struct rf_fence_request *q)
{
	if (h->queued == sizeof(h->queue) / sizeof(*h->queue))
		return;
	h->queue[h->queued++] = *q;
	rouse(h);
}

static void ask(struct host *h, uint32_t verb, uint64_t epoch)
{
	static uint64_t id = RF_FENCE_SHUT_ID;
	const struct rf_fence_request q = {.magic = RF_FENCE_MAGIC,
					   .verb = verb,
					   .id = ++id,
					   .epoch = epoch,
					   .node = h->number + 1};

	if (chained(h))
		chain_asked(&q);
	else
		fencer_asked(h, &q);
}

static void again(void *who, uint64_t turn)
{
	struct host *h = who;
	uint64_t epoch = h->epoch;

	if (h->turn != turn || !epoch || h->ends)
		return;
	/* the disk says that a later one is decided; a slow one has not looked yet */
	if (epochs > epoch && rng_below(&chance, 4) == 0) {
		h->ends = true;
		ask(h, RF_FENCE_REVOKE, epoch);
	} else {
		/* With a gate, the expiry of the old lease replaces an EVICT that fails. */
		bool has_expired = chained(h) && mix.gate && h->tries > 1;

		ask(h, h->leads || has_expired ? RF_FENCE_GRANT : RF_FENCE_EVICT, epoch);
	}
}

static void ask_later(struct host *h)
{
	after(BEAT_US, again, h, ++h->turn);
}

static void gives_up(struct host *h)
{
	h->leads = false;
	if (!h->ends)
		ask(h, RF_FENCE_REVOKE, h->epoch);
	h->ends = true;
}

/* What a chain grants by its gate alone is no proof, and does not say that it is one. */
static bool proves(const struct rf_fence_reply *r)
{
	return r->result == RF_FENCE_OK &&
	       (r->verb == RF_FENCE_EVICT ||
		(r->verb == RF_FENCE_GRANT && !strcmp(r->driver, "reservation")));
}

void daemon_hears(struct host *h, const struct rf_fence_reply *r)
{
	bool good = r->result == RF_FENCE_OK;
	uint64_t epoch = r->result == RF_FENCE_STALE ? h->epoch : r->epoch;

	if (proves(r))
		oracle_granted(h, r->epoch);
	h->waited |= strstr(r->text, "waited the grace") != NULL;
	if (!h->epoch || epoch != h->epoch || (!r->verb && r->id == RF_FENCE_HELLO_ID))
		return;
	if (good && r->verb == RF_FENCE_GRANT && !h->leads && !proves(r) &&
	    target_is_aborting(h))
		violate("host %u leads through its gate while its abort is pending",
			h->number + 1);
	if (r->verb == RF_FENCE_REVOKE) {
		h->epoch = 0;
		h->leads = h->ends = false;
	} else if (!r->verb || r->result == RF_FENCE_STALE) {
		gives_up(h);
	} else if (good && r->verb == RF_FENCE_EVICT) {
		ask(h, RF_FENCE_GRANT, h->epoch);
	} else if (good || h->tries++ < TRIES) {
		h->leads |= good;
		ask_later(h);
	} else {
		gives_up(h);
	}
}

/* What was asked of the dead one has failed. */
void fencer_restarts(struct host *h)
{
	fencer_dies(h);
	if (chained(h)) { /* which starts it again, and answers for it */
		chain_way_died();
		return;
	}
	fencer_starts(h);
	if (h->ends)
		ask(h, RF_FENCE_REVOKE, h->epoch);
	else if (h->epoch)
		ask_later(h);
}

void host_claims(struct host *h)
{
	if (h->epoch)
		return;
	h->epoch = ++epochs;
	h->tries = 0;
	oracle_claimed(h->epoch);
	trace("host %u: claims epoch %lu", h->number + 1, (unsigned long)h->epoch);
	ask(h, RF_FENCE_EVICT, h->epoch);
}

void hosts_begin(void)
{
	static uint32_t minor;

	epochs = 0;
	minor = 0;
	chain_begin(mix.chained < mix.hosts ? &hosts[mix.chained] : NULL);
	for (unsigned i = 0; i < HOSTS_MAX; i++) {
		struct host *h = &hosts[i];
		struct fiber fencer = h->fencer; /* its stack is kept */

		memset(h, 0, sizeof(*h));
		h->fencer = fencer;
		h->number = i;
		if (i >= mix.hosts)
			continue;
		for (unsigned k = 0; k < mix.paths; k++)
			h->path[k] = (struct path){.host = h,
						   .nexus = target_login(h),
						   .minor = ++minor,
						   .diskseq = minor};
		if (!chained(h))
			fencer_starts(h);
		writers_wake(h);
	}
}
