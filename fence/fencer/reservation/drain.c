/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements drain.h. The array cannot distinguish a write that this host queued in an older
 * epoch from a new write, so the old write reaches the disk as soon as the host is registered.
 *
 * The read-only flag also avoids a deadlock on Linux's iSCSI target. That target files a write
 * of the newly registered host under the key of the old holder. The host's abort of that key
 * then selects its own write, and blocks the only thread that could complete it
 * (core_tmr_drain_state_list() in drivers/target/target_core_tmr.c).
 */
#include <errno.h>
#include <sys/param.h>

#include "admission.h"
#include "commands.h"
#include "drain.h"
#include "ringfence/rule.h"

#define POLL_MS 2u
#define DRAIN_MS 2000u
#define DRAIN_ATTEMPTS 3u
/* A short-lived opener, such as udev, must not make the takeover of a volume fail. */
#define SEARCH_ATTEMPTS 5u
#define SEARCH_PAUSE_MS 50u
#define REPEAT_MS 2000u /* A search that has failed is repeated after this time. */

static bool report_busy(const struct rf_pr *p, const char *reason, struct rf_pr_result *a)
{
	if (p->ops->has_urgent_request(p->dev))
		rf_pr_wait_for(a, "A more urgent request has interrupted the drain");
	else
		rf_pr_set_result(a, RF_FENCE_FAILED, EBUSY,
				 "Cannot %s: %s. Stop programs that write to the device, and "
				 "check its paths",
				 p->is_pool ? "join or leave the pool" : "take the reservation",
				 reason);
	return false;
}

bool rf_pr_wait_idle(struct rf_pr *p, struct rf_pr_result *a)
{
	const uint64_t end_ms = rf_pr_now_ms(p) + DRAIN_MS;
	char reason[64];

	while (RF_RULE(PR_DRAIN, !p->ops->is_idle(p->dev, reason, sizeof(reason)))) {
		if (rf_pr_now_ms(p) >= end_ms || p->ops->has_urgent_request(p->dev))
			return report_busy(p, reason, a);
		p->ops->sleep_ms(p->dev, POLL_MS);
	}
	return true;
}

bool rf_pr_has_recent_failure(const struct rf_pr *p)
{
	const uint64_t failed_ms = p->ops->find_last_failure_ms(p->dev);

	return RF_RULE(PR_FAILED, failed_ms && rf_pr_now_ms(p) <= failed_ms + MAX(p->abort_ms,
										  p->grace_ms));
}

static bool probe_queues(struct rf_pr *p, struct rf_pr_result *a)
{
	return !RF_RULE(PR_DRAIN, !p->ops->probe_queues(p->dev, p->is_monitoring)) ||
	       report_busy(p, "this host is queueing I/O", a);
}

/* A write whose path fails returns to the multipath queue, where the kernel does not count it.
 */
static bool drain_queues(struct rf_pr *p, struct rf_pr_result *a)
{
	char reason[64] = "";

	for (unsigned n = 0; n < DRAIN_ATTEMPTS; n++) {
		if (!rf_pr_wait_idle(p, a) || !probe_queues(p, a))
			return false;
		if (!RF_RULE(PR_DRAIN, !p->ops->is_idle(p->dev, reason, sizeof(reason))))
			return true;
	}
	return report_busy(p, reason, a);
}

static bool check_lun_unused(struct rf_pr *p, bool is_joining, struct rf_pr_result *a)
{
	const enum rf_pr_users scope =
		is_joining ? RF_PR_USERS_DISCONNECTED : RF_PR_USERS_MAPPED;
	char user[56];

	if (!RF_RULE(PR_DRAIN, p->ops->find_user(p->dev, scope, user, sizeof(user))))
		return true;
	rf_pr_set_result(a, RF_FENCE_FAILED, EBUSY,
			 p->is_pool ? "The LUN is used without a host lease by %s. Stop the "
				      "programs, unmount, and run `vgchange -an`"
				    : "The returned LUN is still used by %s. Remove it from "
				      "that user, and add it again when it is fenced",
			 user);
	return false;
}

static enum rf_pr_users get_volume_scope(const struct rf_pr *p)
{
	return p->is_gate_open ? RF_PR_USERS_ACTIVE : RF_PR_USERS_OUTSIDE_GATE;
}

static bool check_volume_unused(struct rf_pr *p, struct rf_pr_result *a)
{
	const enum rf_pr_users scope = get_volume_scope(p);
	unsigned attempts = *p->user ? 1 : SEARCH_ATTEMPTS;

	while (RF_RULE(PR_USERS, p->ops->find_user(p->dev, scope, p->user, sizeof(p->user)))) {
		if (!--attempts || p->ops->has_urgent_request(p->dev)) {
			p->next_search_ms = rf_pr_now_ms(p) + REPEAT_MS;
			rf_pr_set_result(
				a, RF_FENCE_FAILED, EBUSY,
				"Cannot take the reservation: a LUN is still used by %s. "
				"Stop that user",
				p->user);
			return false;
		}
		p->ops->sleep_ms(p->dev, SEARCH_PAUSE_MS);
	}
	*p->user = 0;
	return true;
}

bool rf_pr_close_host(struct rf_pr *p, bool is_joining, struct rf_pr_result *a)
{
	const bool is_whole_volume = !p->is_pool && !p->is_deferred;

	p->is_closed = false;
	if (RF_RULE(PR_DRAIN, true))
		p->ops->set_read_only(p->dev, true);
	p->is_read_only = true;
	p->ops->fail_queued_io(p->dev);
	/* Test the queues first, because find_user() would block while they are stalled. */
	if (!is_whole_volume || !p->is_unused)
		if (!probe_queues(p, a) ||
		    !(is_whole_volume ? check_volume_unused(p, a)
				      : check_lun_unused(p, is_joining, a)))
			return false;
	return p->is_closed = drain_queues(p, a);
}

/* The first search leaves the LUN writable, because LVM may be activating its volumes. */
void rf_pr_search_ahead(struct rf_pr *p)
{
	const uint64_t now_ms = rf_pr_now_ms(p);
	const bool is_settled = now_ms >= p->settled_ms;
	char user[RF_PR_USER_BYTES];
	struct rf_pr_result a;
	bool is_unused;

	if (p->is_pool || p->is_deferred || p->is_unused || now_ms < p->next_search_ms ||
	    !(*p->user || (is_settled && p->state.is_reserved && rf_pr_is_fenced(p))))
		return;
	if (*p->user)
		is_unused = rf_pr_close_host(p, false, &a);
	else
		is_unused =
			probe_queues(p, &a) &&
			(!p->ops->find_user(p->dev, get_volume_scope(p), user, sizeof(user)) ||
			 rf_pr_close_host(p, false, &a));
	p->is_unused = is_unused && is_settled;
	p->next_search_ms = rf_pr_now_ms(p) + REPEAT_MS;
}
