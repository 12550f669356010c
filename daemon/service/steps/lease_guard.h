/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * With `fence = expiry`, only this host can stop its writes. The guard is a keeper that follows
 * the lease deadline by itself and closes the maps, even if the daemon and the supervisor hang.
 * Its session delays a handover until the maps are closed.
 */
#ifndef RF_DAEMON_SERVICE_STEPS_LEASE_GUARD_H
#define RF_DAEMON_SERVICE_STEPS_LEASE_GUARD_H

#include "support.h"

#define step_guard_lock(volume) step_volume_record(volume, "guard")

/* Starts the guard of the current leadership, unless it runs. */
enum rf_step_result step_guard_start(const char *volume, char text[RF_STEP_TEXT_BYTES]);

#endif
