/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Declares connections to an NBD server in which every operation has a deadline. Only connect.c
 * and nbd_client.c use libnbd.
 */
#ifndef RF_FENCE_FENCER_TARGET_NBD_CLIENT_H
#define RF_FENCE_FENCER_TARGET_NBD_CLIENT_H

#include <poll.h>
#include <stddef.h>
#include <stdint.h>
#include <time.h>

struct nbd_handle;

struct rf_link {
	struct nbd_handle *nbd; /* The handle is NULL while there is no connection. */
	char text[160];         /* `text` holds the message for the last error. */
	int error;              /* `error` holds the errno of the last error. */
	/* An operation is cancelled if rf_fencer_has_urgent_request() returns true. */
	bool yields_to_revoke;
	/*
	 * If true, a running NBD operation is cancelled as soon as the daemon sends the fencer
	 * any new request.
	 */
	bool yields_to_any;
	/*
	 * The time at which an NBD connect, handshake or read times out, on the
	 * rf_fencer_now_ms() clock. The caller must set it before each such operation.
	 */
	uint64_t deadline_ms;
};

enum rf_link_result {
	RF_LINK_OK = 0,
	RF_LINK_REFUSED, /* The server rejected the request. */
	/* The NBD server could not be reached, so nothing was sent to it. */
	RF_LINK_UNREACHABLE,
	/* The request got no reply, and the server may still execute it. */
	RF_LINK_NO_REPLY,
};

/* Connect to the NBD server and stay in the negotiation phase. */
enum rf_link_result rf_link_connect(struct rf_link *l, const char *uri);
/*
 * Make the NBD server open an export and close it again. After RF_LINK_REFUSED, the connection
 * can still request another export.
 */
enum rf_link_result rf_link_probe_export(struct rf_link *l, const char *name);
/* Probe the export `name`, and store its NBD description in `text`, or "" if it has none. */
enum rf_link_result rf_link_read_description(struct rf_link *l, const char *name, char *text,
					     size_t bytes);
/*
 * Return true if the server has not closed an unused connection that is in the negotiation
 * phase.
 */
bool rf_link_is_connected(const struct rf_link *l);
void rf_link_close(struct rf_link *l);

/*
 * Return true, and store the error in `l`, if the deadline has passed or a more urgent request
 * is waiting.
 */
bool rf_link_should_abort(struct rf_link *l);
/*
 * Return the time until the deadline. The result is never negative, because poll(2) would then
 * wait indefinitely.
 */
int rf_link_remaining_ms(const struct rf_link *l);
struct pollfd rf_link_pollfd(struct nbd_handle *nbd);
/* Pass the poll events to libnbd. Return 0, or -1 with the error stored in `l`. */
int rf_link_handle_events(struct rf_link *l, struct nbd_handle *nbd, short revents);
/* Store the last error of libnbd in `l`. */
void rf_link_store_nbd_error(struct rf_link *l);

/*
 * Return the ID that the NBD server sent during the last successful rf_link_probe_export() of a
 * data export. Return 0 if the server's plugin is too old to send an ID.
 */
uint64_t rf_link_server_identity(const struct rf_link *l);

#endif
