/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * One step, its effects, their order of duty (core.h): a later
 * effect is never applied when an earlier one failed. What takes rights away is
 * always applied; what gives or tells is not, once something before it could
 * not be started; each effect that fails comes back to the core as the event it
 * was waiting for.
 */
#include <errno.h>
#include <string.h>

#include "daemon/lib/format/assert.h"
#include "node.h"

struct rf_node {
	struct rf_effect_ops ops;
	struct rf_core *core;
	struct rf_effects effects;
	struct rf_event *failed; /* events of effects that could not be started */
	uint32_t failed_count, failed_max;
	uint64_t wake_ns;
};

static size_t align_to_cache_line(size_t n)
{
	return (n + 63) & ~(size_t)63;
}

size_t rf_node_bytes(const struct rf_core_config *cfg)
{
	size_t max = 2 * (size_t)rf_core_effects_max(cfg);

	return align_to_cache_line(sizeof(struct rf_node)) +
	       align_to_cache_line(max * sizeof(struct rf_effect)) +
	       align_to_cache_line(max * sizeof(struct rf_event)) +
	       align_to_cache_line(rf_core_bytes(cfg));
}

struct rf_node *rf_node_init(void *memory, const struct rf_core_config *cfg,
			     const struct rf_effect_ops *ops)
{
	uint32_t max = 2 * rf_core_effects_max(cfg); /* room for failures of failures */
	struct rf_node *n = memory;
	uint8_t *at = (uint8_t *)memory + align_to_cache_line(sizeof(*n));

	memset(n, 0, sizeof(*n));
	n->ops = *ops;
	n->effects.effect = (void *)at;
	at += align_to_cache_line(max * sizeof(struct rf_effect));
	n->failed = (void *)at;
	n->failed_max = max;
	at += align_to_cache_line(max * sizeof(struct rf_event));
	n->core = rf_core_init(at, cfg);
	return n;
}

const struct rf_core *rf_node_core(const struct rf_node *n)
{
	return n->core;
}

/* ---- one effect ---- */

static uint32_t effect_fence_verb(enum rf_effect_kind kind)
{
	return kind == RF_DO_REVOKE  ? RF_FENCE_REVOKE
	       : kind == RF_DO_EVICT ? RF_FENCE_EVICT
	       : kind == RF_DO_FLUSH ? RF_FENCE_FLUSH
				     : RF_FENCE_GRANT;
}

/* Takes rights away, or tells only this host: applied whatever failed before. */
static bool is_unconditional_effect(enum rf_effect_kind kind)
{
	return kind == RF_DO_REVOKE || kind == RF_DO_HALT || kind == RF_DO_IO ||
	       kind == RF_DO_CANCEL || kind == RF_DO_FLUSH || kind == RF_DO_DECISION;
}

static int apply_effect(struct rf_node *n, const struct rf_effect *e)
{
	void *ctx = n->ops.ctx;

	switch (e->kind) {
	case RF_DO_REVOKE:
	case RF_DO_EVICT:
	case RF_DO_GRANT:
	case RF_DO_FLUSH:
		return n->ops.fence(ctx, effect_fence_verb(e->kind), e);
	case RF_DO_HALT:
		n->ops.halt(ctx, e->halt.reason);
		return 0;
	case RF_DO_IO:
		return n->ops.io(ctx, e);
	case RF_DO_CANCEL:
		return n->ops.cancel(ctx, e);
	case RF_DO_HOOK:
		return n->ops.hook(ctx, e);
	case RF_DO_SEND:
		n->ops.send(ctx, e); /* a hint: its loss fails nothing */
		return 0;
	case RF_DO_EXIT_MESSAGE:
		n->ops.set_exit_message(ctx, e);
		return 0;
	case RF_DO_DECISION:
		n->ops.log_decision(ctx, &e->decision);
		return 0;
	}
	return -EINVAL;
}

/* The event that tells the core its effect did not happen. */
static void queue_failure_event(struct rf_node *n, const struct rf_effect *e,
				const struct rf_event *cause, int error)
{
	struct rf_event *ev;

	/* A cancel that could not start is not quiet: the slot stays OPEN, peers wait. */
	if (e->kind == RF_DO_SEND || e->kind == RF_DO_EXIT_MESSAGE ||
	    e->kind == RF_DO_DECISION || e->kind == RF_DO_HALT || e->kind == RF_DO_CANCEL ||
	    (e->kind == RF_DO_FLUSH && e->fence.deadline_ns))
		return;
	rf_assert(n->failed_count < n->failed_max);
	ev = &n->failed[n->failed_count++];
	memset(ev, 0, sizeof(*ev));
	ev->now_ns = cause->now_ns;
	ev->unix_ns = cause->unix_ns;
	switch (e->kind) {
	case RF_DO_IO:
		ev->kind = RF_EV_IO;
		ev->io.op = e->io.op;
		ev->io.status = error;
		break;
	case RF_DO_HOOK:
		ev->kind = RF_EV_HOOK;
		ev->hook.volume = e->hook.volume;
		ev->hook.hook = e->hook.hook;
		ev->hook.epoch = e->hook.epoch;
		ev->hook.status = error;
		break;
	default:
		ev->kind = RF_EV_FENCE;
		ev->fence.volume = e->fence.volume;
		ev->fence.verb = effect_fence_verb(e->kind);
		ev->fence.epoch = e->fence.epoch;
		ev->fence.result = RF_FENCE_FAILED;
		break;
	}
}

/* ---- one step ---- */

/* A write begins or has ended, a leadership ends, or work begins under it. */
static bool needs_checkpoint(const struct rf_node *n, const struct rf_event *event)
{
	bool needed =
		(event->kind == RF_EV_IO || event->kind == RF_EV_IO_LATE) && event->io.wrote;

	for (uint32_t i = 0; i < n->effects.count && !needed; i++) {
		const struct rf_effect *e = &n->effects.effect[i];

		needed = RF_RULE(CHECKPOINT_FIRST,
				 e->kind == RF_DO_REVOKE || e->kind == RF_DO_HALT ||
					 e->kind == RF_DO_HOOK ||
					 e->kind == RF_DO_EXIT_MESSAGE ||
					 (e->kind == RF_DO_IO && e->io.write_len));
	}
	return needed;
}

static void step_and_apply(struct rf_node *n, const struct rf_event *event)
{
	bool all_started = true;

	rf_core_step(n->core, event, &n->effects);
	if (n->ops.save_checkpoint && needs_checkpoint(n, event))
		n->ops.save_checkpoint(n->ops.ctx);
	for (uint32_t i = 0; i < n->effects.count; i++) {
		const struct rf_effect *e = &n->effects.effect[i];
		int err = -ECANCELED;

		if (all_started || is_unconditional_effect(e->kind))
			err = apply_effect(n, e);
		if (err < 0) {
			all_started = false;
			queue_failure_event(n, e, event, err);
		}
	}
}

/* Failed events are fed back at once, but a world in which everything fails must
 * not keep us here: what is left after a few rounds waits for the next event. */
static void dispatch_failure_events(struct rf_node *n, uint64_t now_ns)
{
	uint32_t done = 0;

	while (done < n->failed_count && done < n->failed_max / 2) {
		struct rf_event failed = n->failed[done++];

		failed.now_ns = now_ns;
		step_and_apply(n, &failed);
	}
	n->failed_count -= done;
	memmove(n->failed, n->failed + done, n->failed_count * sizeof(*n->failed));
}

uint32_t rf_node_dispatch(struct rf_node *n, const struct rf_event *event)
{
	uint32_t volume;
	uint64_t wake;

	step_and_apply(n, event);
	volume = n->failed_count ? RF_NO_VOLUME : n->effects.volume;
	if (n->failed_count)
		dispatch_failure_events(n, event->now_ns);
	wake = rf_core_next_timeout_ns(n->core);
	if (n->ops.set_wakeup && (wake != n->wake_ns || wake <= event->now_ns)) {
		n->wake_ns = wake;
		n->ops.set_wakeup(n->ops.ctx, wake);
	}
	return volume;
}
