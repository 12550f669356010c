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

#endif
