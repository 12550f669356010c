/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements the entry point of the protocol core. rf_core_step() passes one event to the
 * responsible module, lets every module advance, and returns the actions (effects) that the
 * caller must perform. core.h describes the contract.
 */
#include "state.h"

static struct volume *find_volume(struct rf_core *c, uint32_t number)
{
	return number < c->volumes ? &c->volume[number] : NULL;
}

static void handle_fence_event(struct rf_core *c, struct volume *v, const struct rf_event *e)
{
	rf_assert(!e->fence.ruling_epoch || e->fence.result == RF_FENCE_STALE);
	rf_claim_raise_floor(c, v, e->fence.ruling_epoch);
	switch (e->fence.verb) {
	/*
	 * The fencer process has cut off this node's write access without being asked to. If
	 * the result is STALE, the reason is that a newer leader exists.
	 */
	case 0:
		rf_lease_on_fence_closed(c, v, e->fence.epoch, e->fence.result);
		break;
	case RF_FENCE_GRANT:
		rf_lease_on_granted(c, v, e->fence.epoch, e->fence.result);
		break;
	case RF_FENCE_EVICT:
		if (e->fence.epoch != v->leadership.epoch)
			break;
		if (e->fence.result != RF_FENCE_OK)
			rf_eviction_on_failure(c, v, e->fence.error);
		if (v->exclusion.evicting && !e->fence.is_late)
			rf_exclusion_on_evicted(c, v, e->fence.result, e->fence.error);
		break;
	case RF_FENCE_FLUSH:
		rf_cache_on_flushed(c, v, e->fence.result);
		break;
	case RF_FENCE_REVOKE:
		if (e->fence.epoch == 0)
			rf_earlier_gate_on_revoked(v, e->fence.result);
		else
			rf_leadership_on_revoked(c, v, e);
		break;
	}
}

/*
 * The next heartbeat writes this node's new name to its slot. A peer's new name needs a read,
 * because slots are not polled while the network works. A joining node keeps its name, because
 * it compares that name with the previous contents of its slot.
 */
static void handle_rename(struct rf_core *c, const struct rf_event *e)
{
	if (c->join.stage != JOIN_DONE)
		return;
	if (e->rename.node == c->me)
		rf_admin_set_host(c, e->rename.host);
	else
		rf_peer_read_slot(c, e->rename.node);
}

static bool affects_one_volume(const struct rf_event *e)
{
	return e->kind == RF_EV_FENCE || e->kind == RF_EV_HOOK ||
	       e->kind == RF_EV_WORK_STOPPED || e->kind == RF_EV_HISTORY ||
	       e->kind == RF_EV_STOP;
}

static void dispatch_event(struct rf_core *c, const struct rf_event *e)
{
	/* The members of the event union that use `v` all start with the volume number. */
	struct volume *v = find_volume(c, e->fence.volume);

	if (affects_one_volume(e))
		rf_step_set_scope(c, v);
	switch (e->kind) {
	case RF_EV_TICK:
		break;
	case RF_EV_IO:
	case RF_EV_IO_LATE:
		rf_op_on_event(c, e);
		break;
	case RF_EV_MESSAGE:
		rf_peer_on_message(c, e);
		break;
	case RF_EV_FENCE:
		if (v)
			handle_fence_event(c, v, e);
		break;
	case RF_EV_HOOK:
		if (v)
			rf_leadership_on_hook(c, v, e->hook.hook, e->hook.epoch,
					      e->hook.status);
		break;
	case RF_EV_WORK_STOPPED:
		if (v)
			rf_leadership_on_quiet(v, e->quiet.epoch);
		break;
	case RF_EV_STOP:
	case RF_EV_DEVICES_WORK:
		if (v)
			rf_stop_on_event(c, v, e);
		break;
	case RF_EV_ADMIN:
		rf_admin_on_command(c, find_volume(c, e->admin.volume), e);
		break;
	case RF_EV_HEALTH:
		rf_admin_on_health(c, e);
		break;
	case RF_EV_LINK:
		rf_impairment_on_link(c, e->link.up);
		break;
	case RF_EV_IMPAIRMENT:
		rf_impairment_on_report(c, v, e);
		break;
	case RF_EV_HISTORY:
		if (v)
			rf_policy_on_history(v, e);
		break;
	case RF_EV_LOCK:
		rf_locks_on_request(c, &e->lock);
		break;
	case RF_EV_PRESENCE:
		rf_rivals_on_presence(c, &e->presence);
		break;
	case RF_EV_OBSTACLE:
	case RF_EV_PLACEMENT:
		rf_readiness_on_event(c, v, e);
		break;
	case RF_EV_RENAME:
		handle_rename(c, e);
		break;
	case RF_EV_CHANGE:
		rf_migrate_on_event(c, e);
		break;
	default: /* Only RF_EV_CAPABILITIES has no case label. */
		if (v)
			rf_declaration_on_report(c, v, e);
		break;
	}
}

static void advance_volume(struct rf_core *c, struct volume *v)
{
	rf_leadership_check(c, v);
	rf_policy_advance(c, v);
	rf_stop_advance(c, v);
	rf_eviction_advance(c, v);
	rf_earlier_gate_advance(c, v);
	rf_declaration_advance(c, v);
	rf_exclusion_check_blocker(c, v);
	rf_claim_advance(c, v);
	rf_campaign_advance(c, v);
	rf_ballot_advance(c, v);
	rf_exclusion_advance(c, v);
	rf_lease_advance(c, v);
	rf_commit_advance(c, v);
	rf_cache_advance(c, v);
	rf_leadership_advance(c, v);
	rf_detector_report_leader(c, v);
}

/*
 * Return true if all volumes must be processed after the current event, because a timer has
 * expired or a node-wide condition applies. Otherwise only the event's own volume is processed.
 * Each volume causes events at every heartbeat, so always processing all volumes would have
 * quadratic cost.
 */
static bool must_advance_all_volumes(const struct rf_core *c)
{
	return c->volumes == 1 || c->now >= c->volume_timeout_ns ||
	       c->now >= c->heartbeat.next_ns || c->admin.is_halted || c->admin.is_leaving ||
	       c->admin.pending_stop_seq || c->migration.is_frozen || c->rollback.disks ||
	       c->rollback.is_fatal || c->locks.pending;
}

static void advance_core(struct rf_core *c)
{
	if (c->admin.is_leaving && c->join.stage < JOIN_RESUME && rf_join_must_abort(c)) {
		rf_halt(c, RF_CAUSE_SHUTDOWN);
		return;
	}
	rf_join_advance(c);
	if (c->join.stage != JOIN_DONE)
		return;
	rf_migrate_advance(c);
	rf_rivals_advance(c);
	rf_impairment_probe_link(c);
	/* Lock requests start evictions, and then use their results in the same step. */
	rf_locks_advance(c);
	if (c->step.volume)
		advance_volume(c, c->step.volume);
	else
		rf_each_volume (c, v)
			advance_volume(c, v);
	rf_admin_advance(c);
	rf_locks_advance(c);
	rf_heartbeat_advance(c);
	rf_impairment_advance(c);
	rf_lock_table_push(c);
	rf_next_timeout_update(c);
}

void rf_core_step(struct rf_core *c, const struct rf_event *e, struct rf_effects *out)
{
	rf_assert(e->kind >= RF_EV_TICK && e->kind <= RF_EV_LAST);
	rf_assert(e->now_ns >= c->now);
	if (RF_RULE(GAP, c->join.stage == JOIN_DONE))
		rf_detector_check_stall(c, e->now_ns);
	rf_step_begin(c, e);
	if (!c->admin.is_halted)
		dispatch_event(c, e);
	if (must_advance_all_volumes(c))
		rf_step_set_scope(c, NULL);
	if (!c->admin.is_halted)
		advance_core(c);
	rf_step_finish(c, out);
}
