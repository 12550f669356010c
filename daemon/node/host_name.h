/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Follows changes of the host name, and keeps them from changing the node ID unnoticed. */
#ifndef RF_DAEMON_NODE_HOST_NAME_H
#define RF_DAEMON_NODE_HOST_NAME_H

#include "daemon.h"

/* Store the host name, with unprintable characters replaced as the readers of a slot do. */
void rf_host_name_read(char name[RF_HOST_BYTES]);
/* Publish the current name in every area, and update the fault `host-renamed`. */
void rf_host_name_update(struct daemon *daemon);
/*
 * Check at startup that a node ID from `[cluster] hosts` is one that this host has used before,
 * if it has used any. Return RF_EXIT_YES or, after logging the cause, RF_EXIT_CONFIG.
 */
int rf_host_name_check_node_id(const struct daemon *daemon);

#endif
