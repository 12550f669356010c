/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Who may stay connected to ringfence-exporter. libmicrohttpd ends a connection for silence
 * only: who sends a byte now and then would keep its place for ever, and everybody else out.
 *
 * Nobody is turned away. When all places are taken, the newcomer gets that of the client
 * which has taken longest over its request, among those of the address that has most of
 * them: health checks and Prometheus, done in milliseconds, get through from the same
 * address as a crowd of slow ones, too.
 */
#ifndef RF_TOOLS_EXPORTER_CLIENT_LIMIT_H
#define RF_TOOLS_EXPORTER_CLIENT_LIMIT_H

#include <microhttpd.h>

#define HTTP_CLIENTS_MAX 64u
#define HTTP_CLIENTS_SOCKETS 128u  /* with those that are being closed */
#define HTTP_REQUEST_TIMEOUT_S 10u /* first byte of a request to last byte of the answer */

/* For MHD_OPTION_NOTIFY_CONNECTION and MHD_OPTION_NOTIFY_COMPLETED. */
void client_limit_on_connection(void *arg, struct MHD_Connection *c, void **client,
				enum MHD_ConnectionNotificationCode what);
void client_limit_on_completed(void *arg, struct MHD_Connection *c, void **request,
			       enum MHD_RequestTerminationCode how);

/* Ends whoever is over the time; to be called every second. */
void client_limit_expire(void);

#endif
