/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Combines heartbeats and status reports into the condition of each node, for the verdict. */
#ifndef RF_DAEMON_FAULTS_CLUSTER_VIEW_H
#define RF_DAEMON_FAULTS_CLUSTER_VIEW_H

#include "verdict.h"

struct area_state;

void rf_get_volume_verdict(struct rf_verdict *verdict, const struct volume_state *volume);
/*
 * Store the name of an obstacle or a fault that a node has on a volume of the area, or "" if it
 * has none. An obstacle that is intended, such as priority = 0, does not count.
 */
void rf_get_node_problem(char name[RF_WIRE_FAULT_BYTES], const struct area_state *area_state,
			 uint32_t node);

#endif
