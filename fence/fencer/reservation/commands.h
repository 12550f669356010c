/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Declares the functions that the takeover (acquire.c) and the monitor (monitor.c) share. */
#ifndef RF_FENCE_FENCER_RESERVATION_COMMANDS_H
#define RF_FENCE_FENCER_RESERVATION_COMMANDS_H

#include "reservation.h"

#define RF_PR_WAIT_MS 7000u /* A request fails after it has waited this long for the array. */
/*
 * A reservation holder with an unfinished takeover shows that it has no PREEMPT AND ABORT
 * pending by incrementing the array's PR generation counter. Another node waits for this many
 * increments before it preempts the holder. One increment is not enough, because the holder's
 * normal takeover commands also increment the counter.
 */
#define RF_PR_IDLE_SIGNALS_NEEDED 2u

/*
 * Make this node wait for the grace period (the maximum duration of a write) before it
 * completes its takeover of the reservation. `why` explains the wait and appears in the log.
 */
static inline void rf_pr_require_grace(struct rf_pr *p, const char *why)
{
	p->needs_grace = true;
	p->grace_reason = why;
}

/* Record that a REGISTER without a result may still reach the array (assumption A4). */
static inline void rf_pr_expect_late_register(struct rf_pr *p)
{
	p->uncertain_until_ms = p->ops->now_ms(p->dev) + p->grace_ms + 1;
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
 * Send one reservation command and return its status. The command is repeated after a unit
 * attention or a busy status. No command is sent while a PREEMPT AND ABORT is still running.
 * The status RF_PR_PENDING (no response yet) occurs only for PREEMPT AND ABORT.
 */
enum rf_pr_status rf_pr_send(struct rf_pr *p, unsigned path, enum rf_pr_verb verb, uint64_t own,
			     uint64_t other);
/* Read the keys and the reservation through one path. */
enum rf_pr_status rf_pr_read_path(struct rf_pr *p, unsigned path, struct rf_pr_state *state);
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
/* Update the paths and read the keys. Return false, and store the error in `a`, on failure. */
bool rf_pr_read_keys(struct rf_pr *p, struct rf_pr_result *a);
/*
 * Register `own_key` on one path, replacing any older key of this node. Return true on success.
 */
bool rf_pr_register(struct rf_pr *p, unsigned path, uint64_t own_key);
/* Send RESERVE on the first path that has `own_key` and responds. */
void rf_pr_reserve(struct rf_pr *p, uint64_t own_key);

/* Return true if a PREEMPT AND ABORT of this fencer has no response yet. */
bool rf_pr_is_aborting(struct rf_pr *p);
/*
 * Record the result of a PREEMPT AND ABORT. If the command failed without a clear result,
 * assume that it may keep running on the array for another p->abort_ms milliseconds.
 */
void rf_pr_record_abort_result(struct rf_pr *p, uint64_t victim, enum rf_pr_status status);
/* Sleep between two polls of the array. Return false instead if `end_ms` has passed or a more
 * urgent request is waiting. */
bool rf_pr_pause(struct rf_pr *p, uint64_t end_ms);

/* Return true if `key` belongs to the volume or the host lease that this fencer serves. */
bool rf_pr_is_lease_key(const struct rf_pr *p, uint64_t key);
/*
 * Each ringfence reservation key encodes an epoch. Return the highest epoch found in `own_key`
 * and in this volume's keys on the array.
 */
uint64_t rf_pr_get_newest_epoch(const struct rf_pr *p, uint64_t own_key);
/*
 * Return true if `key` may be an earlier registration of this host: an older key of this node,
 * or any test key. An attempt to replace the test key of another host fails harmlessly.
 */
bool rf_pr_is_own_older_key(const struct rf_pr *p, uint64_t key, uint64_t own_key);
/* Return how often the last read has shown `key`, as a registration or as the holder. */
unsigned rf_pr_count_key(const struct rf_pr *p, uint64_t key);
/* Return the index of a path on which this fencer has registered exactly `key`, or -1. */
int rf_pr_find_path(const struct rf_pr *p, uint64_t key);
/* Return the number of paths that have `key`, with or without the unsettled flag. */
unsigned rf_pr_count_paths(const struct rf_pr *p, uint64_t key);
/* Return true, and store the key, if the last read shows a key of another cluster or program.
 */
bool rf_pr_find_foreign_key(const struct rf_pr *p, uint64_t *key);
/* Return true if another host holds a volume's reservation. */
bool rf_pr_is_reserved_by_other(const struct rf_pr *p);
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

/*
 * Remove the reservation keys of all older epochs with PREEMPT AND ABORT. If the array does not
 * confirm an abort, make this node wait for the grace period (the maximum duration of a write)
 * before it writes.
 */
void rf_pr_preempt_older(struct rf_pr *p, uint64_t own_key);
/*
 * Signal to the other nodes that this host has no PREEMPT AND ABORT pending. They delay
 * preempting this host while such a command may be running.
 *
 * The signal is a REGISTER that keeps the same reservation key. It only increments the array's
 * PR generation counter, which the other nodes watch. The signal is sent only if this host
 * holds the reservation but has not finished its takeover.
 */
void rf_pr_signal_no_abort(struct rf_pr *p);
/*
 * Clear the read-only flag of a failed takeover, unless its PREEMPT AND ABORT is pending. That
 * command may not have reached the array yet, and would abort this host's new writes (rule
 * PR_READ_ONLY).
 */
void rf_pr_unblock_writers(struct rf_pr *p);
/* Return a description of an abort that the array may still be working on, or NULL. */
const char *rf_pr_find_pending_abort(struct rf_pr *p);

/*
 * Wait up to `limit_ms` until this host has no write in flight on the device. Return false if
 * the wait times out or is interrupted.
 */
bool rf_pr_wait_idle(struct rf_pr *p, unsigned limit_ms);
/*
 * Return true if no earlier write of this host is queued or in flight. Otherwise store the
 * error in `a`.
 */
bool rf_pr_drain(struct rf_pr *p, struct rf_pr_result *a);
void rf_pr_report_busy(const struct rf_pr *p, struct rf_pr_result *a);
/*
 * Change the registered key from `from` to `to` on every path that has `from`. Return RF_PR_OK
 * on success, RF_PR_CONFLICT if a path has lost its registration, or another error if a path
 * did not confirm the change.
 */
enum rf_pr_status rf_pr_change_key(struct rf_pr *p, uint64_t from, uint64_t to);
/*
 * Complete the takeover of a device by clearing the "unsettled" bit (takeover in progress) in
 * this host's 64-bit reservation key. The bit is cleared only while no write is in flight.
 * Return true if this node may start to write. `*key` then holds the key that this node keeps
 * while it leads.
 */
bool rf_pr_settle_key(struct rf_pr *p, uint64_t *key);

/*
 * Return the number of keys from the last read, counting the reservation holder's key as an
 * extra entry. The holder's key can be missing from the list of registered keys, because an
 * array without READ FULL STATUS reports the two in separate commands.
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
