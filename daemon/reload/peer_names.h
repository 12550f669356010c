/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Translates the host names and zones in `[network] peers` into destinations for the network
 * module. The helper process ringfence-dns resolves the names in the background. A name keeps
 * its last address if a lookup fails, so a failover never depends on DNS.
 */
#ifndef RF_DAEMON_RELOAD_PEER_NAMES_H
#define RF_DAEMON_RELOAD_PEER_NAMES_H

#include "daemon/lib/config/sections.h"

struct daemon;

/* Forks the helper process. Returns 0 or -errno. */
int rf_peer_names_start(struct daemon *daemon);
void rf_peer_names_attach(struct daemon *daemon);
void rf_peer_names_stop(void);
/* Applies the peers of the daemon's configuration after a reload. */
void rf_peer_names_reload(struct daemon *daemon);
/* Follows changes of names and interfaces. `is_urgent` shortens the time between lookups. */
void rf_peer_names_poll(struct daemon *daemon, bool is_urgent, uint64_t now_ns);
/* Copies the network configuration, and replaces each resolved host name by its address. */
void rf_peer_names_get_config(const struct daemon *daemon, struct rf_net_config *config);

#endif
