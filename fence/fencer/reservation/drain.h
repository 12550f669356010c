/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Ends the writes of this host. Each function that returns false stores the error in `a`. */
#ifndef RF_FENCE_FENCER_RESERVATION_DRAIN_H
#define RF_FENCE_FENCER_RESERVATION_DRAIN_H

#include "reservation.h"

/* For this time after an epoch, its hooks may still start a program. */
#define RF_PR_SETTLE_MS 60000u

/* Wait briefly until the kernel counts no write on the device. Return true if it counts none.
 */
bool rf_pr_wait_idle(struct rf_pr *p, struct rf_pr_result *a);
/* Return true if the array may still execute a write that this host's kernel has given up. */
[[nodiscard]] bool rf_pr_has_recent_failure(const struct rf_pr *p);
/*
 * Make the LUN read-only, and return true if no earlier write of this host is queued or in
 * flight, and the LUN is unused. With `is_joining`, the host is about to register.
 */
bool rf_pr_close_host(struct rf_pr *p, bool is_joining, struct rf_pr_result *a);
/*
 * Search for the users of a volume on a follower, so that its next takeover need not. Call this
 * at each check without an epoch.
 */
void rf_pr_search_ahead(struct rf_pr *p);

#endif
