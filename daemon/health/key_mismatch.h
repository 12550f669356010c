/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Whose datagrams are refused because of their key: a host with another key file, or another
 * cluster under the same ids. Said once, not per datagram.
 */
#ifndef RF_DAEMON_REFUSED_H
#define RF_DAEMON_REFUSED_H

#include "daemon/control/server.h"
#include "daemon/node/daemon.h"

/* A datagram that claims to be `from` was refused; within the loop's callback for it. */
void rf_refused_note(struct daemon *d, const struct rf_unsealed *from, enum rf_reject why);
/* One was good: does its sender hear this host, too, or lack the key that this one seals with?
 */
void rf_refused_heard(struct daemon *d, const struct rf_unsealed *from);
/* One of the two refuses the other: the network is not to blame. */
bool rf_refused_lately(const struct member *p, uint32_t node);
/* One KEY row for each key of this host, then one for each node that is refused. */
void rf_refused_rows(void *daemon, rf_control_row row, void *client);

#endif
