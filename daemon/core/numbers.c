/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements rule DEVICE_NUMBERS. A candidate declares the numbers of its devices in phase 2,
 * and only if they agree with the newest declaration that it has read in phase 1.
 */
#include "state.h"

static bool has_own_numbers(const struct volume *v)
{
	return v->numbers.own.tag_types || v->numbers.own.numbering;
}

static void compare_numbers(struct numbers *n)
{
	if (rf_device_numbers_conflict(&n->own, &n->valid, &n->conflict))
		n->conflict.node = n->valid_node;
	else
		n->conflict = (struct rf_number_conflict){0};
}

void rf_numbers_on_report(struct volume *v, const struct rf_device_numbers *own)
{
	v->numbers.is_reported = own;
	v->numbers.own = own ? *own : (struct rf_device_numbers){0};
	compare_numbers(&v->numbers);
}

void rf_numbers_learn(const struct rf_core *c, struct volume *v, uint32_t node,
		      const struct rf_device_numbers *declared)
{
	struct numbers *n = &v->numbers;

	rf_assert(node);
	/* A checkpoint lacks the numbers, which the next write of the ballot must not erase. */
	if (node == c->me && declared->epoch > v->ballot.record.numbers.epoch)
		rf_ballot_declare_numbers(v, declared);
	if (!declared->epoch || declared->epoch < n->valid.epoch)
		return;
	/* Several candidates can reach phase 2 of one epoch, and only its owner counts. */
	if (declared->epoch == n->valid.epoch && node != n->valid_node &&
	    (node != v->claim.owner || declared->epoch != v->claim.epoch))
		return;
	n->valid = *declared;
	n->valid_node = node;
	compare_numbers(n);
}

/* A leader can resume with another list if its fence does not depend on the list. */
static bool are_epoch_numbers_changed(const struct volume *v)
{
	const struct numbers *n = &v->numbers;

	return rf_owns_epoch(v) && n->is_reported &&
	       (n->conflict.node || n->valid.numbering != n->own.numbering);
}

bool rf_numbers_declare(const struct rf_core *c, struct volume *v, uint64_t epoch)
{
	const struct rf_device_numbers *declared = &v->ballot.record.numbers;
	struct numbers *n = &v->numbers;
	bool is_new;

	rf_assert(epoch);
	if (!has_own_numbers(v) || are_epoch_numbers_changed(v))
		return false;
	n->own.epoch = epoch;
	is_new = declared->epoch != epoch || !rf_device_numbers_equal(declared, &n->own);
	rf_ballot_declare_numbers(v, &n->own);
	rf_numbers_learn(c, v, c->me, &n->own);
	return is_new;
}

void rf_numbers_advance(struct rf_core *c, struct volume *v)
{
	if (v->role == RF_ROLE_ACTIVE && are_epoch_numbers_changed(v))
		rf_stop_begin(c, v, RF_CAUSE_RESIGNED, 0);
}

bool rf_numbers_are_awaited(const struct volume *v)
{
	return has_own_numbers(v) && v->numbers.valid.epoch < v->claim.epoch;
}
