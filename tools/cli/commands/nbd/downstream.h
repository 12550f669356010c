/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Speaks the server side of the NBD protocol to a local client, with the fixed newstyle
 * handshake and simple replies (doc/proto.md of the NBD project). All functions block, and
 * return false if the client has left or has violated the protocol.
 */
#ifndef RF_TOOLS_CLI_COMMANDS_NBD_DOWNSTREAM_H
#define RF_TOOLS_CLI_COMMANDS_NBD_DOWNSTREAM_H

#include <stddef.h>
#include <stdint.h>

enum request_type {
	REQUEST_READ = 0,
	REQUEST_WRITE = 1,
	REQUEST_DISCONNECT = 2,
	REQUEST_FLUSH = 3,
	REQUEST_TRIM = 4,
	REQUEST_ZERO = 6,
};

struct request {
	uint16_t type;
	uint16_t flags; /* The protocol's flags have the values of LIBNBD_CMD_FLAG_*. */
	uint32_t bytes;
	uint64_t cookie, offset;
	/* The buffer for the data of a read or write. The next request reuses it. */
	char *data;
	size_t capacity;
};

/* Offers one export under any name. */
bool downstream_negotiate(int fd, uint64_t bytes, bool is_read_only);
bool downstream_receive(int fd, struct request *r);
/* Sends the result of a request. `error` is 0 or an errno. */
bool downstream_reply(int fd, struct request *r, int error);

#endif
