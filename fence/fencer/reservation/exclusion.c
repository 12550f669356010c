/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements exclusion.h. A missing key proves nothing, because an array removes the key first
 * and then waits for the commands of its host (core_scsi3_pro_preempt() and
 * core_tmr_drain_state_list() in drivers/target/). get_wait_ms() lists the evidence that
 * shortens the exclusion. Every other case ends with a reset or the abort limit.
 *
 * Linux's SCSI target tags the commands of all hosts with the key of the reservation holder
 * (target_scsi3_pr_reservation_check()). In a pool, an abort of any other key therefore misses
 * the writes of its host. An abort of that key selects the sender's own commands, and
 * deadlocks. A logical unit reset ignores the tags, and responds when the running commands have
 * ended (core_tmr_lun_reset()). The other hosts repeat their commands.
 */
#include <errno.h>
#include <inttypes.h>
#include <sys/param.h>

#include "admission.h"
#include "drain.h"
#include "exclusion.h"
#include "keys.h"
#include "ringfence/rule.h"

struct rf_pr_exclusion *rf_pr_begin_exclusion(struct rf_pr *p, uint32_t node, uint64_t epoch,
					      uint64_t evidence)
{
	struct rf_pr_exclusion *e = &p->exclusion[node - 1];

	/* A process that returns to an older epoch may have sent commands for it before. */
	if (epoch < e->epoch)
		evidence &= ~(uint64_t)RF_FENCE_FIRST;
	if (epoch != e->epoch)
		*e = (struct rf_pr_exclusion){
			.epoch = epoch, .node = node, .evidence = evidence};
	e->evidence |= evidence & RF_FENCE_DRAINED;
	if (evidence & RF_FENCE_QUIET && !e->quiet_since_ms)
		e->quiet_since_ms = rf_pr_now_ms(p);
	return e;
}

/* A test key may belong to any host, and lets that host write. */
static bool is_older_key(const struct rf_pr *p, const struct rf_pr_exclusion *e, uint64_t key)
{
	return rf_pr_key_test(key) ||
	       (rf_pr_is_lease_key(p, e->node, key) && rf_pr_key_epoch(key) != e->epoch &&
		!RF_RULE(PR_KEY, rf_pr_key_epoch(key) > e->epoch));
}

/* Return an older key in `s` other than `except`, or 0. */
static uint64_t find_older_key(const struct rf_pr *p, const struct rf_pr_exclusion *e,
			       const struct rf_pr_state *s, uint64_t except)
{
	for (unsigned i = 0; i < rf_pr_count_state_keys(s); i++) {
		uint64_t key = rf_pr_get_state_key(s, i);

		if (key != except && is_older_key(p, e, key))
			return key;
	}
	return 0;
}

static bool follows_opened_epoch(const struct rf_pr_exclusion *e, uint64_t key)
{
	return e->evidence & RF_FENCE_FOLLOWS && rf_pr_key_epoch(key) + 1 == e->epoch;
}

/* Return true if the epoch of a volume's holder was opened, after an exclusion on this LUN. */
static bool is_holder_opened(const struct rf_pr *p, const struct rf_pr_exclusion *e)
{
	return !p->may_be_missing &&
	       (follows_opened_epoch(e, p->holder) ||
		rf_pr_key_epoch(p->holder) == RF_FENCE_OPENED_EPOCH(e->evidence));
}

static bool has_holder_aged(const struct rf_pr *p)
{
	return p->listed_ms > p->holder_since_ms + MAX(p->abort_ms, p->grace_ms);
}

/*
 * Return true if the writes before those of `key` have ended, and no other node can have
 * aborted `key`. A preempted key can be registered again, but it never holds a volume's
 * reservation again.
 */
static bool is_last_writer(const struct rf_pr *p, const struct rf_pr_exclusion *e, uint64_t key)
{
	if (p->is_pool)
		return follows_opened_epoch(e, key) && !(key & RF_PR_UNSETTLED);
	return key == p->holder &&
	       (is_holder_opened(p, e) || (p->is_holder_alone && has_holder_aged(p)));
}

/* Decide, before the first command, which writes can remain. */
static void find_only_writer(const struct rf_pr *p, struct rf_pr_exclusion *e, uint64_t key)
{
	bool is_first = !RF_RULE(PR_FIRST, !(e->evidence & RF_FENCE_FIRST));

	e->only_writer = is_first && !rf_pr_key_test(key) &&
					 !RF_RULE(PR_FOLLOWS, !is_last_writer(p, e, key))
				 ? key
				 : 0;
	/* Only the host itself writes under its lease, so its key need not be listed. */
	if (p->is_pool && !key)
		e->is_self = is_first && e->node == p->node && e->evidence & RF_FENCE_FOLLOWS;
	else
		e->is_self = e->only_writer && rf_pr_key_node(key) == p->node;
}

void rf_pr_observe_keys(struct rf_pr *p, struct rf_pr_exclusion *e)
{
	const uint64_t older = find_older_key(p, e, &p->state, 0);

	if (!e->has_acted)
		find_only_writer(p, e, older);
	if (find_older_key(p, e, &p->state, e->only_writer) || (older && e->is_aborted)) {
		e->only_writer = 0;
		e->is_self = false;
	}
	e->has_seen_key |= older != 0;
	e->was_free |= !p->state.is_reserved;
	if (older || !p->state.is_reserved) {
		e->is_aborted = e->is_reset = false;
		e->clean_since_ms = 0;
	} else if (!e->clean_since_ms) {
		e->clean_since_ms = p->state_read_ms;
	}
}

/* Return true if the holder's host has led the last opened epoch, and has drained. */
static bool is_released_by_holder(const struct rf_pr *p, const struct rf_pr_exclusion *e)
{
	return e->evidence & RF_FENCE_DRAINED &&
	       rf_pr_key_epoch(p->holder) == RF_FENCE_OPENED_EPOCH(e->evidence);
}

/*
 * Linux's SCSI target hangs if a host is preempted while its own abort is running. That command
 * holds a reference to the registration, and __core_scsi3_free_registration() spins on it with
 * a lock that every other command needs.
 */
bool rf_pr_awaits_other_abort(struct rf_pr *p, const struct rf_pr_exclusion *e,
			      struct rf_pr_result *a)
{
	const struct rf_array *array = rf_pr_get_array(p);
	bool is_linux = array->target.aborts_by_holder || !rf_array_evicts_by_abort(array);

	if (RF_RULE(PR_PENDING, is_linux && p->holder && is_older_key(p, e, p->holder) &&
					!is_released_by_holder(p, e) &&
					!is_holder_opened(p, e) && !has_holder_aged(p))) {
		rf_pr_wait_for(a,
			       "Waiting up to %u ms, because the PREEMPT AND ABORT of an "
			       "unfinished takeover may be pending",
			       p->abort_ms);
		return true;
	}
	return false;
}

/*
 * A host of release 0.4.0 sets the unsettled flag before it registers a path that carries data.
 * It may be paused at that point, so its keys stay until it has been quiet for G.
 */
static bool is_old_host_changing(const struct rf_pr *p, const struct rf_pr_exclusion *e)
{
	if (e->node == p->node ||
	    (e->quiet_since_ms && p->listed_ms > e->quiet_since_ms + p->grace_ms))
		return false;
	for (unsigned i = 0; i < p->state.count; i++)
		if (rf_pr_is_lease_key(p, e->node, p->state.key[i]) &&
		    p->state.key[i] & RF_PR_UNSETTLED && is_older_key(p, e, p->state.key[i]))
			return true;
	return false;
}

static enum rf_pr_progress report_old_host(const struct rf_pr *p,
					   const struct rf_pr_exclusion *e,
					   struct rf_pr_result *a)
{
	if (e->quiet_since_ms)
		return rf_pr_wait_for(
			a, "Waiting %u ms for the last commands of node %u to reach the array",
			p->grace_ms, e->node);
	rf_pr_set_result(a, RF_FENCE_FAILED, EBUSY,
			 "Node %u (release 0.4.0) stopped while changing its key. Restart it, "
			 "or power it "
			 "off and run `ringfence confirm-fenced --force %u`",
			 e->node, e->node);
	return RF_PR_FINISHED;
}

/*
 * Preempt the holder first, so that the abort of a rival finds no key and cannot be pending.
 * Linux's NVMe target needs the opposite order, because it ignores a preempt from the holder
 * and reports success (nvmet_pr_preempt()).
 */
static uint64_t choose_victim(const struct rf_pr *p, const struct rf_pr_exclusion *e)
{
	uint64_t holder = is_older_key(p, e, p->holder) ? p->holder : 0;
	uint64_t other = find_older_key(p, e, &p->state, holder);

	return rf_pr_get_array(p)->is_nvme ? other ?: holder : holder ?: other;
}

static enum rf_pr_verb choose_preempt(const struct rf_pr *p, const struct rf_pr_exclusion *e)
{
	const struct rf_array *array = rf_pr_get_array(p);

	return e->lacks_abort || (e->evidence & RF_FENCE_DRAINED && !RF_RULE(PR_ABORT, true)) ||
			       RF_RULE(PR_RESET, p->is_pool && !rf_array_evicts_by_abort(array))
		       ? RF_PR_PREEMPT
		       : RF_PR_PREEMPT_ABORT;
}

/* Return an idle path with the key `own`, or -1. An unconfirmed registration must not preempt.
 */
static int choose_sender(const struct rf_pr *p, uint64_t own)
{
	for (unsigned n = 0; own && n < p->path_count; n++) {
		unsigned i = (p->preferred_path + n) % p->path_count;
		const struct rf_pr_path *w = &p->path[i];

		if (w->key == own && !w->is_pending && !w->condition.is_offline &&
		    !(p->key && w->condition.is_withdrawn))
			return (int)i;
	}
	return -1;
}

/* Removing any key of an initiator can make Linux's target reject its other sessions. */
static void retest_paths(struct rf_pr *p)
{
	for (unsigned i = 0; i < p->path_count; i++)
		p->path[i].is_test_due = true;
}

/* Some arrays report a missing command with a generic error. The array test can refute that. */
static bool shows_missing_abort(const struct rf_pr *p, enum rf_pr_status s)
{
	const struct rf_array_test *test = &rf_pr_get_array(p)->test;

	return s == RF_PR_UNSUPPORTED ||
	       (!test->has_abort &&
		(s == RF_PR_AMBIGUOUS || (s == RF_PR_FAILED && test->is_done)));
}

static enum rf_pr_progress evaluate_command(struct rf_pr *p, struct rf_pr_exclusion *e,
					    struct rf_pr_result *a)
{
	const bool is_ok = e->status == RF_PR_OK;

	e->is_sent = false;
	e->clean_since_ms = 0;
	e->is_reset = is_ok && e->verb == RF_PR_RESET;
	e->is_aborted = is_ok && e->verb == RF_PR_PREEMPT_ABORT && e->only_writer;
	e->lacks_abort |= e->verb == RF_PR_PREEMPT_ABORT && shows_missing_abort(p, e->status);
	if (!e->is_aborted && e->status != RF_PR_ATTENTION)
		e->only_writer = 0;
	if (is_ok) {
		rf_pr_wait_for(a, "Reading the keys after a preempt or reset");
		return RF_PR_CONTINUE;
	}
	p->preferred_path++;
	if (e->status == RF_PR_CONFLICT)
		retest_paths(p);
	if (e->verb == RF_PR_RESET)
		return rf_pr_wait_for(a,
				      "The logical unit reset did not complete, so an older "
				      "write may still reach the disk. Check the array's log");
	rf_pr_set_result(a, RF_FENCE_UNCERTAIN, EIO,
			 "Failed to preempt an older key. Check the paths and run `ringfence "
			 "doctor`");
	return RF_PR_CONTINUE;
}

static enum rf_pr_progress report_no_sender(const struct rf_pr *p, struct rf_pr_result *a)
{
	for (const struct rf_pr_path *w = p->path; w < p->path + p->path_count; w++)
		if (w->is_pending || w->condition.is_withdrawn || w->verdict == RF_PR_REJECTED)
			return rf_pr_wait_for(
				a, "Waiting for an idle path with the key of this host");
	rf_pr_set_result(a, RF_FENCE_FAILED, EIO,
			 "No working path has the key of this host, so it cannot preempt. "
			 "Restore its failed paths");
	return RF_PR_RETRY;
}

static enum rf_pr_progress send_exclusion_command(struct rf_pr *p, struct rf_pr_exclusion *e,
						  enum rf_pr_verb verb, uint64_t own,
						  uint64_t victim, struct rf_pr_result *a)
{
	int path = choose_sender(p, own);

	if (path < 0 && p->key) {
		rf_pr_find_registered_path(p);
		path = choose_sender(p, own);
	}
	if (path < 0)
		return report_no_sender(p, a);
	if (rf_pr_may_be_own_key(p, victim))
		retest_paths(p);
	e->has_acted = e->is_sent = true;
	e->is_self = false;
	e->verb = verb;
	if (rf_pr_send_for_exclusion(p, (unsigned)path, e, own, victim) != RF_PR_PENDING)
		return evaluate_command(p, e, a);
	return rf_pr_wait_for(a, "This host's preempt or reset is pending");
}

/*
 * Return true if the array may still execute a failed write of this host's older key. No abort
 * finds that write, because its path has received the new key in place of the old one.
 */
static bool has_failed_own_write(const struct rf_pr *p, const struct rf_pr_exclusion *e)
{
	return e->only_writer && rf_pr_key_node(e->only_writer) == p->node &&
	       rf_pr_has_recent_failure(p);
}

/*
 * Return how long older writes can remain after the last older key has gone, and store the
 * reason in `why`. Set `is_limit` if there is no evidence, so that a reset may replace the
 * wait.
 */
static uint32_t get_wait_ms(const struct rf_pr *p, const struct rf_pr_exclusion *e,
			    const char **why, bool *is_limit)
{
	const struct rf_array *array = rf_pr_get_array(p);
	const bool has_own_write = has_failed_own_write(p, e);
	const bool is_drained =
		e->evidence & RF_FENCE_DRAINED || (e->is_self && !has_own_write);

	*is_limit = false;
	if (e->is_reset || (is_drained && !e->was_free))
		return 0;
	if (e->was_free && (is_drained || !e->has_seen_key)) {
		*why = "the device was not reserved";
		return p->grace_ms;
	}
	if (e->is_aborted && !e->was_free && !has_own_write) {
		if (!RF_RULE(PR_TRUST, !rf_array_trusts_abort(array)))
			return 0;
		*why = "an abort on this array may miss writes";
		if (!array->target.may_abort_locally)
			return p->grace_ms;
	}
	*is_limit = true;
	*why = has_own_write ? "a path of this host has failed recently"
			     : "no abort has proved that they have ended";
	return MAX(p->abort_ms, p->grace_ms);
}

/* Only the hosts of a pool limit their writes to what a reset tolerates with iSCSI. */
static bool can_reset(const struct rf_pr *p)
{
	const struct rf_array *array = rf_pr_get_array(p);

	return RF_RULE(PR_RESET, rf_array_evicts_by_reset(array)) &&
	       (p->is_pool || !array->is_iscsi);
}

/*
 * Return true if no path that responds still shows an older key. The controllers of an array
 * can disagree after a preempt, as a pair of FreeBSD's does (ctl_pro_preempt_other() in
 * sys/cam/ctl/ctl.c). The next step then uses such a path.
 */
static bool do_paths_agree(struct rf_pr *p, const struct rf_pr_exclusion *e)
{
	struct rf_pr_state state;

	for (unsigned i = 0; i < p->path_count; i++)
		if (i != p->preferred_path && rf_pr_read_path(p, i, &state) == RF_PR_OK &&
		    find_older_key(p, e, &state, 0)) {
			p->preferred_path = i;
			return false;
		}
	return true;
}

static enum rf_pr_progress end_older_writes(struct rf_pr *p, struct rf_pr_exclusion *e,
					    uint64_t own, struct rf_pr_result *a)
{
	const char *why = "";
	bool is_limit;
	const uint32_t wait_ms = get_wait_ms(p, e, &why, &is_limit);

	if (is_limit && can_reset(p))
		return send_exclusion_command(p, e, RF_PR_RESET, own, 0, a);
	if (RF_RULE(PR_WAIT, wait_ms && p->listed_ms <= e->clean_since_ms + wait_ms))
		return rf_pr_wait_for(a, "Older writes get %u ms to end, because %s", wait_ms,
				      why);
	if (RF_RULE(PR_PENDING, is_limit && rf_pr_has_orphan(p)))
		return rf_pr_wait_for(a, "A command of an earlier fencer process is pending");
	if (!do_paths_agree(p, e)) {
		rf_pr_set_result(
			a, RF_FENCE_FAILED, EIO,
			"The array still shows an older key on another path. Check that "
			"its controllers share the reservations");
		return RF_PR_CONTINUE;
	}
	if (wait_ms)
		rf_pr_set_result(a, RF_FENCE_OK, 0, "waited %u ms for older writes, because %s",
				 wait_ms, why);
	else
		rf_pr_set_result(a, RF_FENCE_OK, 0, "%s",
				 e->is_reset     ? "a logical unit reset ended the older writes"
				 : e->is_aborted ? "PREEMPT AND ABORT ended the older writes"
						 : "the older writes had drained");
	return RF_PR_FINISHED;
}

enum rf_pr_progress rf_pr_exclude(struct rf_pr *p, struct rf_pr_exclusion *e, uint64_t own,
				  struct rf_pr_result *a)
{
	const uint64_t victim = choose_victim(p, e);

	if (e->is_sent)
		return evaluate_command(p, e, a);
	if (!*rf_pr_get_array(p)->name) {
		rf_pr_set_result(
			a, RF_FENCE_FAILED, EIO,
			"Failed to identify the array in sysfs, so no method of fencing "
			"is known to be safe. Check the paths");
		return RF_PR_RETRY;
	}
	if (!victim)
		return end_older_writes(p, e, own, a);
	if (RF_RULE(PR_OLD_HOST, is_old_host_changing(p, e)))
		return report_old_host(p, e, a);
	if (rf_pr_awaits_other_abort(p, e, a))
		return RF_PR_RETRY;
	return send_exclusion_command(p, e, choose_preempt(p, e), own, victim, a);
}

/* Such a key admits no data, unless its host runs release 0.4.0. The abort is for that case. */
void rf_pr_remove_late_key(struct rf_pr *p)
{
	struct rf_pr_exclusion *e =
		rf_pr_begin_exclusion(p, p->node, rf_pr_key_epoch(p->key), 0);
	const uint64_t victim = choose_victim(p, e);
	struct rf_pr_result a;

	if (rf_pr_is_preempting(p, e))
		return;
	e->evidence = 0;
	if (e->is_sent)
		evaluate_command(p, e, &a);
	else if (victim)
		send_exclusion_command(p, e, choose_preempt(p, e), p->key, victim, &a);
}
