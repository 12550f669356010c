/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Runs `ringfence move` as one step of a command that moves several volumes. */
#ifndef RF_TOOLS_CLI_COMMANDS_LEADER_MOVE_STEP_H
#define RF_TOOLS_CLI_COMMANDS_LEADER_MOVE_STEP_H

#include <stdint.h>

/*
 * Moves a volume, and waits until its services run. With node 0, the daemon chooses the host.
 * A timeout of 0 selects the default. The history shows `reason`. Prints any error, and returns
 * an exit code.
 */
int move_step_run(const char *volume, uint32_t node, uint32_t timeout_ms, const char *reason);

#endif
