/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Keeping a device that was taken (acquire.c): looks from time to time, paths that come
 * back, and the end of a leadership.
 *
 * Only a takeover registers where this leadership was registered before. Anywhere else a
 * key that is gone was taken away, and to put it back would let this host write again.
 */
#include <errno.h>
#include <inttypes.h>

#include "commands.h"

/* ---- verify, leave ---- */

void rf_pr_verify(struct rf_pr *p, uint64_t epoch, struct rf_pr_result *a)
{
	uint64_t own_key = rf_pr_key(p->tag, p->node, epoch);

	a->epoch = epoch;
	if (!rf_pr_check_epoch_range(epoch, a) || !rf_pr_refresh_paths(p, a))
		return;
	if (!rf_pr_read_state(p)) {
		rf_pr_report_not_acquired(p, a);
		return;
	}
	if (!rf_pr_may_proceed(p, own_key, a))
		return;
	if (rf_pr_is_sole_registrant(p, own_key))
		rf_pr_set_result(a, RF_FENCE_OK, 0, "reserved");
	else
		rf_pr_set_result(a, RF_FENCE_FAILED, ENOENT, "not reserved for epoch %" PRIu64,
				 epoch);
}

/*
 * There is no way to shut oneself out and keep everybody else out: the holder that
 * unregisters opens the device to all. So the key stays, and the next leader's
 * preempt is what ends the writes of this one; before it no other is granted.
 */
void rf_pr_release(struct rf_pr *p, uint64_t epoch, struct rf_pr_result *a)
{
	uint64_t own_key = rf_pr_key(p->tag, p->node, epoch), held = p->held_key;

	a->epoch = epoch;
	p->held_key = 0;
	p->is_released = true;
	if (!rf_pr_refresh_paths(p, a))
		return;
	if (!rf_pr_read_state(p)) {
		if (p->is_unsupported && !held)
			rf_pr_set_result(a, RF_FENCE_OK, 0,
					 "nothing was granted: no reservations here");
		else
			rf_pr_report_not_acquired(p, a);
		return;
	}
	if (epoch && epoch <= RF_PR_EPOCH_MAX && !rf_pr_may_proceed(p, own_key, a) &&
	    a->result == RF_FENCE_STALE) {
		rf_pr_unregister_stale(p);
		return;
	}
	rf_pr_set_result(
		a, RF_FENCE_OK, 0,
		p->state.is_reserved && rf_pr_key_node(p->state.holder) == p->node
			? "the reservation stays with this node until the next leader takes it"
			: "this node does not hold the reservation");
}

/* ---- from time to time ---- */

/* The look says that another leadership, or none, is in force. */
static bool is_held_by_other(const struct rf_pr *p, uint64_t own_key)
{
	if (!p->state.is_reserved || !rf_pr_key_same(p->state.holder, own_key))
		return true;
	for (unsigned i = 0; i < p->state.count; i++)
		if (rf_pr_key_ours(p->state.key[i], p->tag) &&
		    rf_pr_key_epoch(p->state.key[i]) > rf_pr_key_epoch(own_key))
			return true;
	return false;
}

static bool report_lost_reservation(struct rf_pr *p, struct rf_pr_result *a)
{
	uint64_t own_key = p->held_key;

	if (!is_held_by_other(p, own_key))
		rf_pr_set_result(
			a, RF_FENCE_FAILED, ENOENT,
			"reservation lost: a session of this host is new to the target, which "
			"refuses its writes although its key 0x%016" PRIx64 " stands",
			own_key);
	else if (rf_pr_may_proceed(p, own_key, a) || a->result != RF_FENCE_STALE)
		rf_pr_set_result(
			a, RF_FENCE_FAILED, ENOENT,
			p->state.is_reserved
				? "reservation lost: key 0x%016" PRIx64 " holds it"
				: "reservation lost: the target forgot it (restart without "
				  "APTPL?), key 0x%016" PRIx64 " is gone",
			p->state.is_reserved ? p->state.holder : own_key);
	a->epoch = rf_pr_key_epoch(own_key);
	rf_pr_unregister_stale(p);
	for (unsigned i = 0; !p->has_stale_key && i < p->path_count; i++)
		p->path[i].key = 0; /* the next takeover registers each path anew */
	return true;
}

/* Paths that came (back). true: one that had nothing of this leadership has the key now. */
static bool register_missing_paths(struct rf_pr *p, uint64_t own_key)
{
	bool filled = false;

	p->unregistered_paths = 0;
	for (unsigned i = 0; i < p->path_count; i++)
		if (!rf_pr_key_same(p->path[i].key, own_key))
			rf_pr_submit_register(p, i, own_key);
	for (unsigned i = 0; i < p->path_count; i++) {
		if (rf_pr_key_same(p->path[i].key, own_key))
			continue;
		if (rf_pr_register(p, i, own_key))
			filled = true;
		else
			p->unregistered_paths++;
	}
	return filled;
}

/*
 * A session that came back under another identity is somebody else to the target: what
 * was registered through the old one is not its own, and its writes are refused although
 * the key stands. Reading does not show that; changing the key into itself does, which is
 * refused to who is not registered. One path a check, in turn.
 */
static bool is_session_unregistered(struct rf_pr *p, uint64_t own_key)
{
	unsigned i = p->next_session_check++ % p->path_count;

	return p->path[i].key == own_key &&
	       rf_pr_send(p, i, RF_PR_REGISTER, own_key, own_key) == RF_PR_CONFLICT;
}

/* Or the next takeover here would first try to move them, a command in vain on each path. */
static void clear_preempted_keys(struct rf_pr *p)
{
	for (unsigned i = 0; i < p->path_count; i++)
		if (!p->path[i].is_pending && !rf_pr_has_key(p, p->path[i].key))
			p->path[i].key = 0;
}

bool rf_pr_monitor(struct rf_pr *p, struct rf_pr_result *a)
{
	uint64_t own_key = p->held_key;

	if (!rf_pr_refresh_paths(p, a))
		return false;
	for (unsigned i = 0; i < p->path_count; i++)
		rf_pr_collect_pending(p, i);
	if (!rf_pr_read_state(p))
		return false; /* a path that is cut proves nothing */
	if (!own_key) {
		if (p->has_stale_key)
			rf_pr_unregister_stale(p);
		clear_preempted_keys(p);
		if (p->is_released)
			rf_pr_signal_no_abort(p);
		return false;
	}
	if (is_held_by_other(p, own_key))
		return report_lost_reservation(p, a);
	/* Update the paths that were slow when the holder's key was settled. */
	if (!(own_key & RF_PR_UNSETTLED) &&
	    rf_pr_change_key(p, own_key | RF_PR_UNSETTLED, own_key) == RF_PR_CONFLICT)
		return rf_pr_read_state(p) && report_lost_reservation(p, a);
	/* This node may have been preempted since that look, and nobody else would see so
	 * soon that it is registered again. */
	if (register_missing_paths(p, own_key) && rf_pr_read_state(p) &&
	    is_held_by_other(p, own_key))
		return report_lost_reservation(p, a);
	rf_pr_preempt_older(p, own_key); /* a stale one that registered late must not stay */
	p->needs_grace = false;
	return is_session_unregistered(p, own_key) && rf_pr_read_state(p) &&
	       report_lost_reservation(p, a);
}
