/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Simulates the fence of a pool, which is either lease expiry or a persistent reservation.
 *
 * The array has one registration per host, and accepts every write of a registered host. It
 * keeps no record of an eviction, so a delayed request can register an epoch that was already
 * evicted. A revoke leaves the registration in place. The model relies on one property of the
 * fencer: it registers only for an EVICT of its own lease, while its host has no write in
 * flight.
 */
#include "pool.h"

void pool_describe_fence(struct sim *w, struct host *h)
{
	struct rf_event e = {.kind = RF_EV_CAPABILITIES,
			     .can = {.fence.kind = RF_FENCED_EXPIRY, .has_cache = true}};

	if (w->mix.pool == DIRECT_RESERVATION) {
		e.can.can = RF_FENCE_CAN_EVICT | RF_FENCE_CAN_CONFIRM | RF_FENCE_AT_RESERVATION;
		e.can.fence = (struct rf_fence){
			.kind = RF_FENCED_RESERVATION,
			.id = {.device_count = 1 + pool_host(h)->added_luns,
			       .device_digest = 1 + pool_host(h)->added_luns}};
	}
	for (e.can.volume = 0; e.can.volume < w->super.volumes; e.can.volume++)
		host_event(w, h, &e);
}

bool pool_is_fenced(const struct sim *w, const struct host *h)
{
	if (w->mix.pool == DIRECT_EXPIRY)
		return host_clock(w, h) >= pool_host(h)->deadline_ns;
	return !pool_host(h)->key;
}

void pool_write_arrives(struct sim *w, const struct sim_event *e)
{
	struct host *h = &w->host[e->host];

	/* A host that registers after a reboot aborts the writes of its previous key. */
	if (w->mix.pool == DIRECT_RESERVATION &&
	    (pool_is_fenced(w, h) || pool_host(h)->key_boot != e->c)) {
		w->counters.refused++;
		return;
	}
	w->counters.landed++;
	oracle_lock_landed(w, h, e->a & 0xffff, e->a >> 16, e->b);
}

static uint32_t register_key(struct sim *w, struct host *h, uint64_t epoch)
{
	struct pool_host *p = pool_host(h);

	if (epoch < p->key)
		return RF_FENCE_STALE;
	if (p->key_boot == h->boot && w->now <= p->idle_at)
		return RF_FENCE_BUSY;
	trace(w, "array: n%u registers epoch %llu", h->id, (unsigned long long)epoch);
	p->key = epoch;
	p->key_boot = h->boot;
	oracle_lock_unfenced(w, h);
	return RF_FENCE_OK;
}

static uint32_t preempt_key(struct sim *w, struct host *h, struct host *victim, uint64_t epoch)
{
	/* Only a registered host may send PREEMPT AND ABORT. */
	if (pool_is_fenced(w, h))
		return RF_FENCE_FAILED;
	if (pool_host(victim)->key > epoch)
		return RF_FENCE_STALE;
	trace(w, "array: n%u preempts n%u", h->id, victim->id);
	/* The victim's fencer may notice the missing key before its daemon reads the disks. */
	if (!w->mix.scripted && !rng_below(&w->rng, 4))
		fence_reply(w, victim, victim->run_id, rf_host_lease_of(victim->id), 0,
			    pool_host(victim)->key, RF_FENCE_FAILED);
	pool_host(victim)->key = 0;
	return RF_FENCE_OK;
}

uint32_t pool_serve_fence(struct sim *w, struct host *h, uint32_t volume,
			  const struct fence_request *r)
{
	if (r->verb == RF_FENCE_EVICT && pool_host(h)->fails_evictions)
		return RF_FENCE_FAILED;
	if (volume != rf_host_lease_of(h->id)) {
		if (r->verb == RF_FENCE_EVICT && pool_host(&w->host[volume])->is_unsettled &&
		    !(r->evidence & RF_FENCE_QUIET))
			return RF_FENCE_FAILED;
		if (r->verb == RF_FENCE_EVICT)
			return preempt_key(w, h, &w->host[volume], r->epoch);
		report_violation(w, "lock", "n%u sends verb %u for the lease of n%u", h->id,
				 r->verb, rf_host_of_lease(volume));
		return RF_FENCE_FAILED;
	}
	if (r->verb == RF_FENCE_GRANT && w->mix.pool == DIRECT_RESERVATION)
		return pool_host(h)->key == r->epoch ? RF_FENCE_OK : RF_FENCE_FAILED;
	if (r->verb == RF_FENCE_EVICT)
		return register_key(w, h, r->epoch);
	/* The state holder frees the slot only if all programs have exited. */
	if (r->verb == RF_FENCE_REVOKE && h->holder.stage == HOLDER_CLOSING &&
	    pool_stop_programs(w, h) > w->now)
		return RF_FENCE_FAILED;
	return RF_FENCE_OK;
}
