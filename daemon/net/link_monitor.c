/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Receives rtnetlink(7) notifications about network interfaces and their addresses. */
#include <errno.h>
#include <libmnl/libmnl.h>
#include <linux/rtnetlink.h>
#include <net/if.h>
#include <sys/socket.h>

#include "link_monitor.h"

#define LINK_UP_FLAGS (IFF_UP | IFF_RUNNING)
#define NOTIFICATION_GROUPS (RTMGRP_LINK | RTMGRP_IPV4_IFADDR | RTMGRP_IPV6_IFADDR)

static int handle_netlink_message(const struct nlmsghdr *h, void *monitor)
{
	const struct ifinfomsg *link = mnl_nlmsg_get_payload(h);
	struct rf_link_monitor *l = monitor;

	if ((h->nlmsg_type == RTM_NEWLINK || h->nlmsg_type == RTM_DELLINK) &&
	    mnl_nlmsg_get_payload_len(h) >= sizeof(*link))
		l->on_change(l->owner, (unsigned)link->ifi_index,
			     h->nlmsg_type == RTM_NEWLINK &&
				     (link->ifi_flags & LINK_UP_FLAGS) == LINK_UP_FLAGS);
	else
		l->on_change(l->owner, 0, true);
	return MNL_CB_OK;
}

static void on_netlink_readable(struct rf_op *op, int res, bool more)
{
	struct rf_link_monitor *l = op->owner;
	alignas(struct nlmsghdr) char buffer[8192];

	(void)res;
	for (;;) {
		const ssize_t n = mnl_socket_recvfrom(l->socket, buffer, sizeof(buffer));

		if (n > 0)
			mnl_cb_run(buffer, (size_t)n, 0, 0, handle_netlink_message, l);
		else if (n < 0 && (errno == ENOBUFS || errno == ENOSPC))
			l->on_change(l->owner, 0,
				     true); /* A notification was lost or truncated. */
		else
			break;
	}
	if (!more)
		rf_loop_poll(l->loop, &l->op, mnl_socket_get_fd(l->socket));
}

int rf_link_monitor_open(struct rf_link_monitor *l, struct rf_loop *loop,
			 void (*on_change)(void *owner, unsigned ifindex, bool carrier),
			 void *owner)
{
	*l = (struct rf_link_monitor){.loop = loop, .on_change = on_change, .owner = owner};
	l->op = (struct rf_op){.done = on_netlink_readable, .owner = l};
	l->socket = mnl_socket_open2(NETLINK_ROUTE, SOCK_CLOEXEC | SOCK_NONBLOCK);
	if (!l->socket || mnl_socket_bind(l->socket, NOTIFICATION_GROUPS, MNL_SOCKET_AUTOPID))
		return -errno;
	rf_loop_poll(loop, &l->op, mnl_socket_get_fd(l->socket));
	return 0;
}

void rf_link_monitor_close(struct rf_link_monitor *l)
{
	if (l->socket)
		mnl_socket_close(l->socket);
	l->socket = NULL;
}
