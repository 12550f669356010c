/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Detects the device-mapper devices that the kernel will remove when they are closed. */
#ifndef RF_DAEMON_LIB_SYS_DM_REMOVAL_H
#define RF_DAEMON_LIB_SYS_DM_REMOVAL_H

/*
 * Returns 1 if the device `name` is marked for deferred removal, 0 if it is not marked or does
 * not exist, or -errno.
 */
int rf_dm_query_deferred_removal(const char *name);

#endif
