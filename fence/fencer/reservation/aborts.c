/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Preempts older keys, and tracks the aborts that the array may still be working on.
 *
 * An array removes the victim's key first and then waits for the victim's commands, without a
 * limit (core_scsi3_pro_preempt() and core_tmr_drain_state_list() in drivers/target/). A slow
 * abort therefore means that an old write is still active, although the keys look clean on all
 * other paths.
 *
 * The key of a host with a pending abort must not be preempted either. Linux's target holds a
 * reference to a registration for as long as a command of that registration runs.
 * __core_scsi3_free_registration() spins until the last reference is gone, with
 * dev_reservation_lock held. Every other command spins on that lock in
 * target_check_reservation(), until no CPU is left to complete the abort.
 */
#include "ringfence/rule.h"
#include "commands.h"

/*
 * Return the path on which this process registered the key that holds the reservation, or -1.
 */
static int find_holder_path(const struct rf_pr *p)
{
	for (unsigned i = 0; p->state.is_reserved && i < p->path_count; i++)
		if (p->path[i].key == p->state.holder)
			return (int)i;
	return -1;
}

void rf_pr_signal_no_abort(struct rf_pr *p)
{
	int path = find_holder_path(p);

	if (path >= 0 && p->state.holder & RF_PR_UNSETTLED && !rf_pr_find_pending_abort(p) &&
	    (!p->may_hide_writes || rf_pr_wait_idle(p, 0)))
		rf_pr_send(p, (unsigned)path, RF_PR_REGISTER, p->state.holder, p->state.holder);
}

const char *rf_pr_find_pending_abort(struct rf_pr *p)
{
	uint64_t now_ms = p->ops->now_ms(p->dev);

	if (rf_pr_is_aborting(p))
		return "This host's PREEMPT AND ABORT is pending";
	if (p->ops->has_orphaned_abort(p->dev))
		return "The PREEMPT AND ABORT of an earlier fencer on this host is pending";
	/*
	 * If the key to preempt is still registered, the fencer need not wait for its failed
	 * PREEMPT AND ABORT. It can repeat the command, and success then proves that the old
	 * writes have ended.
	 */
	if (now_ms < p->lost_abort.until_ms &&
	    !(p->lost_abort.victim && rf_pr_has_key(p, p->lost_abort.victim)))
		return "This host's PREEMPT AND ABORT failed and may still be running";
	if (RF_RULE(PR_OTHER_ABORT,
		    p->unsettled_holder.key && find_holder_path(p) < 0 &&
			    p->unsettled_holder.idle_signals < RF_PR_IDLE_SIGNALS_NEEDED &&
			    now_ms < p->unsettled_holder.since_ms + p->abort_ms))
		return "The PREEMPT AND ABORT of an unfinished takeover may be pending";
	return NULL;
}

/*
 * Return true if `key` must be preempted. This includes a test key that `ringfence doctor` left
 * behind, because any registered key lets its host write.
 */
static bool is_older_key(const struct rf_pr *p, uint64_t key, uint64_t own_key)
{
	return rf_pr_key_test(key) ||
	       (rf_pr_key_ours(key, p->tag) && rf_pr_key_epoch(key) < rf_pr_key_epoch(own_key));
}

/*
 * Return true if `status` means that the array does not implement PREEMPT AND ABORT. Some
 * arrays return an unspecific error instead, which is recognized because the key to preempt is
 * still registered.
 */
static bool is_abort_unsupported(struct rf_pr *p, uint64_t victim, enum rf_pr_status status)
{
	if (status != RF_PR_AMBIGUOUS)
		return status == RF_PR_UNSUPPORTED;
	if (!rf_pr_read_state(p) || !rf_pr_has_key(p, victim))
		return false;
	rf_pr_record_abort_result(p, victim, RF_PR_UNSUPPORTED);
	return true;
}

/*
 * Preempt the key `victim` on the first path that accepts the command. Return the reason why
 * the takeover must wait for the grace period, or NULL if it need not wait.
 *
 * Only a successful PREEMPT AND ABORT proves that the writes of the preempted host have ended.
 * After an error or a conflict, the key may be gone while the writes are still active.
 *
 * A reservation conflict means that the key is already gone, or that this path may not preempt.
 * Linux's target rejects a session whose initiator name holds the reservation through an
 * earlier session.
 */
static const char *preempt_key(struct rf_pr *p, uint64_t own_key, uint64_t victim)
{
	enum rf_pr_status s = RF_PR_FAILED;

	for (unsigned i = 0; i < p->path_count; i++) {
		if (p->path[i].key != own_key)
			continue;
		if (rf_pr_is_aborting(p))
			/* The caller retries after the pending abort has completed. */
			return NULL;
		s = rf_pr_send(p, i, RF_PR_PREEMPT_ABORT, own_key, victim);
		if (s == RF_PR_OK || (s == RF_PR_PENDING && RF_RULE(PR_OWN_ABORT, true)))
			return NULL;
		if (is_abort_unsupported(p, victim, s) &&
		    rf_pr_send(p, i, RF_PR_PREEMPT, own_key, victim) == RF_PR_OK) {
			p->lacks_abort = true;
			return RF_RULE(PR_PLAIN, true)
				       ? "the array does not support PREEMPT AND ABORT"
				       : NULL;
		}
	}
	if (s == RF_PR_CONFLICT)
		return RF_RULE(PR_UNCLEAR, rf_pr_key_node(victim) != p->node)
			       ? "another node preempted the key first"
			       : NULL;
	return RF_RULE(PR_UNCLEAR, true) ? "the result of a PREEMPT AND ABORT is unknown"
					 : NULL;
}

static void preempt_if_older(struct rf_pr *p, uint64_t own_key, uint64_t key)
{
	const char *why = is_older_key(p, key, own_key) ? preempt_key(p, own_key, key) : NULL;

	if (why)
		rf_pr_require_grace(p, why);
}

/*
 * Preempt the reservation holder last. Preempting the holder transfers the reservation to this
 * host, and Linux's NVMe target reports success for any further preempt by the holder without
 * executing it (nvmet_pr_preempt()).
 */
void rf_pr_preempt_older(struct rf_pr *p, uint64_t own_key)
{
	const struct rf_pr_state s = p->state;

	for (unsigned i = 0; i < s.count; i++) {
		/* Each path of a host registers the same key, so skip repeated keys. */
		bool is_duplicate = s.is_reserved && s.key[i] == s.holder;

		for (unsigned k = 0; k < i; k++)
			is_duplicate |= s.key[k] == s.key[i];
		if (!is_duplicate)
			preempt_if_older(p, own_key, s.key[i]);
	}
	if (s.is_reserved)
		preempt_if_older(p, own_key, s.holder);
}
