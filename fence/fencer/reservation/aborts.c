/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Preempts the reservation keys of older epochs, and tracks PREEMPT AND ABORT commands that may
 * still be running on the array.
 *
 * An array first removes the preempted key, and then waits without a time limit for the
 * commands of that host (core_scsi3_pro_preempt() and core_tmr_drain_state_list() in
 * drivers/target/). While the abort runs, an old write is therefore still active although its
 * key is no longer listed.
 *
 * A host whose own PREEMPT AND ABORT is still running must not be preempted, because that can
 * lock up Linux's SCSI target:
 * 1. The running command holds a reference to its host's registration.
 * 2. To remove that registration, __core_scsi3_free_registration() spins on the reference while
 *    it holds dev_reservation_lock.
 * 3. Every other command spins on that lock in target_check_reservation(), until no CPU is left
 *    to complete the abort.
 */
#include "ringfence/rule.h"
#include "commands.h"

/*
 * This is the delay between the holder's REGISTER in rf_pr_signal_no_abort() and another node's
 * preempt. It ends well before the next REGISTER, which follows after one second by default.
 */
#define AFTER_SIGNAL_MS 250u
/*
 * The signals end after this number, so that an idle cluster leaves the array alone. Every
 * running fencer has counted them by then, and a later one waits for the abort limit.
 */
#define SIGNALS_MAX 30u

void rf_pr_signal_no_abort(struct rf_pr *p)
{
	int path = rf_pr_find_path(p, p->state.holder);

	if (path < 0 || !(p->state.holder & RF_PR_UNSETTLED) || p->signals == SIGNALS_MAX ||
	    rf_pr_find_pending_abort(p) || (p->may_hide_writes && !rf_pr_wait_idle(p, 0)))
		return;
	p->signals++;
	rf_pr_send(p, (unsigned)path, RF_PR_REGISTER, p->state.holder, p->state.holder);
}

/*
 * Return true if the unsettled holder has signalled that it has no abort pending, and the
 * signal has had time to complete. Linux's SCSI target increments the generation first, and
 * keeps its reference to the registration until it has written the APTPL file
 * (core_scsi3_emulate_pro_register()). An immediate preempt could therefore lock it up.
 */
static bool is_holder_idle(const struct rf_pr *p, uint64_t now_ms)
{
	return p->unsettled_holder.idle_signals >= RF_PR_IDLE_SIGNALS_NEEDED &&
	       now_ms >= p->unsettled_holder.since_ms + AFTER_SIGNAL_MS;
}

/*
 * Return true if the `status` of a PREEMPT AND ABORT shows that the array does not support the
 * command. Some arrays return only a generic error. Such an error counts as "not supported" if
 * the key `victim` is still registered afterwards. If the array has been tested, the test
 * decides instead, because any error may be temporary.
 */
static bool is_abort_unsupported(struct rf_pr *p, uint64_t victim, enum rf_pr_status status)
{
	const struct rf_array_test *test = &p->ops->get_array(p->dev)->test;

	if (status != RF_PR_AMBIGUOUS && (status != RF_PR_FAILED || !test->is_done))
		return status == RF_PR_UNSUPPORTED;
	if (test->has_abort || !rf_pr_read_state(p) || !rf_pr_count_key(p, victim))
		return false;
	rf_pr_record_abort_result(p, victim, RF_PR_UNSUPPORTED);
	return true;
}

const char *rf_pr_find_pending_abort(struct rf_pr *p)
{
	uint64_t now_ms = p->ops->now_ms(p->dev);

	if (rf_pr_is_aborting(p))
		return "This host's PREEMPT AND ABORT is pending";
	if (p->ops->has_orphaned_abort(p->dev))
		return "The PREEMPT AND ABORT of an earlier fencer process on this host is "
		       "pending";
	/*
	 * A PREEMPT AND ABORT with an unknown result may still be aborting the preempted host's
	 * writes. Wait for the command only if that host's reservation key has disappeared. If
	 * the key is still registered, the command can simply be repeated, and its success
	 * proves that the preempted host has no writes in flight.
	 */
	if (now_ms < p->lost_abort.until_ms &&
	    !(p->lost_abort.victim && rf_pr_count_key(p, p->lost_abort.victim)))
		return "This host's PREEMPT AND ABORT failed and may still be running";
	if (RF_RULE(PR_OTHER_ABORT,
		    p->unsettled_holder.key && rf_pr_find_path(p, p->state.holder) < 0 &&
			    !is_holder_idle(p, now_ms) &&
			    now_ms < p->unsettled_holder.since_ms + p->abort_ms))
		return "The PREEMPT AND ABORT of an unfinished takeover may be pending";
	return NULL;
}

/*
 * Return true if the persistent reservation key `key` must be removed with a PREEMPT command.
 * This applies to keys of older epochs. It also applies to a test key that `ringfence doctor`
 * left behind, because any registered key lets its host write.
 */
static bool is_older_key(const struct rf_pr *p, uint64_t key, uint64_t own_key)
{
	return rf_pr_key_test(key) ||
	       (rf_pr_key_ours(key, p->tag) && rf_pr_key_epoch(key) < rf_pr_key_epoch(own_key));
}

/*
 * Return NULL if `victim` admitted no write that is still in flight, or else `reason`. A
 * settled key proves that the writes of all older epochs have ended, and a clean release proves
 * it for the key's own epoch (rule PR_RELEASED).
 */
static const char *unless_released(const struct rf_pr *p, uint64_t victim, const char *reason)
{
	/* In an epoch in between, a leader with only its gate could have used the same key. */
	bool is_released = rf_pr_key_epoch(victim) == p->released_epoch &&
			   rf_pr_key_epoch(p->takeover_key) == p->released_epoch + 1;
	bool has_writes = rf_pr_key_test(victim) || victim & RF_PR_UNSETTLED ||
			  RF_RULE(PR_RELEASED, !is_released);

	return has_writes ? reason : NULL;
}

/* Return the reason to wait although the array has accepted an abort of `victim`, or NULL. */
static const char *check_abort_trusted(const struct rf_pr *p, uint64_t victim)
{
	if (!RF_RULE(PR_PLAIN, !rf_array_trusts_abort(p->ops->get_array(p->dev))))
		return NULL;
	return unless_released(p, victim, "an abort on this array may miss writes");
}

/*
 * Remove the key `victim` with PREEMPT AND ABORT, trying each path in turn. Return NULL if the
 * takeover can go on at once, or else the reason why it must wait for the grace period.
 *
 * Only a successful command proves that the writes of the preempted host have ended. After an
 * error or a reservation conflict, those writes may be active even if the key is gone.
 *
 * A conflict means that the key was already removed, or that the array refuses the command on
 * this path. Linux's target refuses it if the same initiator holds the reservation through an
 * earlier session.
 */
static const char *preempt_key(struct rf_pr *p, uint64_t own_key, uint64_t victim)
{
	enum rf_pr_status s = RF_PR_FAILED;

	for (unsigned i = 0; i < p->path_count; i++) {
		if (p->path[i].key != own_key)
			continue;
		if (rf_pr_is_aborting(p))
			/*
			 * An earlier PREEMPT AND ABORT is still running. The caller tries this
			 * key again later.
			 */
			return NULL;
		s = rf_pr_send(p, i, RF_PR_PREEMPT_ABORT, own_key, victim);
		if (s == RF_PR_OK || (s == RF_PR_PENDING && RF_RULE(PR_OWN_ABORT, true)))
			return check_abort_trusted(p, victim);
		if (is_abort_unsupported(p, victim, s) &&
		    rf_pr_send(p, i, RF_PR_PREEMPT, own_key, victim) == RF_PR_OK) {
			p->lacks_abort = true;
			return RF_RULE(PR_PLAIN, true)
				       ? unless_released(
						 p, victim,
						 "the array does not support PREEMPT AND ABORT")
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
 * Preempt all keys of older epochs, and the reservation holder's key last. Preempting the
 * holder makes this host the holder. From then on, Linux's NVMe target would ignore this host's
 * preempt commands but report success (nvmet_pr_preempt()).
 *
 * Linux's SCSI target needs the opposite order for this host's own keys. After the removal of
 * one of them, it may accept a preempt only from the holder (rule PR_RENEW).
 */
void rf_pr_preempt_older(struct rf_pr *p, uint64_t own_key)
{
	const struct rf_pr_state s = p->state;
	bool is_holder_first = p->path[0].needs_renewal && rf_pr_key_node(s.holder) == p->node;

	if (s.is_reserved && is_holder_first)
		preempt_if_older(p, own_key, s.holder);
	for (unsigned i = 0; i < s.count; i++) {
		/* Each path of a host registers the same key, so skip repeated keys. */
		bool is_duplicate = (s.is_reserved && s.key[i] == s.holder) ||
				    rf_pr_find_key(&s, s.key[i]) < i;

		if (!is_duplicate)
			preempt_if_older(p, own_key, s.key[i]);
	}
	if (s.is_reserved && !is_holder_first)
		preempt_if_older(p, own_key, s.holder);
}
