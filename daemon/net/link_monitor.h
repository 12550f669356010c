/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Network interfaces that come and go, and their carrier: rtnetlink(7). */
#ifndef RF_DAEMON_NET_LINK_MONITOR_H
#define RF_DAEMON_NET_LINK_MONITOR_H

#include "daemon/io/loop.h"

struct rf_link_monitor {
	struct rf_loop *loop;
	struct rf_op op;
	int fd;
	/* ifindex 0: an address changed, or it is not known what did */
	void (*on_change)(void *owner, unsigned ifindex, bool carrier);
	void *owner;
};

/* 0 or -errno. `monitor` stays where it is. */
int rf_link_monitor_open(struct rf_link_monitor *monitor, struct rf_loop *loop,
			 void (*on_change)(void *owner, unsigned ifindex, bool carrier),
			 void *owner);
/* Only when the loop is closed already. */
void rf_link_monitor_close(struct rf_link_monitor *monitor);

#endif
