/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Checks on the quorum disks that this host still belongs to the cluster of its configuration.
 */
#ifndef RF_TOOLS_CLI_LIB_HOSTS_MEMBERSHIP_H
#define RF_TOOLS_CLI_LIB_HOSTS_MEMBERSHIP_H

#include "operation.h"
#include "tools/cli/lib/disk/disk.h"

/*
 * Returns why this host is not a member, as words that follow "because", or NULL if it is one.
 */
const char *membership_find_denial(const struct rf_config *config, const struct disk_set *area);
/*
 * Takes the lock of operation_lock(), and fails unless this host is a member. Later commands on
 * other hosts are refused if those hosts do not list this one. Returns an exit code.
 */
int membership_begin_operation(const struct rf_config *config);

#endif
