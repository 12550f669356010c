/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * This module logs when this node's heartbeat writes to the quorum disks stall. If a restart of
 * the daemon would help (see heartbeat_progress.h), it also stops the watchdog notifications to
 * systemd, so that systemd restarts the daemon.
 */
#ifndef RF_DAEMON_STORAGE_HEARTBEAT_MONITOR_H
#define RF_DAEMON_STORAGE_HEARTBEAT_MONITOR_H

#include <stdint.h>

struct daemon;
struct area_state;

void rf_heartbeat_attach(struct daemon *daemon);
/*
 * Returns the time since the heartbeat last advanced. The age stays near 0 while the node is
 * not joined.
 */
uint64_t rf_heartbeat_age_ns(const struct area_state *area_state);
bool rf_heartbeat_is_stalled(const struct area_state *area_state);

#endif
