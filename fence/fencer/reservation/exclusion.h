/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Removes the keys of older epochs and ends their writes, for volumes and pools. */
#ifndef RF_FENCE_FENCER_RESERVATION_EXCLUSION_H
#define RF_FENCE_FENCER_RESERVATION_EXCLUSION_H

#include "commands.h"

/* Return the exclusion for an EVICT request, with the evidence of that request added. */
struct rf_pr_exclusion *rf_pr_begin_exclusion(struct rf_pr *p, uint32_t node, uint64_t epoch,
					      uint64_t evidence);
/* Record what the last read of the keys shows. Call this before any command of a step. */
void rf_pr_observe_keys(struct rf_pr *p, struct rf_pr_exclusion *e);
/* Return true, with the reason in `a`, if a preempt has to wait for another fencer's abort. */
bool rf_pr_awaits_other_abort(struct rf_pr *p, const struct rf_pr_exclusion *e,
			      struct rf_pr_result *a);
/*
 * Take one step, with commands from the registration `own`. The result is OK only if no write
 * of an older epoch can reach the medium.
 */
enum rf_pr_progress rf_pr_exclude(struct rf_pr *p, struct rf_pr_exclusion *e, uint64_t own,
				  struct rf_pr_result *a);
/* Remove an older key that was registered after this host took over a volume. */
void rf_pr_remove_late_key(struct rf_pr *p);

#endif
