/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A heartbeat of this node that stands still is said, and ends the patience of the service
 * manager when that can mend it (heartbeat_progress.h). */
#ifndef RF_DAEMON_STORAGE_HEARTBEAT_MONITOR_H
#define RF_DAEMON_STORAGE_HEARTBEAT_MONITOR_H

#include <stdbool.h>
#include <stdint.h>

struct daemon;
struct area_state;

void rf_heartbeat_attach(struct daemon *daemon);
/* Since it last moved. Nothing is owed by a node that has not joined: 0. */
uint64_t rf_heartbeat_age_ns(const struct area_state *area_state);
bool rf_heartbeat_is_stalled(const struct area_state *area_state);

#endif
