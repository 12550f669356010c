/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reports network interfaces that appear, disappear or change their carrier state, using
 * rtnetlink(7).
 */
#ifndef RF_DAEMON_NET_LINK_MONITOR_H
#define RF_DAEMON_NET_LINK_MONITOR_H

#include "daemon/io/loop.h"

struct rf_link_monitor {
	struct rf_loop *loop;
	struct rf_op op;
	struct mnl_socket *socket; /* Is NULL while the monitor is closed. */
	/*
	 * This callback runs when a network interface appears, disappears or changes its
	 * carrier state. `ifindex` is 0 if an IP address changed or the affected interface is
	 * unknown.
	 */
	void (*on_change)(void *owner, unsigned ifindex, bool carrier);
	void *owner;
};

/*
 * Starts monitoring and returns 0 or -errno. `monitor` must not be moved in memory afterwards.
 */
int rf_link_monitor_open(struct rf_link_monitor *monitor, struct rf_loop *loop,
			 void (*on_change)(void *owner, unsigned ifindex, bool carrier),
			 void *owner);
/* Closes the netlink socket. The event loop must already be closed. */
void rf_link_monitor_close(struct rf_link_monitor *monitor);

#endif
