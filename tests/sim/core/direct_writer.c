/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Simulates a program that uses the LUN directly, together with its host's page cache and
 * request queue. No gate is involved. The fence is either lease expiry, or a reservation that
 * rejects every host except the one that registered last.
 *
 * The program reacts only to signals, and needs some time to stop after SIGTERM. If it is
 * supervised, as by `ringfence run`, it is also killed a quarter of the grace period after the
 * last deadline that its daemon reported. A write spends up to half of the grace period in the
 * queue. A dirty page stays in the cache for several leases unless the fencer writes it back,
 * and a reader fills the cache again right after each flush.
 */
#include "oracle.h"
#include "sim.h"

#define DIRTY_LEASES 3u

enum step { STEP_PROGRAM, STEP_LAND, STEP_KERNEL_WRITEBACK, STEP_FENCER_PASS };

static uint64_t grace_ns(const struct sim *w)
{
	return w->super.timing.grace_ms * RF_MS_NS;
}

static uint64_t lease_ns(const struct sim *w)
{
	return w->super.timing.lease_ms * RF_MS_NS;
}

static void schedule_direct_step(struct sim *w, struct host *h, uint32_t volume, uint64_t at,
				 enum step step, struct stamp stamp)
{
	schedule_event(w, at, EV_DIRECT, h->index,
		       volume | step << 16 | (uint32_t)(h->boot & 0xff) << 24, stamp.epoch,
		       stamp.incarnation);
}

static void queue_write(struct sim *w, struct host *h, uint32_t volume, struct stamp stamp)
{
	uint64_t delay = rng_edge(&w->rng, 1000, grace_ns(w) / 2);

	h->gate[volume].direct.queued++;
	schedule_direct_step(w, h, volume, w->now + delay, STEP_LAND, stamp);
}

static void dirty_page(struct sim *w, struct host *h, uint32_t volume)
{
	struct direct *d = &h->gate[volume].direct;

	if (d->dirty.epoch)
		return; /* Only the oldest dirty page is tracked, because it is the most
			   dangerous one. */
	d->dirty = d->program;
	schedule_direct_step(w, h, volume, w->now + DIRTY_LEASES * lease_ns(w),
			     STEP_KERNEL_WRITEBACK, d->dirty);
}

void direct_write_back(struct sim *w, struct host *h, uint32_t volume)
{
	struct direct *d = &h->gate[volume].direct;

	if (d->dirty.epoch)
		queue_write(w, h, volume, d->dirty);
	d->dirty.epoch = 0;
}

/* A process cannot exit, and a flush cannot complete, while their writes are queued. */
static void finish_waiting(struct sim *w, struct host *h, uint32_t volume)
{
	struct direct *d = &h->gate[volume].direct;

	if (d->queued)
		return;
	if (d->flush.verb) {
		d->cached_writes = w->target[volume].writes;
		fence_reply(w, h, d->flush.run_id, volume, RF_FENCE_FLUSH, d->flush.epoch,
			    RF_FENCE_OK);
		d->flush.verb = 0;
	}
	if (d->cancelled_run_id == h->run_id && !d->is_running) {
		schedule_event(w, w->now + 1000, EV_QUIET, h->index, volume, d->program.epoch,
			       0);
		d->cancelled_run_id = 0;
	}
}

static void land_write(struct sim *w, struct host *h, uint32_t volume, struct stamp stamp)
{
	struct target *lun = &w->target[volume];

	if (w->mix.direct == DIRECT_RESERVATION && lun->node != h->id) {
		w->counters.refused++;
		return;
	}
	lun->writes++;
	oracle_landed(w, volume, h->id, stamp.incarnation, stamp.epoch);
}

static void send_sigterm(struct sim *w, struct direct *d)
{
	uint64_t most = w->phase == PHASE_FAULTS ? w->mix.stop_ns : 0;

	if (d->stop_at == NEVER)
		d->stop_at = w->now + (w->mix.scripted ? most : rng_edge(&w->rng, 0, most));
}

/*
 * Updates the program's deadline as libringfence does. A reservation rejects the program's
 * writes once another host leads, so the program may then run for as long as its daemon waits
 * for it.
 */
static void follow_deadline(struct sim *w, struct host *h, uint32_t volume)
{
	struct direct *d = &h->gate[volume].direct;
	struct rf_core_volume v;

	if (!h->alive || h->paused_until || h->incarnation != d->program.incarnation)
		return;
	rf_core_volume(rf_node_core(h->node), volume, &v);
	if (w->mix.direct == DIRECT_RESERVATION)
		d->deadline_ns = host_clock(w, h) + lease_ns(w);
	else if (v.lease_ns)
		d->deadline_ns = v.lease_ns;
}

static void step_program(struct sim *w, struct host *h, uint32_t volume)
{
	struct direct *d = &h->gate[volume].direct;
	uint64_t clock = host_clock(w, h);

	follow_deadline(w, h, volume);
	/* The state holder runs the hooks of a daemon that has died. */
	if (w->mix.unsupervised ? !h->alive || h->incarnation != d->program.incarnation
				: clock >= d->deadline_ns)
		send_sigterm(w, d);
	if (w->now >= d->stop_at ||
	    (!w->mix.unsupervised && clock >= d->deadline_ns + grace_ns(w) / 4)) {
		trace(w, "the program of n%u on vol=%u has stopped", h->id, volume);
		d->is_running = false;
		finish_waiting(w, h, volume);
		return;
	}
	if (rng_below(&w->rng, 2))
		dirty_page(w, h, volume);
	else
		queue_write(w, h, volume, d->program);
	schedule_direct_step(w, h, volume, w->now + rng_range(&w->rng, 1, grace_ns(w) / 8),
			     STEP_PROGRAM, d->program);
}

void direct_start(struct sim *w, struct host *h, const struct rf_effect *promote)
{
	uint32_t volume = promote->hook.volume;
	struct direct *d = &h->gate[volume].direct;
	uint64_t epoch = promote->hook.epoch;

	if (d->is_running)
		report_violation(w, "write",
				 "n%u starts epoch %llu of vol=%u beside its old program",
				 h->id, (unsigned long long)epoch, volume);
	if (d->cached_writes != w->target[volume].writes && w->oracles->landed[volume] < epoch)
		report_violation(w, "write",
				 "n%u reads stale data from its cache in epoch %llu of vol=%u",
				 h->id, (unsigned long long)epoch, volume);
	d->program = (struct stamp){epoch, h->incarnation};
	d->deadline_ns = promote->hook.deadline_ns;
	d->stop_at = NEVER;
	d->is_running = true;
	schedule_direct_step(w, h, volume, w->now + 1, STEP_PROGRAM, d->program);
}

void direct_stop(struct sim *w, struct host *h, uint32_t volume)
{
	if (w->mix.direct && !w->mix.unsupervised)
		send_sigterm(w, &h->gate[volume].direct);
}

bool direct_cancel(struct sim *w, struct host *h, const struct rf_effect *cancel)
{
	struct direct *d = &h->gate[cancel->cancel.volume].direct;

	if (!w->mix.direct || d->program.epoch != cancel->cancel.epoch)
		return false;
	d->cancelled_run_id = h->run_id;
	send_sigterm(w, d);
	finish_waiting(w, h, cancel->cancel.volume);
	return true;
}

void direct_describe_fence(struct sim *w, struct host *h)
{
	bool is_reserved = w->mix.direct == DIRECT_RESERVATION;

	for (uint32_t v = 0; w->mix.direct && v < w->super.volumes; v++) {
		struct rf_event e = {
			.kind = RF_EV_CAPABILITIES,
			.can = {.volume = v,
				.can = is_reserved ? RF_FENCE_CAN_EVICT | RF_FENCE_CAN_CONFIRM |
							     RF_FENCE_AT_RESERVATION
						   : 0,
				.fence.kind =
					is_reserved ? RF_FENCED_RESERVATION : RF_FENCED_EXPIRY,
				.fence.id = {.device_count = is_reserved,
					     .device_digest = is_reserved},
				.has_cache = true}};

		host_event(w, h, &e);
	}
}

/*
 * Runs one flush pass. The fencer continues the passes of the last lease after its daemon has
 * died.
 */
static void make_pass(struct sim *w, struct host *h, uint32_t volume)
{
	struct direct *d = &h->gate[volume].direct;
	uint64_t clock = host_clock(w, h), deadline = d->pass_deadline_ns;

	if (clock >= deadline)
		direct_write_back(w, h, volume);
	d->has_pass = clock < deadline + grace_ns(w);
	if (d->has_pass)
		schedule_direct_step(
			w, h, volume,
			host_when(w, h, clock < deadline ? deadline : clock + grace_ns(w) / 8),
			STEP_FENCER_PASS, d->program);
}

void direct_set_deadline(struct sim *w, struct host *h, uint32_t volume, uint64_t deadline_ns)
{
	struct direct *d = &h->gate[volume].direct;

	d->pass_deadline_ns = deadline_ns;
	if (!d->has_pass)
		make_pass(w, h, volume);
}

/* Only EVICT takes the reservation, which also aborts the writes of the previous holder. */
static uint32_t serve_reservation(struct sim *w, struct host *h, uint32_t volume,
				  const struct fence_request *r)
{
	struct target *lun = &w->target[volume];

	if (r->epoch < lun->epoch)
		return RF_FENCE_STALE;
	if (r->verb == RF_FENCE_GRANT && (lun->epoch != r->epoch || lun->node != h->id))
		return RF_FENCE_FAILED;
	lun->epoch = r->epoch;
	lun->node = h->id;
	oracle_evidence_served(w, h, volume, r->verb, r->epoch);
	return RF_FENCE_OK;
}

bool direct_serve(struct sim *w, struct host *h, uint32_t volume, const struct fence_request *r)
{
	if (r->verb == RF_FENCE_FLUSH) {
		h->gate[volume].direct.flush = *r;
		direct_write_back(w, h, volume);
		finish_waiting(w, h, volume);
		return true;
	}
	if (w->mix.direct != DIRECT_RESERVATION || r->verb == RF_FENCE_REVOKE)
		return false;
	fence_reply(w, h, r->run_id, volume, r->verb, r->epoch,
		    serve_reservation(w, h, volume, r));
	return true;
}

void direct_event(struct sim *w, const struct sim_event *e)
{
	struct host *h = &w->host[e->host];
	uint32_t volume = e->a & 0xffff;
	enum step step = e->a >> 16 & 0xff;
	struct direct *d = &h->gate[volume].direct;

	if (step == STEP_LAND)
		land_write(w, h, volume, (struct stamp){e->b, e->c});
	if (e->a >> 24 != (h->boot & 0xff))
		return; /* A reboot discards the program, the cache and the fencer. */
	if (step == STEP_LAND) {
		d->queued--;
		finish_waiting(w, h, volume);
	} else if (step == STEP_PROGRAM) {
		step_program(w, h, volume);
	} else if (step == STEP_FENCER_PASS) {
		make_pass(w, h, volume);
	} else if (d->dirty.epoch == e->b) {
		direct_write_back(w, h, volume);
	}
}
