/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Builds the simulated cluster and runs its event loop in virtual time. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "daemon/lib/format/assert.h"
#include "oracle.h"
#include "pool.h"
#include "sim.h"

/* The handler for the core's failed assertions uses this pointer. */
static struct sim *running;
static jmp_buf assertion_jump;
enum { BROKEN = 1, DIED };

void trace(struct sim *w, const char *format, ...)
{
	va_list ap;

	if (!w->trace)
		return;
	fprintf(w->trace, "%12.6f ", (double)w->now / 1e9);
	va_start(ap, format);
	vfprintf(w->trace, format, ap);
	va_end(ap);
	fputc('\n', w->trace);
}

void report_violation(struct sim *w, const char *oracle, const char *format, ...)
{
	size_t n;
	va_list ap;

	if (w->violated)
		return;
	w->violated = true;
	n = (size_t)snprintf(w->violation, sizeof(w->violation), "%s: t=%.6f ", oracle,
			     (double)w->now / 1e9);
	va_start(ap, format);
	vsnprintf(w->violation + n, sizeof(w->violation) - n, format, ap);
	va_end(ap);
	trace(w, "VIOLATION %s", w->violation);
}

void rf_assert_failed(const char *what, const char *file, int line)
{
	if (!running) {
		fprintf(stderr, "assertion failed: %s (%s:%d)\n", what, file, line);
		abort();
	}
	/*
	 * In production, a failed assertion only terminates that daemon. Its renewals stop and
	 * its gate closes at the deadline. The oracles then check whether any harm results.
	 */
	if (running->outcomes && running->stepping)
		longjmp(assertion_jump, DIED);
	report_violation(running, "assertion", "%s (%s:%d)", what, file, line);
	longjmp(assertion_jump, BROKEN);
}

void schedule_event(struct sim *w, uint64_t at, enum event_kind kind, uint32_t host, uint32_t a,
		    uint64_t b, uint64_t c)
{
	const struct sim_event e = {.at = at,
				    .kind = (uint8_t)kind,
				    .host = (uint16_t)host,
				    .run_id = w->hosts ? w->host[host].run_id : 0,
				    .a = a,
				    .b = b,
				    .c = c};

	heap_push(&w->heap, &e);
}

struct sim *sim_new(void)
{
	struct sim *w = calloc(1, sizeof(*w));

	if (!w)
		abort();
	w->cell_bytes = CELL_BYTES;
	return w;
}

static void free_hosts(struct sim *w)
{
	pool_free(w);
	for (uint32_t i = 0; i < w->hosts; i++) {
		if (w->host[i].aead)
			rf_aead_free(w->host[i].aead);
		free(w->host[i].gate);
		holder_end(&w->host[i]);
		free(w->host[i].memory);
	}
	free(w->host);
	free(w->target);
	free(w->scratch);
	w->host = NULL;
	w->target = NULL;
	w->scratch = NULL;
	w->hosts = 0;
}

void sim_free(struct sim *w)
{
	migration_end(w);
	oracle_free(w);
	free_hosts(w);
	for (uint32_t i = 0; i < w->ops; i++) {
		free(w->op[i]->cells);
		free(w->op[i]);
	}
	for (uint32_t i = 0; i < w->packets; i++)
		free(w->packet[i]);
	for (uint32_t d = 0; d < RF_DISKS_MAX; d++) {
		free(w->disk[d].cells);
		free(w->disk[d].bad);
		free(w->disk[d].snapshot);
	}
	free(w->op);
	free(w->packet);
	free(w->heap.item);
	free(w->cut);
	free(w);
}

static void init_superblock(struct sim *w)
{
	struct rf_super *s = &w->super;
	const struct fault_mix *a = &w->mix;

	memset(s, 0, sizeof(*s));
	memset(s->id.cluster, 0xc1, RF_UUID_BYTES);
	memset(s->id.area, 0xa1, RF_UUID_BYTES);
	s->id.nodes = a->nodes + a->unused_ids;
	s->id.stride_bytes = 4096;
	s->sector_bytes = 512;
	s->volumes = a->volumes;
	s->history = RF_HISTORY_MIN;
	s->state_strides = 2;
	s->disk_count = (uint8_t)a->disks;
	s->place = RF_PLACE_WHOLE;
	s->quorum = (uint8_t)a->quorum;
	s->timing = a->timing;
	s->incompat = a->pool ? RF_INCOMPAT_POOL : 0;
	s->lock_buckets = a->lock_buckets;
	for (uint32_t n = 0; n < a->nodes; n++)
		rf_bit_set(s->voters, n, true);
	s->area_strides = rf_geo_strides(s);
}

static void make_host(struct sim *w, uint32_t i)
{
	struct host *h = &w->host[i];
	uint32_t drift = w->mix.drift_ppm;

	h->sim = w;
	h->index = i;
	h->id = i + 1;
	h->boot = 1;
	h->base_clock_ns = 1000000000ull * (1 + rng_below(&w->rng, 1000));
	/* Each clock keeps one drift rate for the run, and the extreme rates are preferred. */
	h->drift_ppm = -(int64_t)rng_edge(&w->rng, 0, drift);
	h->gate = calloc(w->super.volumes, sizeof(*h->gate));
	if (!h->gate)
		abort();
	if (i >= w->mix.nodes) { /* The extra host is reserved for F_DUPLICATE_NODE. */
		h->id = 1 + (uint32_t)rng_below(&w->rng, w->mix.nodes);
		h->is_duplicate = h->absent = true;
		h->is_clone = h->has_marker = w->mix.has_clone;
	}
}

static void make_hosts(struct sim *w)
{
	struct rf_core_config cfg = {.super = w->super};
	uint32_t hosts = w->mix.nodes + (w->mix.weight[F_DUPLICATE_NODE] ? 1 : 0);

	cfg.super.id.nodes += w->mix.has_migrations ? MIGRATION_EXTRA_NODES : 0;
	free_hosts(w);
	w->host = calloc(hosts, sizeof(*w->host));
	w->target = calloc((size_t)SERVERS * w->super.volumes, sizeof(*w->target));
	w->scratch = calloc(1, rf_core_io_max(&cfg));
	if (!w->host || !w->target || !w->scratch)
		abort();
	w->hosts = hosts;
	for (uint32_t i = 0; i < hosts; i++)
		make_host(w, i);
}

/*
 * Starts two hosts with the same node ID at almost the same time, so that both find a free
 * slot.
 */
static void start_duplicate_nodes(struct sim *w)
{
	struct host *h = &w->host[w->hosts - 1];
	uint64_t at = w->now + rng_below(&w->rng, 500 * RF_MS_NS);

	h->absent = false;
	for (uint32_t i = 0; i < w->hosts; i++)
		if (w->host[i].id == h->id)
			schedule_event(w, at + rng_below(&w->rng, 4 * w->mix.io_ns), EV_START,
				       i, 0, 0, 0);
}

void sim_reset(struct sim *w, uint64_t seed, const struct fault_mix *mix)
{
	migration_end(w);
	w->seed = seed;
	w->now = 1000000;
	w->mix = *mix;
	w->phase = PHASE_FAULTS;
	w->violated = false;
	w->stepping = NULL;
	w->value = 0;
	w->replacing = false;
	w->area = 0;
	w->heap.count = 0;
	w->heap.order = 0;
	memset(&w->counters, 0, sizeof(w->counters));
	rng_seed(&w->rng, seed);
	init_superblock(w);
	make_hosts(w);
	disks_reset(w);
	net_reset(w);
	oracle_reset(w);
	if (mix->pool)
		pool_reset(w);
	w->steady_end = 60000000000ull;
	for (uint32_t i = 0; i < w->hosts && !mix->scripted; i++)
		schedule_event(w, w->now + rng_below(&w->rng, 500 * RF_MS_NS), EV_START, i, 0,
			       0, 0);
	if (!mix->scripted && w->host[w->hosts - 1].is_duplicate)
		start_duplicate_nodes(w);
	if (!mix->scripted && mix->pool && !w->program) {
		pool_schedules_begin(w);
	} else if (!mix->scripted) {
		schedule_event(w, mix->faults_ns, EV_PHASE, 0, 0, 0, 0);
		schedule_event(w, w->now, EV_AUDIT, 0, 0, 0, 0);
		fault_next(w);
	}
	if (mix->has_migrations)
		migration_begin(w);
}

static void run_periodic_audit(struct sim *w)
{
	oracle_live_audit(w);
	schedule_event(w, w->now + w->super.timing.heartbeat_ms * RF_MS_NS / 2, EV_AUDIT, 0, 0,
		       0, 0);
}

static void dispatch_event(struct sim *w, const struct sim_event *e)
{
	switch ((enum event_kind)e->kind) {
	case EV_OP:
		disk_event(w, e);
		break;
	case EV_PACKET:
		net_event(w, e);
		break;
	case EV_FENCE:
		fence_event(w, e);
		break;
	case EV_WRITER:
	case EV_LAST_WRITE:
		gate_writer(w, e, e->kind == EV_LAST_WRITE);
		break;
	case EV_ARRIVE:
		target_arrive(w, e);
		break;
	case EV_LAND:
		gate_land(w, e);
		break;
	case EV_DIRECT:
		direct_event(w, e);
		break;
	case EV_POOL:
		pool_schedules_advance(w);
		break;
	case EV_POOL_WRITE:
		pool_write_arrives(w, e);
		break;
	case EV_FAULT:
		fault_event(w);
		break;
	case EV_AUDIT:
		run_periodic_audit(w);
		break;
	case EV_PHASE:
		fault_phase_end(w);
		break;
	case EV_REPLACE:
		replace_end(w, e->a);
		break;
	case EV_REPAIR:
		repair_end(w, e->a);
		break;
	case EV_HOLDER:
		holder_event(w, e);
		break;
	case EV_CHANGE:
	case EV_PREFLIGHT:
	case EV_SWITCH_IO:
		migration_event(w, e);
		break;
	case EV_SCRIPT:
		w->script(w->listener, e->b);
		break;
	case EV_WAKE:
	case EV_FENCE_REPLY:
	case EV_HOOK:
	case EV_QUIET:
	case EV_STOP:
	case EV_RESUME:
	case EV_START:
	case EV_KILL:
		host_handle_event(w, e);
		break;
	}
}

static uint32_t event_area_index(struct sim *w, const struct sim_event *e)
{
	if (e->kind == EV_FAULT || e->kind == EV_AUDIT || e->kind == EV_PHASE ||
	    e->kind == EV_POOL)
		return current_area(w);
	return e->kind == EV_OP ? w->op[e->a]->area_index : w->host[e->host].area_index;
}

bool sim_step(struct sim *w)
{
	struct sim_event e;

	if (w->violated || w->phase == PHASE_OVER || !heap_pop(&w->heap, &e))
		return false;
	if (e.at > w->now)
		w->now = e.at;
	w->counters.events++;
	if (w->mix.has_migrations)
		select_area(w, event_area_index(w, &e));
	dispatch_event(w, &e);
	return true;
}

static void kill_asserting_host(struct sim *w)
{
	trace(w, "an assertion of n%u fails", w->stepping->id);
	host_kill(w, w->stepping);
	w->stepping = NULL;
}

void sim_run(struct sim *w)
{
	running = w;
	if (setjmp(assertion_jump) == DIED)
		kill_asserting_host(w);
	while (sim_step(w))
		;
	running = NULL;
}

void sim_run_until(struct sim *w, uint64_t at)
{
	running = w;
	if (setjmp(assertion_jump) == DIED)
		kill_asserting_host(w);
	while (!w->violated && w->heap.count && w->heap.item[0].at <= at)
		sim_step(w);
	if (!w->violated && w->now < at)
		w->now = at;
	running = NULL;
}
