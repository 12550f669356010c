/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Admits a whole host for a new epoch. The host is closed and drained, registers its paths,
 * excludes the older epochs, and tests each path with a write. The daemon then reads the claim
 * before it sends the first GRANT. After a failure, the keys stay and the host stays closed.
 *
 * The fencer never sends REGISTER AND IGNORE EXISTING KEY or CLEAR. A command can take effect
 * and still return an error, so only a read of the keys completes an admission.
 */
#include <errno.h>
#include <string.h>

#include "admission.h"
#include "drain.h"
#include "exclusion.h"
#include "keys.h"
#include "ringfence/rule.h"

#define BRIEF_BACKOFF_MS 400u

static unsigned count_registered_paths(const struct rf_pr *p, uint64_t key)
{
	unsigned count = 0;

	for (unsigned i = 0; i < p->path_count; i++)
		count += p->path[i].key == key && !p->path[i].condition.is_offline;
	return count;
}

/* A conflict can mean that a session has lost its key, although another still has it. */
static void identify_paths(struct rf_pr *p, uint64_t key)
{
	for (unsigned i = 0; i < p->path_count; i++)
		if (p->path[i].key == key && rf_pr_is_responding(p, i))
			rf_pr_identify_key(p, i, key);
}

static bool send_reserve(struct rf_pr *p, uint64_t key)
{
	enum rf_pr_status s = RF_PR_FAILED;

	for (unsigned i = 0; i < p->path_count && s != RF_PR_OK && s != RF_PR_CONFLICT; i++)
		if (p->path[i].key == key)
			s = rf_pr_send(p, i, RF_PR_RESERVE, key, 0);
	if (s == RF_PR_CONFLICT)
		identify_paths(p, key);
	return s == RF_PR_OK || s == RF_PR_CONFLICT;
}

/* Turn the error in `a` into a wait while a path has an attempt left. */
static enum rf_pr_progress retry_briefly(const struct rf_pr *p, struct rf_pr_result *a)
{
	for (const struct rf_pr_path *w = p->path; w < p->path + p->path_count; w++)
		if (w->is_pending || (w->backoff_ms && w->backoff_ms <= BRIEF_BACKOFF_MS)) {
			a->result = RF_FENCE_FAILED;
			a->error = EINPROGRESS;
		}
	return RF_PR_RETRY;
}

/* The paths register one at a time, because some arrays delay a concurrent command by 5 s. */
static enum rf_pr_progress register_host(struct rf_pr *p, struct rf_pr_exclusion *e,
					 uint64_t key, struct rf_pr_result *a)
{
	const struct rf_array *array = rf_pr_get_array(p);
	/* A REGISTER does not change the key of another host, so its preempt needs no new read.
	 */
	const bool knows_victim = !p->is_pool && !e->has_acted && e->only_writer && !e->is_self;

	/* A host that still has keys replaces them, and needs a registration to do so. */
	if (p->is_pool && !rf_pr_get_newest_epoch(p, p->node) &&
	    !rf_pr_has_room(p, array->is_nvme ? 1 : p->path_count)) {
		rf_pr_set_result(
			a, RF_FENCE_FAILED, ENOSPC,
			"The LUN has %u of at most %u registrations, so this host cannot "
			"join. Use fewer paths, or retire a host",
			p->state.count, array->target.registrations_max);
		return RF_PR_FINISHED;
	}
	if (rf_pr_awaits_other_abort(p, e, a))
		return RF_PR_RETRY;
	rf_pr_open_paths(p);
	if (!rf_pr_close_host(p, true, a))
		return RF_PR_FINISHED;
	rf_pr_release_all_paths(p);
	e->has_acted = true;
	for (unsigned i = 0; i < p->path_count; i++) {
		p->path[i].verdict = RF_PR_UNTESTED;
		if (rf_pr_is_responding(p, i) && !rf_pr_register_path(p, i, key))
			rf_pr_back_off(p, &p->path[i]);
	}
	if (count_registered_paths(p, key)) {
		if (knows_victim)
			return rf_pr_exclude(p, e, key, a);
		rf_pr_wait_for(a, "Reading the keys after the registration");
		return RF_PR_CONTINUE;
	}
	rf_pr_set_result(a, RF_FENCE_UNCERTAIN, EIO,
			 "REGISTER failed on all %u paths (reservation commands=%u). Check the "
			 "paths and run `ringfence doctor`",
			 p->path_count, p->commands);
	return retry_briefly(p, a);
}

/* Test and repair the paths of the closed host. Return the number of paths that have passed. */
static unsigned test_all_paths(struct rf_pr *p, uint64_t key)
{
	unsigned passed = 0;

	for (unsigned i = 0; i < p->path_count; i++) {
		const struct rf_pr_path *w = &p->path[i];

		if (w->key != key || w->condition.is_offline || w->is_pending ||
		    rf_pr_now_ms(p) < w->retry_ms)
			continue;
		if (rf_pr_is_test_due(w))
			rf_pr_test_path(p, i, key);
		if (w->verdict == RF_PR_REJECTED && !w->is_pending)
			rf_pr_repair_path(p, i, key);
	}
	for (unsigned i = 0; i < p->path_count; i++)
		passed += p->path[i].verdict == RF_PR_PASSED;
	return passed;
}

static bool has_mapped_path(const struct rf_pr *p)
{
	for (const struct rf_pr_path *w = p->path; w < p->path + p->path_count; w++)
		if (w->verdict == RF_PR_PASSED && !w->condition.is_withdrawn)
			return true;
	return false;
}

/* `a` holds the result of the exclusion. */
static enum rf_pr_progress complete_admission(struct rf_pr *p, uint64_t key,
					      struct rf_pr_result *a)
{
	/* No path can be repaired while a REGISTER may still arrive. */
	const unsigned passed = RF_RULE(PR_LATE, rf_pr_get_last_change_ms(p) > rf_pr_now_ms(p))
					? 0
					: test_all_paths(p, key);
	char exclusion[sizeof(a->text)];

	/* The last read must show the result, because the key may be that of an older epoch. */
	if (RF_RULE(PR_LATE, rf_pr_get_last_change_ms(p) >= p->listed_ms)) {
		rf_pr_wait_for(a, "Waiting for a REGISTER that may still reach the array");
		p->ops->sleep_ms(p->dev, 1);
		return rf_pr_get_last_change_ms(p) > rf_pr_now_ms(p) ? RF_PR_RETRY
								     : RF_PR_CONTINUE;
	}
	if (!passed || !rf_pr_is_holder(p, key)) {
		rf_pr_set_result(
			a, RF_FENCE_UNCERTAIN, EIO,
			"The array rejects this host's writes on all %u paths, although it "
			"has accepted the key. Check the paths and run `ringfence doctor`",
			p->path_count);
		return retry_briefly(p, a);
	}
	/* A multipath device without paths reports no write cache, and a map above copies that.
	 */
	if (!has_mapped_path(p)) {
		rf_pr_release_all_paths(p);
		return rf_pr_wait_for(a,
				      "Waiting for a path to return to the multipath device");
	}
	/* Linux's SCSI target has tagged a write with the replaced key, so no abort would find
	 * it. */
	if (!p->is_pool && !rf_pr_wait_idle(p, a))
		return RF_PR_FINISHED;
	/* The daemon's next read of the claim confirms every REGISTER up to this point. */
	rf_pr_forget_changes(p);
	p->ops->forget_failures(p->dev);
	p->key = key;
	p->is_inherited = p->has_rejected_writes = false;
	p->rejected_since_ms = 0;
	p->admission_commands = p->commands;
	rf_pr_open_paths(p);
	strcpy(exclusion, a->text);
	rf_pr_set_result(a, RF_FENCE_OK, 0, "%s on %u of %u paths, commands=%u; %.100s",
			 p->is_pool ? "This host is registered" : "The device is reserved",
			 passed, p->path_count, p->commands, exclusion);
	return RF_PR_FINISHED;
}

enum rf_pr_progress rf_pr_admit_host(struct rf_pr *p, struct rf_pr_exclusion *e,
				     struct rf_pr_result *a)
{
	const uint64_t key = rf_pr_make_key(p, p->node, e->epoch);
	enum rf_pr_progress progress;

	if (RF_RULE(PR_PENDING, rf_pr_has_orphan(p)))
		return rf_pr_wait_for(a, "A command of an earlier fencer process is pending");
	if (!e->has_acted || !rf_pr_is_listed(p, key) || !count_registered_paths(p, key))
		return register_host(p, e, key, a);
	if (!p->state.is_reserved) {
		if (send_reserve(p, key))
			rf_pr_wait_for(a, "Reading the keys after RESERVE");
		else
			rf_pr_set_result(a, RF_FENCE_UNCERTAIN, EIO,
					 "Failed to reserve the device. Check the paths and "
					 "run `ringfence "
					 "doctor`");
		return RF_PR_CONTINUE;
	}
	/* A path that the array rejects cannot preempt either. */
	if (!e->is_sent && e->status == RF_PR_CONFLICT) {
		e->status = RF_PR_OK;
		identify_paths(p, key);
		test_all_paths(p, key);
		return RF_PR_CONTINUE;
	}
	progress = rf_pr_exclude(p, e, key, a);
	return progress == RF_PR_FINISHED && a->result == RF_FENCE_OK
		       ? complete_admission(p, key, a)
		       : progress;
}
