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

void rf_pr_verify(struct rf_pr *p, uint64_t epoch, struct rf_pr_answer *a)
{
	uint64_t mine = rf_pr_key(p->tag, p->node, epoch);

	a->epoch = epoch;
	if (!rf_pr_fits(epoch, a) || !rf_pr_find_paths(p, a))
		return;
	if (!rf_pr_look(p)) {
		rf_pr_not_taken(p, a);
		return;
	}
	if (!rf_pr_may_go_on(p, mine, a))
		return;
	if (rf_pr_alone(p, mine))
		rf_pr_say(a, RF_FENCE_OK, 0, "reserved");
	else
		rf_pr_say(a, RF_FENCE_FAILED, ENOENT, "not reserved for epoch %" PRIu64, epoch);
}

/*
 * There is no way to shut oneself out and keep everybody else out: the holder that
 * unregisters opens the device to all. So the key stays, and the next leader's
 * preempt is what ends the writes of this one; before it no other is granted.
 */
void rf_pr_leave(struct rf_pr *p, uint64_t epoch, struct rf_pr_answer *a)
{
	uint64_t mine = rf_pr_key(p->tag, p->node, epoch), held = p->held;

	a->epoch = epoch;
	p->held = 0;
	p->has_left = true;
	if (!rf_pr_find_paths(p, a))
		return;
	if (!rf_pr_look(p)) {
		if (p->no_pr && !held)
			rf_pr_say(a, RF_FENCE_OK, 0,
				  "nothing was granted: no reservations here");
		else
			rf_pr_not_taken(p, a);
		return;
	}
	if (epoch && epoch <= RF_PR_EPOCH_MAX && !rf_pr_may_go_on(p, mine, a) &&
	    a->result == RF_FENCE_STALE) {
		rf_pr_step_back(p);
		return;
	}
	rf_pr_say(
		a, RF_FENCE_OK, 0,
		p->seen.held && rf_pr_key_node(p->seen.holder) == p->node
			? "the reservation stays with this node until the next leader takes it"
			: "this node does not hold the reservation");
}

/* ---- from time to time ---- */

/* The look says that another leadership, or none, is in force. */
static bool not_mine(const struct rf_pr *p, uint64_t mine)
{
	if (!p->seen.held || !rf_pr_key_same(p->seen.holder, mine))
		return true;
	for (unsigned i = 0; i < p->seen.count; i++)
		if (rf_pr_key_ours(p->seen.key[i], p->tag) &&
		    rf_pr_key_epoch(p->seen.key[i]) > rf_pr_key_epoch(mine))
			return true;
	return false;
}

static bool lost(struct rf_pr *p, struct rf_pr_answer *a)
{
	uint64_t mine = p->held;

	if (!not_mine(p, mine))
		rf_pr_say(
			a, RF_FENCE_FAILED, ENOENT,
			"reservation lost: a session of this host is new to the target, which "
			"refuses its writes although its key 0x%016" PRIx64 " stands",
			mine);
	else if (rf_pr_may_go_on(p, mine, a) || a->result != RF_FENCE_STALE)
		rf_pr_say(a, RF_FENCE_FAILED, ENOENT,
			  p->seen.held
				  ? "reservation lost: key 0x%016" PRIx64 " holds it"
				  : "reservation lost: the target forgot it (restart without "
				    "APTPL?), key 0x%016" PRIx64 " is gone",
			  p->seen.held ? p->seen.holder : mine);
	a->epoch = rf_pr_key_epoch(mine);
	rf_pr_step_back(p);
	for (unsigned i = 0; !p->left && i < p->paths; i++)
		p->path[i].key = 0; /* the next takeover registers each path anew */
	return true;
}

/* Paths that came (back). true: one that had nothing of this leadership has the key now. */
static bool fill_gaps(struct rf_pr *p, uint64_t mine)
{
	bool filled = false;

	p->gaps = 0;
	for (unsigned i = 0; i < p->paths; i++)
		if (!rf_pr_key_same(p->path[i].key, mine))
			rf_pr_ahead(p, i, mine);
	for (unsigned i = 0; i < p->paths; i++) {
		if (rf_pr_key_same(p->path[i].key, mine))
			continue;
		if (rf_pr_register(p, i, mine))
			filled = true;
		else
			p->gaps++;
	}
	return filled;
}

/*
 * A session that came back under another identity is somebody else to the target: what
 * was registered through the old one is not its own, and its writes are refused although
 * the key stands. Reading does not show that; changing the key into itself does, which is
 * refused to who is not registered. One path a check, in turn.
 */
static bool stranger(struct rf_pr *p, uint64_t mine)
{
	unsigned i = p->turn++ % p->paths;

	return p->path[i].key == mine &&
	       rf_pr_send(p, i, RF_PR_REGISTER, mine, mine) == RF_PR_CONFLICT;
}

/* Or the next takeover here would first try to move them, a command in vain on each path. */
static void forget_preempted(struct rf_pr *p)
{
	for (unsigned i = 0; i < p->paths; i++)
		if (!p->path[i].waits && !rf_pr_there(p, p->path[i].key))
			p->path[i].key = 0;
}

bool rf_pr_check(struct rf_pr *p, struct rf_pr_answer *a)
{
	uint64_t mine = p->held;

	if (!rf_pr_find_paths(p, a))
		return false;
	for (unsigned i = 0; i < p->paths; i++)
		rf_pr_heard(p, i);
	if (!rf_pr_look(p))
		return false; /* a path that is cut proves nothing */
	if (!mine) {
		if (p->left)
			rf_pr_step_back(p);
		forget_preempted(p);
		if (p->has_left)
			rf_pr_signal_no_abort(p);
		return false;
	}
	if (not_mine(p, mine))
		return lost(p, a);
	/* Update the paths that were slow when the holder's key was settled. */
	if (!(mine & RF_PR_UNSETTLED) &&
	    rf_pr_change_key(p, mine | RF_PR_UNSETTLED, mine) == RF_PR_CONFLICT)
		return rf_pr_look(p) && lost(p, a);
	/* This node may have been preempted since that look, and nobody else would see so
	 * soon that it is registered again. */
	if (fill_gaps(p, mine) && rf_pr_look(p) && not_mine(p, mine))
		return lost(p, a);
	rf_pr_preempt_older(p, mine); /* a stale one that registered late must not stay */
	p->doubt = false;
	return stranger(p, mine) && rf_pr_look(p) && lost(p, a);
}
