/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Declares the steps that `ringfence init` needs to add a volume or pool to a running cluster.
 * Functions that return int print any error and return an exit code.
 */
#ifndef RF_TOOLS_CLI_COMMANDS_CLUSTER_ADD_SECTION_H
#define RF_TOOLS_CLI_COMMANDS_CLUSTER_ADD_SECTION_H

#include "init_plan.h"

/* Checks that this host is a member, and takes the members of the plan from p->config. */
int add_section_begin(struct init_plan *p);
/* Checks that the LUNs are not configured yet, and that all hosts have them. */
int add_section_check_hosts(const struct init_plan *p);
/* Passes this host's configuration to `ringfence join` on each other host. */
int add_section_to_hosts(const struct init_plan *p);
/* Returns true if the plan's quorum disks are exactly those of `area`, in any order. */
bool add_section_is_area(const struct init_plan *p, const struct rf_config_area *area);
/* Sets p->shared_area if the cluster already uses the quorum disks. */
int add_section_find_area(struct init_plan *p);
/* Reads the settings of that area into the plan. */
int add_section_read_area(struct init_plan *p);
/* Checks that the timings of that area cover the new data device. */
int add_section_check_timeouts(const struct init_plan *p);
/* Adds the volume to that area with `ringfence change`, while the cluster runs. */
int add_section_extend_area(const struct init_plan *p);

#endif
