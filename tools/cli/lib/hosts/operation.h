/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Declares the runner of the commands that change a cluster. Such a command takes the lock,
 * checks its membership (membership.h) and all hosts, asks for confirmation, and detaches. Each
 * later step can be repeated. Functions that return int print any error and return an exit
 * code.
 */
#ifndef RF_TOOLS_CLI_LIB_HOSTS_OPERATION_H
#define RF_TOOLS_CLI_LIB_HOSTS_OPERATION_H

#include "hosts.h"

/* This file exists until all members list this host. */
#define OPERATION_JOIN_FILE "/etc/ringfence/join-pending"
/*
 * This file holds the ID and the name of the last retired node, for a repetition of the
 * command.
 */
#define OPERATION_RETIRE_FILE "/etc/ringfence/last-retired"

/*
 * Fails if a host that this one does not list has started the command through ssh. In a pool, a
 * retired host that has restarted its daemon looks like a member on the quorum disks.
 */
int operation_check_caller(void);
/*
 * Runs such a command with absolute paths in its options.
 * After a success, a new value of --ssh is stored on all hosts.
 */
int operation_run(const struct opt *opts, int (*run)(int argc, char **argv), int argc,
		  char **argv);
/* Replaces a relative path, which operation_detach() would make invalid. */
void operation_make_absolute(const char **path);
/* Excludes other operations on this host. Waits for an operation whose caller has died. */
int operation_lock(void);
/*
 * Continues in a worker process that needs neither the caller nor its session, files or working
 * directory. The calling process prints the worker's output and exits with its status.
 */
void operation_detach(void);
/* Returns true if the user has pressed Ctrl-C since operation_detach(). */
bool operation_is_cancelled(void);
/* Makes `command` the default of --ssh, unless it is NULL. */
void operation_store_ssh_command(const char *command, bool on_all_hosts);

#endif
