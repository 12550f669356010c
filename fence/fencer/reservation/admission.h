/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Declares how a host and its paths obtain write access. */
#ifndef RF_FENCE_FENCER_RESERVATION_ADMISSION_H
#define RF_FENCE_FENCER_RESERVATION_ADMISSION_H

#include "registration.h"

/* Take one step to admit this host for the epoch of `e`. After success, p->key is set. */
enum rf_pr_progress rf_pr_admit_host(struct rf_pr *p, struct rf_pr_exclusion *e,
				     struct rf_pr_result *a);

/*
 * Test the paths that have had an event, and register those that the array rejects. Return
 * NULL, or the reason why the host needs a new epoch.
 */
const char *rf_pr_readmit_paths(struct rf_pr *p);
/* Let the paths carry data that may do so, and end their holds. */
void rf_pr_open_paths(struct rf_pr *p);
/* Find a path that has p->key and so can preempt. If none has, let the next check register one.
 */
void rf_pr_find_registered_path(struct rf_pr *p);
/* Hold the paths that a REGISTER may admit. Return how many were not held yet, or -errno. */
int rf_pr_begin_holds(struct rf_pr *p);
/* End all holds. The host must be closed and drained. */
void rf_pr_release_all_paths(struct rf_pr *p);
/* Return true if a path may carry data. Without an epoch, the array may reject that data. */
bool rf_pr_may_use_path(const struct rf_pr *p, unsigned path);
/* Return true if the path guard must fail a path, because its writes may be rejected. */
bool rf_pr_must_fail_path(const struct rf_pr *p, unsigned path);
/* Return true if the last read shows that the array rejects this host, now and later. */
bool rf_pr_is_fenced(const struct rf_pr *p);

#endif
