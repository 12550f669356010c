/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Simulates the hosts. Each host has a clock and a boot ID, and runs one daemon at a time.
 *
 * A daemon is an rf_node with fresh memory and a new incarnation. It may be killed between two
 * events or at any port call of a step. Operations that it has already started continue without
 * it.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "oracle.h"
#include "pool.h"
#include "sim.h"

static uint64_t apply_drift(uint64_t ns, int64_t ppm)
{
	return ns - (uint64_t)((__uint128_t)ns * (uint64_t)-ppm / 1000000);
}

uint64_t host_clock_at(const struct host *h, uint64_t at)
{
	return h->vm_paused || at < h->base
		       ? h->base_clock_ns
		       : h->base_clock_ns + apply_drift(at - h->base, h->drift_ppm);
}

uint64_t host_clock(const struct sim *w, const struct host *h)
{
	return host_clock_at(h, w->now);
}

/*
 * Returns the simulator time at which the host's clock reaches clock_ns, but not a past time.
 */
uint64_t host_when(const struct sim *w, const struct host *h, uint64_t clock_ns)
{
	uint64_t left, now = host_clock(w, h);

	if (clock_ns == NEVER)
		return NEVER;
	if (clock_ns <= now)
		return w->now;
	left = clock_ns - now;
	return w->now +
	       (uint64_t)((__uint128_t)left * 1000000 / (uint64_t)(1000000 + h->drift_ppm)) + 1;
}

/* Counts a port call. Returns true if the daemon has been killed at or before this call. */
static bool check_kill_point(struct host *h)
{
	h->calls++;
	return h->kill_at && h->calls >= h->kill_at;
}

static int port_io(void *ctx, const struct rf_effect *e)
{
	struct host *h = ctx;

	return check_kill_point(h) ? -ECANCELED : disk_submit(h->sim, h, e);
}

static int port_fence(void *ctx, uint32_t verb, const struct rf_effect *e)
{
	struct host *h = ctx;

	return check_kill_point(h) ? -ECANCELED : fence_submit(h->sim, h, verb, e);
}

static int port_cancel(void *ctx, const struct rf_effect *e)
{
	struct host *h = ctx;

	return check_kill_point(h) ? -ECANCELED : cancel_start(h->sim, h, e);
}

static void port_stop(void *ctx, const struct rf_stop_request *request)
{
	struct host *h = ctx;

	if (!check_kill_point(h))
		stop_start(h->sim, h, request->volume, request->epoch);
}

static int port_hook(void *ctx, const struct rf_effect *e)
{
	struct host *h = ctx;

	return check_kill_point(h) ? -ECANCELED : hook_start(h->sim, h, e);
}

static void port_lock(void *ctx, const struct rf_core_lock_reply *reply)
{
	struct host *h = ctx;

	if (!check_kill_point(h))
		pool_on_reply(h->sim, h, reply);
}

static int port_send(void *ctx, const struct rf_effect *e)
{
	struct host *h = ctx;

	if (!check_kill_point(h))
		net_send(h->sim, h, e);
	return 0;
}

static void port_exit_message(void *ctx, const struct rf_effect *e)
{
	struct host *h = ctx;

	if (e->send.len + sizeof(struct rf_wire_envelope) + RF_WIRE_TAG_BYTES >
	    sizeof(h->exit_message[0]))
		abort();
	if (!check_kill_point(h))
		h->exit_message_len[e->send.exit_message] = (uint32_t)rf_aead_encrypt(
			h->aead, 0, h->exit_message[e->send.exit_message], e->send.data,
			e->send.len);
}

static void record_seen_epoch(struct host *h, const struct rf_decision *d)
{
	bool known = d->code == RF_DECISION_LEADER || d->code == RF_DECISION_NO_LEADER ||
		     d->code == RF_DECISION_DECIDED;
	struct rf_core_volume v;

	if (!known || d->volume == RF_NO_VOLUME)
		return;
	rf_core_volume(rf_node_core(h->node), d->volume, &v);
	if (v.proven_epoch > h->seen_epochs[d->volume])
		h->seen_epochs[d->volume] = v.proven_epoch;
}

static void port_log_decision(void *ctx, const struct rf_decision *d)
{
	struct host *h = ctx;
	struct sim *w = h->sim;
	char line[RF_DECISION_BYTES];

	if (check_kill_point(h))
		return;
	if (w->trace) {
		rf_decision_format(line, sizeof(line), d, NULL);
		trace(w, "n%u %s", h->id, line);
	}
	if (d->code == RF_DECISION_JOINED || d->code == RF_DECISION_RESUMED) {
		h->joined = true;
		h->joined_at = w->now;
	}
	if (d->code == RF_DECISION_LEFT)
		h->crashed = h->has_marker = false;
	oracle_decision(w, h, d);
	record_seen_epoch(h, d);
	if (w->listen)
		w->listen(w->listener, h, d);
}

static void port_halt(void *ctx, uint32_t reason)
{
	struct host *h = ctx;

	(void)reason;
	if (!check_kill_point(h))
		h->halted = true;
}

void host_wake(struct sim *w, struct host *h, uint64_t clock_ns)
{
	h->wake_ns = clock_ns;
	h->wake_serial++;
	if (clock_ns != NEVER)
		schedule_event(w, host_when(w, h, clock_ns), EV_WAKE, h->index, 0,
			       h->wake_serial, 0);
}

static void port_wake(void *ctx, uint64_t at_ns)
{
	struct host *h = ctx;

	host_wake(h->sim, h, at_ns);
}

static void build_core_config(struct sim *w, struct host *h, struct rf_core_config *cfg)
{
	static const uint32_t can[] = {
		[FENCE_GATE] = RF_FENCE_CAN_DEADLINE | RF_FENCE_CAN_DRAIN,
		[FENCE_TARGET] = RF_FENCE_CAN_EVICT | RF_FENCE_CAN_DRAIN,
		[FENCE_NONE] = 0,
	};

	memset(cfg, 0, sizeof(*cfg));
	cfg->super = w->super;
	cfg->node = h->id;
	cfg->checkpoint = h->holder.checkpoint;
	cfg->lock_table = w->pool ? pool_prepare_table(w, h) : NULL;
	cfg->is_kept = w->mix.has_restarts && w->mix.pool == DIRECT_RESERVATION;
	cfg->old_leases = h->old;
	cfg->restart_ms = w->mix.has_restarts ? w->super.timing.lease_ms : 0;
	if (!cfg->checkpoint)
		h->incarnation = rng_next(&w->rng) | 1;
	cfg->incarnation = h->incarnation;
	cfg->seed = rng_next(&w->rng);
	cfg->unix_ns = UNIX_START_NS + w->now + h->wall_clock_lead_ns;
	cfg->now_ns = h->last_ns = host_clock(w, h);
	if (h->area != w->area)
		memset(h->seen_epochs, 0, sizeof(h->seen_epochs));
	memcpy(cfg->seen_epochs, h->seen_epochs, sizeof(cfg->seen_epochs));
	memcpy(h->persisted_epochs, h->seen_epochs, sizeof(h->persisted_epochs));
	cfg->crashed = h->crashed && h->crashed_area == w->area && !w->mix.forgets_crash;
	if (!w->mix.is_diskless)
		cfg->previous_boot = h->has_marker && h->crashed_area == w->area
					     ? RF_BOOT_CRASHED
					     : RF_BOOT_CLEAN;
	h->has_marker = true;
	cfg->priority = h->priority + 1; /* A daemon with priority 0 never leads. */
	h->crashed = true; /* The daemon counts as crashed until it reports a clean exit. */
	h->area = h->crashed_area = w->area;
	memcpy(cfg->boot_id, &h->boot, sizeof(h->boot));
	cfg->boot_id[8] = (uint8_t)h->index;
	cfg->boot_id[9] = 1; /* No boot ID equals an unwritten marker. */
	memcpy(cfg->dead_boot_id, w->mix.has_machine_id ? h->marker_boot_id : cfg->boot_id,
	       RF_UUID_BYTES);
	memcpy(h->marker_boot_id, cfg->boot_id, RF_UUID_BYTES);
	snprintf(cfg->host, sizeof(cfg->host), "host%u", h->is_clone ? h->id - 1 : h->index);
	for (uint32_t v = 0; v < w->super.volumes && !h->bystander; v++) {
		rf_bit_set(cfg->candidate, v, true);
		cfg->can[v] = can[w->mix.fence[v]];
	}
}

void host_start(struct sim *w, struct host *h)
{
	const struct rf_effect_ops ports = {
		.ctx = h,
		.io = port_io,
		.fence = port_fence,
		.lock = port_lock,
		.cancel = port_cancel,
		.stop = port_stop,
		.hook = port_hook,
		.send = port_send,
		.set_exit_message = port_exit_message,
		.log_decision = port_log_decision,
		.halt = port_halt,
		.set_wakeup = port_wake,
		.save_checkpoint = w->mix.has_restarts ? holder_save_checkpoint : NULL,
	};
	static struct rf_core_config cfg;
	struct rf_event e = {.kind = RF_EV_TICK};

	if (h->alive || h->absent || h->area_switch)
		return;
	if (!host_in_current_area(w, h))
		holder_end(h);
	if (h->holder.stage && h->holder.stage != HOLDER_WAITING) {
		schedule_event(w, w->now + HOLDER_POLL_NS, EV_START, h->index, 0, h->run_id, 0);
		return;
	}
	if (w->mix.has_migrations && !migration_start_host(w, h))
		return;
	h->holder.stage = HOLDER_IDLE;
	h->run_id++;
	h->started = w->now;
	h->alive = true;
	h->halted = h->joined = h->stopped = false;
	h->kill_at = 0;
	memset(h->put_pending, 0, sizeof(h->put_pending));
	if (w->program) {
		w->program->start(w, h);
		return;
	}
	build_core_config(w, h, &cfg);
	memset(h->exit_message_len, 0, sizeof(h->exit_message_len));
	if (w->mix.has_migrations && h->area_index != h->built_area_index) {
		free(h->memory);
		h->memory = NULL;
	}
	if (!cfg.checkpoint || h->area_index != h->built_area_index)
		net_init_host(w, h);
	h->built_area_index = h->area_index;
	trace(w, "host %u (n%u) starts life %u, incarnation %llx", h->index, h->id, h->run_id,
	      (unsigned long long)h->incarnation);
	if (!h->memory)
		h->memory = aligned_alloc(64, (rf_node_bytes(&cfg) + 63) & ~63ull);
	if (!h->memory)
		abort();
	h->node = rf_node_init(h->memory, &cfg, &ports);
	oracle_started(w, h);
	if (w->phase == PHASE_FAULTS && rng_ppm(&w->rng, w->mix.kill_join_ppm))
		schedule_event(w, w->now + rng_below(&w->rng, 6 * w->mix.io_ns), EV_KILL,
			       h->index, 0, h->run_id, 0);
	direct_describe_fence(w, h);
	if (w->pool)
		pool_describe_fence(w, h);
	host_event(w, h, &e);
	if (w->mix.declares_fences)
		target_declare(w, h);
	if (cfg.is_kept && cfg.checkpoint)
		holder_await_old_io(w, h);
}

static void restart_later(struct sim *w, struct host *h)
{
	const struct fault_mix *a = &w->mix;
	uint64_t wait = rng_scale(&w->rng, a->restart_min_ns, a->restart_max_ns);

	if (a->scripted || h->is_duplicate || h->absent)
		return;
	if (w->phase != PHASE_FAULTS)
		wait = 100 * RF_MS_NS;
	schedule_event(w, w->now + wait, EV_START, h->index, 0, h->run_id, 0);
}

static void end_daemon(struct sim *w, struct host *h)
{
	bool outlived;

	select_area(w, h->area_index);
	outlived = holder_begin(w, h);

	if (w->program)
		w->program->end(w, h);
	if (!outlived) {
		holder_end(h);
		disk_orphan(w, h);
	}
	/* The clock of a paused machine must run again for the next daemon. */
	if (h->vm_paused)
		host_resume(w, h);
	h->alive = h->joined = false;
	h->paused_until = 0;
	for (uint32_t v = 0; v < w->super.volumes; v++)
		if (!outlived && (!w->pool || v == rf_host_lease_of(h->id)))
			gate_orphan(w, h, v);
	if (w->pool)
		pool_drop_requests(w, h);
	w->counters.kills++;
	oracle_died(w, h);
	restart_later(w, h);
}

void host_kill(struct sim *w, struct host *h)
{
	if (!h->alive)
		return;
	trace(w, "host %u (n%u) dies", h->index, h->id);
	end_daemon(w, h);
	if (w->phase == PHASE_FAULTS && !w->mix.scripted && !h->holder.stage &&
	    rng_below(&w->rng, 2))
		net_send_exit_message(
			w, h, RF_EXIT_MESSAGE_DIED); /* Otherwise the process that sends the
							exit message was also killed. */
}

/* Reboots the host, which removes its gates and resets its boot clock. */
void host_reboot(struct sim *w, struct host *h)
{
	trace(w, "host %u (n%u) reboots", h->index, h->id);
	if (h->vm_paused)
		host_resume(w, h);
	holder_discard(w, h);
	if (h->alive)
		end_daemon(w, h);
	if (w->mix.has_machine_id)
		disk_end_queued_writes(w, h);
	area_switch_kill(h);
	gate_reboot(w, h);
	if (w->pool)
		pool_stop_programs(w, h);
	h->boot++;
	h->crashed = false;
	h->base = w->now;
	/* The new boot clock is never ahead of the time since the previous boot ended. */
	h->base_clock_ns = 1;
	h->last_ns = 0;
	memcpy(h->seen_epochs, h->persisted_epochs, sizeof(h->seen_epochs));
}

void host_pause(struct sim *w, struct host *h, uint64_t ns, bool vm)
{
	if (!h->alive || h->paused_until > w->now)
		return;
	trace(w, "host %u (n%u) %s paused for %llu ms", h->index, h->id, vm ? "vm" : "daemon",
	      (unsigned long long)(ns / RF_MS_NS));
	w->counters.pauses++;
	if (vm) {
		h->base_clock_ns = host_clock(w, h);
		h->base = w->now;
		h->vm_paused = true;
	}
	h->paused_until = w->now + ns;
	w->oracles->paused[h->index] = h->paused_until;
	schedule_event(w, h->paused_until, EV_RESUME, h->index, 0, h->run_id, 0);
}

void host_resume(struct sim *w, struct host *h)
{
	w->oracles->paused[h->index] = w->now;
	/* If the pause ends early, the postponed events also run early. */
	if (h->paused_until > w->now)
		heap_reschedule(&w->heap, h->index, h->paused_until, w->now);
	h->paused_until = 0;
	if (h->vm_paused) {
		h->vm_paused = false;
		h->base = w->now;
	}
	trace(w, "host %u (n%u) resumes", h->index, h->id);
}

void host_event(struct sim *w, struct host *h, struct rf_event *e)
{
	uint64_t now = host_clock(w, h);
	bool was_joined = h->joined;

	if (!h->alive)
		return;
	if (w->program) {
		w->program->event(w, h, e);
		return;
	}
	select_area(w, h->area_index);
	if (now < h->last_ns)
		now = h->last_ns;
	h->last_ns = now;
	e->now_ns = now;
	e->unix_ns = UNIX_START_NS + w->now + h->wall_clock_lead_ns;
	if (h->holder.checkpoint && h->holder.checkpoint->incarnation &&
	    w->phase == PHASE_FAULTS && rng_ppm(&w->rng, w->mix.restart_ppm))
		h->kill_at = 1 + (uint32_t)rng_below(&w->rng, 6);
	h->calls = 0;
	w->counters.steps++;
	w->stepping = h;
	rf_node_dispatch(h->node, e);
	w->stepping = NULL;
	/* The programs of an earlier incarnation run until the next one has joined. */
	if (w->pool && !was_joined)
		pool_stop_orphans(w, h);
	if (h->kill_at && h->calls >= h->kill_at) {
		trace(w, "host %u (n%u) dies in the middle of a step", h->index, h->id);
		h->kill_at = 0;
		end_daemon(w, h);
		return;
	}
	oracle_stepped(w, h);
	stop_probe_devices(w, h);
	if (w->pool)
		pool_follow_lease(w, h);
	if (h->halted) {
		trace(w, "host %u (n%u) halts", h->index, h->id);
		end_daemon(w, h);
	}
}

static void on_wake(struct sim *w, struct host *h, const struct sim_event *e)
{
	struct rf_event tick = {.kind = RF_EV_TICK};

	if (!h->alive || e->b != h->wake_serial)
		return;
	if (h->paused_until > w->now) {
		schedule_event(w, h->paused_until, EV_WAKE, h->index, 0, e->b, 0);
		return;
	}
	/* The host's clock was paused, so the timer is not yet due. */
	if (host_clock(w, h) < h->wake_ns) {
		schedule_event(w, host_when(w, h, h->wake_ns), EV_WAKE, h->index, 0, e->b, 0);
		return;
	}
	host_event(w, h, &tick);
}

static void on_fence_reply(struct sim *w, struct host *h, const struct sim_event *e)
{
	struct rf_event ev = {.kind = RF_EV_FENCE};

	ev.fence.volume = e->a & 0xffff;
	ev.fence.verb = e->a >> 16 & 0xff;
	ev.fence.result = e->a >> 24;
	ev.fence.epoch = e->b;
	ev.fence.error = w->pool ? pool_host(h)->evict_error : 0;
	if (ev.fence.result == RF_FENCE_STALE && volume_at_target(w, ev.fence.volume))
		ev.fence.ruling_epoch = target_of(w, h, ev.fence.volume)->epoch;
	trace(w, "  fence n%u vol=%u verb %u epoch %llu result %u", h->id, ev.fence.volume,
	      ev.fence.verb, (unsigned long long)e->b, ev.fence.result);
	host_event(w, h, &ev);
}

static void on_hook_finished(struct sim *w, struct host *h, const struct sim_event *e)
{
	struct rf_event ev = {.kind = RF_EV_HOOK};

	/* A program cannot exit while it has a write in flight. */
	if (e->kind == EV_QUIET && w->pool && pool_stop_programs(w, h) > w->now) {
		schedule_event(w, pool_host(h)->idle_at + 1, EV_QUIET, h->index, e->a, e->b, 0);
		return;
	}
	if (e->kind == EV_QUIET) {
		ev.kind = RF_EV_WORK_STOPPED;
		ev.quiet.volume = e->a;
		ev.quiet.epoch = e->b;
		h->gate[e->a].has_opener = false;
	} else {
		ev.hook.volume = e->a & 0xffff;
		ev.hook.hook = e->a >> 16;
		ev.hook.epoch = e->b;
		ev.hook.status = (int32_t)e->c;
	}
	host_event(w, h, &ev);
}

void host_handle_event(struct sim *w, const struct sim_event *e)
{
	struct host *h = &w->host[e->host];

	if (e->kind == EV_WAKE) {
		on_wake(w, h, e);
	} else if (e->kind == EV_RESUME) {
		if (h->paused_until && h->paused_until <= w->now)
			host_resume(w, h);
	} else if (e->kind == EV_KILL) {
		if (h->alive && h->run_id == e->b)
			host_kill(w, h);
	} else if (e->kind == EV_START) {
		if (h->alive || e->b != h->run_id)
			return;
		if (w->mix.reboot_ppm && rng_ppm(&w->rng, w->mix.reboot_ppm))
			host_reboot(w, h);
		host_start(w, h);
	} else if (h->alive && h->run_id == e->run_id) {
		if (h->paused_until > w->now) {
			struct sim_event later = *e;

			later.at = h->paused_until;
			heap_push(&w->heap, &later);
		} else if (e->kind == EV_FENCE_REPLY) {
			on_fence_reply(w, h, e);
		} else if (e->kind == EV_STOP) {
			stop_event(w, h, e);
		} else {
			on_hook_finished(w, h, e);
		}
	}
}

bool host_in_current_area(const struct sim *w, const struct host *h)
{
	return h->area == w->area;
}

bool host_leads(const struct sim *w, const struct host *h, uint32_t volume)
{
	struct rf_core_volume v;

	if (!h->alive || !host_in_current_area(w, h))
		return false;
	rf_core_volume(rf_node_core(h->node), volume, &v);
	return v.role == RF_ROLE_ACTIVE;
}

struct host *host_leader(struct sim *w, uint32_t volume)
{
	struct host *found = NULL;
	uint64_t best = 0;

	for (uint32_t i = 0; i < w->hosts; i++) {
		struct rf_core_volume v;

		if (!host_leads(w, &w->host[i], volume))
			continue;
		rf_core_volume(rf_node_core(w->host[i].node), volume, &v);
		if (v.epoch >= best) {
			best = v.epoch;
			found = &w->host[i];
		}
	}
	return found;
}
