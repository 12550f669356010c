/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Declares how `ringfence run` and `ringfence lock` start a command under a lease. */
#ifndef RF_TOOLS_CLI_LIB_RUN_LAUNCHER_H
#define RF_TOOLS_CLI_LIB_RUN_LAUNCHER_H

#include "supervisor.h"

/* The default time between SIGTERM and SIGKILL. */
#define LAUNCHER_KILL_AFTER_MS 10000

/* Blocks SIGCHLD and the forwarded signals. Returns a signalfd for them, or -1. */
int launcher_open_signals(void);
/* Returns the number of the next pending signal on a signalfd, or 0 if no signal is pending. */
int launcher_read_signal(int fd);
__attribute__((format(printf, 2, 3))) void launcher_setenv(const char *name, const char *fmt,
							   ...);
/* Runs a command under a supervisor process, and returns the exit code of the tool. */
int launcher_run(struct launch *launch, int signals);

#endif
