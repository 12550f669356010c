/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Lets a configuration manager carry the steps of an operation between the hosts, in place of
 * ssh. ringfence-json(7) describes the messages.
 */
#ifndef RF_TOOLS_CLI_LIB_HOSTS_RELAY_H
#define RF_TOOLS_CLI_LIB_HOSTS_RELAY_H

#include "hosts.h"

/*
 * Implements `ringfence --relay`, which reads one message and prints the next. Returns an exit
 * code, which does not depend on the result of a step.
 */
int relay_serve(void);
/* Works like host_run() for another host, in a command that relay_serve() has started. */
int relay_run(const struct host *host, const struct host_command *command,
	      struct host_output *output);

#endif
