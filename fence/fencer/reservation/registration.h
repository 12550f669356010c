/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests and registers one path, for the admission of a host and for that of a path. */
#ifndef RF_FENCE_FENCER_RESERVATION_REGISTRATION_H
#define RF_FENCE_FENCER_RESERVATION_REGISTRATION_H

#include "commands.h"

/* A REGISTER that replaces a key with itself succeeds only on a path that has this key. */
enum rf_pr_status rf_pr_identify_key(struct rf_pr *p, unsigned path, uint64_t key);
/*
 * Give a path `key`, in place of an older key of this host if it has one. A reservation of the
 * older key passes to the new key. Return true on success.
 */
bool rf_pr_register_path(struct rf_pr *p, unsigned path, uint64_t key);
/* Return true if a path may get a command: it answers a read, and is not resting. */
bool rf_pr_is_responding(struct rf_pr *p, unsigned path);
/* Return true if the verdict of a path is missing or outdated. */
bool rf_pr_is_test_due(const struct rf_pr_path *w);
/* Find out whether the array accepts writes on a path. This creates no registration. */
void rf_pr_test_path(struct rf_pr *p, unsigned path, uint64_t key);
/* Register a rejected path and test it again. No path that this admits may carry data. */
void rf_pr_repair_path(struct rf_pr *p, unsigned path, uint64_t key);
/* Return the last time at which a REGISTER of this host may execute, or UINT64_MAX. */
uint64_t rf_pr_get_last_change_ms(const struct rf_pr *p);

/* Record that no successor can miss a REGISTER that this host has sent so far. */
void rf_pr_forget_changes(struct rf_pr *p);

#endif
