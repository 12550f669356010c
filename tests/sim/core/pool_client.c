/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Simulates the programs that lock and write in a pool.
 *
 * A program writes for as long as it assumes that it holds its lock, even if its daemon is
 * paused or dead. It waits for its writes before it weakens the lock. With the fence `expiry`,
 * it also respects the lease deadline, and its writes arrive within the grace period.
 */
#include <stdlib.h>
#include <string.h>

#include "pool.h"

void pool_reset(struct sim *w)
{
	w->pool = calloc(1, sizeof(*w->pool) + w->hosts * sizeof(*w->pool->host));
	if (!w->pool)
		abort();
	for (uint32_t i = 0; i < w->hosts; i++) {
		struct pool_host *p = &w->pool->host[i];

		p->lock = calloc(w->mix.locks, sizeof(*p->lock));
		p->table = malloc(rf_core_lock_table_bytes(&w->super));
		if (!p->lock || !p->table)
			abort();
	}
}

void pool_free(struct sim *w)
{
	for (uint32_t i = 0; w->pool && i < w->hosts; i++) {
		free(w->pool->host[i].lock);
		free(w->pool->host[i].table);
	}
	free(w->pool);
	w->pool = NULL;
}

const char *pool_lock_name(uint32_t lock)
{
	static char name[16];

	snprintf(name, sizeof(name), "lv%u", lock);
	return name;
}

const char *pool_result_name(enum rf_core_lock_result result)
{
	static const char *const names[] = {
		[RF_CORE_LOCK_OK] = "ok",
		[RF_CORE_LOCK_CONFLICT] = "conflict",
		[RF_CORE_LOCK_NO_LEASE] = "no-lease",
		[RF_CORE_LOCK_CORRUPT] = "corrupt",
		[RF_CORE_LOCK_UNFENCED] = "unfenced",
		[RF_CORE_LOCK_TIMEOUT] = "timeout",
		[RF_CORE_LOCK_FULL] = "full",
		[RF_CORE_LOCK_NOT_SHARED] = "not-shared",
		[RF_CORE_LOCK_BUSY] = "busy",
	};

	return names[result];
}

void *pool_prepare_table(struct sim *w, struct host *h)
{
	if (!h->holder.checkpoint)
		memset(pool_host(h)->table, 0, rf_core_lock_table_bytes(&w->super));
	return pool_host(h)->table;
}

bool pool_submit(struct sim *w, struct host *h, uint32_t lock,
		 struct rf_core_lock_request request)
{
	const uint32_t mode = request.mode;
	struct lock_use *use = &pool_host(h)->lock[lock];
	struct rf_event e = {.kind = RF_EV_LOCK, .lock = request};

	if (!h->alive || h->paused_until || use->is_pending ||
	    (mode < use->held && w->now <= use->idle_at))
		return false;
	trace(w, "n%u requests lock %u in mode %u", h->id, lock, mode);
	if (mode < use->held)
		use->held = mode;
	use->wanted = mode;
	use->is_pending = true;
	use->waits = request.waits;
	use->reply = (struct rf_core_lock_reply){0};
	use->requested_at = w->now;
	e.lock.id = lock;
	e.lock.name = pool_lock_name(lock);
	host_event(w, h, &e);
	return true;
}

bool pool_request(struct sim *w, struct host *h, uint32_t lock, uint32_t mode)
{
	return pool_submit(w, h, lock, (struct rf_core_lock_request){.mode = mode});
}

void pool_cancel(struct sim *w, struct host *h, uint32_t lock)
{
	const struct lock_use *use = &pool_host(h)->lock[lock];
	struct rf_event e = {.kind = RF_EV_LOCK, .lock = {.id = lock, .cancels = true}};

	if (h->alive && !h->paused_until && use->is_pending && use->reply.is_interim)
		host_event(w, h, &e);
}

static void use_lock(struct sim *w, struct host *h, uint32_t lock, uint32_t mode)
{
	struct lock_use *use = &pool_host(h)->lock[lock];

	if (mode <= use->held)
		return;
	use->held = mode;
	w->counters.grants++;
	oracle_lock_granted(w, h, lock);
}

void pool_on_reply(struct sim *w, struct host *h, const struct rf_core_lock_reply *reply)
{
	uint32_t lock = (uint32_t)reply->id;
	struct lock_use *use = &pool_host(h)->lock[lock];

	trace(w, "n%u lock %u: %s node=%u", h->id, lock, pool_result_name(reply->result),
	      reply->node);
	use->reply = *reply;
	if (reply->is_interim)
		return;
	use->answered_at = w->now;
	oracle_lock_answered(w, h, lock);
	use->is_pending = false;
	w->counters.conflicts += reply->result == RF_CORE_LOCK_CONFLICT;
	pool_follow_lease(w, h);
	if (reply->result == RF_CORE_LOCK_OK)
		use_lock(w, h, lock, use->wanted);
}

/* Takes over the locks that a new daemon or epoch has, including grants whose reply was lost.
 */
static void adopt_locks(struct sim *w, struct host *h)
{
	for (uint32_t lock = 0; lock < w->mix.locks; lock++) {
		const char *name = pool_lock_name(lock);
		const void *record = rf_core_lock_record(rf_node_core(h->node),
							 rf_lock_bucket(&w->super, name));
		uint32_t mode = rf_lock_record_find(record, name).held;

		if (mode < pool_host(h)->lock[lock].held)
			violate_rule(w, "lock", "n%u has dropped lock %u while it is in use",
				     h->id, lock);
		use_lock(w, h, lock, mode);
	}
}

void pool_follow_lease(struct sim *w, struct host *h)
{
	struct pool_host *p = pool_host(h);
	struct rf_core_volume v;

	rf_core_volume(rf_node_core(h->node), rf_host_lease_of(h->id), &v);
	if (v.lease_ns && v.lease_ns != p->deadline_ns) {
		p->deadline_ns = v.lease_ns;
		oracle_lock_unfenced(w, h);
	}
	if (v.role != RF_ROLE_ACTIVE || (p->epoch == v.epoch && p->run_id == h->run_id))
		return;
	p->epoch = v.epoch;
	p->incarnation = h->incarnation;
	p->run_id = h->run_id;
	adopt_locks(w, h);
}

void pool_drop_requests(struct sim *w, struct host *h)
{
	for (uint32_t lock = 0; lock < w->mix.locks; lock++)
		pool_host(h)->lock[lock].is_pending = false;
}

uint64_t pool_stop_programs(struct sim *w, struct host *h)
{
	struct pool_host *p = pool_host(h);

	for (uint32_t lock = 0; lock < w->mix.locks; lock++)
		p->lock[lock].held = RF_MODE_NONE;
	p->epoch = 0;
	return p->idle_at + 1;
}

void pool_stop_orphans(struct sim *w, struct host *h)
{
	struct rf_core_self self;

	rf_core_self(rf_node_core(h->node), &self);
	if (self.joined && pool_host(h)->incarnation != h->incarnation)
		pool_stop_programs(w, h);
}

bool pool_write(struct sim *w, struct host *h, uint32_t lock, uint64_t delay)
{
	struct pool_host *p = pool_host(h);
	struct lock_use *use = &p->lock[lock];
	uint64_t at = w->now + delay;

	if (!use->held || h->vm_paused ||
	    (w->mix.pool == DIRECT_EXPIRY && pool_is_fenced(w, h)))
		return false;
	use->idle_at = at > use->idle_at ? at : use->idle_at;
	p->idle_at = at > p->idle_at ? at : p->idle_at;
	schedule_event(w, at, EV_POOL_WRITE, h->index, lock | use->held << 16,
		       w->counters.grants, h->boot);
	return true;
}

static uint64_t draw_write_delay(struct sim *w)
{
	uint64_t longest = w->mix.pool == DIRECT_EXPIRY
				   ? w->super.timing.grace_ms * RF_MS_NS - 1
				   : w->mix.target_delay_ns;

	if (w->phase != PHASE_FAULTS || rng_below(&w->rng, 8))
		return w->mix.io_ns;
	return rng_edge(&w->rng, 1, longest);
}

static void make_random_request(struct sim *w, uint32_t lock)
{
	struct host *h = &w->host[rng_below(&w->rng, w->hosts - w->mix.absent)];
	uint32_t held = pool_host(h)->lock[lock].held;
	struct rf_core_lock_request request = {
		.mode = (held + 1 + (uint32_t)rng_below(&w->rng, 2)) % 3};

	request.waits = !rng_below(&w->rng, 3);
	request.joins = held == RF_MODE_SHARED && !rng_below(&w->rng, 4);
	if (request.joins)
		request.mode = held;
	if (!pool_submit(w, h, lock, request) && !rng_below(&w->rng, 4))
		pool_cancel(w, h, lock);
}

void pool_run_programs(struct sim *w)
{
	uint32_t lock = (uint32_t)rng_below(&w->rng, w->mix.locks);

	/* Simultaneous requests for one lock are the most demanding case. */
	while (w->phase == PHASE_FAULTS && rng_below(&w->rng, 2))
		make_random_request(w, lock);
	for (uint32_t i = 0; i < w->hosts; i++)
		pool_write(w, &w->host[i], lock, draw_write_delay(w));
}
