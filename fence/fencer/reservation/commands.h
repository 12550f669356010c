/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Sends commands through the paths of a LUN, and records what their results show. */
#ifndef RF_FENCE_FENCER_RESERVATION_COMMANDS_H
#define RF_FENCE_FENCER_RESERVATION_COMMANDS_H

#include "reservation.h"

/* The outcome of one step of a request. Each step begins with a new read of the keys. */
enum rf_pr_progress {
	RF_PR_FINISHED, /* The result is final. It may be a failure. */
	RF_PR_CONTINUE, /* The next step can follow at once. */
	RF_PR_RETRY,    /* The next step needs a pause. */
};

static inline uint64_t rf_pr_now_ms(const struct rf_pr *p)
{
	return p->ops->now_ms(p->dev);
}

static inline const struct rf_array *rf_pr_get_array(const struct rf_pr *p)
{
	return p->ops->get_array(p->dev);
}

/* Return true if a REGISTER that could change the key of the path has no answer yet. */
static inline bool rf_pr_is_changing(const struct rf_pr_path *w)
{
	return w->is_pending && w->verb == RF_PR_REGISTER && w->from != w->to;
}

void rf_pr_set_result(struct rf_pr_result *a, enum rf_fence_result result, int error,
		      const char *fmt, ...) __attribute__((format(printf, 4, 5)));
/* Store why a request has to wait, and return RF_PR_RETRY. */
enum rf_pr_progress rf_pr_wait_for(struct rf_pr_result *a, const char *fmt, ...)
	__attribute__((format(printf, 2, 3)));
/* Sleep between two steps. Return false instead after `end_ms`, or for an urgent request. */
bool rf_pr_pause(struct rf_pr *p, uint64_t end_ms);

/*
 * Send a command, and repeat it after a unit attention. RF_PR_ATTENTION means that the command
 * was not executed. After RF_PR_PENDING, rf_pr_collect_pending() records the result.
 */
enum rf_pr_status rf_pr_send(struct rf_pr *p, unsigned path, enum rf_pr_verb verb, uint64_t own,
			     uint64_t other);
/* Send the command `e->verb` through an idle path. Its result is stored in `e->status`. */
enum rf_pr_status rf_pr_send_for_exclusion(struct rf_pr *p, unsigned path,
					   struct rf_pr_exclusion *e, uint64_t own,
					   uint64_t victim);
/* Record the result of the path's pending command. Return false if it is still pending. */
bool rf_pr_collect_pending(struct rf_pr *p, unsigned path);
/* Return true if a preempt or reset of `e`, or any if `e` is NULL, has no answer yet. */
bool rf_pr_is_preempting(struct rf_pr *p, const struct rf_pr_exclusion *e);
/* Return true if a command of an earlier fencer process on this host has no answer yet. */
bool rf_pr_has_orphan(struct rf_pr *p);
/* Let a path rest after an error. */
void rf_pr_back_off(struct rf_pr *p, struct rf_pr_path *w);
void rf_pr_set_verdict(struct rf_pr *p, struct rf_pr_path *w, enum rf_pr_verdict verdict);
/* Return true if a successful test write shows that the array accepts a path's writes. */
bool rf_pr_trusts_test_write(const struct rf_pr *p);

/* Read the keys and the reservation through one path. */
enum rf_pr_status rf_pr_read_path(struct rf_pr *p, unsigned path, struct rf_pr_state *state);
/* Read them into p->state through the first path that responds. Return false if none does. */
bool rf_pr_read_state(struct rf_pr *p);
/* List the paths and read the keys. Return false, and store the error in `a`, on failure. */
bool rf_pr_read_keys(struct rf_pr *p, struct rf_pr_result *a);
/* Do the same without the read. */
bool rf_pr_refresh_paths(struct rf_pr *p, struct rf_pr_result *a);

#endif
