/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What taking a device over and keeping it have in common. */
#ifndef RF_FENCE_FENCER_RESERVATION_COMMANDS_H
#define RF_FENCE_FENCER_RESERVATION_COMMANDS_H

#include "reservation.h"

#define RF_PR_WAIT_MS 7000u /* how long one request waits for the array before it fails */
/* A single change of the generation can stem from a takeover that is still in progress. */
#define RF_PR_IDLE_SIGNALS_NEEDED 2u

/* Why the grace is waited; `why` is for people. */
static inline void rf_pr_require_grace(struct rf_pr *p, const char *why)
{
	p->needs_grace = true;
	p->grace_reason = why;
}

void rf_pr_set_result(struct rf_pr_result *a, enum rf_fence_result result, int error,
		      const char *fmt, ...) __attribute__((format(printf, 4, 5)));
/* A key holds the low bits only: those of another epoch must not pass for this one. */
bool rf_pr_check_epoch_range(uint64_t epoch, struct rf_pr_result *a);

/* Whatever was registered on a path, as far as it is known by now. false: the path still has
 * a command of ours on its way, and takes nothing else. */
bool rf_pr_collect_pending(struct rf_pr *p, unsigned path);
/* Sends the registration that rf_pr_register() or a settling will ask for: on all paths at
 * once, one that is dead does not hold up the others. */
void rf_pr_submit_register(struct rf_pr *p, unsigned path, uint64_t own_key);
/* Send one command, and repeat it while the target reports that it was not executed. Nothing is
 * sent while an abort is pending. RF_PR_PENDING is returned only for an abort. */
enum rf_pr_status rf_pr_send(struct rf_pr *p, unsigned path, enum rf_pr_verb verb, uint64_t own,
			     uint64_t other);
/* The first path that answers: what the target has now. */
bool rf_pr_read_state(struct rf_pr *p);
/* What we know of a path goes with its id: a path that was away comes back without. */
bool rf_pr_refresh_paths(struct rf_pr *p, struct rf_pr_result *a);
/* Own key on one path, whatever stood there of this node. */
bool rf_pr_register(struct rf_pr *p, unsigned path, uint64_t own_key);

/* Return true if a PREEMPT AND ABORT of this fencer has no response yet. */
bool rf_pr_is_aborting(struct rf_pr *p);
/* Record how a PREEMPT AND ABORT ended. */
void rf_pr_record_abort_result(struct rf_pr *p, uint64_t victim, enum rf_pr_status status);
/* Sleep between two polls of the array. Return false instead if `end_ms` has passed or a more
 * urgent request is waiting. */
bool rf_pr_pause(struct rf_pr *p, uint64_t end_ms);

/* Of the last look. */
bool rf_pr_has_key(const struct rf_pr *p, uint64_t key);
bool rf_pr_is_sole_registrant(const struct rf_pr *p, uint64_t own_key);
/* May I go on? A newer key: I am stale. */
bool rf_pr_may_proceed(const struct rf_pr *p, uint64_t own_key, struct rf_pr_result *a);
/* I am stale: no key of ours is to stand longer than it must. */
void rf_pr_unregister_stale(struct rf_pr *p);
void rf_pr_report_not_acquired(const struct rf_pr *p, struct rf_pr_result *a);

/* ---- aborts.c ---- */

/* Preempt every older key. Record a doubt for each victim that may not have been aborted. */
void rf_pr_preempt_older(struct rf_pr *p, uint64_t own_key);
/* If this fencer's unsettled key holds the reservation and no abort is pending, show that to
 * the other nodes by advancing the generation without changing a key. */
void rf_pr_signal_no_abort(struct rf_pr *p);
/* Return a description of an abort that the array may still be working on, or NULL. */
const char *rf_pr_find_pending_abort(struct rf_pr *p);

/* ---- drain.c ---- */

/* Wait up to `limit_ms` for a moment with no write in flight. Return true if there was one. */
bool rf_pr_wait_idle(struct rf_pr *p, unsigned limit_ms);
/* Return true if no earlier write of this host is queued or in flight. Otherwise fill in `a`.
 */
bool rf_pr_drain(struct rf_pr *p, struct rf_pr_result *a);
void rf_pr_report_busy(const struct rf_pr *p, struct rf_pr_result *a);
/* Replace the key on each path that has `from`. Return RF_PR_CONFLICT if a session is no longer
 * registered, another error if a path did not confirm the change, or RF_PR_OK. */
enum rf_pr_status rf_pr_change_key(struct rf_pr *p, uint64_t from, uint64_t to);
/* Settle the key of a verified takeover if the device is idle. Return true if the epoch may be
 * granted. The holder's key is then `*key`, and stays so for the whole leadership. */
bool rf_pr_settle_key(struct rf_pr *p, uint64_t *key);

/* ---- the last reading ---- */

/* The keys of the last look, and its holder behind them: a target without READ FULL STATUS is
 * asked for that after the keys, and may name one that was not among them yet. */
static inline unsigned rf_pr_count_state_keys(const struct rf_pr *p)
{
	return p->state.count + p->state.is_reserved;
}

static inline uint64_t rf_pr_get_state_key(const struct rf_pr *p, unsigned i)
{
	return i < p->state.count ? p->state.key[i] : p->state.holder;
}

#endif
