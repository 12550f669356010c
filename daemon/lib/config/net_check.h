/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Compares the [network] section with the interfaces and routes of this host, for the daemon
 * and for `ringfence doctor`.
 */
#ifndef RF_DAEMON_LIB_CONFIG_NET_CHECK_H
#define RF_DAEMON_LIB_CONFIG_NET_CHECK_H

#include "daemon/lib/sys/netif.h"
#include "sections.h"

enum rf_net_state {
	RF_NET_USABLE,
	/* The finding explains lost heartbeats, but some networks work in spite of it. */
	RF_NET_DOUBTFUL,
	RF_NET_UNUSABLE,
};

struct rf_net_finding {
	enum rf_net_state state;
	/* The name is "" if no interface is concerned, and the index is 0 if it is missing. */
	struct rf_netif netif;
	char text[160];
	char advice[128]; /* The remedy, or "" if the state is RF_NET_USABLE. */
};

typedef void (*rf_net_finding_fn)(void *arg, const struct rf_net_finding *finding);

/*
 * Reports a finding for each interface and destination whose state can be determined. The
 * caller must replace each host name that resolves by its address. A peer of the family
 * AF_UNSPEC is reported as unresolved. May block.
 */
void rf_net_check(const struct rf_net_config *config, rf_net_finding_fn report, void *arg);

#endif
