/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Declares the steps of `ringfence move`. Each step acts on this host and returns an exit code.
 */
#ifndef RF_TOOLS_CLI_MOVE_STEPS_H
#define RF_TOOLS_CLI_MOVE_STEPS_H

#include "tools/common/control_client.h"

/*
 * Stops the services on this leader and hands the volume over. Starts the services again if
 * this host remains the leader. With a timeout of 0, each unit has its own stop timeout.
 */
int move_release_volume(const char *volume, uint32_t node, uint32_t timeout_ms);
/* Returns false if the last move_release_volume() has warned that its stop was not clean. */
bool move_was_stop_clean(void);
/*
 * Stops the services of the volume's group on this leader. Returns 0 only after a clean stop.
 * Nothing else can start them until move_start_services() is called, the leadership ends or
 * this process exits. With a timeout of 0, each unit has its own stop timeout.
 */
int move_stop_services(const char *volume, uint32_t timeout_ms);
/* Starts the services of the volume's group on this leader, and waits until they run. */
int move_start_services(const char *volume);
/* Waits until this host leads the volume and all its services run. */
int move_await_services(const char *volume, uint32_t timeout_ms);

#endif
