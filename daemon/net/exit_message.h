/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Datagrams that go out when this daemon has ended (wire.h): it died, or it restarts. The
 * stand-in sends them (daemon/restart). It has no key: they were sealed beforehand, and lie in
 * memory that both see.
 */
#ifndef RF_DAEMON_NET_EXIT_MESSAGE_H
#define RF_DAEMON_NET_EXIT_MESSAGE_H

#include "net.h"

#define RF_EXIT_MESSAGE_KINDS 2u /* of an area, to choose from */

struct rf_exit_messages;

/* Before the stand-in is started. 0 or -errno. */
int rf_exit_message_create(struct rf_exit_messages **messages);
/* From here on they can be sent. */
void rf_exit_message_set_net(struct rf_exit_messages *messages, const struct rf_net *net);
/* The newest counts. len 0: none, this node has left. */
void rf_exit_message_set(struct rf_exit_messages *messages, unsigned area, unsigned kind,
			 const uint8_t *datagram, size_t len);
/* In the stand-in. The two sockets: IPv4, IPv6; -1 = none. */
int *rf_exit_message_sockets(struct rf_exit_messages *messages);
void rf_exit_message_send(struct rf_exit_messages *messages, unsigned area, unsigned kind);

#endif
