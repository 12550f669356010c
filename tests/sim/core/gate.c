/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Simulates the host's gate, its fencer, and the application that writes through the gate.
 *
 * Each gate instance serves one epoch and never reopens. A new instance can be created only if
 * no process has the old one open and none of its writes is in flight. An admitted write
 * reaches the medium within the grace period, often at its very end. The application always
 * attempts one more write just before the deadline.
 */
#include <errno.h>
#include <string.h>

#include "oracle.h"
#include "pool.h"
#include "sim.h"

/* Marks a write that is dropped before it reaches the medium. */
#define WRITE_DROPPED 0x10000u
/* Run IDs start at 1, so no daemon waits for a reply with this ID. */
#define NO_RUN_ID 0u

/* Returns a tag that identifies a write's volume, its quorum area and the host's boot. */
static uint32_t write_tag(const struct host *h, uint32_t volume)
{
	return volume | (h->gate[volume].area & 7) << 17 | (uint32_t)(h->boot & 0xff) << 20;
}

bool gate_admits(struct sim *w, const struct host *h, uint32_t volume)
{
	const struct gate *g = &h->gate[volume];

	if (!g->epoch || g->closed || h->vm_paused)
		return false;
	return volume_at_target(w, volume) || host_clock(w, h) < g->deadline_ns;
}

void gate_write(struct sim *w, struct host *h, uint32_t volume, uint64_t delay)
{
	struct gate *g = &h->gate[volume];
	uint32_t a = write_tag(h, volume);

	if (volume_at_target(w, volume)) {
		schedule_event(w, w->now + delay, EV_ARRIVE, h->index, a, g->epoch,
			       g->connection);
		return;
	}
	g->in_flight++;
	g->seq++;
	if (rng_below(&w->rng, 10) == 0)
		a |= WRITE_DROPPED;
	schedule_event(w, w->now + delay, EV_LAND, h->index, a, g->epoch, g->incarnation);
}

static uint64_t write_delay(struct sim *w, uint32_t volume)
{
	uint64_t grace = w->super.timing.grace_ms * RF_MS_NS;

	if (volume_at_target(w, volume))
		return w->phase == PHASE_FAULTS
			       ? rng_scale(&w->rng, 10000, w->mix.target_delay_ns)
			       : rng_below(&w->rng, RF_MS_NS);
	if (rng_below(&w->rng, 4))
		return rng_scale(&w->rng, 10000, grace / 4);
	return grace - 1 - rng_below(&w->rng, grace / 100);
}

static void schedule_last_write(struct sim *w, struct host *h, uint32_t volume)
{
	struct gate *g = &h->gate[volume];
	uint64_t at = host_when(w, h, g->deadline_ns);

	g->last_armed = true;
	at = at > w->now + 2000 ? at - 1 - rng_below(&w->rng, 1000) : w->now + 1;
	schedule_event(w, at, EV_LAST_WRITE, h->index, volume, g->epoch, 0);
}

static void last_write(struct sim *w, struct host *h, uint32_t volume)
{
	struct gate *g = &h->gate[volume];
	uint64_t grace = w->super.timing.grace_ms * RF_MS_NS;

	g->last_armed = false;
	if (g->closed)
		return;
	if (host_clock(w, h) + 2000 < g->deadline_ns) {
		schedule_last_write(w, h, volume);
		return;
	}
	if (gate_admits(w, h, volume))
		gate_write(w, h, volume, grace - 1);
}

void gate_writer(struct sim *w, const struct sim_event *e, bool last)
{
	struct host *h = &w->host[e->host];
	struct gate *g = &h->gate[e->a];

	if (g->epoch != e->b || g->closed) {
		if (!last)
			g->ticking = false;
		return;
	}
	if (last) {
		last_write(w, h, e->a);
		return;
	}
	if (gate_admits(w, h, e->a)) {
		oracle_admitted(w, h, e->a);
		gate_write(w, h, e->a, write_delay(w, e->a));
	} else {
		g->held = true;
	}
	schedule_event(w, w->now + rng_range(&w->rng, 1, 2 * w->mix.write_every_ns), EV_WRITER,
		       h->index, e->a, g->epoch, 0);
}

void gate_land(struct sim *w, const struct sim_event *e)
{
	struct host *h = &w->host[e->host];
	uint32_t volume = e->a & 0xffff;
	struct gate *g = &h->gate[volume];

	if (!(e->a & WRITE_DROPPED) && (e->a >> 17 & 7) == (w->area & 7))
		oracle_landed(w, volume, h->id, e->c, e->b);
	if (volume_at_target(w, volume)) {
		target_landed(w, h, volume);
		return;
	}
	if ((e->a >> 20 & 0xff) != (h->boot & 0xff) || !g->in_flight)
		return;
	g->in_flight--;
	gate_drained(w, h, volume);
}

/* Answers a pending revoke request once all writes of the gate instance have finished. */
void gate_drained(struct sim *w, struct host *h, uint32_t volume)
{
	struct gate *g = &h->gate[volume];

	if (!g->draining || g->in_flight)
		return;
	g->draining = false;
	fence_reply(w, h, g->drain_run_id, volume, RF_FENCE_REVOKE, g->drain_epoch,
		    RF_FENCE_OK);
}

/*
 * Creates a gate instance for the requested epoch or reuses the current one. Returns an
 * RF_FENCE_* result.
 */
uint32_t gate_adopt(struct sim *w, struct host *h, uint32_t volume,
		    const struct fence_request *r)
{
	struct gate *g = &h->gate[volume];

	if (g->area == r->area) { /* Epochs are comparable only within the same area. */
		if (r->epoch <= g->closed_epoch)
			return RF_FENCE_FAILED;
		if (r->epoch < g->epoch)
			return RF_FENCE_STALE;
		if (g->epoch == r->epoch)
			return g->closed ? RF_FENCE_FAILED : RF_FENCE_OK;
	}
	if (g->in_flight || g->has_opener)
		return RF_FENCE_BUSY;
	if (g->area != r->area)
		g->closed_epoch = 0;
	g->area = r->area;
	g->epoch = r->epoch;
	g->incarnation = r->incarnation;
	g->deadline_ns = 0;
	g->closed = g->held = false;
	g->connection++;
	g->ticking = true;
	schedule_event(w, w->now + rng_below(&w->rng, w->mix.write_every_ns), EV_WRITER,
		       h->index, volume, g->epoch, 0);
	return RF_FENCE_OK;
}

static uint32_t grant_gate(struct sim *w, struct host *h, uint32_t volume,
			   const struct fence_request *r)
{
	struct gate *g = &h->gate[volume];
	uint32_t result = gate_adopt(w, h, volume, r);

	if (result != RF_FENCE_OK)
		return result;
	if (r->deadline_ns > g->deadline_ns)
		g->deadline_ns = r->deadline_ns;
	oracle_granted(w, h, volume, r->epoch, r->incarnation);
	if (!gate_admits(w, h, volume))
		return RF_FENCE_OK;
	if (g->held)
		gate_write(w, h, volume, write_delay(w, volume));
	g->held = false;
	if (!g->last_armed)
		schedule_last_write(w, h, volume);
	return RF_FENCE_OK;
}

static void revoke_gate(struct sim *w, struct host *h, uint32_t volume,
			const struct fence_request *r)
{
	struct gate *g = &h->gate[volume];

	if (r->epoch && g->epoch > r->epoch && g->area == r->area) {
		fence_reply(w, h, r->run_id, volume, r->verb, r->epoch, RF_FENCE_STALE);
		return;
	}
	g->closed = true;
	if (g->epoch > g->closed_epoch)
		g->closed_epoch = g->epoch;
	if (r->epoch > g->closed_epoch && g->area == r->area)
		g->closed_epoch = r->epoch;
	if (volume_at_target(w, volume))
		g->connection++;
	g->draining = true;
	g->drain_run_id = r->run_id;
	g->drain_epoch = r->epoch;
	if (volume_at_target(w, volume))
		target_idle(w, h, volume);
	else
		gate_drained(w, h, volume);
}

static void execute_fence_request(struct sim *w, struct host *h, uint32_t volume,
				  const struct fence_request *r)
{
	if (w->pool) {
		const uint32_t result = pool_serve_fence(w, h, volume, r);

		if (result == RF_FENCE_OK)
			oracle_evidence_served(w, h, volume, r->verb, r->epoch);
		fence_reply(w, h, r->run_id, volume, r->verb, r->epoch, result);
		return;
	}
	if (direct_serve(w, h, volume, r))
		return;
	if (w->mix.fence[volume] == FENCE_NONE)
		fence_reply(w, h, r->run_id, volume, r->verb, r->epoch,
			    r->verb == RF_FENCE_EVICT ? RF_FENCE_UNSUPPORTED : RF_FENCE_OK);
	else if (r->verb == RF_FENCE_REVOKE)
		revoke_gate(w, h, volume, r);
	else if (volume_at_target(w, volume))
		target_serve(w, h, volume, r);
	else if (r->verb == RF_FENCE_GRANT)
		fence_reply(w, h, r->run_id, volume, r->verb, r->epoch,
			    grant_gate(w, h, volume, r));
	else
		fence_reply(w, h, r->run_id, volume, r->verb, r->epoch, RF_FENCE_UNSUPPORTED);
}

/*
 * Serves a request, or sometimes reports a failure although the request may still take effect.
 * The second reply then counts as late, and daemon/io/fencer_client.c forwards a late reply
 * only if it reports a drained revoke.
 */
static void serve_fence_request(struct sim *w, struct host *h, uint32_t volume,
				const struct fence_request *r)
{
	struct fence_request late = *r;

	if (w->phase != PHASE_FAULTS ||
	    (w->mix.failing_verb && r->verb != w->mix.failing_verb) ||
	    !rng_ppm(&w->rng, w->mix.fence_fail_ppm)) {
		execute_fence_request(w, h, volume, r);
		return;
	}
	fence_reply(w, h, r->run_id, volume, r->verb, r->epoch,
		    rng_below(&w->rng, 2) ? RF_FENCE_FAILED : RF_FENCE_UNCERTAIN);
	if (r->verb == RF_FENCE_REVOKE && w->mix.drops_failed_revokes)
		return;
	if (r->verb != RF_FENCE_REVOKE || !rng_below(&w->rng, 2))
		late.run_id = NO_RUN_ID;
	if (rng_below(&w->rng, 2))
		execute_fence_request(w, h, volume, &late);
}

void fence_reply(struct sim *w, struct host *h, uint32_t run_id, uint32_t volume, uint32_t verb,
		 uint64_t epoch, uint32_t result)
{
	uint64_t delay = w->mix.scripted ? 1000 : rng_range(&w->rng, 1000, 300000);

	if (verb == RF_FENCE_REVOKE && (result == RF_FENCE_OK || result == RF_FENCE_STALE))
		holder_revoked(h, volume, epoch);
	if (h->run_id == run_id && h->alive)
		schedule_event(w, w->now + delay, EV_FENCE_REPLY, h->index,
			       volume | verb << 16 | result << 24, epoch, 0);
}

static uint64_t service_time(struct sim *w)
{
	const struct fault_mix *a = &w->mix;

	if (a->scripted)
		return 100000;
	if (w->phase == PHASE_FAULTS && rng_ppm(&w->rng, a->fence_slow_ppm))
		return rng_scale(&w->rng, RF_MS_NS, 2ull * w->super.timing.lease_ms * RF_MS_NS);
	return rng_range(&w->rng, 20000, 1000000);
}

static int enqueue_fence_request(struct sim *w, struct host *h, uint32_t volume,
				 const struct fence_request *r)
{
	struct gate *g = &h->gate[volume];
	uint64_t at = g->free_at > w->now ? g->free_at : w->now;

	if (g->count == FENCE_QUEUE)
		return -EAGAIN;
	g->queue[(g->head + g->count++) % FENCE_QUEUE] = *r;
	g->free_at = at + service_time(w);
	if (w->pool && r->verb == RF_FENCE_EVICT)
		g->free_at += pool_host(h)->evict_delay_ns;
	schedule_event(w, g->free_at, EV_FENCE, h->index, volume, 0, 0);
	return 0;
}

int fence_submit(struct sim *w, struct host *h, uint32_t verb, const struct rf_effect *e)
{
	const struct fence_request r = {
		.verb = verb,
		.run_id = h->run_id,
		.area = h->area,
		.epoch = e->fence.epoch,
		.incarnation = e->fence.incarnation,
		.deadline_ns = e->fence.deadline_ns,
	};

	oracle_evidence_submit(w, h, verb, e);
	if (verb == RF_FENCE_CONFIRM)
		return 0;
	if (verb == RF_FENCE_FLUSH && r.deadline_ns) {
		if (!w->pool)
			direct_set_deadline(w, h, e->fence.volume, r.deadline_ns);
		return 0;
	}
	if (w->phase == PHASE_FAULTS && rng_ppm(&w->rng, w->mix.port_error_ppm))
		return -EPIPE;
	trace(w, "  ask fence n%u vol=%u verb %u epoch %llu", h->id, e->fence.volume, verb,
	      (unsigned long long)r.epoch);
	return enqueue_fence_request(w, h, e->fence.volume, &r);
}

void fence_event(struct sim *w, const struct sim_event *e)
{
	struct host *h = &w->host[e->host];
	struct gate *g = &h->gate[e->a];
	struct fence_request r;

	if (e->b) { /* A grant that was stuck in the fencer runs after its daemon has died. */
		r = g->stuck;
		if (r.verb && r.run_id == e->b)
			serve_fence_request(w, h, e->a, &r);
		return;
	}
	if (!g->count)
		return;
	r = g->queue[g->head];
	g->head = (g->head + 1) % FENCE_QUEUE;
	g->count--;
	serve_fence_request(w, h, e->a, &r);
}

/*
 * Simulates a fencer whose daemon has died. The fencer either revokes the gate and exits, dies
 * with the daemon, or executes its last request much later.
 */
void gate_orphan(struct sim *w, struct host *h, uint32_t volume)
{
	struct gate *g = &h->gate[volume];
	const struct fence_request r = {
		.verb = RF_FENCE_REVOKE, .run_id = h->run_id, .area = h->area};
	uint64_t lease = w->super.timing.lease_ms * RF_MS_NS;

	if (w->mix.scripted)
		return;
	switch (rng_below(&w->rng, 3)) {
	case 0:
		enqueue_fence_request(w, h, volume, &r);
		return;
	case 1:
		for (uint32_t i = 0; i < g->count; i++)
			if (g->queue[(g->head + i) % FENCE_QUEUE].verb == RF_FENCE_GRANT)
				g->stuck = g->queue[(g->head + i) % FENCE_QUEUE];
		if (g->count && g->stuck.run_id == h->run_id)
			schedule_event(w, w->now + rng_scale(&w->rng, 1000, 2 * lease),
				       EV_FENCE, h->index, volume, h->run_id, 0);
		break;
	}
	g->count = 0;
	g->free_at = 0; /* The next fencer does not inherit the requests of this one. */
}

/* Removes the host's gates in a reboot. Writes that have left the host are not affected. */
void gate_reboot(struct sim *w, struct host *h)
{
	for (uint32_t v = 0; v < w->super.volumes; v++) {
		struct gate *g = &h->gate[v];
		uint64_t connection = g->connection;

		memset(g, 0, sizeof(*g));
		g->connection = connection;
	}
}
