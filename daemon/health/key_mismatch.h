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
struct rf_value_writer;
/* Add the cluster keys of this host to the status. */
void rf_key_send_own_keys(struct rf_value_writer *writer, const struct daemon *daemon);
/* Add each node of an area that has a key mismatch to the status. */
void rf_key_mismatch_send_nodes(struct rf_value_writer *writer,
				const struct area_state *area_state);

#endif
