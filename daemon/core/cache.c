/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Flushes the host's page cache of a volume when the leadership changes, so that no cached page
 * of one epoch is used in another. The fencer process flushes once in each of three stages, and
 * the leadership waits for each flush:
 *
 * - EXCLUDING: before this host gets write access (rule CACHE_EVICT).
 * - LOADING: after this host has write access and older leaders are fenced (rule CACHE_OPEN).
 * - CLOSING: after all services have stopped, and before the node reports on the quorum disks
 *   that it has stopped writing (rule CACHE_CLOSE).
 *
 * The first two flushes run while the node waits for the quorum disks anyway.
 */
#include "state.h"

static enum rf_role get_flush_stage(const struct volume *v)
{
	return v->role == RF_ROLE_OPENING ? RF_ROLE_EXCLUDING : v->role;
}

static bool needs_flush(const struct volume *v)
{
	switch (get_flush_stage(v)) {
	case RF_ROLE_EXCLUDING:
		return RF_RULE(CACHE_EVICT, v->local.can & RF_FENCE_CAN_EVICT);
	case RF_ROLE_LOADING:
		return RF_RULE(CACHE_OPEN, true);
	case RF_ROLE_CLOSING:
		return RF_RULE(CACHE_CLOSE, v->closing.work_started);
	default:
		return false;
	}
}

static bool is_flush_current(const struct volume *v)
{
	return v->flush.epoch == v->leadership.epoch && v->flush.stage == get_flush_stage(v);
}

bool rf_cache_is_flushed(const struct volume *v)
{
	return !v->local.has_cache || v->is_foreign_lease || !needs_flush(v) ||
	       (is_flush_current(v) && v->flush.is_done);
}

void rf_cache_advance(struct rf_core *c, struct volume *v)
{
	struct rf_effect *e;

	if (rf_cache_is_flushed(v) || v->flush.is_pending ||
	    (is_flush_current(v) && c->now < v->flush.retry_ns))
		return;
	if (v->role == RF_ROLE_CLOSING && (!v->closing.work_stopped || v->closing.hooks))
		return;
	v->flush = (struct cache_flush){
		.epoch = v->leadership.epoch, .stage = get_flush_stage(v), .is_pending = true};
	e = rf_emit(c, RF_DO_FLUSH);
	e->fence.volume = v->number;
	e->fence.epoch = v->leadership.epoch;
	e->fence.flags = v->role == RF_ROLE_LOADING ? RF_FENCE_FLUSH_INVALIDATE : 0;
}

/*
 * Handle the result of a page cache flush.
 *
 * BUSY means that the device was flushed, but a file system that is mounted on it still has
 * cached data. The daemon reports this as a fault. The node also gives up the leadership.
 *
 * If the flush fails while a new leader is loading the volume's stored state, the node gives up
 * the leadership, because it would keep renewing a lease that it cannot use. Any other failed
 * flush is retried.
 */
void rf_cache_on_flushed(struct rf_core *c, struct volume *v, uint32_t result)
{
	if (!v->flush.is_pending)
		return;
	v->flush.is_pending = false;
	if (!is_flush_current(v))
		return;
	v->flush.is_done = result == RF_FENCE_OK || result == RF_FENCE_BUSY;
	v->flush.retry_ns = c->now + c->hb_ns;
	if (v->role == RF_ROLE_CLOSING) {
		rf_leadership_report_drain(c, v, v->flush.is_done);
	} else if (result == RF_FENCE_BUSY ||
		   (!v->flush.is_done && v->role == RF_ROLE_LOADING)) {
		rf_emit_own_decision(c, v, RF_DECISION_GATE_FAILED, RF_FENCE_FLUSH, result);
		rf_leadership_lose(c, v, RF_CAUSE_GATE, 0);
	}
}

/*
 * Ask the fencer process to write back the page cache when the lease expires, even if the
 * daemon hangs (rule CACHE_DEADLINE). With fence = expiry, nothing would stop a later writeback
 * from overwriting the next leader's data. Linux cannot discard the dirty pages of a block
 * device.
 */
void rf_cache_set_deadline(struct rf_core *c, const struct volume *v)
{
	struct rf_effect *e;

	if (!RF_RULE(CACHE_DEADLINE, v->local.has_cache && rf_lease_is_unenforced(v)))
		return;
	if (v->role == RF_ROLE_CLOSING && is_flush_current(v))
		return; /* The node is giving up the volume and has already requested an
			   immediate page cache flush, so do not schedule another for the lease
			   expiry. */
	e = rf_emit(c, RF_DO_FLUSH);
	e->fence.volume = v->number;
	e->fence.epoch = v->leadership.epoch;
	e->fence.grace_ns = c->grace_ns;
	e->fence.deadline_ns = v->lease.deadline_ns;
}
