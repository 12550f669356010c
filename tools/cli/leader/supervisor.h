/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Declares the supervisor, a child process of `ringfence run` that starts the command and stops
 * it in time.
 *
 * The supervisor is a separate process in its own process group, so that it can stop the
 * command even if `ringfence run` is killed, suspended or blocked on its standard error.
 */
#ifndef RF_TOOLS_CLI_LEADER_SUPERVISOR_H
#define RF_TOOLS_CLI_LEADER_SUPERVISOR_H

#include <stdbool.h>
#include <stdint.h>

#include "ringfence/ringfence.h"

/* Holds a message that the supervisor sends to its parent process for printing. */
struct supervisor_message {
	bool is_verbose;
	char text[512];
};

/*
 * Runs the command under the acquired `lease`, and releases the lease when all processes of the
 * command have exited. `parent` is a packet socket on which the supervisor receives signal
 * numbers (int) and sends messages. The command is killed if that socket closes. Returns the
 * exit code of `ringfence run`.
 */
int supervisor_run(struct ringfence *lease, char **argv, uint32_t kill_after_ms, int parent);

#endif
