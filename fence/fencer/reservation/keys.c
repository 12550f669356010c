/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Implements keys.h. */
#include <errno.h>
#include <inttypes.h>

#include "commands.h"
#include "keys.h"
#include "ringfence/rule.h"

uint64_t rf_pr_make_key(const struct rf_pr *p, uint32_t node, uint64_t epoch)
{
	return rf_pr_key(p->tag, node, epoch) | (p->is_pool ? 0 : RF_PR_UNSETTLED);
}

bool rf_pr_is_lease_key(const struct rf_pr *p, uint32_t node, uint64_t key)
{
	return rf_pr_key_ours(key, p->tag) && (!p->is_pool || rf_pr_key_node(key) == node);
}

bool rf_pr_may_be_own_key(const struct rf_pr *p, uint64_t key)
{
	return rf_pr_key_test(key) ||
	       (rf_pr_key_ours(key, p->tag) && rf_pr_key_node(key) == p->node);
}

bool rf_pr_may_be_registered(const struct rf_pr *p)
{
	for (unsigned i = 0; i < rf_pr_count_state_keys(&p->state); i++)
		if (rf_pr_may_be_own_key(p, rf_pr_get_state_key(&p->state, i)))
			return true;
	return false;
}

bool rf_pr_is_listed(const struct rf_pr *p, uint64_t key)
{
	for (unsigned i = 0; i < rf_pr_count_state_keys(&p->state); i++)
		if (rf_pr_key_same(rf_pr_get_state_key(&p->state, i), key))
			return true;
	return false;
}

bool rf_pr_is_holder(const struct rf_pr *p, uint64_t key)
{
	return p->state.is_reserved &&
	       (p->is_pool ? rf_pr_is_listed(p, key) : rf_pr_key_same(p->state.holder, key));
}

uint64_t rf_pr_get_newest_epoch(const struct rf_pr *p, uint32_t node)
{
	uint64_t epoch = 0;

	for (unsigned i = 0; i < rf_pr_count_state_keys(&p->state); i++) {
		uint64_t key = rf_pr_get_state_key(&p->state, i);

		if (rf_pr_is_lease_key(p, node, key) && rf_pr_key_epoch(key) > epoch)
			epoch = rf_pr_key_epoch(key);
	}
	return epoch;
}

bool rf_pr_find_foreign_key(const struct rf_pr *p, uint64_t *key)
{
	for (unsigned i = 0; i < p->state.count; i++)
		if (!rf_pr_key_ours(p->state.key[i], p->tag) &&
		    !rf_pr_key_test(p->state.key[i])) {
			*key = p->state.key[i];
			return true;
		}
	return false;
}

bool rf_pr_is_reserved_by_other(const struct rf_pr *p)
{
	return !p->is_pool && p->state.is_reserved &&
	       (!rf_pr_key_ours(p->state.holder, p->tag) ||
		rf_pr_key_node(p->state.holder) != p->node);
}

bool rf_pr_has_room(const struct rf_pr *p, unsigned registrations)
{
	return p->state.count + registrations <= rf_pr_get_array(p)->target.registrations_max;
}

static bool has_foreign_holder(const struct rf_pr *p)
{
	if (p->is_pool)
		return p->state.is_reserved && p->state.type != RF_PR_ALL_REGISTRANTS;
	return p->state.is_reserved && (p->state.type != RF_PR_REGISTRANTS_ONLY ||
					!rf_pr_key_ours(p->state.holder, p->tag));
}

/* Return another node whose key has the lease and the epoch of `own`, or 0. */
static uint32_t find_rival_node(const struct rf_pr *p, uint64_t own)
{
	for (unsigned i = 0; i < rf_pr_count_state_keys(&p->state); i++) {
		uint64_t key = rf_pr_get_state_key(&p->state, i);

		if (rf_pr_is_lease_key(p, rf_pr_key_node(own), key) &&
		    rf_pr_key_epoch(key) == rf_pr_key_epoch(own) && !rf_pr_key_same(key, own))
			return rf_pr_key_node(key);
	}
	return 0;
}

bool rf_pr_may_proceed(const struct rf_pr *p, uint64_t key, struct rf_pr_result *a)
{
	uint64_t newest = rf_pr_get_newest_epoch(p, rf_pr_key_node(key)), foreign;

	if (find_rival_node(p, key)) {
		rf_pr_set_result(a, RF_FENCE_FAILED, EBUSY,
				 "Node %u is also registered with epoch %" PRIu64
				 ". Check for duplicate node IDs and for a cloned quorum area",
				 find_rival_node(p, key), (uint64_t)rf_pr_key_epoch(key));
	} else if (RF_RULE(PR_KEY, newest > rf_pr_key_epoch(key))) {
		rf_pr_set_result(a, RF_FENCE_STALE, ESTALE,
				 "A key of the newer epoch %" PRIu64
				 " is registered on the device, so this node's epoch is stale",
				 newest);
		a->epoch = newest;
	} else if (rf_pr_find_foreign_key(p, &foreign)) {
		rf_pr_set_result(a, RF_FENCE_FAILED,
				 rf_pr_is_reserved_by_other(p) ? EBADE : EBUSY,
				 "A foreign key 0x%016" PRIx64
				 " is registered on the device (see `sg_persist --in -k`). "
				 "Find its owner and remove it",
				 foreign);
	} else if (!has_foreign_holder(p)) {
		return true;
	} else if (!rf_pr_is_valid_type(p->state.type)) {
		rf_pr_set_result(
			a, RF_FENCE_FAILED, EBUSY,
			"The array reports a corrupt reservation (type %u), so it cannot "
			"fence. Restart the array or its iSCSI service",
			p->state.type);
	} else {
		rf_pr_set_result(a, RF_FENCE_FAILED, EBUSY,
				 "The device has a foreign reservation (key 0x%016" PRIx64
				 ", type %u). Find its owner and release it",
				 p->state.holder, p->state.type);
	}
	return false;
}
