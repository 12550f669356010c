/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Serves the daemon's requests for one LUN, and checks the keys periodically. Only EVICT
 * registers a host that has no key. A restarted fencer could not distinguish a first GRANT from
 * that of a host that has been evicted since.
 */
#include <errno.h>
#include <inttypes.h>
#include <sys/param.h>

#include "admission.h"
#include "drain.h"
#include "exclusion.h"
#include "keys.h"
#include "ringfence/rule.h"

/* An EVICT returns to the daemon after this many steps, or after this time. */
#define STEPS_MAX 8u
#define STEPS_MS 1000u

static bool check_epoch_range(uint64_t epoch, struct rf_pr_result *a)
{
	a->epoch = epoch;
	if (epoch && epoch <= RF_PR_EPOCH_MAX)
		return true;
	rf_pr_set_result(a, RF_FENCE_FAILED, EOVERFLOW,
			 "Epoch %" PRIu64 " does not fit in a reservation key (maximum %" PRIu64
			 "). Use another fence or reformat the quorum area",
			 epoch, (uint64_t)RF_PR_EPOCH_MAX);
	return false;
}

/* Return true if this host may still use `epoch` of its own lease. */
static bool check_own_epoch(const struct rf_pr *p, uint64_t epoch, struct rf_pr_result *a)
{
	const uint64_t newest =
		p->key ? rf_pr_key_epoch(p->key) : p->exclusion[p->node - 1].epoch;

	if (epoch < newest) {
		rf_pr_set_result(a, RF_FENCE_STALE, ESTALE,
				 "This host has already begun the newer epoch %" PRIu64,
				 newest);
		a->epoch = newest;
	} else if (epoch <= p->ended_epoch) {
		rf_pr_set_result(a, RF_FENCE_FAILED, ENOENT,
				 "Epoch %" PRIu64
				 " has ended on this host, so it needs a new epoch",
				 epoch);
	}
	return epoch >= newest && epoch > p->ended_epoch;
}

/* The writes that wait for a held path must fail, or the host could never drain. */
static void end_epoch(struct rf_pr *p, uint64_t epoch)
{
	p->ended_epoch = MAX(p->ended_epoch, MAX(epoch, rf_pr_key_epoch(p->key)));
	p->has_ended = true;
	if (p->key)
		p->settled_ms = rf_pr_now_ms(p) + RF_PR_SETTLE_MS;
	p->key = p->refused_epoch = 0;
	p->ops->fail_queued_io(p->dev);
}

static enum rf_pr_progress evict_other_host(struct rf_pr *p, struct rf_pr_exclusion *e,
					    struct rf_pr_result *a)
{
	if (!p->key && !p->has_ended)
		return rf_pr_wait_for(a, "Waiting for the grant of this host's own lease");
	if (p->key && rf_pr_is_holder(p, p->key))
		return rf_pr_exclude(p, e, p->key, a);
	rf_pr_set_result(
		a, RF_FENCE_FAILED, EBADE,
		"Cannot evict node %u, because this host does not hold the reservation. "
		"Check `ringfence status`",
		e->node);
	return RF_PR_FINISHED;
}

/*
 * An ordinary takeover begins from the last periodic read. This epoch directly follows the
 * holder's, and a PREEMPT names its victim. An outdated list thus costs only a conflict.
 */
static bool knows_predecessor(const struct rf_pr *p, const struct rf_pr_exclusion *e)
{
	return !p->is_pool && !e->has_acted && e->evidence & RF_FENCE_FOLLOWS &&
	       p->is_state_valid && rf_pr_now_ms(p) < p->listed_ms + p->max_age_ms &&
	       p->is_holder_alone && rf_pr_key_ours(p->holder, p->tag) &&
	       rf_pr_key_node(p->holder) != p->node &&
	       rf_pr_key_epoch(p->holder) + 1 == e->epoch;
}

static enum rf_pr_progress advance_eviction(struct rf_pr *p, struct rf_pr_exclusion *e,
					    struct rf_pr_result *a)
{
	if (rf_pr_is_preempting(p, e))
		return rf_pr_wait_for(
			a, "This host's preempt or reset is pending, so an older write "
			   "may still reach the disk. Check the array's log");
	if (!(knows_predecessor(p, e) ? rf_pr_refresh_paths(p, a) : rf_pr_read_keys(p, a)) ||
	    !rf_pr_may_proceed(p, rf_pr_make_key(p, e->node, e->epoch), a))
		return RF_PR_FINISHED;
	rf_pr_observe_keys(p, e);
	return e->node == p->node ? rf_pr_admit_host(p, e, a) : evict_other_host(p, e, a);
}

void rf_pr_evict(struct rf_pr *p, uint32_t node, uint64_t epoch, uint64_t evidence,
		 struct rf_pr_result *a)
{
	const uint64_t began_ms = rf_pr_now_ms(p);
	struct rf_pr_exclusion *e;

	if (!check_epoch_range(epoch, a) || (node == p->node && !check_own_epoch(p, epoch, a)))
		return;
	if (node == p->node && epoch == rf_pr_key_epoch(p->key)) {
		rf_pr_verify(p, epoch, a);
		return;
	}
	if (node == p->node && epoch != p->exclusion[node - 1].epoch) {
		end_epoch(p, epoch - 1);
		p->is_gate_open = false;
		p->commands = 0;
		for (unsigned i = 0; i < p->path_count; i++)
			p->path[i].retry_ms = p->path[i].backoff_ms = 0;
	}
	e = rf_pr_begin_exclusion(p, node, epoch, evidence);
	for (unsigned step = 0; step < STEPS_MAX && rf_pr_now_ms(p) < began_ms + STEPS_MS;
	     step++)
		if (advance_eviction(p, e, a) != RF_PR_CONTINUE)
			break;
	/*
	 * Only the addition of a LUN to a running volume fences in an epoch that is already
	 * open (rule ADD_DEVICES), and no program uses that LUN yet. The fencer that starts
	 * after the reload could take a read-only LUN for an unfinished exclusion.
	 */
	if (a->result == RF_FENCE_OK && !p->is_pool && RF_FENCE_OPENED_EPOCH(evidence) == epoch)
		p->ops->set_read_only(p->dev, false);
}

void rf_pr_verify(struct rf_pr *p, uint64_t epoch, struct rf_pr_result *a)
{
	const uint64_t key = rf_pr_make_key(p, p->node, epoch);

	if (!check_epoch_range(epoch, a) || !rf_pr_read_keys(p, a) ||
	    !rf_pr_may_proceed(p, key, a))
		return;
	if (rf_pr_is_holder(p, key))
		rf_pr_set_result(a, RF_FENCE_OK, 0, "reserved");
	else
		rf_pr_set_result(a, RF_FENCE_FAILED,
				 rf_pr_is_reserved_by_other(p) ? EBADE : ENOENT,
				 "The device is not reserved for epoch %" PRIu64, epoch);
}

/*
 * Adopt the key that an earlier fencer process has registered. That admits no write, so a
 * pool's host succeeds even during a storage outage. The next check reports a missing key.
 */
static bool resume_epoch(struct rf_pr *p, uint64_t epoch, struct rf_pr_result *a)
{
	if (!RF_RULE(PR_RESUME, true)) {
		do
			rf_pr_evict(p, p->node, epoch, RF_FENCE_DRAINED, a);
		while (a->error == EINPROGRESS && rf_pr_pause(p, UINT64_MAX));
		return a->result == RF_FENCE_OK;
	}
	/* With missing-devices, the flag shows that an earlier process was still waiting. */
	if (epoch == p->exclusion[p->node - 1].epoch ||
	    (p->may_be_missing && p->ops->is_read_only(p->dev))) {
		rf_pr_set_result(a, RF_FENCE_FAILED, ENOENT,
				 "The epochs before epoch %" PRIu64 " are not excluded yet",
				 epoch);
		return false;
	}
	if (!p->is_pool) {
		rf_pr_verify(p, epoch, a);
		if (a->result != RF_FENCE_OK)
			return false;
	}
	/* The holder's key lacks the unsettled flag if release 0.4.0 has registered it. */
	p->key = p->is_pool ? rf_pr_make_key(p, p->node, epoch) : p->state.holder;
	p->is_inherited = p->is_read_only = true;
	p->has_rejected_writes = false;
	for (unsigned i = 0; i < p->path_count; i++)
		p->path[i].verdict = RF_PR_UNTESTED;
	return true;
}

void rf_pr_grant(struct rf_pr *p, uint64_t epoch, struct rf_pr_result *a)
{
	if (!check_epoch_range(epoch, a) || !check_own_epoch(p, epoch, a))
		return;
	if (epoch != rf_pr_key_epoch(p->key) && !resume_epoch(p, epoch, a)) {
		/* The daemon would repeat the request forever, unless the check ends the epoch.
		 */
		p->refused_epoch = p->is_state_valid ? epoch : 0;
		return;
	}
	p->refused_epoch = 0;
	if (p->is_read_only)
		p->ops->set_read_only(p->dev, false);
	p->is_read_only = p->is_closed = p->is_deferred = p->is_unused = false;
	p->is_gate_open = true;
	*p->user = 0;
	rf_pr_set_result(a, RF_FENCE_OK, 0, "reserved");
}

void rf_pr_defer(struct rf_pr *p, uint64_t epoch)
{
	p->is_deferred = epoch != 0;
	if (!epoch) {
		end_epoch(p, p->exclusion[p->node - 1].epoch);
		return;
	}
	/* The LUN has had the key of this epoch, but has returned without any key. */
	if (epoch == p->ended_epoch)
		p->exclusion[p->node - 1] = (struct rf_pr_exclusion){0};
	p->ended_epoch = epoch - 1;
	p->key = 0;
}

void rf_pr_confirm(struct rf_pr *p, uint64_t epoch, uint64_t read_ms)
{
	if (p->key && epoch == rf_pr_key_epoch(p->key))
		p->confirmed_ms = MAX(p->confirmed_ms, read_ms);
}

/* A host that leaves needs no peer. Its key stays, so the reservation is never released. */
static void leave_pool(struct rf_pr *p, uint64_t epoch, struct rf_pr_result *a)
{
	const bool is_read = rf_pr_read_keys(p, a);

	if (epoch ? p->state.is_reserved && rf_pr_is_fenced(p)
		  : is_read && !rf_pr_get_newest_epoch(p, p->node)) {
		if (RF_RULE(PR_LEAVE, !rf_pr_wait_idle(p, a)))
			return;
		rf_pr_set_result(a, RF_FENCE_OK, 0,
				 "This host is unregistered and has no write in flight");
	} else if (p->is_unsupported) {
		rf_pr_set_result(a, RF_FENCE_OK, 0, "This host has no write access to revoke");
	} else if (!RF_RULE(PR_LEAVE, !rf_pr_close_host(p, false, a))) {
		rf_pr_release_all_paths(p);
		rf_pr_set_result(
			a, RF_FENCE_OK, 0,
			"The LUN is unused and read-only on this host, whose key stays "
			"until another host removes it");
	}
}

void rf_pr_revoke(struct rf_pr *p, uint64_t epoch, struct rf_pr_result *a)
{
	a->epoch = epoch;
	if (epoch && epoch < rf_pr_key_epoch(p->key)) {
		check_own_epoch(p, epoch, a);
		return;
	}
	end_epoch(p, epoch);
	p->is_gate_open = false;
	if (p->is_pool)
		leave_pool(p, epoch, a);
	else if (!epoch || !p->is_state_valid ||
		 rf_pr_may_proceed(p, rf_pr_make_key(p, p->node, epoch), a) ||
		 a->result != RF_FENCE_STALE)
		rf_pr_set_result(
			a, RF_FENCE_OK, 0,
			"A reservation of this node stays until the next leader preempts it");
	if (a->result == RF_FENCE_OK && rf_pr_has_recent_failure(p))
		rf_pr_set_result(
			a, RF_FENCE_OK, ETIME,
			"A path has failed recently, so a write may remain in the array");
}

/*
 * The holder cannot preempt a late key on Linux's NVMe target (nvmet_pr_preempt()), so its host
 * removes it. An NVMe host has one registration, and the newer holder keeps the reservation.
 */
static void remove_own_late_key(struct rf_pr *p)
{
	for (unsigned i = 0; i < p->state.count; i++) {
		const uint64_t key = p->state.key[i];

		if (rf_pr_key_ours(key, p->tag) && rf_pr_key_node(key) == p->node &&
		    rf_pr_is_reserved_by_other(p) && rf_pr_key_ours(p->holder, p->tag) &&
		    rf_pr_key_epoch(key) < rf_pr_key_epoch(p->holder))
			rf_pr_send(p, p->preferred_path, RF_PR_REGISTER, key, 0);
	}
}

static bool has_withdrawn_path(const struct rf_pr *p)
{
	for (unsigned i = 0; i < p->path_count; i++)
		if (p->path[i].condition.is_withdrawn)
			return true;
	return false;
}

/* A fenced host closes itself, because nothing else ends its holds (rule PR_KEEP). */
static void monitor_without_epoch(struct rf_pr *p)
{
	const bool is_admitting = p->exclusion[p->node - 1].epoch > p->ended_epoch;
	struct rf_pr_result a;

	if (rf_pr_get_array(p)->is_nvme)
		remove_own_late_key(p);
	if (rf_pr_is_fenced(p))
		rf_pr_forget_changes(p);
	p->is_monitoring = true;
	if (rf_pr_is_fenced(p) && !p->is_closed && has_withdrawn_path(p))
		rf_pr_close_host(p, false, &a);
	else if (!is_admitting)
		rf_pr_search_ahead(p);
	p->is_monitoring = false;
	if (!p->is_closed)
		rf_pr_begin_holds(p);
	rf_pr_open_paths(p);
	if (p->is_read_only && !p->is_pool && !is_admitting && rf_pr_is_fenced(p)) {
		p->ops->set_read_only(p->dev, false);
		p->is_read_only = false;
	}
}

static bool has_lost_key(const struct rf_pr *p, struct rf_pr_result *a)
{
	if (!rf_pr_may_proceed(p, p->key, a) && a->result == RF_FENCE_STALE)
		return true;
	if (rf_pr_is_holder(p, p->key))
		return false;
	if (!p->state.is_reserved)
		rf_pr_set_result(a, RF_FENCE_FAILED, ENOENT,
				 "The reservation is lost: the array dropped key 0x%016" PRIx64
				 ". Check whether the array was restarted without APTPL",
				 p->key);
	else if (p->is_pool)
		rf_pr_set_result(a, RF_FENCE_FAILED, ENOENT,
				 "The reservation is lost: key 0x%016" PRIx64
				 " was removed. This host rejoins when nothing uses the LUN",
				 p->key);
	else
		rf_pr_set_result(a, RF_FENCE_FAILED, ENOENT,
				 "The reservation is lost: another key, 0x%016" PRIx64
				 ", holds it",
				 p->state.holder);
	return true;
}

bool rf_pr_monitor(struct rf_pr *p, struct rf_pr_result *a)
{
	const bool is_read = rf_pr_read_keys(p, a);
	const char *reason;

	if (p->refused_epoch) {
		rf_pr_set_result(
			a, RF_FENCE_FAILED, ENOENT,
			"The reservation is lost: the restarted fencer has found no completed "
			"takeover of this epoch. Check whether the array was restarted without "
			"APTPL");
		a->epoch = p->refused_epoch;
		end_epoch(p, a->epoch);
		return true;
	}
	if (!p->key && p->has_ended)
		p->ops->fail_queued_io(p->dev);
	if (!is_read)
		return false; /* A path failure does not prove that the reservation is lost. */
	if (!p->key) {
		monitor_without_epoch(p);
		return false;
	}
	if (!has_lost_key(p, a)) {
		reason = rf_pr_readmit_paths(p);
		if (!reason && !p->is_pool && p->is_state_valid)
			rf_pr_remove_late_key(p);
		if (!reason)
			return false;
		/* A preempt since the last read is the more likely cause. */
		if (!rf_pr_read_state(p) || !has_lost_key(p, a))
			rf_pr_set_result(a, RF_FENCE_FAILED, ENOENT,
					 "The reservation is lost: %s", reason);
	}
	a->epoch = rf_pr_key_epoch(p->key);
	end_epoch(p, a->epoch);
	return true;
}
