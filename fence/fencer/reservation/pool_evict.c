/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Removes the keys of one host of a pool, and ends the writes that these keys have admitted.
 *
 * PREEMPT AND ABORT does both on an array that follows SPC. Linux's SCSI target instead tags
 * the commands of all hosts with the key of one registrant (target_scsi3_pr_reservation_check()
 * in drivers/target/target_core_pr.c). An abort of any other key misses the writes of its host.
 * An abort of that key selects the sender's own commands too, and deadlocks (see acquire.c).
 *
 * On that target, a plain PREEMPT is followed by LOGICAL UNIT RESET. The reset ignores the
 * tags, and responds when the running commands have ended (core_tmr_lun_reset() in
 * target_core_tmr.c). The other hosts receive TASK ABORTED and repeat their commands
 * (scsi_decide_disposition() in drivers/scsi/scsi_error.c). A reset needs no key, so it also
 * completes the eviction of a node that failed after its PREEMPT.
 */
#include <errno.h>
#include <inttypes.h>
#include <sys/param.h>

#include "pool.h"
#include "ringfence/rule.h"

void rf_pr_set_host_quiet(struct rf_pr *p, uint64_t epoch)
{
	if (epoch == p->pool.quiet_epoch)
		return;
	p->pool.quiet_epoch = epoch;
	p->pool.quiet_since_ms = p->ops->now_ms(p->dev);
}

/* Return true if the host is quiet, and its last commands and writes have reached the array. */
static bool may_preempt_unsettled(const struct rf_pr *p)
{
	return p->pool.quiet_epoch == p->pool.eviction.epoch &&
	       p->state_read_ms > p->pool.quiet_since_ms + p->grace_ms;
}

/*
 * A test key of `ringfence doctor` may belong to any host, and lets that host write.
 *
 * An unsettled key comes first while it forbids the eviction. Otherwise it comes last, so that
 * a node that continues the eviction does not mistake an abort of the other keys for complete.
 */
uint64_t rf_pr_find_victim(const struct rf_pr *p, const struct rf_pr_state *state)
{
	uint64_t victim = 0, flip = may_preempt_unsettled(p) ? RF_PR_UNSETTLED : 0;

	for (unsigned i = 0; i < state->count; i++) {
		uint64_t key = state->key[i];

		if (rf_pr_key_test(key) || (rf_pr_is_lease_key(p, key) &&
					    rf_pr_key_epoch(key) < p->pool.eviction.epoch))
			victim = (key ^ flip) > (victim ^ flip) ? key : victim;
	}
	return victim;
}

/* Return the newest settled key of this host, or 0 if it has none. */
static uint64_t find_sender_key(const struct rf_pr *p)
{
	uint64_t newest = 0;

	for (unsigned i = 0; i < p->state.count; i++) {
		uint64_t key = p->state.key[i];

		if (rf_pr_key_ours(key, p->tag) && rf_pr_key_node(key) == p->node &&
		    !(key & RF_PR_UNSETTLED) && key > newest)
			newest = key;
	}
	return newest;
}

static void record_eviction_result(struct rf_pr *p, enum rf_pr_status status)
{
	struct rf_pr_eviction *e = &p->pool.eviction;
	bool is_trusted =
		!RF_RULE(PR_POOL_WAIT, !rf_array_trusts_abort(p->ops->get_array(p->dev)));

	e->is_pending = status == RF_PR_PENDING;
	e->is_aborted =
		status == RF_PR_OK && e->verb == RF_PR_PREEMPT_ABORT && !e->has_other_writes;
	e->is_drained =
		(status == RF_PR_OK && e->verb == RF_PR_RESET) || (e->is_aborted && is_trusted);
	if (status != RF_PR_OK)
		p->preferred_path++;
}

/* Send a command on the path that has answered the last read. After a failure, the path
 * changes. */
static enum rf_pr_status send_eviction_command(struct rf_pr *p, enum rf_pr_verb verb)
{
	struct rf_pr_eviction *e = &p->pool.eviction;
	enum rf_pr_status s =
		rf_pr_send(p, p->preferred_path, verb, find_sender_key(p), e->victim);

	e->verb = verb;
	record_eviction_result(p, s);
	return s;
}

static enum rf_pr_progress report_unsettled_key(const struct rf_pr *p, struct rf_pr_result *a)
{
	if (p->pool.quiet_epoch == p->pool.eviction.epoch) {
		rf_pr_set_result(
			a, RF_FENCE_FAILED, EINPROGRESS,
			"Waiting %u ms for the last commands of node %u to reach the array",
			p->grace_ms, p->pool.host);
		return RF_PR_RETRY;
	}
	rf_pr_set_result(
		a, RF_FENCE_FAILED, EBUSY,
		"Node %u stopped while changing its key. Restart it, or power it off and "
		"run `ringfence confirm-fenced --force %u`",
		p->pool.host, p->pool.host);
	return RF_PR_FINISHED;
}

static enum rf_pr_progress preempt_victim(struct rf_pr *p, const struct rf_array *array,
					  struct rf_pr_result *a)
{
	struct rf_pr_eviction *e = &p->pool.eviction;
	bool is_plain =
		p->lacks_abort || RF_RULE(PR_POOL_PLAIN, !rf_array_evicts_by_abort(array));
	bool is_unsettled = rf_pr_is_foreign_lease(p) && rf_pr_is_lease_key(p, e->victim) &&
			    e->victim & RF_PR_UNSETTLED;
	enum rf_pr_status s;

	if (RF_RULE(PR_POOL_CHANGING, is_unsettled && !may_preempt_unsettled(p)))
		return report_unsettled_key(p, a);
	/* The host may have unregistered paths that still have writes (rule PR_POOL_WHOLE). */
	e->has_other_writes |= RF_RULE(PR_POOL_QUIET, is_unsettled);
	/* The abort of an eviction in between may still wait for a write of this key. */
	e->has_other_writes |=
		RF_RULE(PR_POOL_NEXT, rf_pr_is_lease_key(p, e->victim) &&
					      rf_pr_key_epoch(e->victim) + 1 != e->epoch);
	s = send_eviction_command(p, is_plain ? RF_PR_PREEMPT : RF_PR_PREEMPT_ABORT);
	p->lacks_abort |= !is_plain && (s == RF_PR_UNSUPPORTED ||
					(s == RF_PR_AMBIGUOUS && !array->test.has_abort));
	rf_pr_set_result(a, RF_FENCE_UNCERTAIN, EIO,
			 "Failed to preempt key 0x%016" PRIx64
			 " of node %u. Check the paths and run `ringfence doctor`",
			 e->victim, p->pool.host);
	return s == RF_PR_OK ? RF_PR_CONTINUE : RF_PR_RETRY;
}

/* End the writes of removed keys that no trusted PREEMPT AND ABORT has covered. */
static enum rf_pr_progress drain_array(struct rf_pr *p, const struct rf_array *array,
				       struct rf_pr_result *a)
{
	struct rf_pr_eviction *e = &p->pool.eviction;
	/* Without an own abort, nothing has ended the writes, or another abort may be running.
	 */
	bool needs_abort_limit = !e->is_aborted || array->target.may_abort_locally;
	uint32_t wait_ms = MAX(p->grace_ms, needs_abort_limit ? p->abort_ms : 0);

	if (RF_RULE(PR_POOL_RESET, rf_array_evicts_by_reset(array))) {
		rf_pr_set_result(a, RF_FENCE_UNCERTAIN, EINPROGRESS,
				 "The logical unit reset did not complete, so a write of node "
				 "%u may still reach the disk. Check the array's log",
				 p->pool.host);
		return send_eviction_command(p, RF_PR_RESET) == RF_PR_OK ? RF_PR_CONTINUE
									 : RF_PR_RETRY;
	}
	if (!e->absent_since_ms)
		e->absent_since_ms = p->state_read_ms;
	e->is_drained =
		!RF_RULE(PR_POOL_WAIT, p->state_read_ms - e->absent_since_ms <= wait_ms);
	rf_pr_set_result(a, RF_FENCE_FAILED, EINPROGRESS,
			 "Waiting %u ms for the writes of node %u to end, because no abort "
			 "has proved that they have ended",
			 wait_ms, p->pool.host);
	return e->is_drained ? RF_PR_CONTINUE : RF_PR_RETRY;
}

static const char *describe_drain(const struct rf_pr_eviction *e)
{
	if (e->absent_since_ms)
		return "; waited for its writes because no abort proved their end";
	if (e->verb == RF_PR_RESET)
		return "; a logical unit reset ended its writes";
	return e->victim ? "; PREEMPT AND ABORT ended its writes" : "";
}

/*
 * Return true if no path that responds still shows a key to remove. The
 * controllers of an array can disagree after a preempt, as a pair of FreeBSD's does
 * (ctl_pro_preempt_other() in sys/cam/ctl/ctl.c). The next step then uses such a path.
 */
static bool do_paths_agree(struct rf_pr *p)
{
	struct rf_pr_state state;

	for (unsigned i = 0; i < p->path_count; i++)
		if (i != p->preferred_path && rf_pr_read_path(p, i, &state) == RF_PR_OK &&
		    rf_pr_find_victim(p, &state)) {
			p->preferred_path = i;
			return false;
		}
	return true;
}

enum rf_pr_progress rf_pr_advance_eviction(struct rf_pr *p, struct rf_pr_result *a)
{
	struct rf_pr_eviction *e = &p->pool.eviction;
	const struct rf_array *array = p->ops->get_array(p->dev);
	uint64_t victim = rf_pr_find_victim(p, &p->state);

	if (e->is_pending) {
		record_eviction_result(p, p->late_abort_status);
		return RF_PR_CONTINUE;
	}
	if (victim || !p->state.is_reserved) {
		e->has_other_writes |= e->absent_since_ms || !p->state.is_reserved ||
				       (e->victim && e->victim != victim);
		/* The host's own key may be gone although its abort is still running. */
		e->has_other_writes |= rf_pr_key_test(victim) && !e->is_drained;
		e->victim = victim;
		e->is_aborted = e->is_drained = false;
		e->absent_since_ms = 0;
	}
	if (e->is_drained && !do_paths_agree(p)) {
		rf_pr_set_result(
			a, RF_FENCE_FAILED, EIO,
			"The array still shows a key of node %u on another path. Check "
			"that its controllers share the reservations",
			p->pool.host);
		return RF_PR_RETRY;
	}
	if (e->is_drained) {
		rf_pr_set_result(a, RF_FENCE_OK, 0, "Node %u has no older key%s", p->pool.host,
				 describe_drain(e));
		return RF_PR_FINISHED;
	}
	if (!p->state.is_reserved || !find_sender_key(p)) {
		rf_pr_set_result(a, RF_FENCE_FAILED, EBADE,
				 "Cannot evict node %u, because this host does not hold the "
				 "reservation. Check `ringfence status`",
				 p->pool.host);
		return RF_PR_FINISHED;
	}
	if (!*array->name) {
		rf_pr_set_result(
			a, RF_FENCE_FAILED, EIO,
			"Failed to identify the array in sysfs, so no eviction method is "
			"known to be safe. Check the paths");
		return RF_PR_RETRY;
	}
	return victim ? preempt_victim(p, array, a) : drain_array(p, array, a);
}
