/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Forwards the requests of one local NBD client to the NBD server. */
#ifndef RF_TOOLS_CLI_COMMANDS_NBD_FORWARD_H
#define RF_TOOLS_CLI_COMMANDS_NBD_FORWARD_H

#include "upstream.h"

/* Serves the socket `client` until either side has ended the session. Returns an exit code. */
int forward_requests(struct upstream *u, int client);

#endif
