/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Handles administrator commands, health check results, the shutdown of this node, and stop
 * requests that other hosts write to this node's mailbox record on the quorum disks.
 */
#include "state.h"

void rf_admin_init(struct rf_core *c)
{
	c->admin.priority = c->cfg.priority;
	rf_admin_set_host(c, c->cfg.host);
}

void rf_admin_set_host(struct rf_core *c, const char *host)
{
	__builtin_memcpy(c->admin.host, host, sizeof(c->admin.host));
}

void rf_admin_on_health(struct rf_core *c, const struct rf_event *e)
{
	c->admin.is_unhealthy = !e->health.is_healthy;
	c->admin.lacks_link = c->admin.is_unhealthy && e->health.lacks_link;
}

/*
 * Begin a voluntary end (rule STOP_FIRST). Refuse it while the volume's election records on the
 * quorum disks are unreadable, because no other node could take over.
 */
static void give_up_on_request(struct rf_core *c, struct volume *v, enum rf_cause cause,
			       uint32_t to)
{
	rf_assert(cause == RF_CAUSE_HANDOVER || !to);
	if (!v || !rf_owns_epoch(v))
		return;
	if (!rf_claim_is_readable(c, v))
		rf_emit_own_decision(c, v, RF_DECISION_RELEASE_REFUSED, v->claim.unreadable, 0);
	else if (cause != RF_CAUSE_HANDOVER ||
		 (!rf_super_is_pool(&c->super) && to - 1 < c->nodes && to != c->me))
		rf_stop_begin(c, v, cause, to);
}

void rf_admin_on_command(struct rf_core *c, struct volume *v, const struct rf_event *e)
{
	rf_assert(e->kind == RF_EV_ADMIN);
	switch ((enum rf_admin)e->admin.verb) {
	case RF_ADMIN_RESIGN:
		give_up_on_request(c, v, RF_CAUSE_RESIGNED, 0);
		break;
	case RF_ADMIN_LEAVE_VOLUME:
		give_up_on_request(c, v, RF_CAUSE_SHUTDOWN, 0);
		break;
	case RF_ADMIN_HANDOVER:
		give_up_on_request(c, v, RF_CAUSE_HANDOVER, e->admin.node);
		break;
	case RF_ADMIN_PAUSE:
	case RF_ADMIN_RESUME:
		c->admin.is_paused = e->admin.verb == RF_ADMIN_PAUSE;
		rf_each_volume (c, other)
			if (!c->admin.is_paused)
				rf_holdoff_on_recovery(other);
		rf_emit_own_decision(c, NULL, RF_DECISION_PAUSED, c->admin.is_paused, 0);
		break;
	case RF_ADMIN_SHUTDOWN:
		c->admin.is_leaving = true;
		break;
	case RF_ADMIN_LEAVE: /* A shutdown of the host is a voluntary end (rule STOP_FIRST). */
		if (rf_super_is_pool(&c->super))
			break;
		c->admin.is_paused = true;
		rf_each_volume (c, other)
			if (rf_owns_epoch(other))
				rf_stop_begin(c, other, RF_CAUSE_SHUTDOWN, 0);
		break;
	case RF_ADMIN_PRIORITY:
		c->admin.priority = e->admin.node;
		break;
	case RF_ADMIN_HANDOVER_LIMIT:
		c->admin.handover_limit = e->admin.node;
		break;
	case RF_ADMIN_CHECK_AREA:
		rf_overwrite_check_all(c);
		break;
	case RF_ADMIN_HEADERS_OVERWRITTEN:
		rf_overwrite_on_headers(c, (uint8_t)e->admin.node);
		break;
	case RF_ADMIN_EVICT:
		rf_eviction_force(c, e->admin.node);
		break;
	case RF_ADMIN_REMOVE_KEY:
		rf_eviction_remove_key(c, e->admin.node);
		break;
	case RF_ADMIN_REWRITE_LOCKS:
		rf_locks_request_rewrite(c, e->admin.node, e->admin.len);
		break;
	case RF_ADMIN_ADD_DEVICES:
		if (v && rf_owns_epoch(v))
			rf_lease_add_devices(c, v);
		break;
	case RF_ADMIN_OLD_IO_DONE:
		rf_resume_on_old_io_done(c);
		break;
	case RF_ADMIN_STATE_PUT:
		if (v)
			rf_commit_put(c, v, e);
		break;
	}
}

void rf_admin_restore_stop_seq(struct rf_core *c, uint64_t seq)
{
	rf_assert(c->join.stage != JOIN_DONE);
	c->admin.stop_seq = seq;
}

void rf_admin_on_mailbox(struct rf_core *c, const struct rf_mailbox *m)
{
	if (m->order != RF_ORDER_STOP || RF_RULE(ORDER, m->incarnation != c->incarnation) ||
	    m->seq <= c->admin.stop_seq || c->admin.pending_stop_seq)
		return;
	c->admin.pending_stop_seq = m->seq;
	c->admin.stop_from = m->from;
	c->admin.is_stopped = true;
	rf_emit_own_decision(c, NULL, RF_DECISION_STOP_REQUESTED, m->from, m->seq);
}

/*
 * Give up the leadership of all volumes when the daemon shuts down or `ringfence fence` has
 * asked this node to stop. Such a stop request does not wait for the programs, and the node
 * acknowledges it on the quorum disks after all its writes have drained (rule ORDER).
 */
void rf_admin_advance(struct rf_core *c)
{
	bool busy = false;

	if (!c->admin.is_leaving && !c->admin.pending_stop_seq)
		return;
	rf_each_volume (c, v) {
		if (c->admin.pending_stop_seq)
			rf_leadership_lose(
				c, v,
				c->admin.is_leaving ? RF_CAUSE_SHUTDOWN : RF_CAUSE_ORDERED, 0);
		else
			rf_stop_begin(c, v, RF_CAUSE_SHUTDOWN, 0);
		busy |= v->role == RF_ROLE_CLOSING || v->earlier.is_open;
	}
	if (busy || !c->admin.pending_stop_seq)
		return;
	c->admin.stop_seq = c->admin.pending_stop_seq;
	c->admin.pending_stop_seq = 0;
	rf_slot_mark_dirty(c);
}

/* Close the write gates of all volumes and stop this daemon run (incarnation) permanently. */
void rf_halt(struct rf_core *c, uint32_t reason)
{
	rf_assert(!c->admin.is_halted);
	c->admin.is_halted = true;
	rf_each_volume (c, v) {
		if (v->role >= RF_ROLE_OPENING) {
			rf_emit_fence(c, RF_DO_REVOKE, v, 0);
			rf_emit(c, RF_DO_CANCEL)->cancel.volume = v->number;
		}
		rf_role_set(v, RF_ROLE_STOPPED);
	}
	rf_emit(c, RF_DO_HALT)->halt.reason = reason;
}

void rf_halt_on_conflict(struct rf_core *c, enum rf_decision_code why, uint64_t a, uint64_t b)
{
	rf_emit_own_decision(c, NULL, why, a, b);
	rf_halt(c, RF_CAUSE_STOLEN);
}
