/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Passes on the messages and the results of steps that run on the hosts. */
#ifndef RF_TOOLS_CLI_LIB_SERVICE_ALL_HOSTS_H
#define RF_TOOLS_CLI_LIB_SERVICE_ALL_HOSTS_H

#include "tools/cli/lib/hosts/membership.h"

/* Reads a configuration for its list of hosts. The list is empty if the file is unusable. */
void service_load_hosts(struct rf_config *config, const char *path);
/* Prints the messages of a command that ran on `host`, with the host's name on each line. */
void service_relay_messages(const struct host *host, char *messages);
/* Returns the exit code for a nonzero result of host_run(), and explains a failure of ssh. */
int service_relay_failure(const struct host *host, int status, const char *action);
/*
 * Runs a command, relays its captured messages, and returns its exit code. Sets *result to the
 * JSON output or to NULL, unless `result` is NULL.
 */
int service_relay_step(const struct host *host, const char *action,
		       const struct host_command *command, struct json_object **result);

#endif
