/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Exit messages are datagrams (wire.h) that notify the other nodes that this daemon has crashed
 * or is restarting. The state holder process sends them (daemon/restart). It has no key, so the
 * daemon encrypts the messages in advance and stores them in shared memory.
 */
#ifndef RF_DAEMON_NET_EXIT_MESSAGE_H
#define RF_DAEMON_NET_EXIT_MESSAGE_H

#include "net.h"

/*
 * Each quorum area has two prepared datagrams: one announces a crash of the daemon, and one a
 * restart.
 */
#define RF_EXIT_MESSAGE_KINDS 2u

struct rf_exit_messages;

/*
 * Allocates the shared memory. Call this before the state holder process starts. Returns 0 or
 * -errno.
 */
int rf_exit_message_create(struct rf_exit_messages **messages);
/*
 * Sets the sockets and destinations through which the daemon's exit is announced. Call this
 * before storing an exit message.
 */
void rf_exit_message_set_net(struct rf_exit_messages *messages, const struct rf_net *net);
/*
 * Stores the datagram that is sent to the other nodes if the daemon crashes or restarts,
 * replacing the previous one. Pass a length of 0 to remove it after this node has left the
 * quorum area.
 */
void rf_exit_message_set(struct rf_exit_messages *messages, unsigned area, unsigned kind,
			 const uint8_t *datagram, size_t len);
/*
 * Returns the IPv4 and IPv6 sockets on which a helper process (the state holder) notifies the
 * other nodes that the daemon has exited. An absent socket is -1.
 */
int *rf_exit_message_sockets(struct rf_exit_messages *messages);
void rf_exit_message_send(struct rf_exit_messages *messages, unsigned area, unsigned kind);

#endif
