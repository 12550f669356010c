/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Answers questions about the last read of the keys. These functions send no command. */
#ifndef RF_FENCE_FENCER_RESERVATION_KEYS_H
#define RF_FENCE_FENCER_RESERVATION_KEYS_H

#include "reservation.h"

/*
 * Return the number of keys in `s`, with the holder's key as an extra entry. That key can be
 * missing from the list, because an array without READ FULL STATUS needs two commands.
 */
static inline unsigned rf_pr_count_state_keys(const struct rf_pr_state *s)
{
	return s->count + (s->is_reserved && s->holder);
}

static inline uint64_t rf_pr_get_state_key(const struct rf_pr_state *s, unsigned i)
{
	return i < s->count ? s->key[i] : s->holder;
}

/* Return the key of `node` for `epoch`. It never changes (rule PR_KEY). */
uint64_t rf_pr_make_key(const struct rf_pr *p, uint32_t node, uint64_t epoch);
/* Return true if `key` belongs to the volume or, in a pool, to the host lease of `node`. */
bool rf_pr_is_lease_key(const struct rf_pr *p, uint32_t node, uint64_t key);
/* Return true if `key` is a key of this node, or a test key, which may belong to any host. */
bool rf_pr_may_be_own_key(const struct rf_pr *p, uint64_t key);
/* Return true if the array lists such a key. */
bool rf_pr_may_be_registered(const struct rf_pr *p);
bool rf_pr_is_listed(const struct rf_pr *p, uint64_t key);
/* Return true if `key` holds the reservation. In a pool, every registered key does. */
bool rf_pr_is_holder(const struct rf_pr *p, uint64_t key);
/* Return the highest epoch of the lease of `node` that has a key, or 0. */
uint64_t rf_pr_get_newest_epoch(const struct rf_pr *p, uint32_t node);
/* Return true, and store the key, if a key of another cluster or program is registered. */
bool rf_pr_find_foreign_key(const struct rf_pr *p, uint64_t *key);
/* Return true if another host holds a volume's reservation. */
bool rf_pr_is_reserved_by_other(const struct rf_pr *p);
/* Return true if the LUN can take this many further registrations. */
bool rf_pr_has_room(const struct rf_pr *p, unsigned registrations);
/*
 * Return true if the keys allow the epoch of `key`. A newer epoch, a duplicate epoch or a
 * foreign key prevents that, and the reason is stored in `a`.
 */
bool rf_pr_may_proceed(const struct rf_pr *p, uint64_t key, struct rf_pr_result *a);

#endif
