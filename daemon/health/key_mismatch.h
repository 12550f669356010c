/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reports nodes whose datagrams are rejected because of their key. The cause is a host with a
 * different key file, or another cluster that uses the same IDs. A mismatch is logged once, not
 * for each datagram.
 */
#ifndef RF_DAEMON_HEALTH_KEY_MISMATCH_H
#define RF_DAEMON_HEALTH_KEY_MISMATCH_H

#include "daemon/control/server.h"
#include "daemon/node/daemon.h"

/*
 * Record a rejected datagram that claims to come from `from`. Call this from the event loop's
 * receive callback, where the sender's address is available.
 */
void rf_key_mismatch_on_rejected(struct daemon *d, const struct rf_datagram_info *from,
				 enum rf_reject why);
/*
 * Record a valid datagram, and check whether its sender lacks the key that this host encrypts
 * with.
 */
void rf_key_mismatch_on_accepted(struct daemon *d, const struct rf_datagram_info *from);
/*
 * Return true if this node or `node` rejects the other's datagrams because their encryption
 * keys (cluster keys) differ. Missing heartbeats between the two nodes then do not indicate a
 * network fault.
 */
bool rf_key_mismatch_is_recent(const struct area_state *p, uint32_t node);
/*
 * Send a control client one row for each cluster key of this host, then one row for each node
 * with a key mismatch.
 */
void rf_key_mismatch_send_rows(void *daemon, rf_control_row_fn row, void *client);

#endif
