/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Collects the actions (effects) that the core requests while it processes one event, and
 * returns them in the required order.
 */
#include <string.h>

#include "actions.h"
#include "state.h"

void rf_step_init(struct rf_core *c, struct rf_effect *queue, uint8_t *arena,
		  size_t arena_bytes)
{
	c->now = c->cfg.now_ns;
	c->unix_ns = c->cfg.unix_ns;
	c->step = (struct step){
		.queue = queue,
		.capacity = rf_core_effects_max(&c->cfg),
		.decisions_max = 48 + 6 * c->volumes + 3 * c->nodes,
		.arena = arena,
		.arena_bytes = arena_bytes,
		/* The state of an xorshift generator must not be 0. */
		.random = (c->cfg.seed ^ 0x9e3779b97f4a7c15ull) | 1,
	};
}

void rf_step_begin(struct rf_core *c, const struct rf_event *e)
{
	c->now = e->now_ns;
	if (e->unix_ns)
		c->unix_ns = e->unix_ns;
	c->step.count = 0;
	c->step.decisions = 0;
	c->step.arena_used = 0;
	c->step.volume = NULL;
}

void rf_step_set_scope(struct rf_core *c, struct volume *v)
{
	rf_assert(!v || v == &c->volume[v->number]);
	c->step.volume = v;
}

/*
 * Return true if the queued action `e` must be dropped because this node has lost the
 * leadership since queuing it. This applies to grants, to confirmations, to requests to
 * fence the old leader, and to the orderly stop.
 */
static bool is_effect_withdrawn(const struct rf_core *c, const struct rf_effect *e)
{
	if (e->kind == RF_DO_STOP)
		return !rf_owns_epoch(&c->volume[e->stop.volume]);
	return (e->kind == RF_DO_GRANT || e->kind == RF_DO_EVICT || e->kind == RF_DO_CONFIRM) &&
	       !rf_owns_epoch(&c->volume[e->fence.volume]);
}

void rf_step_finish(struct rf_core *c, struct rf_effects *out)
{
	out->count = 0;
	out->volume = c->step.volume ? c->step.volume->number : RF_NO_VOLUME;
	for (int kind = RF_DO_REVOKE; kind <= RF_DO_LAST; kind++)
		for (uint32_t i = 0; i < c->step.count; i++)
			if ((int)c->step.queue[i].kind == kind &&
			    !is_effect_withdrawn(c, &c->step.queue[i]))
				out->effect[out->count++] = c->step.queue[i];
	rf_assert(out->count <= c->step.count);
	rf_assert(c->step.arena_used <= c->step.arena_bytes &&
		  c->step.decisions <= c->step.decisions_max);
}

/*
 * Return a pseudo-random number less than `below`. The generator (xorshift64*) is suitable only
 * for back-off and jitter.
 */
uint32_t rf_random(struct rf_core *c, uint32_t below)
{
	rf_assert(below > 0);
	c->step.random ^= c->step.random >> 12;
	c->step.random ^= c->step.random << 25;
	c->step.random ^= c->step.random >> 27;
	return (uint32_t)((c->step.random * 0x2545f4914f6cdd1dull) >> 33) % below;
}

struct rf_effect *rf_emit(struct rf_core *c, enum rf_effect_kind kind)
{
	struct rf_effect *e;

	rf_assert(c->step.count < c->step.capacity);
	e = &c->step.queue[c->step.count++];
	memset(e, 0, sizeof(*e));
	e->kind = kind;
	return e;
}

#define MARK_ACTION(code) [RF_DECISION_##code] = true,

/* Return true if the daemon acts on this decision, for example by running a hook. */
static bool needs_action(const struct rf_core *c, enum rf_decision_code code, uint64_t a)
{
	static const bool has_action[RF_DECISION_COUNT] = {RF_ACTIONS(MARK_ACTION)};

	rf_assert(code < RF_DECISION_COUNT);
	/*
	 * The `fenced` hook of a volume runs for each node that was stopped by force, which
	 * means that its writes were aborted or its lease expired.
	 */
	if (code == RF_DECISION_NODE_EXCLUDED)
		return !rf_super_is_pool(&c->super) && a & (RF_WAY_ABORTED | RF_WAY_EXPIRED);
	return has_action[code];
}

/*
 * Queue a decision. Decisions that are only logged are dropped beyond a fixed limit, so that
 * the queue always has space for the other effects.
 */
void rf_emit_decision(struct rf_core *c, const struct volume *v, enum rf_decision_code code,
		      uint32_t node, uint64_t epoch, uint64_t a, uint64_t b)
{
	bool is_required = needs_action(c, code, a);

	if (!is_required && c->step.decisions >= c->step.decisions_max)
		return;
	c->step.decisions += !is_required;
	rf_emit(c, RF_DO_DECISION)->decision = (struct rf_decision){
		code, v ? v->number : RF_NO_VOLUME, node, epoch, a, b, is_required};
}

void rf_emit_own_decision(struct rf_core *c, const struct volume *v, enum rf_decision_code code,
			  uint64_t a, uint64_t b)
{
	rf_emit_decision(c, v, code, c->me, v ? v->leadership.epoch : 0, a, b);
}

/*
 * Encode and queue a datagram. If the buffer is full, the datagram is dropped. That is safe,
 * because only the quorum disks determine which node may write.
 */
static void emit_message(struct rf_core *c, enum rf_effect_kind kind, uint32_t to,
			 enum rf_exit_message exit_message, const struct rf_msg *m)
{
	uint8_t *at = c->step.arena + c->step.arena_used;
	struct rf_effect *e;

	if (c->step.arena_used + RF_MESSAGE_BYTES > c->step.arena_bytes)
		return;
	rf_assert(to <= c->nodes && to != c->me);
	e = rf_emit(c, kind);
	e->send.to = to;
	e->send.exit_message = exit_message;
	e->send.data = at;
	e->send.len = rf_msg_encode(at, m);
	c->step.arena_used += e->send.len;
	rf_assert(e->send.len <= RF_MESSAGE_BYTES);
}

void rf_emit_send(struct rf_core *c, uint32_t to, const struct rf_msg *m)
{
	emit_message(c, RF_DO_SEND, to, 0, m);
}

void rf_emit_exit_message(struct rf_core *c, enum rf_exit_message which, const struct rf_msg *m)
{
	emit_message(c, RF_DO_EXIT_MESSAGE, 0, which, m);
}

struct rf_effect *rf_emit_fence(struct rf_core *c, enum rf_effect_kind kind,
				const struct volume *v, uint64_t deadline_ns)
{
	uint64_t incarnation = v->leadership.epoch ? c->incarnation : c->join.old_incarnation;
	struct rf_effect *e = rf_emit(c, kind);

	rf_assert(kind == RF_DO_REVOKE || (rf_owns_epoch(v) && v->leadership.epoch));
	rf_assert((kind == RF_DO_GRANT) == (deadline_ns > c->now));
	e->fence.volume = v->number;
	e->fence.epoch = v->leadership.epoch;
	e->fence.incarnation = incarnation;
	e->fence.deadline_ns = deadline_ns;
	return e;
}

void rf_emit_hook(struct rf_core *c, struct volume *v, enum rf_hook hook)
{
	uint32_t cause =
		v->role == RF_ROLE_CLOSING ? v->closing.cause : v->leadership.history.cause;

	*rf_emit(c, RF_DO_HOOK) = (struct rf_effect){
		.kind = RF_DO_HOOK,
		.hook = {v->number, hook, v->leadership.epoch, v->leadership.history.prev_epoch,
			 v->lease.deadline_ns, v->leadership.history.prev_owner, cause}};
}
