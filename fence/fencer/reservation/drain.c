/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Ensures that this host registers or changes its key only while it has no write in flight.
 *
 * The array cannot distinguish a write that this host queued in an older epoch from a new
 * write, so the old write reaches the disk as soon as the host is registered again.
 *
 * Linux's SCSI target tags each command with the holder's key at the time of arrival
 * (target_scsi3_pr_reservation_check()), and PREEMPT AND ABORT selects commands by that tag
 * (target_check_cdb_and_preempt()). If the holder changes its key while a write is in flight, a
 * later abort neither cancels that write nor waits for it.
 */
#include <errno.h>
#include <stdio.h>

#include "ringfence/rule.h"
#include "commands.h"

#define POLL_MS 2u
/*
 * Before it registers a key, a takeover waits this long for this host's earlier writes to
 * complete.
 */
#define DRAIN_MS 2000u
/*
 * The last step of a takeover clears the "unsettled" bit (takeover in progress) in this host's
 * reservation key. That step waits this long for this host's writes to complete. The wait can
 * be short, because the node can often lead with the bit still set.
 */
#define SETTLE_MS 250u

bool rf_pr_wait_idle(struct rf_pr *p, unsigned limit_ms)
{
	uint64_t end_ms = p->ops->now_ms(p->dev) + limit_ms;

	while (!p->ops->is_idle(p->dev, p->busy_reason, sizeof(p->busy_reason))) {
		if (p->ops->now_ms(p->dev) >= end_ms || p->ops->has_urgent_request(p->dev))
			return false;
		p->ops->sleep_ms(p->dev, POLL_MS);
	}
	p->may_hide_writes = false;
	return true;
}

void rf_pr_report_busy(const struct rf_pr *p, struct rf_pr_result *a)
{
	rf_pr_set_result(a, RF_FENCE_FAILED, EINPROGRESS,
			 "Cannot take the reservation: %s. Stop programs that write to the "
			 "device, and check its paths",
			 p->busy_reason);
}

bool rf_pr_drain(struct rf_pr *p, struct rf_pr_result *a)
{
	if (RF_RULE(PR_QUEUE, !p->ops->probe_queues(p->dev))) {
		snprintf(p->busy_reason, sizeof(p->busy_reason), "this host is queueing I/O");
	} else if (!RF_RULE(PR_DRAIN, true) || rf_pr_wait_idle(p, DRAIN_MS)) {
		return true;
	} else if (rf_pr_read_state(p) && !p->state.is_reserved) {
		/*
		 * This host still has writes in flight. Registering its key would normally let
		 * those old writes reach the disk. An unreserved device accepts them anyway, so
		 * the takeover adds no risk and may continue. This happens when the volume of a
		 * running service is switched to fence = reservation.
		 */
		return true;
	}
	rf_pr_report_busy(p, a);
	return false;
}

static enum rf_pr_status change_key_on_path(struct rf_pr *p, unsigned path, uint64_t from,
					    uint64_t to)
{
	enum rf_pr_status s;

	if (!RF_RULE(PR_IN_PLACE, true))
		return rf_pr_register(p, path, to) ? RF_PR_OK : RF_PR_FAILED;
	s = rf_pr_send(p, path, RF_PR_REGISTER, from, to);
	/*
	 * The path may already have the new reservation key, if an earlier REGISTER succeeded
	 * but its response was lost. Test for that by replacing the new key with itself.
	 */
	if (s == RF_PR_CONFLICT || s == RF_PR_AMBIGUOUS)
		s = rf_pr_send(p, path, RF_PR_REGISTER, to, to);
	if (s == RF_PR_OK)
		p->path[path].key = to;
	/* Rule PR_RENEW may have unregistered the path, which is no preempt. */
	return s == RF_PR_CONFLICT && p->path[path].needs_renewal ? RF_PR_FAILED : s;
}

enum rf_pr_status rf_pr_change_key(struct rf_pr *p, uint64_t from, uint64_t to)
{
	enum rf_pr_status worst = RF_PR_OK;

	for (unsigned i = 0; i < p->path_count; i++)
		if (p->path[i].key == from)
			rf_pr_submit_register(p, i, to);
	for (unsigned i = 0; i < p->path_count; i++) {
		enum rf_pr_status s =
			p->path[i].key == from ? change_key_on_path(p, i, from, to) : RF_PR_OK;

		if (s != RF_PR_OK && worst != RF_PR_CONFLICT)
			worst = s;
	}
	return worst;
}

static bool awaits_response(const struct rf_pr *p)
{
	for (unsigned i = 0; i < p->path_count; i++)
		if (p->path[i].is_pending && rf_pr_key_same(p->path[i].key, p->takeover_key))
			return true;
	return false;
}

/*
 * Return true if the array reports the reservation key `key` as the holder and as the only
 * registered key. While a command of this host is unanswered, keep polling the array for up to
 * RF_PR_WAIT_MS.
 */
static bool confirm_holder(struct rf_pr *p, uint64_t key)
{
	uint64_t end_ms = p->ops->now_ms(p->dev) + RF_PR_WAIT_MS;

	for (;;) {
		bool is_outstanding = awaits_response(p);

		if (!rf_pr_read_state(p) || !rf_pr_is_sole_registrant(p, key))
			return false;
		if (p->state.holder == key)
			return true;
		if (!is_outstanding || !rf_pr_pause(p, end_ms))
			return false;
	}
}

bool rf_pr_settle_key(struct rf_pr *p, uint64_t *key)
{
	uint64_t unsettled = *key | RF_PR_UNSETTLED, settled = *key & ~RF_PR_UNSETTLED;

	if (*key == unsettled) {
		bool may_stay = !p->may_hide_writes && !p->is_settling;

		if (RF_RULE(PR_KEY_CHANGE,
			    !rf_pr_wait_idle(p, may_stay ? SETTLE_MS : DRAIN_MS)))
			return may_stay;
		p->may_hide_writes = p->is_settling = true;
		if (rf_pr_change_key(p, unsettled, settled) != RF_PR_OK &&
		    !confirm_holder(p, settled))
			return false;
		*key = p->state.holder = settled;
		for (unsigned i = 0; i < p->state.count; i++)
			p->state.key[i] = settled;
	}
	if (!RF_RULE(PR_KEY_CHANGE, p->may_hide_writes) || rf_pr_wait_idle(p, SETTLE_MS))
		return true;
	/*
	 * A program started a write while this host was changing its reservation key. The array
	 * may have tagged the write with the old key, so a later PREEMPT AND ABORT of the new
	 * key would not abort it. Mark the key as "unsettled" (takeover in progress) again. The
	 * next leader then waits long enough for the write to finish.
	 */
	rf_pr_change_key(p, settled, unsettled);
	rf_pr_read_state(p);
	return false;
}
