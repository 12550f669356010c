/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Maintains the reservation after a takeover (acquire.c). This file checks the keys
 * periodically, registers paths that come back, and handles the end of a leadership. The check
 * only reads, unless something has happened to a path (sessions.c).
 *
 * If this host's key has disappeared, another node has preempted it. The periodic check never
 * registers such a key again, because that would let a fenced host write. Only a new takeover
 * does.
 */
#include <errno.h>
#include <inttypes.h>

#include "sessions.h"

void rf_pr_verify(struct rf_pr *p, uint64_t epoch, struct rf_pr_result *a)
{
	uint64_t own_key = rf_pr_key(p->tag, p->node, epoch);

	a->epoch = epoch;
	if (!rf_pr_check_epoch_range(epoch, a) || !rf_pr_read_keys(p, a) ||
	    !rf_pr_may_proceed(p, own_key, a))
		return;
	if (rf_pr_is_sole_registrant(p, own_key))
		rf_pr_set_result(a, RF_FENCE_OK, 0, "reserved");
	else
		rf_pr_set_result(a, RF_FENCE_FAILED, ENOENT,
				 "The device is not reserved for epoch %" PRIu64, epoch);
}

/*
 * Keep the key registered when the leadership ends, because unregistering would release the
 * reservation and let all hosts write. The next leader preempts the key, which stops this
 * host's writes, before it starts to write itself.
 */
void rf_pr_release(struct rf_pr *p, uint64_t epoch, struct rf_pr_result *a)
{
	uint64_t own_key = rf_pr_key(p->tag, p->node, epoch), held = p->held_key;

	a->epoch = epoch;
	p->held_key = 0;
	p->is_released = true;
	if (!rf_pr_read_keys(p, a)) {
		if (p->path_count && p->is_unsupported && !held)
			rf_pr_set_result(a, RF_FENCE_OK, 0,
					 "This node has no write access to revoke, because the "
					 "device does not support persistent reservations");
		return;
	}
	if (epoch && epoch <= RF_PR_EPOCH_MAX && !rf_pr_may_proceed(p, own_key, a) &&
	    a->result == RF_FENCE_STALE) {
		rf_pr_unregister_stale(p);
		return;
	}
	rf_pr_set_result(a, RF_FENCE_OK, 0,
			 p->state.is_reserved && rf_pr_key_node(p->state.holder) == p->node
				 ? "The reservation stays with this node until the next leader "
				   "preempts it"
				 : "This node does not hold the reservation");
}

/*
 * Return true if the last read shows that `own_key` has lost the reservation, or that a newer
 * epoch is registered.
 */
static bool is_held_by_other(const struct rf_pr *p, uint64_t own_key)
{
	if (!p->state.is_reserved || !rf_pr_key_same(p->state.holder, own_key))
		return true;
	return rf_pr_get_newest_epoch(p, own_key) > rf_pr_key_epoch(own_key);
}

static bool report_lost_reservation(struct rf_pr *p, struct rf_pr_result *a)
{
	uint64_t own_key = p->held_key;

	if (!is_held_by_other(p, own_key))
		rf_pr_set_result(a, RF_FENCE_FAILED, ENOENT,
				 "The reservation is lost: the array rejects writes from a new "
				 "session of this host, although key 0x%016" PRIx64
				 " is still registered",
				 own_key);
	else if (rf_pr_may_proceed(p, own_key, a) || a->result != RF_FENCE_STALE)
		rf_pr_set_result(
			a, RF_FENCE_FAILED, ENOENT,
			p->state.is_reserved
				? "The reservation is lost: another key, 0x%016" PRIx64
				  ", holds it"
				: "The reservation is lost: the array dropped key 0x%016" PRIx64
				  ". Check whether the array was restarted without APTPL",
			p->state.is_reserved ? p->state.holder : own_key);
	a->epoch = rf_pr_key_epoch(own_key);
	rf_pr_unregister_stale(p);
	for (unsigned i = 0; !p->has_stale_key && i < p->path_count; i++)
		p->path[i].key = 0; /* Mark every path as unregistered, so that the next
				       takeover registers it again. */
	return true;
}

/*
 * Register this host's reservation key on the paths that are new or have come back. Return true
 * if at least one path was registered.
 */
static bool register_missing_paths(struct rf_pr *p, uint64_t own_key)
{
	bool filled = false;
	bool is_due[RF_PR_PATHS_MAX] = {false};

	for (unsigned i = 0; i < p->path_count; i++)
		is_due[i] = !rf_pr_key_same(p->path[i].key, own_key) &&
			    rf_pr_is_path_due(p, i) && rf_pr_has_room(p, 1);
	for (unsigned i = 0; i < p->path_count; i++)
		if (is_due[i])
			rf_pr_submit_register(p, i, own_key);
	for (unsigned i = 0; i < p->path_count; i++)
		if (is_due[i] && rf_pr_register(p, i, own_key))
			filled = true;
	p->unregistered_paths = p->path_count - rf_pr_count_paths(p, own_key);
	return filled;
}

/*
 * Return true if a session that carries data has lost its registration. Writes may have failed
 * on it, so the services must be restarted. Linux's SCSI target would also keep rejecting it,
 * because its initiator holds the reservation through an older session.
 */
static bool has_unregistered_session(struct rf_pr *p, uint64_t own_key)
{
	bool is_rejected = false;

	for (unsigned i = 0; i < p->path_count; i++) {
		const struct rf_pr_path *w = &p->path[i];

		if (w->key != own_key || w->condition.is_held)
			continue;
		if (!w->is_rejected && rf_pr_is_path_due(p, i))
			rf_pr_send(p, i, RF_PR_REGISTER, own_key, own_key);
		is_rejected |= w->is_rejected;
	}
	p->has_lost_session |= is_rejected;
	return is_rejected;
}

/*
 * Mark a path as unregistered if the array no longer lists its key. Otherwise the next takeover
 * would first try to replace the missing key, which wastes one command on each path.
 */
static void clear_preempted_keys(struct rf_pr *p)
{
	for (unsigned i = 0; i < p->path_count; i++)
		if (!p->path[i].is_pending && !rf_pr_count_key(p, p->path[i].key))
			p->path[i].key = 0;
}

bool rf_pr_monitor(struct rf_pr *p, struct rf_pr_result *a)
{
	uint64_t own_key = p->held_key;

	rf_pr_unblock_writers(p);
	if (!rf_pr_refresh_paths(p, a))
		return false;
	for (unsigned i = 0; i < p->path_count; i++)
		rf_pr_collect_pending(p, i);
	if (!rf_pr_read_state(p))
		return false; /* A path failure does not prove that the reservation is lost. */
	if (!own_key) {
		if (p->has_stale_key)
			rf_pr_unregister_stale(p);
		clear_preempted_keys(p);
		rf_pr_restore_held_paths(p);
		if (p->is_released)
			rf_pr_signal_no_abort(p);
		return false;
	}
	if (is_held_by_other(p, own_key))
		return report_lost_reservation(p, a);
	/*
	 * Some paths may have responded too slowly during the takeover and still have the key
	 * with the "unsettled" flag. Give them the final key now.
	 */
	if (!(own_key & RF_PR_UNSETTLED) &&
	    rf_pr_change_key(p, own_key | RF_PR_UNSETTLED, own_key) == RF_PR_CONFLICT)
		return rf_pr_read_state(p) && report_lost_reservation(p, a);
	/* Only a takeover removes the registrations of dead sessions, which frees entries. */
	if (!rf_pr_restore_held_paths(p) || is_held_by_other(p, own_key))
		return report_lost_reservation(p, a);
	/*
	 * After registering a path, check at once that this node still holds the reservation.
	 * Another node may have fenced this host just before. The new registration would then
	 * undo the fencing, and this node can detect that sooner than any other.
	 */
	if (register_missing_paths(p, own_key) && rf_pr_read_state(p) &&
	    is_held_by_other(p, own_key))
		return report_lost_reservation(p, a);
	/* Preempt any older key that a former leader registered after this node's takeover. */
	rf_pr_preempt_older(p, own_key);
	p->needs_grace = false;
	rf_pr_signal_no_abort(p);
	return has_unregistered_session(p, own_key) && rf_pr_read_state(p) &&
	       report_lost_reservation(p, a);
}
