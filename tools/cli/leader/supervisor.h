/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The child process of `ringfence run` that starts the command and stops it in time.
 *
 * It is a process of its own, in its own process group, so that the command is also stopped
 * when `ringfence run` is killed, suspended or blocked on its standard error.
 */
#ifndef RF_TOOLS_CLI_LEADER_SUPERVISOR_H
#define RF_TOOLS_CLI_LEADER_SUPERVISOR_H

#include <stdbool.h>
#include <stdint.h>

#include "ringfence/ringfence.h"

/* A line that the parent prints for the supervisor. */
struct supervisor_message {
	bool is_verbose;
	char text[512];
};

/*
 * Run the command under the acquired `lease`, and release the lease when no process of the
 * command is left. `parent` is a packet socket that carries signal numbers (int) in and
 * messages out; if it closes, the command is killed. Returns the exit code of `ringfence run`.
 */
int supervisor_run(struct ringfence *lease, char **argv, uint32_t kill_after_ms, int parent);

#endif
