/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tests and restores the registration of a path whose session may have changed.
 *
 * Some arrays tie a registration to the session. After a reconnection, the key is still listed
 * but the path's writes are rejected. Only a REGISTER shows this. That command rewrites the
 * array's persistent state and can pause the LUN, so it is sent only after an event on the
 * path.
 */
#include "sessions.h"
#include "ringfence/rule.h"

bool rf_pr_may_register_late(struct rf_pr *p)
{
	bool is_pending = p->ops->has_orphaned_abort(p->dev);

	for (unsigned i = 0; i < p->path_count; i++)
		is_pending |= !rf_pr_collect_pending(p, i) && p->path[i].from != p->path[i].to;
	if (is_pending)
		rf_pr_expect_late_register(p);
	return RF_RULE(PR_POOL_LATE, p->ops->now_ms(p->dev) < p->uncertain_until_ms);
}

/* A REGISTER that replaces a key with itself succeeds only on a path that has this key. */
bool rf_pr_identify_path(struct rf_pr *p, unsigned path)
{
	uint64_t key = p->path[path].key;
	enum rf_pr_status s = RF_PR_CONFLICT;

	if (key)
		s = rf_pr_send(p, path, RF_PR_REGISTER, key, key);
	for (unsigned i = 0; s == RF_PR_CONFLICT && i < p->state.count; i++) {
		uint64_t listed = p->state.key[i];

		if (listed == key || !(rf_pr_is_lease_key(p, listed) || rf_pr_key_test(listed)))
			continue;
		key = listed;
		s = rf_pr_send(p, path, RF_PR_REGISTER, key, key);
	}
	/* If there is no key to try, a read shows whether the path responds. */
	if (!key) {
		p->preferred_path = path;
		return rf_pr_read_state(p) && p->preferred_path == path;
	}
	if (s != RF_PR_OK && s != RF_PR_CONFLICT)
		return false;
	p->path[path].key = s == RF_PR_OK ? key : 0;
	return true;
}

bool rf_pr_set_path_key(struct rf_pr *p, unsigned path, uint64_t key)
{
	enum rf_pr_status s;

	if (p->path[path].key == key)
		return true;
	if (rf_pr_may_register_late(p))
		return false;
	s = rf_pr_send(p, path, RF_PR_REGISTER, p->path[path].key, key);
	if (s == RF_PR_OK)
		p->path[path].key = key;
	else if (s == RF_PR_FAILED)
		rf_pr_expect_late_register(p);
	return s == RF_PR_OK;
}

void rf_pr_require_renewal(struct rf_pr *p)
{
	const struct rf_array *array = p->ops->get_array(p->dev);
	/* The drain `reset` marks an appliance on which Linux's target is not recognized. */
	bool is_linux =
		array->target.has_host_registrations || !rf_array_evicts_by_abort(array);

	for (unsigned i = 0; i < p->path_count; i++)
		p->path[i].needs_renewal = RF_RULE(PR_RENEW, is_linux);
}

void rf_pr_unregister_for_renewal(struct rf_pr *p, unsigned path)
{
	struct rf_pr_path *w = &p->path[path];
	enum rf_pr_status s = RF_PR_CONFLICT;

	if (!w->needs_renewal || !w->key)
		return;
	/* RESERVE succeeds only on the path that is the holder (core_scsi3_pro_reserve()). */
	if (!p->pool.host)
		s = rf_pr_send(p, path, RF_PR_RESERVE, w->key, 0);
	if (s == RF_PR_OK || rf_pr_count_paths(p, w->key) == 1)
		w->needs_renewal = false;
	else if (s == RF_PR_CONFLICT)
		rf_pr_set_path_key(p, path, 0);
}

bool rf_pr_has_room(const struct rf_pr *p, unsigned registrations)
{
	return p->state.count + registrations <=
	       p->ops->get_array(p->dev)->target.registrations_max;
}

/* Return true if a REGISTER is worth sending, because the path answers a read of the keys. */
static bool is_path_responding(struct rf_pr *p, unsigned path)
{
	const struct rf_pr_path *w = &p->path[path];
	struct rf_pr_state state;

	return !w->condition.is_offline && p->ops->now_ms(p->dev) >= w->retry_ms &&
	       rf_pr_read_path(p, path, &state) == RF_PR_OK;
}

bool rf_pr_is_path_due(struct rf_pr *p, unsigned path)
{
	const struct rf_pr_path *w = &p->path[path];

	return !w->condition.is_held &&
	       (w->key != p->held_key || w->confirmed_events != w->condition.events) &&
	       is_path_responding(p, path);
}

bool rf_pr_needs_hold(const struct rf_pr *p, unsigned path)
{
	const struct rf_pr_path *w = &p->path[path];
	bool has_usable_path = false;

	for (unsigned i = 0; i < p->path_count; i++)
		has_usable_path |= rf_pr_key_same(p->path[i].key, p->held_key) &&
				   !p->path[i].needs_renewal;
	return RF_RULE(PR_UNREGISTERED,
		       p->held_key && has_usable_path &&
			       (w->needs_renewal || !rf_pr_key_same(w->key, p->held_key)) &&
			       (!p->is_key_inherited || w->condition.is_offline));
}

/* Return true if the last read shows that no other host has preempted p->held_key. */
static bool is_still_registered(const struct rf_pr *p)
{
	return p->state.is_reserved && rf_pr_count_key(p, p->held_key) &&
	       rf_pr_get_newest_epoch(p, p->held_key) == rf_pr_key_epoch(p->held_key);
}

/*
 * Replace the test key of a path with the key of this host. Return false if a command has
 * failed, or if the replacement may have undone a preempt (rule PR_POOL_UNDONE).
 */
static bool replace_test_key(struct rf_pr *p, unsigned path)
{
	const uint32_t expected_generation = p->state.generation + 1;
	bool has_other_change, is_only_registration;

	if (!rf_pr_set_path_key(p, path, p->held_key))
		return false;
	if (!rf_pr_read_state(p))
		return false;
	has_other_change = p->state.generation != expected_generation;
	is_only_registration = rf_pr_count_key(p, p->held_key) == 1;
	return !RF_RULE(PR_POOL_UNDONE, has_other_change && is_only_registration);
}

/*
 * Give a held path the key of this host again (rule PR_RESTORE).
 *
 * REGISTER cannot depend on other keys, and this host may be fenced at any moment. The path
 * therefore gets a test key first, which every takeover and eviction removes. If the host's key
 * is still listed afterwards, no fence has completed, and none can complete without finding
 * this path's registration. Replacing the test key fails if it has been removed.
 *
 * A preempt just before that replacement would be undone, and a second abort of the key would
 * miss the writes for which the first one still waits. The key is then listed only once,
 * instead of once for each registration (SPC-4, READ KEYS), so the path gives it up again. It
 * also does so after an error, and stays held as for a renewal until that has succeeded.
 */
static void register_held_path(struct rf_pr *p, unsigned path)
{
	uint64_t test_key =
		rf_pr_key_for_test((uint64_t)p->node << 24 | (p->held_key & 0xffff) << 8);

	if (RF_RULE(PR_RESTORE, !rf_pr_set_path_key(p, path, test_key) ||
					!rf_pr_read_state(p) || !is_still_registered(p)))
		return;
	if (replace_test_key(p, path))
		return;
	if (!rf_pr_set_path_key(p, path, 0))
		p->path[path].needs_renewal = true;
}

static bool has_test_key(const struct rf_pr *p)
{
	for (unsigned i = 0; i < p->state.count; i++)
		if (rf_pr_key_test(p->state.key[i]))
			return true;
	return false;
}

/* Admit a path, unless a test key could let it write after a fence (rule PR_HOLD). */
static void admit_path(struct rf_pr *p, unsigned path)
{
	if (!RF_RULE(PR_HOLD, rf_pr_key_test(p->path[path].key) || rf_pr_may_register_late(p)))
		p->ops->admit_path(p->dev, p->path[path].id);
}

void rf_pr_admit_held_paths(struct rf_pr *p)
{
	/* An earlier fencer process may have left a test key, and any REGISTER may create one.
	 */
	bool is_safe = !has_test_key(p) && p->ops->now_ms(p->dev) >= p->uncertain_until_ms;

	for (unsigned i = 0; i < p->path_count; i++)
		is_safe &= !p->path[i].is_pending && !rf_pr_key_test(p->path[i].key);
	for (unsigned i = 0; is_safe && i < p->path_count; i++)
		if (!p->held_key || rf_pr_key_same(p->path[i].key, p->held_key))
			p->ops->admit_path(p->dev, p->path[i].id);
}

/* Return false if the path needs a new registration, but the array is at its limit. */
static bool restore_held_path(struct rf_pr *p, unsigned path)
{
	const struct rf_pr_path *w = &p->path[path];
	bool is_member = p->held_key && is_still_registered(p);
	bool had_key = rf_pr_key_same(w->key, p->held_key);

	if ((is_member || has_test_key(p)) && !rf_pr_identify_path(p, path))
		return true;
	p->has_lost_session |= is_member && had_key && !w->key;
	if (is_member)
		rf_pr_unregister_for_renewal(p, path);
	if (is_member && !w->key && !rf_pr_has_room(p, 1))
		return false;
	if (is_member && !rf_pr_key_same(w->key, p->held_key))
		register_held_path(p, path);
	if (RF_RULE(PR_HOLD, rf_pr_key_test(w->key)))
		rf_pr_set_path_key(p, path, 0);
	if (!is_member || (rf_pr_key_same(w->key, p->held_key) && !w->needs_renewal))
		admit_path(p, path);
	return true;
}

bool rf_pr_restore_held_paths(struct rf_pr *p)
{
	bool has_room = true;
	unsigned first = 0;

	/* Renew first, so that no other path copies a preempted key (rule PR_POOL_UNDONE). */
	while (first < p->path_count && !p->path[first].needs_renewal)
		first++;
	for (unsigned n = 0; n < p->path_count; n++) {
		unsigned i = (first + n) % p->path_count;

		if (p->path[i].condition.is_held && !rf_pr_may_register_late(p) &&
		    is_path_responding(p, i) && rf_pr_read_state(p))
			has_room &= restore_held_path(p, i);
	}
	return has_room;
}
