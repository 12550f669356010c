/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Carries out the orderly stop that the core requests before every voluntary end of a
 * leadership (rule STOP_FIRST):
 *
 * 1. The units, the scripts of the event pre-demote and the clients of the control socket stop
 *    in parallel.
 * 2. The caches are written back, and the generated units unmount the filesystems.
 * 3. The core closes the gate and releases the epoch.
 *
 * The volumes of a group pass through each step together. Everything that can block runs in a
 * child of the hook runner (hooks/stopper.c).
 */
#ifndef RF_DAEMON_STOP_SEQUENCE_H
#define RF_DAEMON_STOP_SEQUENCE_H

#include "daemon/hooks/client.h"
#include "daemon/node/daemon.h"

/* Returns 0 or -ENOMEM. */
int rf_stop_init(struct daemon *daemon);
/* Begins the stop of a configured volume. It may be called during a step of the core. */
void rf_stop_start(struct daemon *daemon, uint32_t volume, uint64_t epoch);
/* Ends the stop, if there is one, because the gate is closing. */
void rf_stop_end(struct daemon *daemon, uint32_t volume);
/* This is the callback rf_control_ops.leave. See RF_CTL_LEAVE. */
uint32_t rf_stop_leave(void *daemon);

void rf_stop_on_clients_stopped(struct daemon *daemon, uint32_t volume);
void rf_stop_on_hook_done(struct daemon *daemon, uint32_t volume, uint64_t epoch,
			  int32_t status);
/* This is the callback rf_hooks_ops.on_stop_report. */
void rf_stop_on_report(void *daemon, uint32_t volume, uint64_t epoch, enum rf_stop_stage stage,
		       const char *text);
void rf_stop_on_runner_restart(struct daemon *daemon);

/*
 * Returns the outcome of the stop that ended `epoch` as an exit code, with a message in `text`:
 * - RF_EXIT_YES if all data was written back. The message is empty unless it is a warning.
 * - RF_EXIT_IO if data may be lost.
 * - RF_EXIT_TIMED_OUT if the stop continues. The message names what it waits for.
 * - RF_EXIT_CANNOT_TELL if this daemon has run no stop for that epoch.
 */
uint32_t rf_stop_get_result(const struct daemon *daemon, uint32_t volume, uint64_t epoch,
			    char text[RF_CTL_TEXT_BYTES]);

#endif
