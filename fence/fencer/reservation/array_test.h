/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Declares the steps of the array test, which `ringfence` runs on two initiators in turn. */
#ifndef RF_FENCE_FENCER_RESERVATION_ARRAY_TEST_H
#define RF_FENCE_FENCER_RESERVATION_ARRAY_TEST_H

#include "probe.h"

/* Return true if `name` is the name of a step. */
bool rf_pr_is_test_step(const char *name);
/*
 * Run one step, and report its findings and facts through `t`. All steps of a test need the
 * same t->key. The initiator is the path with the number `only_path`, which starts at 1, or
 * this host with all its paths if that is 0.
 */
void rf_pr_run_test_step(const struct rf_pr_probe *t, const char *name, unsigned only_path);

#endif
