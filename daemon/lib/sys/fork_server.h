/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Starts many processes of one program, so that they share the memory of its libraries.
 *
 * Relocations and library constructors write to about 800 KiB in each fencer that is started
 * with execve(2). A fork server is one such process that forks at the start of main(), once for
 * each request. Its children share those pages, and are otherwise independent processes.
 *
 * The server receives requests on descriptor 3. A request holds the command line as a sequence
 * of NUL-terminated strings, and the descriptor that becomes descriptor 3 of the child. The
 * child replies with its process ID. After any error, the server exits without a reply.
 */
#ifndef RF_DAEMON_LIB_SYS_FORK_SERVER_H
#define RF_DAEMON_LIB_SYS_FORK_SERVER_H

#include "helper.h"
#include "process.h"

/* Starts `program` as a fork server. Returns 0 or -errno. */
int rf_fork_server_start(struct rf_helper *server, const char *program);
/*
 * Works like rf_spawn(), but lets the server fork the process. Falls back to rf_spawn() if
 * `server` is NULL, if the server has exited, or if the command line is too long for a request.
 */
int rf_fork_server_spawn(const struct rf_helper *server, char *const *argv, int child_fd,
			 pid_t *pid);
/* Stops the server. Its children become children of the caller. */
void rf_fork_server_stop(const struct rf_helper *server);
/*
 * Serves requests if this process was started as a fork server, and otherwise does nothing. In
 * a server, the function returns only in each child, with the child's command line in *argc and
 * *argv. Call it first in main().
 */
void rf_fork_server_run(int *argc, char ***argv);
/*
 * Makes ps(1) show `argv` for this process, truncated to the size of the original command line.
 * This overwrites the arguments of main(), so the strings in `argv` are replaced with copies.
 * rf_fork_server_run() must have been called. Returns 0 or -ENOMEM.
 */
int rf_command_line_replace(char **argv);

#endif
