/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Declares the functions that the takeover (acquire.c) and the monitor (monitor.c) share. */
#ifndef RF_FENCE_FENCER_RESERVATION_COMMANDS_H
#define RF_FENCE_FENCER_RESERVATION_COMMANDS_H

#include "reservation.h"

#define RF_PR_WAIT_MS 7000u /* A request fails after it has waited this long for the array. */
/*
 * A reservation holder signals that it has no PREEMPT AND ABORT pending by incrementing the PR
 * generation. Another node must see this many increments, because a single one can come from a
 * takeover that is still in progress.
 */
#define RF_PR_IDLE_SIGNALS_NEEDED 2u

/* Make the takeover wait for the grace period. `why` is the reason for the log. */
static inline void rf_pr_require_grace(struct rf_pr *p, const char *why)
{
	p->needs_grace = true;
	p->grace_reason = why;
}

void rf_pr_set_result(struct rf_pr_result *a, enum rf_fence_result result, int error,
		      const char *fmt, ...) __attribute__((format(printf, 4, 5)));
/*
 * Return true if `epoch` fits in a reservation key. Otherwise store an error in `a`, because a
 * truncated epoch could be mistaken for another epoch.
 */
bool rf_pr_check_epoch_range(uint64_t epoch, struct rf_pr_result *a);

/*
 * Collect the result of a command that is pending on `path`. Return false if the command is
 * still pending, in which case the path accepts no other command.
 */
bool rf_pr_collect_pending(struct rf_pr *p, unsigned path);
/*
 * Start a REGISTER on `path` without waiting for the result, so that a dead path does not delay
 * the others. rf_pr_register() or rf_pr_change_key() collects the result.
 */
void rf_pr_submit_register(struct rf_pr *p, unsigned path, uint64_t own_key);
/*
 * Send one reservation command, and repeat it while the array reports that it was not executed.
 * Nothing is sent while a PREEMPT AND ABORT is pending. Only that command can return
 * RF_PR_PENDING.
 */
enum rf_pr_status rf_pr_send(struct rf_pr *p, unsigned path, enum rf_pr_verb verb, uint64_t own,
			     uint64_t other);
/*
 * Read the keys and the reservation into p->state through the first path that responds. Return
 * false if no path responds.
 */
bool rf_pr_read_state(struct rf_pr *p);
/*
 * Update the list of paths. A path that disappears and returns is treated as unregistered.
 * Return false, and store the error in `a`, if the device has no path.
 */
bool rf_pr_refresh_paths(struct rf_pr *p, struct rf_pr_result *a);
/*
 * Register `own_key` on one path, replacing any older key of this node. Return true on success.
 */
bool rf_pr_register(struct rf_pr *p, unsigned path, uint64_t own_key);

/* Return true if a PREEMPT AND ABORT of this fencer has no response yet. */
bool rf_pr_is_aborting(struct rf_pr *p);
/*
 * Record the result of a PREEMPT AND ABORT. If the result is unknown, the array is assumed to
 * keep executing the command for p->abort_ms.
 */
void rf_pr_record_abort_result(struct rf_pr *p, uint64_t victim, enum rf_pr_status status);
/* Sleep between two polls of the array. Return false instead if `end_ms` has passed or a more
 * urgent request is waiting. */
bool rf_pr_pause(struct rf_pr *p, uint64_t end_ms);

/* Return true if the last read of the keys listed `key`. */
bool rf_pr_has_key(const struct rf_pr *p, uint64_t key);
/* Return true if `own_key` holds the reservation and no other key is registered. */
bool rf_pr_is_sole_registrant(const struct rf_pr *p, uint64_t own_key);
/*
 * Return true if the registered keys allow this node to lead with `own_key`. A newer epoch, a
 * duplicate epoch or a foreign key prevents that, and the reason is stored in `a`.
 */
bool rf_pr_may_proceed(const struct rf_pr *p, uint64_t own_key, struct rf_pr_result *a);
/*
 * Unregister this node's keys after another node has become leader, as soon as the new leader
 * has finished its takeover.
 */
void rf_pr_unregister_stale(struct rf_pr *p);
/* Store in `a` why this host could not obtain or read the reservation. */
void rf_pr_report_not_acquired(const struct rf_pr *p, struct rf_pr_result *a);

/* Preempt every older key. Require the grace period if an abort is not confirmed. */
void rf_pr_preempt_older(struct rf_pr *p, uint64_t own_key);
/*
 * Signal to the other nodes that this host has no PREEMPT AND ABORT pending. This applies only
 * while this host holds the reservation and its takeover is not finished. The signal is a
 * REGISTER with an unchanged key, which increments the PR generation.
 */
void rf_pr_signal_no_abort(struct rf_pr *p);
/* Return a description of an abort that the array may still be working on, or NULL. */
const char *rf_pr_find_pending_abort(struct rf_pr *p);

/* Wait up to `limit_ms` for a moment with no write in flight. Return true if there was one. */
bool rf_pr_wait_idle(struct rf_pr *p, unsigned limit_ms);
/*
 * Return true if no earlier write of this host is queued or in flight. Otherwise store the
 * error in `a`.
 */
bool rf_pr_drain(struct rf_pr *p, struct rf_pr_result *a);
void rf_pr_report_busy(const struct rf_pr *p, struct rf_pr_result *a);
/* Replace the key on each path that has `from`. Return RF_PR_CONFLICT if a session is no longer
 * registered, another error if a path did not confirm the change, or RF_PR_OK. */
enum rf_pr_status rf_pr_change_key(struct rf_pr *p, uint64_t from, uint64_t to);
/*
 * Finish a verified takeover by clearing the "unsettled" flag in this host's key, if the device
 * is idle. Return true if this node may start to write. `*key` is then the key that holds the
 * reservation, and does not change while this node leads.
 */
bool rf_pr_settle_key(struct rf_pr *p, uint64_t *key);

/*
 * Return the number of keys in the last read, plus one for the key of the reservation holder.
 * An array without READ FULL STATUS reports the holder in a second command, so that key may be
 * missing from the list.
 */
static inline unsigned rf_pr_count_state_keys(const struct rf_pr *p)
{
	return p->state.count + p->state.is_reserved;
}

static inline uint64_t rf_pr_get_state_key(const struct rf_pr *p, unsigned i)
{
	return i < p->state.count ? p->state.key[i] : p->state.holder;
}

#endif
