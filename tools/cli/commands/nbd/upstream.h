/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Connects `ringfence nbd-proxy` to the NBD server. libnbd is loaded at run time, because its
 * TLS and XML libraries would slow down the start of every other command.
 */
#ifndef RF_TOOLS_CLI_COMMANDS_NBD_UPSTREAM_H
#define RF_TOOLS_CLI_COMMANDS_NBD_UPSTREAM_H

#include <libnbd.h>

#include "ringfence/key.h"

/* clang-format off */
#define LIBNBD_FUNCTIONS(F)                                                                \
	F(create) F(close) F(shutdown) F(get_error) F(get_errno)                           \
	F(set_opt_mode) F(set_full_info) F(set_uri_allow_local_file) F(set_export_name)    \
	F(set_request_structured_replies) F(connect_uri) F(opt_go) F(opt_abort)            \
	F(get_size) F(get_export_description) F(is_read_only)                              \
	F(aio_is_negotiating) F(aio_is_dead) F(aio_is_closed)                              \
	F(aio_get_fd) F(aio_get_direction) F(aio_notify_read) F(aio_notify_write)          \
	F(aio_pread) F(aio_pwrite) F(aio_flush) F(aio_trim) F(aio_zero)
/* clang-format on */
#define LIBNBD_POINTER(name) typeof(nbd_##name) *name;

/* Holds the functions of libnbd(3), which are valid after upstream_probe() has succeeded. */
struct libnbd_functions {
	LIBNBD_FUNCTIONS(LIBNBD_POINTER)
};
extern struct libnbd_functions libnbd;

struct upstream {
	const char *volume;
	char uri[256];
	struct rf_conn conn;
	char name[RF_CONN_NAME_BYTES];
	/* These fields describe the export as upstream_probe() found it. */
	uint64_t server, bytes;
	bool is_read_only;
	/* True if this process has had a connection for its client before. */
	bool was_connected;
	uint64_t serial; /* The server's number for that connection; 0 = it gave none. */
};

/*
 * Opens the export once and describes it in `u`. With `takes_over`, also makes all existing
 * connections to the device read-only. Returns an exit code.
 */
int upstream_probe(struct upstream *u, bool takes_over);
/*
 * Connects for the client on the socket `client`, and waits for a server that is restarting.
 * Returns NULL if the client has left, or after printing an error.
 */
struct nbd_handle *upstream_connect(struct upstream *u, int client);

#endif
