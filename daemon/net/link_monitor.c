/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Receives rtnetlink(7) notifications about network interfaces and their addresses. */
#include <errno.h>
#include <linux/netlink.h>
#include <linux/rtnetlink.h>
#include <net/if.h>
#include <sys/socket.h>
#include <unistd.h>

#include "link_monitor.h"

#define LINK_UP_FLAGS (IFF_UP | IFF_RUNNING)

static void handle_netlink_message(struct rf_link_monitor *l, const struct nlmsghdr *h)
{
	const struct ifinfomsg *link = NLMSG_DATA(h);

	if ((h->nlmsg_type == RTM_NEWLINK || h->nlmsg_type == RTM_DELLINK) &&
	    h->nlmsg_len >= NLMSG_LENGTH(sizeof(*link)))
		l->on_change(l->owner, (unsigned)link->ifi_index,
			     h->nlmsg_type == RTM_NEWLINK &&
				     (link->ifi_flags & LINK_UP_FLAGS) == LINK_UP_FLAGS);
	else
		l->on_change(l->owner, 0, true);
}

static void on_netlink_readable(struct rf_op *op, int res, bool more)
{
	struct rf_link_monitor *l = op->owner;
	_Alignas(struct nlmsghdr) char buffer[8192];
	ssize_t n;

	(void)res;
	while ((n = recv(l->fd, buffer, sizeof(buffer), MSG_DONTWAIT)) > 0 ||
	       errno == ENOBUFS) {
		ssize_t left = n > 0 ? n : 0;

		/*
		 * ENOBUFS means that notifications were lost, so report an unspecified change.
		 */
		if (n <= 0)
			l->on_change(l->owner, 0, true);
		for (const struct nlmsghdr *h = (void *)buffer; NLMSG_OK(h, left);
		     h = NLMSG_NEXT(h, left))
			handle_netlink_message(l, h);
		errno = 0;
	}
	if (!more)
		rf_loop_poll(l->loop, &l->op, l->fd);
}

int rf_link_monitor_open(struct rf_link_monitor *l, struct rf_loop *loop,
			 void (*on_change)(void *owner, unsigned ifindex, bool carrier),
			 void *owner)
{
	struct sockaddr_nl a = {.nl_family = AF_NETLINK,
				.nl_groups =
					RTMGRP_LINK | RTMGRP_IPV4_IFADDR | RTMGRP_IPV6_IFADDR};

	*l = (struct rf_link_monitor){.loop = loop, .on_change = on_change, .owner = owner};
	l->op = (struct rf_op){.done = on_netlink_readable, .owner = l};
	l->fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_ROUTE);
	if (l->fd < 0 || bind(l->fd, (struct sockaddr *)&a, sizeof(a)) < 0)
		return -errno;
	rf_loop_poll(loop, &l->op, l->fd);
	return 0;
}

void rf_link_monitor_close(struct rf_link_monitor *l)
{
	if (l->fd >= 0)
		close(l->fd);
	l->fd = -1;
}
