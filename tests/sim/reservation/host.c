/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Simulates a host. It has a fencer that runs the real driver, a daemon that requests a grant
 * for each epoch that it wins, and writers that run from the grant to the revoke.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "fence/fencer/driver.h"
#include "world.h"

#define HEARTBEAT_US (100 * MS)
#define TRIES 30u

struct host hosts[HOSTS_MAX];
uint64_t epochs;
static uint64_t last_request_id;

/* The following functions replace the fencer's main loop in fence/fencer/main.c. */

bool rf_fencer_has_urgent_request(void)
{
	struct host *h = running->host;

	for (unsigned i = 0; i < h->queued; i++)
		if (h->queue[i].verb == RF_FENCE_REVOKE)
			return true;
	return false;
}

/* Wakes the fencer only if it is idle, because another wakeup would interrupt a command. */
static void wake_fencer(struct host *h)
{
	if (h->waits)
		fiber_wake(&h->fencer, h->fencer.run_id, 0);
	h->waits = false;
}

static void on_fencer_timer(void *who, uint64_t at)
{
	struct host *h = who;

	if (h->timer_at == at)
		wake_fencer(h);
}

void host_timer(struct host *h, uint64_t us)
{
	h->timer_at = us ? now + us : NEVER;
	if (us)
		schedule_event(us, on_fencer_timer, h, h->timer_at);
}

static void send_fencer_reply(struct host *h, struct rf_fence_reply *r)
{
	r->can = rf_driver_reservation.can;
	snprintf(r->driver, sizeof(r->driver), "reservation");
	if (has_chain(h))
		chain_handle_reply(r);
	else
		daemon_handle_reply(h, r);
}

static void poll_driver_event(struct host *h)
{
	struct rf_fence_reply r = {.id = RF_FENCE_SHUT_ID};

	if (!rf_driver_reservation.read_event(h->state, &r))
		return;
	trace("host %u: shut: %s", h->number + 1, r.text);
	send_fencer_reply(h, &r);
}

static void serve_next_request(struct host *h)
{
	const struct rf_fence_request q = h->queue[0];
	struct rf_fence_reply r = {
		.verb = q.verb, .id = q.id, .epoch = q.epoch, .result = RF_FENCE_FAILED};

	memmove(h->queue, h->queue + 1, --h->queued * sizeof(q));
	trace("host %u: verb %u epoch %lu", h->number + 1, q.verb, (unsigned long)q.epoch);
	rf_driver_reservation.expect(
		h->state, &(struct rf_fence_request){.released_epoch = h->released_epoch});
	/*
	 * Simulate the takeovers of other LUNs, which take from no time to more than the grace
	 * period.
	 */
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
		h->proved_at = h->keys_read_at;
	}
	send_fencer_reply(h, &r);
}

static void run_fencer(void *who)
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
		fprintf(stderr, "rf-sim-reservation: %s\n", err);
		abort();
	}
	if (has_chain(h))
		send_fencer_reply(h, &(struct rf_fence_reply){.id = RF_FENCE_HELLO_ID});
	rf_driver_reservation.begin(h->state);
	for (;;) {
		if (h->queued) {
			serve_next_request(h);
		} else if (h->timer_at <= now) {
			h->timer_at = NEVER;
			poll_driver_event(h);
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
	if (is_pool)
		pool_start_fencers(h);
	else
		fiber_start(&h->fencer, h, run_fencer, h);
}

void fencer_dies(struct host *h)
{
	h->is_dying = true;
	pool_stop_fencers(h);
	fiber_end(&h->fencer);
	if (h->state)
		rf_driver_reservation.stop(h->state);
	h->state = NULL;
	h->is_dying = false;
	h->died_at = now;
	for (unsigned i = 0; i < mix.paths; i++)
		target_forget_known_key(h->path[i].nexus);
}

void fencer_submit(struct host *h, const struct rf_fence_request *q)
{
	if (h->queued == sizeof(h->queue) / sizeof(*h->queue))
		return;
	h->queue[h->queued++] = *q;
	wake_fencer(h);
}

static void send_fence_request(struct host *h, uint32_t verb, uint64_t epoch)
{
	const struct rf_fence_request q = {.magic = RF_FENCE_MAGIC,
					   .verb = verb,
					   .id = ++last_request_id,
					   .epoch = epoch,
					   .node = h->number + 1};

	if (has_chain(h))
		chain_submit(&q);
	else
		fencer_submit(h, &q);
}

static void on_renew_timer(void *who, uint64_t turn)
{
	struct host *h = who;
	uint64_t epoch = h->epoch;

	if (h->turn != turn || !epoch || h->is_revoking)
		return;
	/*
	 * A host notices a later epoch only with some probability, which simulates slow disk
	 * reads.
	 */
	if (epochs > epoch && rng_below(&sim_rng, 4) == 0) {
		h->is_revoking = true;
		send_fence_request(h, RF_FENCE_REVOKE, epoch);
	} else {
		/* After the old lease has expired, the core leaves the eviction to a GRANT. */
		bool has_expired = has_chain(h) && mix.gate && h->tries > 1;

		send_fence_request(h, h->leads || has_expired ? RF_FENCE_GRANT : RF_FENCE_EVICT,
				   epoch);
	}
}

static void schedule_renewal(struct host *h)
{
	schedule_event(HEARTBEAT_US, on_renew_timer, h, ++h->turn);
}

void end_leadership(struct host *h)
{
	h->leads = false;
	if (!h->is_revoking)
		send_fence_request(h, RF_FENCE_REVOKE, h->epoch);
	h->is_revoking = true;
}

/* Returns true if the reply claims that other hosts are fenced. Every grant does. */
static bool is_exclusion_proof(const struct rf_fence_reply *r)
{
	return r->result == RF_FENCE_OK &&
	       (r->verb == RF_FENCE_EVICT || r->verb == RF_FENCE_GRANT);
}

void daemon_handle_reply(struct host *h, const struct rf_fence_reply *r)
{
	bool good = r->result == RF_FENCE_OK;
	uint64_t epoch = r->result == RF_FENCE_STALE ? h->epoch : r->epoch;

	if (is_exclusion_proof(r))
		oracle_granted(h, r->epoch);
	if (is_exclusion_proof(r) && r->epoch == h->epoch && !h->is_revoking)
		h->revoked = 0;
	h->waited |= strstr(r->text, "waited for the grace period") != NULL;
	if (!h->epoch || epoch != h->epoch || (!r->verb && r->id == RF_FENCE_HELLO_ID))
		return;
	if (r->verb == RF_FENCE_REVOKE) {
		h->revoked = mix.has_releases ? h->epoch : 0;
		h->user_epoch = 0;
		h->epoch = 0;
		h->leads = h->is_revoking = false;
	} else if (!r->verb || r->result == RF_FENCE_STALE) {
		end_leadership(h);
	} else if (good && r->verb == RF_FENCE_EVICT) {
		/* The core ignores a result that follows the revoke
		 * (rf_exclusion_on_evicted()). */
		if (!h->is_revoking)
			send_fence_request(h, RF_FENCE_GRANT, h->epoch);
	} else if (good || h->tries++ < TRIES) {
		h->leads |= good;
		/* The core reads the claim before the first write of an epoch. */
		if (good && h->epoch == epochs && !h->is_revoking)
			h->user_epoch = h->epoch;
		schedule_renewal(h);
	} else {
		end_leadership(h);
	}
}

/* Kills and restarts the fencer. Requests to the old fencer are lost. */
void fencer_restarts(struct host *h)
{
	fencer_dies(h);
	/* The chain restarts the fencer and answers its pending requests. */
	if (has_chain(h)) {
		chain_method_exited();
		return;
	}
	fencer_starts(h);
	if (h->is_revoking)
		send_fence_request(h, RF_FENCE_REVOKE, h->epoch);
	else if (h->epoch)
		schedule_renewal(h);
}

void host_loses_power(void *host, uint64_t arg)
{
	struct host *h = host;

	if (is_pool) {
		pool_power_off(h, arg);
		return;
	}
	h->epoch = h->user_epoch = 0;
	h->leads = h->is_revoking = false;
	h->frozen_until = now + mix.grace_ms * MS + mix.stall_us + SECOND;
	fencer_restarts(h);
}

/* Restarts a fencer, and pauses the next host so that it cannot remove a late key first. */
static void restart_fencer(void *host, uint64_t arg)
{
	struct host *h = host;

	(void)arg;
	trace("host %u: its fencer is restarted", h->number + 1);
	fencer_restarts(h);
	hosts[(h->number + 1) % mix.hosts].frozen_until =
		now + (mix.grace_ms + 2 * mix.check_ms) * MS + SECOND;
}

void host_before_register(struct host *h, bool restores)
{
	uint64_t pause = restores ? h->pause_before_restore : 0;

	/* A host without an epoch registers for `ringfence doctor`. */
	if (!pause &&
	    (faults_have_ended() || (!restores && h->epoch) || rng_below(&sim_rng, 2)))
		return;
	host_claims(&hosts[(h->number + 1) % mix.hosts]);
	trace("host %u: is paused before a REGISTER", h->number + 1);
	h->frozen_until = now + (pause ?: rng_below(&sim_rng, mix.grace_ms * MS));
	/* A new fencer must not mistake the registration for one that may carry data. */
	if (pause && rng_below(&sim_rng, 2))
		schedule_event(pause + rng_scale(&sim_rng, 100, 10 * MS), restart_fencer, h, 0);
	h->pause_before_restore = 0;
	fiber_sleep(0);
}

void host_claims(struct host *h)
{
	if (h->epoch)
		return;
	h->released_epoch = 0;
	for (const struct host *old = hosts; old < hosts + mix.hosts; old++)
		if (old->revoked == epochs && !old->in_flight && !old->queued_writes)
			h->released_epoch = epochs;
	h->epoch = ++epochs;
	h->tries = 0;
	oracle_claimed(h->epoch);
	trace("host %u: claims epoch %lu", h->number + 1, (unsigned long)h->epoch);
	send_fence_request(h, RF_FENCE_EVICT, h->epoch);
}

void hosts_begin(void)
{
	static uint32_t minor;

	epochs = 0;
	last_request_id = RF_FENCE_SHUT_ID;
	minor = 0;
	chain_begin(mix.chained < mix.hosts ? &hosts[mix.chained] : NULL);
	for (unsigned i = 0; i < HOSTS_MAX; i++) {
		struct host *h = &hosts[i];
		/* The fiber is preserved so that its stack can be reused. */
		struct fiber fencer = h->fencer;

		memset(h, 0, sizeof(*h));
		h->fencer = fencer;
		h->number = i;
		if (i >= mix.hosts)
			continue;
		for (unsigned k = 0; k < mix.paths; k++) {
			minor++;
			h->path[k] = (struct path){.host = h,
						   .nexus = target_login(h, k),
						   .minor = minor,
						   .diskseq = minor};
		}
		if (!has_chain(h))
			fencer_starts(h);
		writers_wake(h);
	}
}
