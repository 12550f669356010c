/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Runs consecutive fault schedules in one pool. Each schedule inherits the locks, the records
 * and the corruption that the previous one has left, and has three stages:
 *
 * 1. Two to five faults begin within one suspect timeout, while programs lock and write. The
 *    random I/O, network and fence errors of the fault mix also apply.
 * 2. The faults end, but a host that is down may stay down. The running hosts release one lock,
 *    and one of them must acquire it exclusively in time.
 * 3. All hosts start. They must all have an active lease and no unanswered request in time.
 */
#include <string.h>

#include "oracle.h"
#include "pool.h"

/* The remaining hosts stand for the spare node IDs of a pool, and never start. */
static uint32_t count_members(const struct sim *w)
{
	return w->hosts - w->mix.absent;
}

static bool has_active_lease(const struct sim *w, const struct host *h)
{
	const uint32_t lease = rf_host_lease_of(h->id);

	return host_leads(w, h, lease) && !h->gate[lease].work.is_stopping &&
	       !pool_is_fenced(w, h);
}

void pool_write_placeholders(struct sim *w, const struct host *h)
{
	uint8_t record[RF_LOCK_RECORD_BYTES];

	for (uint32_t b = 0; b < w->super.lock_buckets; b++) {
		rf_lock_record_init_placeholder(record, &w->super.id, b, h->id, 0);
		for (uint32_t d = 0; d < w->super.disk_count; d++)
			memcpy(disk_cell(w, d, rf_geo_locks(&w->super, b, h->id)), record,
			       rf_lock_record_head(record).bytes);
	}
}

void pool_corrupt_record(struct sim *w, struct host *h, uint32_t disk)
{
	uint32_t bucket = (uint32_t)rng_below(&w->rng, w->super.lock_buckets);
	bool is_everywhere = rng_below(&w->rng, 2);

	/* A repair that was planned before the host first joined can land at any time. */
	if (!rng_below(&w->rng, 3)) {
		pool_write_placeholders(w, h);
		return;
	}

	for (uint32_t d = 0; d < w->super.disk_count; d++) {
		uint8_t *record = disk_cell(w, d, rf_geo_locks(&w->super, bucket, h->id));

		if (d != disk && !is_everywhere)
			continue;
		if (rng_below(&w->rng, 2))
			memset(record, 0, w->cell_bytes);
		else
			record[rng_below(&w->rng, sizeof(struct rf_disk_locks))]++;
	}
}

static void begin_stage(struct sim *w, enum schedule_stage stage)
{
	trace(w, "schedule %llu enters stage %u", (unsigned long long)w->counters.schedules,
	      stage);
	w->pool->stage = stage;
	w->phase = stage == STAGE_FAULTS ? PHASE_FAULTS : PHASE_FIND;
	w->find_by = w->now + oracle_live_bound(w) + 2 * oracle_lock_reply_bound(w);
}

static void begin_faults(struct sim *w)
{
	uint64_t suspect_ns = w->super.timing.suspect_ms * RF_MS_NS;

	begin_stage(w, STAGE_FAULTS);
	w->fault_end = w->now + suspect_ns + rng_below(&w->rng, w->mix.faults_ns);
	for (uint64_t n = rng_range(&w->rng, 2, 5); n; n--)
		schedule_event(w, w->now + rng_below(&w->rng, suspect_ns), EV_FAULT, 0, 0, 0,
			       0);
}

static void begin_probe(struct sim *w)
{
	struct pool *p = w->pool;

	begin_stage(w, STAGE_PROBE);
	p->prober = (uint32_t)rng_below(&w->rng, count_members(w));
	p->probed_lock = (uint32_t)rng_below(&w->rng, w->mix.locks);
	p->has_probed = false;
	disk_clear_faults(w);
	for (uint32_t i = 0; i < count_members(w); i++) {
		struct host *h = &w->host[i];

		p->host[i].fails_evictions = false;
		p->host[i].evict_delay_ns = 0;
		if (!h->alive && i != p->prober && rng_below(&w->rng, 2))
			h->absent = true;
		else
			fault_heal_host(w, h);
	}
	net_heal(w);
}

/* Returns true when the prober has acquired its lock. */
static bool advance_probe(struct sim *w)
{
	struct pool *p = w->pool;
	struct host *prober = &w->host[p->prober];
	bool is_free = true;

	if (p->has_probed && has_active_lease(w, prober) &&
	    pool_host(prober)->lock[p->probed_lock].held == RF_MODE_EXCLUSIVE)
		return true;
	/* Waiters for the probed lock must be served. Only two conversions can deadlock. */
	for (struct host *h = w->host; h < w->host + w->hosts; h++)
		if (pool_host(h)->lock[p->probed_lock].held)
			pool_cancel(w, h, p->probed_lock);
	for (struct host *h = w->host; h < w->host + w->hosts; h++)
		if (pool_host(h)->lock[p->probed_lock].held &&
		    host_leads(w, h, rf_host_lease_of(h->id))) {
			pool_request(w, h, p->probed_lock, RF_MODE_NONE);
			is_free = false;
		}
	if (is_free && has_active_lease(w, prober))
		p->has_probed |= pool_request(w, prober, p->probed_lock, RF_MODE_EXCLUSIVE);
	return false;
}

static void begin_rejoin(struct sim *w)
{
	begin_stage(w, STAGE_REJOIN);
	for (uint32_t i = 0; i < count_members(w); i++)
		if (!w->host[i].alive)
			fault_heal_host(w, &w->host[i]);
	/*
	 * No daemon rewrites the records of a spare node ID, so an administrator repairs them.
	 */
	for (uint32_t i = count_members(w); i < w->hosts; i++)
		pool_write_placeholders(w, &w->host[i]);
}

/* Returns a host that has no active lease or an unanswered request, or NULL. */
static const struct host *find_unrecovered_host(const struct sim *w)
{
	for (const struct host *h = w->host; h < w->host + count_members(w); h++) {
		if (!has_active_lease(w, h))
			return h;
		for (uint32_t lock = 0; lock < w->mix.locks; lock++)
			if (pool_host(h)->lock[lock].is_pending)
				return h;
	}
	return NULL;
}

static void advance_rejoin(struct sim *w)
{
	const struct host *h = find_unrecovered_host(w);

	if (h) {
		for (uint32_t lock = 0; lock < w->mix.locks; lock++)
			pool_cancel(w, &w->host[h->index], lock);
		if (w->now > w->find_by)
			report_violation(w, "live", "n%u %s", h->id,
					 has_active_lease(w, h)
						 ? "does not answer a lock request"
						 : "does not rejoin the pool");
		return;
	}
	/* The first start of the hosts is not a schedule. */
	w->counters.schedules += w->pool->has_probed;
	if (w->counters.schedules ==
	    (w->mix.has_migrations ? 2 * SIM_AREAS_MAX : POOL_SCHEDULES))
		w->phase = PHASE_OVER;
	else
		begin_faults(w);
}

void pool_schedules_advance(struct sim *w)
{
	struct pool *p = w->pool;

	if (p->stage == STAGE_FAULTS && w->now >= w->fault_end)
		begin_probe(w);
	/* Hosts wait for the old leases until a change is complete. */
	if (p->stage != STAGE_FAULTS && w->migration.stage == RF_STAGE_DECIDED &&
	    w->now < w->fault_end + 20 * oracle_live_bound(w))
		begin_stage(w, p->stage);
	if (p->stage == STAGE_PROBE && advance_probe(w))
		begin_rejoin(w);
	if (p->stage == STAGE_PROBE && w->now > w->find_by)
		report_violation(w, "live", "n%u cannot acquire the free lock %u",
				 w->host[p->prober].id, p->probed_lock);
	if (p->stage == STAGE_REJOIN)
		advance_rejoin(w);
	pool_run_programs(w);
	schedule_event(w, w->now + rng_range(&w->rng, 1, w->mix.write_every_ns), EV_POOL, 0, 0,
		       0, 0);
}

void pool_schedules_begin(struct sim *w)
{
	for (uint32_t i = count_members(w); i < w->hosts; i++)
		w->host[i].absent = true;
	begin_stage(w, STAGE_REJOIN);
	schedule_event(w, w->now, EV_POOL, 0, 0, 0, 0);
}
