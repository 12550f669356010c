/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Runs `ringfence setup --local` on every host of the cluster. */
#ifndef RF_TOOLS_CLI_LIB_SERVICE_ALL_HOSTS_H
#define RF_TOOLS_CLI_LIB_SERVICE_ALL_HOSTS_H

#include "spec.h"
#include "tools/cli/lib/hosts/membership.h"

struct setup_request {
	struct service_spec *spec;
	const struct opt
		*opts; /* Lists the options, whose current values each host receives. */
	uint32_t
		leader; /* Holds the node that creates and starts the service, or 0 for none. */
	bool is_removal, is_check_only;
};

/* Checks all hosts, then changes all hosts, and prints the result. Returns an exit code. */
int setup_all_hosts(const struct setup_request *request);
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
