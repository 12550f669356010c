/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Runs rf_net_check() in the helper process ringfence-net. The process is separate from
 * ringfence-dns, because name lookups tend to hang just when the network has a fault.
 */
#ifndef RF_DAEMON_HEALTH_NETWORK_PROBE_H
#define RF_DAEMON_HEALTH_NETWORK_PROBE_H

#include "daemon/lib/config/net_check.h"

struct daemon;

/* Fork the helper process. Return 0 or -errno. */
int rf_network_probe_start(struct daemon *daemon);
void rf_network_probe_attach(struct daemon *daemon);
void rf_network_probe_stop(void);
/* Return false if the network has changed since the start of the last check. */
bool rf_network_probe_is_current(const struct daemon *daemon);
/*
 * Return the worst finding of the last check. Start another check if the network has changed,
 * and periodically while there is a finding or `has_loss` is true.
 */
const struct rf_net_finding *rf_network_probe_poll(const struct daemon *daemon, bool has_loss,
						   uint64_t now_ns);

#endif
