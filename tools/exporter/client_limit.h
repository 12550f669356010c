/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Limits the HTTP connections of ringfence-exporter. libmicrohttpd closes only idle
 * connections, so clients that send one byte at a time could occupy all connections
 * indefinitely.
 *
 * A new connection is never rejected. At the limit, the exporter closes an existing connection
 * instead. It finds the client address with the most connections, and closes that address's
 * connection with the oldest request. Health checks and scrapes take only milliseconds, so they
 * succeed even if they share an address with many slow clients.
 */
#ifndef RF_TOOLS_EXPORTER_CLIENT_LIMIT_H
#define RF_TOOLS_EXPORTER_CLIENT_LIMIT_H

#include <microhttpd.h>

#define HTTP_CLIENTS_MAX 64u
/*
 * The limit on open sockets is higher than the client limit, because it includes connections
 * that are being closed.
 */
#define HTTP_CLIENTS_SOCKETS 128u
/* Time limit in seconds for receiving a request and sending the complete response. */
#define HTTP_REQUEST_TIMEOUT_S 10u

/* These are the callbacks for MHD_OPTION_NOTIFY_CONNECTION and MHD_OPTION_NOTIFY_COMPLETED. */
void client_limit_on_connection(void *arg, struct MHD_Connection *c, void **client,
				enum MHD_ConnectionNotificationCode what);
void client_limit_on_completed(void *arg, struct MHD_Connection *c, void **request,
			       enum MHD_RequestTerminationCode how);

/* Disconnect all clients that have exceeded the request timeout. Call this once per second. */
void client_limit_expire(void);

#endif
