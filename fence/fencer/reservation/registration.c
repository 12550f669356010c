/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Implements registration.h. */
#include <sys/param.h>

#include "keys.h"
#include "registration.h"
#include "ringfence/rule.h"

bool rf_pr_is_responding(struct rf_pr *p, unsigned path)
{
	const struct rf_pr_path *w = &p->path[path];
	struct rf_pr_state state;

	if (w->condition.is_offline || w->is_pending || rf_pr_now_ms(p) < w->retry_ms)
		return false;
	return path == p->preferred_path || rf_pr_read_path(p, path, &state) == RF_PR_OK;
}

bool rf_pr_is_test_due(const struct rf_pr_path *w)
{
	return w->verdict == RF_PR_UNTESTED || w->is_test_due ||
	       w->verdict_events != w->condition.events;
}

/* Some arrays report a reservation conflict as an unspecific error. */
static bool is_refusal(enum rf_pr_status s)
{
	return s == RF_PR_CONFLICT || s == RF_PR_AMBIGUOUS;
}

enum rf_pr_status rf_pr_identify_key(struct rf_pr *p, unsigned path, uint64_t key)
{
	return rf_pr_send(p, path, RF_PR_REGISTER, key, key);
}

void rf_pr_test_path(struct rf_pr *p, unsigned path, uint64_t key)
{
	struct rf_pr_path *w = &p->path[path];
	const bool can_write = RF_RULE(PR_TEST_WRITE, !w->condition.is_passive);
	const bool is_identified = w->key == key && w->key_events == w->condition.events;
	enum rf_pr_status s = RF_PR_OK;

	if (!is_identified && !(can_write && rf_pr_trusts_test_write(p)))
		s = rf_pr_identify_key(p, path, key);
	if (s == RF_PR_CONFLICT || (s == RF_PR_AMBIGUOUS && w->verdict != RF_PR_PASSED))
		rf_pr_set_verdict(p, w, RF_PR_REJECTED);
	else if (s != RF_PR_OK)
		rf_pr_back_off(p, w);
	else if (can_write)
		rf_pr_send(p, path, RF_PR_TEST_WRITE, 0, 0);
	else
		rf_pr_set_verdict(p, w, RF_PR_PASSED);
}

bool rf_pr_register_path(struct rf_pr *p, unsigned path, uint64_t key)
{
	const uint64_t known = p->path[path].key;
	const uint64_t first = known != key && rf_pr_is_listed(p, known) ? known : 0;
	enum rf_pr_status s = rf_pr_send(p, path, RF_PR_REGISTER, first, key);

	for (unsigned i = 0; is_refusal(s) && i < p->state.count; i++) {
		uint64_t listed = p->state.key[i];

		if (listed != first && listed != key && rf_pr_may_be_own_key(p, listed) &&
		    rf_pr_find_key(&p->state, listed) == i)
			s = rf_pr_send(p, path, RF_PR_REGISTER, listed, key);
	}
	if (is_refusal(s) && first)
		s = rf_pr_send(p, path, RF_PR_REGISTER, 0, key);
	/* An earlier REGISTER may have taken effect although it returned an error. */
	if (is_refusal(s))
		s = rf_pr_identify_key(p, path, key);
	return s == RF_PR_OK;
}

/*
 * Return true if another registration keeps the reservation while a path is unregistered. In a
 * pool, Linux's SCSI target also has one holder, whose writes it never rejects
 * (target_scsi3_pr_reservation_check()). Another path becomes the holder only by its own
 * PREEMPT, or if the holder unregisters. So the holder stays, however many hosts do this at
 * once.
 */
static bool may_unregister(struct rf_pr *p, unsigned path, uint64_t key)
{
	/* RESERVE succeeds only on the path that is the holder (core_scsi3_pro_reserve()). */
	if (!p->is_pool)
		return rf_pr_send(p, path, RF_PR_RESERVE, key, 0) == RF_PR_CONFLICT;
	return rf_pr_get_last_change_ms(p) <= rf_pr_now_ms(p) && rf_pr_read_state(p) &&
	       p->state.count > 1 &&
	       rf_pr_send(p, path, RF_PR_TEST_WRITE, 0, 0) == RF_PR_CONFLICT;
}

/*
 * Linux's SCSI target has one flag that admits all sessions of an initiator on a portal group.
 * The removal of any of their keys clears it, and only a new registration sets it
 * (DEF_PR_REG_ACTIVE in drivers/target/target_core_pr.c). A rejected path can thus have the
 * key.
 */
void rf_pr_repair_path(struct rf_pr *p, unsigned path, uint64_t key)
{
	struct rf_pr_path *w = &p->path[path];
	bool is_unregistered = w->key != key || is_refusal(rf_pr_identify_key(p, path, key));

	if (!is_unregistered && !w->is_pending &&
	    !RF_RULE(PR_KEEP, !may_unregister(p, path, key))) {
		for (unsigned i = 0; i < p->path_count; i++)
			p->path[i].is_test_due = true;
		is_unregistered = rf_pr_send(p, path, RF_PR_REGISTER, key, 0) == RF_PR_OK;
	}
	if (is_unregistered)
		rf_pr_register_path(p, path, key);
	w->verdict = RF_PR_UNTESTED;
	if (w->key == key && !w->is_pending)
		rf_pr_test_path(p, path, key);
	if (w->verdict != RF_PR_PASSED)
		rf_pr_back_off(p, w);
}

uint64_t rf_pr_get_last_change_ms(const struct rf_pr *p)
{
	uint64_t last_ms = MAX(p->orphan_ms, p->vanished_ms);

	for (const struct rf_pr_path *w = p->path; w < p->path + p->path_count; w++)
		last_ms = MAX(last_ms, rf_pr_is_changing(w) ? UINT64_MAX : w->changed_ms);
	return last_ms;
}

void rf_pr_forget_changes(struct rf_pr *p)
{
	p->orphan_ms = p->vanished_ms = 0;
	for (unsigned i = 0; i < p->path_count; i++)
		p->path[i].changed_ms = 0;
}
