/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Exchanges packets with the control socket of ringfenced, without waiting for the daemon. */
#ifndef RF_DAEMON_SUPERVISOR_CHANNEL_H
#define RF_DAEMON_SUPERVISOR_CHANNEL_H

#include "supervisor.h"
#include "tools/libringfence/client.h"

union daemon_packet {
	union rf_ctl_packet common;
	struct rf_service_orders orders;
};

/*
 * Connects a closed channel. Returns 0, -EAGAIN if it is too early or the daemon is busy, or
 * another -errno if no daemon runs. `on_packet` receives each union daemon_packet, and NULL
 * when the daemon has closed the connection.
 */
int channel_open(struct channel *c, void (*on_packet)(void *owner, const void *packet),
		 void *owner);
/* Sends a request. Returns false if the channel is closed or full. */
bool channel_send(struct channel *c, struct rf_ctl_request request, const char *volume,
		  const void *data, size_t bytes);
void channel_close(struct channel *c);

#endif
