/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Adds and removes the registrations of a host in a pool.
 *
 * Whether such a change is safe depends on the other keys, but REGISTER cannot test them, and a
 * host can be paused between a read of the keys and its next command. The host therefore
 * announces the change first, by setting the unsettled flag in one of its existing
 * registrations. That command fails if the host has been evicted. Other hosts do not rely on
 * an unsettled key to keep the device reserved, and preempt it only if its host cannot write.
 */
#include "pool.h"
#include "ringfence/rule.h"

void rf_pr_add_path(struct rf_pr *p, unsigned path)
{
	for (unsigned i = 0; i < p->path_count; i++) {
		if (p->path[i].key != p->held_key || !rf_pr_identify_path(p, i) ||
		    p->path[i].key != p->held_key)
			continue;
		if (RF_RULE(PR_POOL_ANNOUNCE,
			    !rf_pr_set_path_key(p, i, p->held_key | RF_PR_UNSETTLED)))
			return;
		rf_pr_set_path_key(p, path, p->held_key);
		rf_pr_set_path_key(p, i, p->held_key);
		return;
	}
}

struct key_counts {
	unsigned own_settled, own_unsettled, other_settled;
};

static struct key_counts count_pool_keys(const struct rf_pr *p)
{
	struct key_counts n = {0};

	for (unsigned i = 0; i < p->state.count; i++) {
		uint64_t key = p->state.key[i];

		if (key & RF_PR_UNSETTLED)
			n.own_unsettled += rf_pr_is_lease_key(p, key);
		else if (rf_pr_is_lease_key(p, key))
			n.own_settled++;
		else
			n.other_settled += rf_pr_key_ours(key, p->tag);
	}
	return n;
}

bool rf_pr_renew_path(struct rf_pr *p, unsigned path)
{
	uint64_t key = p->path[path].key;
	struct key_counts n;

	if (!rf_pr_set_path_key(p, path, key | RF_PR_UNSETTLED) || !rf_pr_read_state(p))
		return false;
	n = count_pool_keys(p);
	/* The only settled key must keep the reservation, so its renewal remains due. */
	if (n.own_settled + n.other_settled) {
		if (!rf_pr_set_path_key(p, path, 0))
			return false;
		p->path[path].needs_renewal = false;
	}
	return rf_pr_set_path_key(p, path, key);
}

/* Set the unsettled flag to `flag` in the key of each path that responds. */
static void flag_all_paths(struct rf_pr *p, uint64_t flag)
{
	for (unsigned i = 0; i < p->path_count; i++)
		if (rf_pr_identify_path(p, i) && rf_pr_is_lease_key(p, p->path[i].key))
			rf_pr_set_path_key(p, i, (p->path[i].key & ~RF_PR_UNSETTLED) | flag);
}

/*
 * The array releases the reservation with the last registration. If the last two hosts leave at
 * once, at least one of them reads the flag of the other and stays registered.
 *
 * The host keeps all registrations if one of them is unreachable or has just been preempted. An
 * abort of that key would succeed, but miss the writes of the unregistered paths.
 */
void rf_pr_drop_paths(struct rf_pr *p)
{
	struct key_counts before = count_pool_keys(p), n;

	if (RF_RULE(PR_POOL_LAST, !before.other_settled))
		return;
	flag_all_paths(p, RF_PR_UNSETTLED);
	if (!rf_pr_read_state(p))
		return;
	n = count_pool_keys(p);
	if (!RF_RULE(PR_POOL_LAST, !n.other_settled) &&
	    !RF_RULE(PR_POOL_WHOLE,
		     n.own_unsettled != before.own_settled + before.own_unsettled)) {
		for (unsigned i = 0; i < p->path_count; i++)
			rf_pr_set_path_key(p, i, 0);
	} else if (!before.own_unsettled) {
		flag_all_paths(p, 0);
	}
}

/*
 * Without a lease, the flag may remain from rf_pr_drop_paths(), so the writes must end first. A
 * flag on a session that no longer exists cannot be cleared, so each path is tried only once.
 */
void rf_pr_settle_paths(struct rf_pr *p)
{
	unsigned flags = count_pool_keys(p).own_unsettled;
	bool may_settle = flags && (p->held_key || rf_pr_wait_idle(p, 0));

	for (unsigned i = 0; i < p->path_count; i++) {
		struct rf_pr_path *w = &p->path[i];

		if (w->flags_elsewhere != flags || w->key & RF_PR_UNSETTLED)
			w->flags_elsewhere = 0;
		if (!may_settle || w->flags_elsewhere || !rf_pr_identify_path(p, i))
			continue;
		if (rf_pr_is_lease_key(p, w->key) && w->key & RF_PR_UNSETTLED)
			rf_pr_set_path_key(p, i, w->key & ~RF_PR_UNSETTLED);
		else if (!rf_pr_may_register_late(p))
			w->flags_elsewhere = flags;
	}
}
