/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Whose datagrams are refused because of their key: a host with another key file, or another
 * cluster under the same ids. Said once, not per datagram.
 */
#ifndef RF_DAEMON_HEALTH_KEY_MISMATCH_H
#define RF_DAEMON_HEALTH_KEY_MISMATCH_H

#include "daemon/control/server.h"
#include "daemon/node/daemon.h"

/* A datagram that claims to be `from` was refused; within the loop's callback for it. */
void rf_key_mismatch_on_rejected(struct daemon *d, const struct rf_datagram_info *from,
				 enum rf_reject why);
/* One was good: does its sender hear this host, too, or lack the key that this one seals with?
 */
void rf_key_mismatch_on_accepted(struct daemon *d, const struct rf_datagram_info *from);
/* One of the two refuses the other: the network is not to blame. */
bool rf_key_mismatch_is_recent(const struct area_state *p, uint32_t node);
/* One KEY row for each key of this host, then one for each node that is refused. */
void rf_key_mismatch_send_rows(void *daemon, rf_control_row_fn row, void *client);

#endif
