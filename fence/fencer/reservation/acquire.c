/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Takes over a device with a persistent reservation of the type "write exclusive, registrants
 * only". Only the leader's key is registered, once on each path. A command can take effect and
 * still return an error, so the fencer verifies each takeover by reading the keys.
 *
 * A takeover on one path has four steps:
 * 1. REGISTER this host's key with the "unsettled" bit, which marks a takeover in progress.
 * 2. PREEMPT AND ABORT the older key.
 * 3. Read the keys with READ FULL STATUS or the NVMe reservation report. An array that supports
 *    neither needs two commands.
 * 4. REGISTER the key again without the "unsettled" bit (drain.c).
 *
 * A follower reads the keys periodically, so it already knows which keys to preempt. If that
 * list is outdated, the steps are repeated. This is safe, because PREEMPT removes only the key
 * that it names.
 *
 * The new leader must not write while an older write may be in flight. A host can write only if
 * it is registered or the device is not reserved. For each old registration, the takeover
 * therefore either aborts its writes or waits for the grace period. The wait starts with the
 * first read that shows the registration gone. This relies on two rules:
 * - A node that finds an "unsettled" key of another fencer waits for the grace period.
 * - No node unregisters its key while its writes may be in flight (rf_pr_unregister_stale()).
 *
 * A takeover never sends REGISTER AND IGNORE EXISTING KEY or CLEAR. The holder's path never
 * unregisters, because that would release the reservation and let every host write.
 */
#include <errno.h>

#include "ringfence/rule.h"
#include "sessions.h"

#define ROUNDS_MAX 6u
#define GRACE_POLL_MS 20u

static unsigned register_all_paths(struct rf_pr *p, uint64_t own_key)
{
	unsigned registered = 0;

	/*
	 * Some paths may already be registered with this epoch's reservation key. On those
	 * paths, replace that key with `own_key`, but never create a new registration. If the
	 * key has disappeared, another node has preempted this host, and a new registration
	 * would undo that fencing.
	 */
	rf_pr_change_key(p, own_key ^ RF_PR_UNSETTLED, own_key);
	for (unsigned i = 0; i < p->path_count; i++)
		if (!rf_pr_key_same(p->path[i].key, own_key))
			rf_pr_submit_register(p, i, own_key);
	for (unsigned i = 0; i < p->path_count; i++) {
		bool is_free = rf_pr_collect_pending(p, i);

		if (is_free && !rf_pr_key_same(p->path[i].key, own_key))
			rf_pr_register(p, i, own_key);
		registered += is_free && p->path[i].key == own_key;
	}
	return registered;
}

/*
 * Return true if this fencer process registered the reservation key `key` itself, either in the
 * takeover that is running or in the takeover that made this node leader. In both cases the
 * process already tracks any PREEMPT AND ABORT that the array has not confirmed.
 */
static bool is_own_takeover_key(const struct rf_pr *p, uint64_t key, uint64_t own_key)
{
	return (key == own_key && rf_pr_find_path(p, key) >= 0) ||
	       rf_pr_key_same(key, p->held_key);
}

/*
 * Make the takeover wait for the grace period if another node or an earlier fencer process left
 * a takeover unfinished. Such a takeover shows as a key with the "unsettled" flag. The hosts
 * that it preempted may still have writes in flight, which removing that key does not abort.
 */
static void check_unsettled_keys(struct rf_pr *p, uint64_t own_key)
{
	for (unsigned i = 0; i < rf_pr_count_state_keys(p); i++) {
		uint64_t key = rf_pr_get_state_key(p, i);

		if (RF_RULE(PR_UNSETTLED, rf_pr_key_ours(key, p->tag) &&
						  key & RF_PR_UNSETTLED &&
						  !is_own_takeover_key(p, key, own_key)))
			rf_pr_require_grace(p, "the previous takeover was not finished");
	}
}

/*
 * Make the takeover wait for the grace period (the maximum duration of a write) if this host
 * holds the reservation and a second host is also registered.
 *
 * On Linux's SCSI target (LIO), PREEMPT AND ABORT cannot abort the second host's writes. LIO
 * tags every write with the reservation holder's key, but aborts only writes that are tagged
 * with the preempted key (see drain.c).
 */
static void check_other_registrants(struct rf_pr *p)
{
	if (!p->state.is_reserved || rf_pr_key_node(p->state.holder) != p->node)
		return;
	for (unsigned i = 0; i < p->state.count; i++)
		if (RF_RULE(PR_REGISTRANT, rf_pr_key_test(p->state.key[i]) ||
						   rf_pr_key_node(p->state.key[i]) != p->node))
			rf_pr_require_grace(p, "another host was also registered");
}

void rf_pr_reserve(struct rf_pr *p, uint64_t own_key)
{
	for (unsigned i = 0; i < p->path_count; i++)
		if (p->path[i].key == own_key) {
			enum rf_pr_status s = rf_pr_send(p, i, RF_PR_RESERVE, own_key, 0);

			if (s == RF_PR_OK || s == RF_PR_CONFLICT)
				return;
		}
}

/*
 * Replace this host's previous key `before` with `own_key` in the cached list of keys, once
 * every path has been registered with the new key. Otherwise the takeover would try to preempt
 * a key that no longer exists.
 */
static void update_replaced_keys(struct rf_pr *p, uint64_t own_key, uint64_t before)
{
	if (!before || before == own_key || rf_pr_find_path(p, before) >= 0)
		return;
	/*
	 * Update the cached reservation keys. Compare them with rf_pr_key_same(), which ignores
	 * the "unsettled" bit (takeover in progress). This host may have cleared that bit since
	 * the cache was filled, so an exact comparison could miss its key.
	 */
	for (unsigned i = 0; i < p->state.count; i++)
		if (rf_pr_key_same(p->state.key[i], before))
			p->state.key[i] = own_key;
	if (rf_pr_key_same(p->state.holder, before))
		p->state.holder = own_key;
}

static bool run_takeover_round(struct rf_pr *p, uint64_t own_key)
{
	uint64_t before = p->path_count ? p->path[0].key : 0;

	check_other_registrants(p);
	check_unsettled_keys(p, own_key);
	p->may_hide_writes |= p->state.is_reserved && p->state.holder != own_key &&
			      rf_pr_key_node(p->state.holder) == p->node;
	p->registration_refused = !register_all_paths(p, own_key);
	if (p->registration_refused)
		return false;
	/* A restarted fencer whose epoch holds the reservation must not disturb its writes. */
	for (unsigned i = 0; p->is_read_only && i < p->state.count; i++)
		if (rf_pr_is_own_older_key(p, p->state.key[i], own_key) &&
		    !rf_pr_key_same(p->state.key[i], own_key))
			rf_pr_require_renewal(p);
	update_replaced_keys(p, own_key, before);
	if (!p->state.is_reserved)
		rf_pr_reserve(p, own_key);
	/*
	 * On an unreserved device, hosts can write without a key, so PREEMPT AND ABORT cannot
	 * abort their writes.
	 */
	if (RF_RULE(PR_FREE, !p->state.is_reserved))
		rf_pr_require_grace(p, "the device was not reserved");
	rf_pr_preempt_older(p, own_key);
	/*
	 * Mark the cached list of reservation keys as outdated first, so that the list is not
	 * reused if rereading it from the array fails.
	 */
	p->state_read_ms = 0;
	if (rf_pr_is_aborting(p) || !rf_pr_read_state(p))
		return false;
	/*
	 * If the array does not list this host's reservation key, another node has removed it
	 * with PREEMPT. Mark all paths as unregistered.
	 */
	if (!rf_pr_count_key(p, own_key))
		for (unsigned i = 0; i < p->path_count; i++)
			p->path[i].key = 0;
	if (RF_RULE(PR_WAIT_RESTART,
		    p->is_in_grace && p->state.generation != p->grace_generation))
		p->needs_grace = true;
	if (p->needs_grace) /* Add one millisecond, because the clock value is rounded down. */
		p->grace_end_ms = p->ops->now_ms(p->dev) + p->grace_ms + 1;
	/*
	 * If the device is still not reserved, any host can keep writing, so the grace period
	 * must start again after the next read of the keys. The reservation may appear at any
	 * time, because the array may yet execute an unanswered RESERVE command.
	 */
	p->needs_grace = !p->state.is_reserved;
	return true;
}

/*
 * Wait for the grace period, in which the writes of fenced hosts complete or fail. Return false
 * if the wait is interrupted.
 *
 * The array's PR generation counter (SPC-4, 5.13.4) is saved, and the caller restarts the wait
 * if the counter changes. A change may mean that a delayed PREEMPT has just fenced another
 * host. That host, which this node may never have seen, needs a full grace period too.
 */
static bool wait_for_grace(struct rf_pr *p)
{
	p->is_in_grace = true;
	p->grace_generation = p->state.generation;
	while (p->ops->now_ms(p->dev) < p->grace_end_ms) {
		if (p->is_nonblocking || p->ops->has_urgent_request(p->dev))
			return false;
		p->ops->sleep_ms(p->dev, GRACE_POLL_MS);
	}
	return true;
}

/* Return true if rule PR_RENEW has unregistered a path, which the next round registers. */
static bool begin_renewal(struct rf_pr *p, uint64_t own_key)
{
	unsigned registered = rf_pr_count_paths(p, own_key);

	for (unsigned i = 0; i < p->path_count; i++)
		if (p->path[i].key == own_key)
			rf_pr_unregister_for_renewal(p, i);
	return rf_pr_count_paths(p, own_key) < registered;
}

static void complete_takeover(struct rf_pr *p, uint64_t own_key, bool waited,
			      struct rf_pr_result *a)
{
	p->held_key = own_key;
	p->takeover_commands = p->commands;
	rf_pr_set_result(a, RF_FENCE_OK, 0,
			 "The device is reserved on %u of %u paths, commands=%u%s%s",
			 rf_pr_count_paths(p, own_key), p->path_count, p->commands,
			 waited ? "; waited for the grace period because " : "",
			 waited ? p->grace_reason : "");
}

/*
 * Store in `a` why the takeover of the reservation failed. The error is EINPROGRESS if a former
 * leader's write may still be in flight. After that error, this node must not become leader,
 * even if another fence of the volume succeeds.
 */
static void report_takeover_failure(struct rf_pr *p, struct rf_pr_result *a)
{
	const char *pending = rf_pr_find_pending_abort(p);

	if (pending)
		rf_pr_set_result(a, RF_FENCE_FAILED, EINPROGRESS,
				 "%s, so a former leader's write may still reach the disk. "
				 "Check the array's log",
				 pending);
	else
		rf_pr_report_not_acquired(p, a);
}

/*
 * Return the reservation key that this host registers to take over the device. If a key of the
 * same node and epoch already holds the reservation, as after a restart of the fencer, return
 * that key unchanged. The reservation holder's key must not change while writes are in flight.
 */
static uint64_t choose_key(const struct rf_pr *p)
{
	return p->state.is_reserved && rf_pr_key_same(p->state.holder, p->takeover_key)
		       ? p->state.holder
		       : p->takeover_key;
}

/*
 * Return true if the cached list of keys is recent enough to use. A list that has a key with
 * the "unsettled" flag (takeover in progress) is never reused, because such a key changes
 * within milliseconds.
 */
static bool has_fresh_state(const struct rf_pr *p)
{
	for (unsigned i = 0; i < rf_pr_count_state_keys(p); i++)
		if (rf_pr_get_state_key(p, i) & RF_PR_UNSETTLED)
			return false;
	return p->is_state_valid &&
	       p->ops->now_ms(p->dev) - p->state_read_ms < p->state_max_age_ms;
}

/*
 * Read the reservation keys from the array, unless the cached list is recent. On failure,
 * return false and store the error in `a`.
 */
static bool refresh_pr_state(struct rf_pr *p, struct rf_pr_result *a)
{
	if (has_fresh_state(p) || rf_pr_read_state(p))
		return true;
	report_takeover_failure(p, a);
	return false;
}

/*
 * Set the device read-only on this host during the takeover. Return true if this call changed
 * the flag. The caller must then wait for writes that were already in flight.
 *
 * Blocking writes keeps the device idle while this host changes its key. It also avoids a
 * deadlock on Linux's iSCSI target:
 * 1. After REGISTER, the target accepts this host's writes, but files them under the key of the
 *    old reservation holder.
 * 2. This host's PREEMPT AND ABORT of the old key therefore aborts this host's own writes.
 * 3. The abort blocks the session's receive thread, and waits for an acknowledgement that only
 *    that thread could process (core_tmr_drain_state_list() in
 *    drivers/target/target_core_tmr.c).
 */
static bool block_writers(struct rf_pr *p)
{
	if (!RF_RULE(PR_READ_ONLY, rf_pr_count_state_keys(p) || p->deferred_epoch) ||
	    p->is_read_only ||
	    (p->state.is_reserved && rf_pr_key_same(p->state.holder, p->takeover_key)))
		return false;
	p->ops->set_read_only(p->dev, true);
	p->is_read_only = true;
	return true;
}

void rf_pr_unblock_writers(struct rf_pr *p)
{
	/* A failed abort, or that of a former fencer, may still arrive (rule PR_READ_ONLY). */
	if (!p->is_unblock_due || p->deferred_epoch || p->ops->has_orphaned_abort(p->dev) ||
	    rf_pr_is_aborting(p) || p->ops->now_ms(p->dev) < p->lost_abort.until_ms)
		return;
	p->ops->set_read_only(p->dev, false);
	p->is_unblock_due = false;
}

/*
 * Wait until no PREEMPT AND ABORT can still be running on the array, and then for this host's
 * writes (rule PR_DRAIN). The drain comes last, because the read-only flag does not stop every
 * writer. Return false, with the reason in `a`, if a wait fails or a newer epoch appears.
 */
static bool prepare_round(struct rf_pr *p, struct rf_pr_result *a)
{
	uint64_t key = p->takeover_key;
	uint64_t end_ms = p->is_nonblocking ? 0 : p->ops->now_ms(p->dev) + RF_PR_WAIT_MS;
	bool is_new_key = !rf_pr_count_paths(p, key) && !rf_pr_count_key(p, key);
	bool must_drain = is_new_key;

	while (rf_pr_may_proceed(p, key, a)) {
		must_drain |= block_writers(p);
		if (rf_pr_find_pending_abort(p)) {
			must_drain |= is_new_key;
			if (rf_pr_pause(p, end_ms) && rf_pr_read_state(p))
				continue;
			report_takeover_failure(p, a);
			return false;
		}
		if (!must_drain)
			return true;
		if (!rf_pr_drain(p, a) || !refresh_pr_state(p, a))
			return false;
		must_drain = false;
	}
	rf_pr_unregister_stale(p);
	return false;
}

static void run_takeover_rounds(struct rf_pr *p, struct rf_pr_result *a)
{
	bool waited = false, is_busy = false;

	for (unsigned n = 0; n < ROUNDS_MAX && !is_busy; n++) {
		uint64_t own_key;

		if (!prepare_round(p, a))
			return;
		own_key = choose_key(p);
		p->is_key_inherited = !(own_key & RF_PR_UNSETTLED) && !p->is_settling;
		if (!run_takeover_round(p, own_key))
			break;
		waited |= p->ops->now_ms(p->dev) < p->grace_end_ms;
		if (!rf_pr_is_sole_registrant(p, own_key) || rf_pr_find_pending_abort(p))
			continue;
		if (begin_renewal(p, own_key)) {
			if (rf_pr_read_state(p))
				continue;
			break;
		}
		if (p->ops->now_ms(p->dev) < p->grace_end_ms) {
			if (wait_for_grace(p))
				continue;
			rf_pr_set_result(
				a, RF_FENCE_FAILED, EAGAIN,
				"The takeover was interrupted while it waited for the grace "
				"period, which lets the writes of a former leader finish");
			return;
		}
		p->is_in_grace = false;
		if (own_key != choose_key(p))
			continue;
		if (rf_pr_settle_key(p, &own_key)) {
			complete_takeover(p, own_key, waited, a);
			return;
		}
		is_busy = !rf_pr_wait_idle(p, RF_PR_WAIT_MS);
	}
	if (is_busy)
		rf_pr_report_busy(p, a);
	else
		report_takeover_failure(p, a);
}

/*
 * Wait for the array to answer a PREEMPT AND ABORT command that this fencer has sent. Return
 * false if the wait times out or is interrupted.
 */
static bool wait_for_own_abort(struct rf_pr *p)
{
	uint64_t end_ms = p->is_nonblocking ? 0 : p->ops->now_ms(p->dev) + RF_PR_WAIT_MS;

	while (rf_pr_is_aborting(p))
		if (!rf_pr_pause(p, end_ms))
			return false;
	return true;
}

void rf_pr_acquire(struct rf_pr *p, uint64_t epoch, struct rf_pr_result *a)
{
	uint64_t own_key = rf_pr_key(p->tag, p->node, epoch) | RF_PR_UNSETTLED;

	a->epoch = epoch;
	if (!rf_pr_check_epoch_range(epoch, a))
		return;
	if (rf_pr_key_same(p->held_key, own_key)) {
		/*
		 * This node already holds the reservation for the epoch, so no command is
		 * needed. rf_pr_monitor() detects a loss of the reservation.
		 */
		rf_pr_set_result(a, RF_FENCE_OK, 0, "reserved");
		return;
	}
	/*
	 * A takeover for a new epoch discards any wait for old writes (grace period) that the
	 * previous takeover had started. This is safe. If the previous takeover did not finish,
	 * its reservation key on the array is still marked "unsettled", and that mark starts a
	 * new wait.
	 */
	if (p->takeover_key != own_key) {
		p->takeover_key = own_key;
		p->needs_grace = p->is_in_grace = p->is_settling = false;
		p->grace_end_ms = 0;
	}
	p->commands = p->signals = 0;
	/*
	 * Forget which commands the array rejected in the last takeover, because the array may
	 * have been upgraded or replaced.
	 */
	p->registration_refused = p->lacks_abort = false;
	p->is_released = false;
	if (!rf_pr_refresh_paths(p, a))
		return;
	if (!wait_for_own_abort(p)) {
		report_takeover_failure(p, a);
		return;
	}
	if (!refresh_pr_state(p, a))
		return;
	run_takeover_rounds(p, a);
	/*
	 * Clear the read-only flag after every successful takeover, because a fencer that was
	 * killed during a takeover leaves the flag set.
	 */
	if (a->result == RF_FENCE_OK)
		p->ops->set_read_only(p->dev, false);
	p->is_unblock_due = (p->is_unblock_due || p->is_read_only) && a->result != RF_FENCE_OK;
	p->is_read_only = false;
	rf_pr_unblock_writers(p);
}
