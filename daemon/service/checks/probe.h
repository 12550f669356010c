/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tests from another host that the addresses of a service reply, that they belong to the
 * leader, and that its ports are open. No TCP handshake is completed, so the server sees no
 * connection. The caller needs CAP_NET_RAW.
 */
#ifndef RF_DAEMON_SERVICE_CHECKS_PROBE_H
#define RF_DAEMON_SERVICE_CHECKS_PROBE_H

#include "check.h"

/*
 * Returns a Bloom filter of the hardware addresses of this host, or 0 if it has none. Any
 * interface of a host can reply for its IP addresses, and so can each port of a bond.
 */
uint64_t rf_probe_get_links(void);
/*
 * Returns true if the probe passes or is not possible. `leader_links` is the leader's result of
 * rf_probe_get_links(), or 0 if it is unknown. A failure takes about a second for each address
 * or port. Report only the second of two consecutive failures, because the service may have
 * stopped meanwhile.
 */
bool rf_probe_service(struct rf_check *c, const char *leader, uint64_t leader_links,
		      char text[RF_CHECK_TEXT_BYTES]);

#endif
