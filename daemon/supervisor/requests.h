/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Serves the requests of daemon/service/local_request.h. */
#ifndef RF_DAEMON_SUPERVISOR_REQUESTS_H
#define RF_DAEMON_SUPERVISOR_REQUESTS_H

/* Creates the socket. Returns 0 or -errno. */
int requests_listen(void);
/* Applies the new requests, and replies to those that are complete. */
void requests_serve(void);

#endif
