/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Determines this node's condition, which it uses for its verdict and reports to its peers. */
#ifndef RF_DAEMON_FAULTS_OWN_CONDITION_H
#define RF_DAEMON_FAULTS_OWN_CONDITION_H

#include "condition.h"

struct area_state;

/*
 * Get the condition for the volume with this number in the area, which need not be configured.
 * `area_faults` is the result of rf_faults_detect_area().
 */
void rf_get_own_condition(struct rf_condition *condition, const struct area_state *area_state,
			  uint32_t number, uint64_t area_faults);

#endif
