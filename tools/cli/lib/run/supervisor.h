/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Declares the supervisor, a child process of `ringfence run` or `ringfence lock` that starts
 * the command and stops it in time.
 *
 * The supervisor is a separate process in its own process group, so that it can stop the
 * command even if its parent is killed, suspended or blocked on its standard error.
 */
#ifndef RF_TOOLS_CLI_LIB_RUN_SUPERVISOR_H
#define RF_TOOLS_CLI_LIB_RUN_SUPERVISOR_H

#include <signal.h>
#include <stdint.h>

#include "daemon/lib/sys/process_tree.h"
#include "ringfence/ringfence.h"

/* Selects what happens to the processes that remain after the command itself has exited. */
enum launch_leftovers {
	/* They are stopped. After a success, they first get `kill_after_ms` to finish. */
	LEFTOVERS_STOP,
	/* The tool exits, and the supervisor keeps the lease for them in the background. */
	LEFTOVERS_KEEP_LEASE,
	LEFTOVERS_RUN_WITHOUT_LEASE,
};

struct launch {
	struct ringfence *lease; /* Holds the acquired lease. */
	char **argv;
	uint32_t kill_after_ms;
	enum launch_leftovers leftovers;
	int exec_failure_code; /* See job_start(). */
	/*
	 * This optional function runs when the command no longer needs the valid lease. It
	 * returns NULL or an error message.
	 */
	const char *(*finish)(void *arg, bool was_killed);
	/* This optional function runs in the supervisor if the tool exits before it. */
	void (*on_detach)(void *arg);
	/* This optional function then runs in the tool, and delays `finish`. It returns NULL or
	 * an error message. */
	const char *(*finish_command)(void *arg);
	void *arg;
	/* Holds the cgroup that the command must run in, or is NULL to try to create one. */
	const struct rf_tree *tree;
	/* Holds the directory of the cgroup for the supervisor, or is NULL for that of the
	 * tool. */
	const char *supervisor_cgroup;
	/* launcher_run() sets the command's process group (see job_start()) and signal mask. */
	pid_t group;
	sigset_t signal_mask;
};

/* Holds a message that the supervisor sends to its parent process. */
struct supervisor_message {
	enum { SUPERVISOR_STARTED, SUPERVISOR_WARNING, SUPERVISOR_DETACHED } kind;
	int exit_code; /* After SUPERVISOR_DETACHED, the parent exits with this code. */
	char text[512];
};

/*
 * Runs the command, and releases the lease when the command no longer needs it. `parent` is a
 * packet socket on which the supervisor receives signal numbers (int) and sends messages. The
 * command is killed if the parent closes that socket. Returns the exit code of the tool.
 */
int supervisor_run(const struct launch *launch, int parent);

#endif
