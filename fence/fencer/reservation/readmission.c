/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Admits single paths during an epoch. REGISTER cannot depend on other keys, and the host may
 * be fenced at any moment. Every path that the command could admit is therefore held (hold.h)
 * until a later read of the claim has confirmed the epoch.
 *
 * A path is tested only after an event, and registered only if the array rejects it. PERSISTENT
 * RESERVE OUT rewrites the array's persistent state, and pauses the LUN on some arrays.
 */
#include <errno.h>
#include <sys/param.h>

#include "admission.h"
#include "keys.h"
#include "ringfence/rule.h"

#define LOCKED_OUT_MS 60000u
#define GROUP_BACKOFF_MS 5000u

/* Return true if a registration on path `j` may let path `i` write. */
static bool may_admit(const struct rf_pr *p, unsigned j, unsigned i)
{
	return i == j ||
	       RF_RULE(PR_GROUP, rf_pr_may_share_registration(p->path[i].condition.nexus,
							      p->path[j].condition.nexus));
}

static bool is_confirmed(const struct rf_pr *p, uint64_t changed_ms)
{
	return !RF_RULE(PR_CONFIRM, changed_ms && p->confirmed_ms <= changed_ms);
}

static bool has_unconfirmed_key(const struct rf_pr *p, const struct rf_pr_path *w)
{
	return RF_RULE(PR_LATE, rf_pr_is_changing(w)) ||
	       (w->condition.is_withdrawn && !is_confirmed(p, p->orphan_ms)) ||
	       !is_confirmed(p, w->changed_ms);
}

/* Return true if every successor of this epoch must find the registrations that admit a path.
 */
static bool is_group_confirmed(const struct rf_pr *p, unsigned path)
{
	for (unsigned j = 0; j < p->path_count; j++)
		if (may_admit(p, j, path) && has_unconfirmed_key(p, &p->path[j]))
			return false;
	return is_confirmed(p, p->orphan_ms) && is_confirmed(p, p->vanished_ms);
}

bool rf_pr_is_fenced(const struct rf_pr *p)
{
	return p->is_state_valid && !rf_pr_may_be_registered(p) &&
	       !RF_RULE(PR_LATE, rf_pr_get_last_change_ms(p) >= p->listed_ms);
}

bool rf_pr_may_use_path(const struct rf_pr *p, unsigned path)
{
	if (p->key)
		return p->path[path].verdict == RF_PR_PASSED && is_group_confirmed(p, path);
	return !RF_RULE(PR_KEEP, !p->is_closed && (p->path[path].condition.is_withdrawn ||
						   !is_group_confirmed(p, path)));
}

/* A restarted fencer leaves a working path in service, because its predecessor has tested it.
 */
bool rf_pr_must_fail_path(const struct rf_pr *p, unsigned path)
{
	const struct rf_pr_path *w = &p->path[path];
	bool has_usable_path = false;

	for (unsigned i = 0; i < p->path_count; i++)
		has_usable_path |= p->path[i].verdict == RF_PR_PASSED;
	return RF_RULE(PR_TEST_WRITE,
		       p->key && has_usable_path && w->verdict != RF_PR_PASSED) &&
	       !w->condition.is_withdrawn &&
	       (!p->is_inherited || w->condition.is_offline || w->verdict == RF_PR_REJECTED);
}

void rf_pr_release_all_paths(struct rf_pr *p)
{
	uint64_t id[RF_PR_PATHS_MAX];
	unsigned count = 0;

	for (unsigned i = 0; i < p->path_count; i++)
		if (p->path[i].condition.is_withdrawn)
			id[count++] = p->path[i].id;
	if (count)
		p->ops->release_paths(p->dev, id, count);
}

/* An offline disk cannot be claimed, so it prevents a REGISTER that is known to admit it. */
static bool can_hold_group(const struct rf_pr *p, const struct rf_pr_path *w)
{
	const struct rf_array *array = rf_pr_get_array(p);

	for (unsigned i = 0; i < p->path_count; i++)
		if (p->path[i].condition.is_offline && !p->path[i].condition.is_held &&
		    may_admit(p, (unsigned)(w - p->path), i))
			return !array->is_nvme && !array->target.has_host_registrations;
	return true;
}

static bool needs_key(const struct rf_pr *p, const struct rf_pr_path *w)
{
	return w->verdict == RF_PR_REJECTED && !w->condition.is_offline && !w->is_pending &&
	       can_hold_group(p, w) && rf_pr_now_ms(p) >= w->retry_ms &&
	       (w->key == p->key || rf_pr_has_room(p, 1));
}

/* A recent confirmation also makes it unlikely that a node of release 0.4.0 is fencing. */
static bool may_register_now(const struct rf_pr *p)
{
	return p->key && p->confirmed_ms && rf_pr_now_ms(p) < p->confirmed_ms + p->max_age_ms &&
	       p->is_state_valid && rf_pr_is_holder(p, p->key);
}

static bool needs_hold(const struct rf_pr *p, unsigned path)
{
	for (unsigned j = 0; j < p->path_count; j++)
		if (may_admit(p, j, path) &&
		    ((may_register_now(p) && needs_key(p, &p->path[j])) ||
		     has_unconfirmed_key(p, &p->path[j])))
			return RF_RULE(PR_HOLD, true);
	return false;
}

static bool is_ready(const struct rf_pr *p, unsigned path)
{
	return rf_pr_may_use_path(p, path) &&
	       (!p->key || (!rf_pr_is_test_due(&p->path[path]) && !needs_hold(p, path)));
}

void rf_pr_open_paths(struct rf_pr *p)
{
	uint64_t id[RF_PR_PATHS_MAX];
	unsigned count = 0;

	for (unsigned i = 0; i < p->path_count; i++) {
		const struct rf_pr_path *w = &p->path[i];
		bool may_open = p->key && w->condition.is_deleted ? is_group_confirmed(p, i)
								  : is_ready(p, i);

		if (may_open && w->condition.is_withdrawn)
			id[count++] = w->id;
		/* After its epoch, the host needs the path to drain. Only a hold gives safety.
		 */
		else if ((may_open || (!p->key && p->has_ended)) && w->condition.is_failed &&
			 !w->condition.is_offline && !w->condition.is_withdrawn)
			p->ops->admit_path(p->dev, w->id);
	}
	if (count)
		p->ops->release_paths(p->dev, id, count);
}

int rf_pr_begin_holds(struct rf_pr *p)
{
	uint64_t id[RF_PR_PATHS_MAX];
	const uint64_t key = p->key ?: rf_pr_make_key(p, p->node, p->ended_epoch);
	unsigned count = 0;

	for (unsigned i = 0; i < p->path_count; i++)
		if (!p->path[i].condition.is_held && needs_hold(p, i))
			id[count++] = p->path[i].id;
	/* A hold reloads the table, which would activate the failed paths that may lack the
	 * key. */
	for (unsigned i = 0; count && p->key && i < p->path_count; i++)
		if (p->path[i].condition.is_failed && !p->path[i].condition.is_withdrawn &&
		    !needs_hold(p, i))
			id[count++] = p->path[i].id;
	return count ? p->ops->hold_paths(p->dev, id, count, key) ?: (int)count : 0;
}

static bool is_group_held(const struct rf_pr *p, unsigned path)
{
	for (unsigned i = 0; i < p->path_count; i++) {
		const struct rf_pr_condition *c = &p->path[i].condition;
		bool is_away = c->is_offline && c->is_withdrawn;

		if (RF_RULE(PR_HOLD, may_admit(p, path, i) && !c->is_held && !is_away))
			return false;
	}
	return true;
}

/* Return true if a path is rejected, and only a new epoch can free entries of dead sessions. */
static bool is_out_of_room(const struct rf_pr *p)
{
	bool has_rejected = false, has_usable = false;

	for (const struct rf_pr_path *w = p->path; w < p->path + p->path_count; w++) {
		has_rejected |= w->verdict == RF_PR_REJECTED && w->key != p->key;
		has_usable |= w->verdict != RF_PR_REJECTED;
	}
	return has_rejected && !rf_pr_has_room(p, 1) &&
	       (!has_usable || (!p->is_pool && p->has_lost_session));
}

static void test_due_paths(struct rf_pr *p)
{
	for (unsigned i = 0; i < p->path_count; i++) {
		struct rf_pr_path *w = &p->path[i];

		/* A rejected test counts as an error of the path, and would cause the next
		 * test. */
		if (w->verdict != RF_PR_REJECTED && rf_pr_is_test_due(w) &&
		    rf_pr_is_responding(p, i))
			rf_pr_test_path(p, i, p->key);
	}
}

/* On Linux's SCSI target, a session without a key can write through the flag of another. */
void rf_pr_find_registered_path(struct rf_pr *p)
{
	struct rf_pr_path *unregistered = NULL;

	for (const struct rf_pr_path *w = p->path; w < p->path + p->path_count; w++)
		if (!w->condition.is_offline &&
		    (w->key == p->key || w->verdict == RF_PR_REJECTED))
			return;
	for (unsigned i = 0; i < p->path_count; i++) {
		struct rf_pr_path *w = &p->path[i];
		enum rf_pr_status s;

		if (w->condition.is_withdrawn || !rf_pr_is_responding(p, i))
			continue;
		s = rf_pr_send(p, i, RF_PR_REGISTER, p->key, p->key);
		if (s == RF_PR_OK)
			return;
		rf_pr_back_off(p, w);
		unregistered = s == RF_PR_CONFLICT ? w : unregistered;
	}
	if (unregistered && can_hold_group(p, unregistered)) {
		unregistered->verdict = RF_PR_REJECTED;
		unregistered->retry_ms = 0;
	}
}

/* Return true if no registration has succeeded for a long time, although the epoch is current.
 */
static bool is_locked_out(struct rf_pr *p)
{
	bool has_rejected = false, has_other = false;

	for (const struct rf_pr_path *w = p->path; w < p->path + p->path_count; w++) {
		has_rejected |= !w->condition.is_offline && w->verdict == RF_PR_REJECTED;
		has_other |= !w->condition.is_offline && w->verdict != RF_PR_REJECTED;
	}
	if (!has_rejected || has_other || !may_register_now(p))
		p->rejected_since_ms = 0;
	else if (!p->rejected_since_ms)
		p->rejected_since_ms = p->listed_ms;
	return p->rejected_since_ms && p->listed_ms - p->rejected_since_ms > LOCKED_OUT_MS;
}

/*
 * A path that cannot be registered now rests, so that the others of its group can return. It
 * rests longer if one of them works, because each attempt interrupts their I/O.
 */
static void register_held_path(struct rf_pr *p, unsigned path)
{
	for (unsigned i = 0; i < p->path_count; i++)
		if (may_admit(p, path, i) && p->path[i].verdict == RF_PR_PASSED &&
		    !rf_pr_is_test_due(&p->path[i]))
			p->path[path].backoff_ms =
				MAX(p->path[path].backoff_ms, GROUP_BACKOFF_MS);
	if (!is_group_held(p, path) || !rf_pr_is_responding(p, path))
		rf_pr_back_off(p, &p->path[path]);
	else if (rf_pr_read_state(p) && may_register_now(p) && needs_key(p, &p->path[path]))
		rf_pr_repair_path(p, path, p->key);
}

const char *rf_pr_readmit_paths(struct rf_pr *p)
{
	struct rf_pr_result a;
	int held;

	test_due_paths(p);
	/* Writes may have failed, so the services of a volume must be restarted. */
	if (p->has_rejected_writes && !p->is_pool)
		return "the array rejects writes from a new session of this host";
	/* The host of a pool must be able to evict at any time. */
	if (p->is_pool)
		rf_pr_find_registered_path(p);
	if (is_out_of_room(p))
		return "the array has no room to register a new session of this host";
	if (is_locked_out(p))
		return "no session of this host could be registered for a minute";
	held = rf_pr_begin_holds(p);
	if (held == -EOPNOTSUPP)
		return "the array rejects writes from a session that has no multipath device";
	if (held && held != -EINPROGRESS && !rf_pr_read_keys(p, &a))
		return NULL;
	for (unsigned i = 0; held != -EINPROGRESS && i < p->path_count; i++)
		if (needs_key(p, &p->path[i]) && may_register_now(p))
			register_held_path(p, i);
	rf_pr_open_paths(p);
	return NULL;
}
