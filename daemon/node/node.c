/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Passes one event to the protocol core and performs the actions (effects) that the core
 * requests, in the order that core.h requires.
 *
 * If an action cannot be started, later actions that grant write access or announce this node's
 * state are skipped. Actions that revoke write access are always performed. The core receives a
 * failure event for each failed or skipped action.
 */
#include <errno.h>
#include <string.h>

#include "daemon/lib/format/assert.h"
#include "node.h"

struct rf_node {
	struct rf_effect_ops ops;
	struct rf_core *core;
	struct rf_effects effects;
	/*
	 * Queue of failure events for the protocol core, one for each requested action (effect)
	 * that could not be started.
	 */
	struct rf_event *failed;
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
	/*
	 * Size the queue of failed actions for twice as many actions as the protocol core can
	 * request for one event. When the core handles a failure, it can request further
	 * actions that also fail.
	 */
	uint32_t max = 2 * rf_core_effects_max(cfg);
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

static uint32_t effect_fence_verb(enum rf_effect_kind kind)
{
	return kind == RF_DO_REVOKE    ? RF_FENCE_REVOKE
	       : kind == RF_DO_EVICT   ? RF_FENCE_EVICT
	       : kind == RF_DO_CONFIRM ? RF_FENCE_CONFIRM
	       : kind == RF_DO_FLUSH   ? RF_FENCE_FLUSH
				       : RF_FENCE_GRANT;
}

/*
 * The protocol core requests a list of actions (effects) for each event. Return true if an
 * action of this kind must still be performed after an earlier action in the list has failed.
 * Examples are disk I/O, logging and revoking write access. The result of a lock request
 * depends only on I/O that has already completed.
 */
static bool is_unconditional_effect(enum rf_effect_kind kind)
{
	return kind == RF_DO_REVOKE || kind == RF_DO_HALT || kind == RF_DO_IO ||
	       kind == RF_DO_CANCEL || kind == RF_DO_FLUSH || kind == RF_DO_DECISION ||
	       kind == RF_DO_LOCK || kind == RF_DO_STOP;
}

static int apply_effect(struct rf_node *n, const struct rf_effect *e)
{
	void *ctx = n->ops.ctx;

	switch (e->kind) {
	case RF_DO_REVOKE:
	case RF_DO_EVICT:
	case RF_DO_GRANT:
	case RF_DO_CONFIRM:
	case RF_DO_FLUSH:
		return n->ops.fence(ctx, effect_fence_verb(e->kind), e);
	case RF_DO_HALT:
		n->ops.halt(ctx, e->halt.reason);
		return 0;
	case RF_DO_IO:
		return n->ops.io(ctx, e);
	case RF_DO_LOCK:
		n->ops.lock(ctx, &e->lock);
		return 0;
	case RF_DO_CANCEL:
		return n->ops.cancel(ctx, e);
	case RF_DO_STOP:
		n->ops.stop(ctx, &e->stop);
		return 0;
	case RF_DO_HOOK:
		return n->ops.hook(ctx, e);
	case RF_DO_SEND:
		/* Datagrams may be lost anyway, so a failed send is not an error. */
		n->ops.send(ctx, e);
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

/*
 * Queue an event that notifies the protocol core that a requested action (effect) was not
 * performed.
 */
static void queue_failure_event(struct rf_node *n, const struct rf_effect *e,
				const struct rf_event *cause, int error)
{
	struct rf_event *ev;

	/*
	 * The election state machine (the protocol core) gets no event when one of the actions
	 * listed below fails to start. This matters most for RF_DO_CANCEL, which stops the
	 * leader's hooks and commands, because any event could be taken to mean that they have
	 * stopped. With no event, this node's record on the quorum disks still shows that it
	 * may write, so the other nodes keep waiting.
	 */
	if (e->kind == RF_DO_SEND || e->kind == RF_DO_EXIT_MESSAGE ||
	    e->kind == RF_DO_DECISION || e->kind == RF_DO_HALT || e->kind == RF_DO_CANCEL ||
	    e->kind == RF_DO_CONFIRM || (e->kind == RF_DO_FLUSH && e->fence.deadline_ns))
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

/*
 * Return true if the daemon must save its state for a restart (the checkpoint) before it
 * performs the actions that the protocol core has just requested. A restarted daemon must know
 * about each disk write that started or completed, each leadership that ended, and each hook
 * that started.
 */
static bool needs_checkpoint(const struct rf_node *n, const struct rf_event *event)
{
	bool needed =
		(event->kind == RF_EV_IO || event->kind == RF_EV_IO_LATE) && event->io.wrote;

	for (uint32_t i = 0; i < n->effects.count && !needed; i++) {
		const struct rf_effect *e = &n->effects.effect[i];

		needed = RF_RULE(CHECKPOINT_FIRST,
				 e->kind == RF_DO_REVOKE || e->kind == RF_DO_HALT ||
					 e->kind == RF_DO_HOOK || e->kind == RF_DO_STOP ||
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

/*
 * Deliver the queued events that notify the election state machine (the protocol core) that an
 * action it requested has failed. Each call delivers a limited number, so that persistent
 * failures cannot cause an endless loop. The remaining events stay queued for the next call.
 */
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
