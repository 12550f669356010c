/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the kernel says of network interfaces, see link_monitor.h. */
#include <errno.h>
#include <linux/netlink.h>
#include <linux/rtnetlink.h>
#include <net/if.h>
#include <sys/socket.h>
#include <unistd.h>

#include "link_monitor.h"

#define UP (IFF_UP | IFF_RUNNING)

static void read_one(struct rf_links *l, const struct nlmsghdr *h)
{
	const struct ifinfomsg *link = NLMSG_DATA(h);

	if ((h->nlmsg_type == RTM_NEWLINK || h->nlmsg_type == RTM_DELLINK) &&
	    h->nlmsg_len >= NLMSG_LENGTH(sizeof(*link)))
		l->noted(l->owner, (unsigned)link->ifi_index,
			 h->nlmsg_type == RTM_NEWLINK && (link->ifi_flags & UP) == UP);
	else
		l->noted(l->owner, 0, true);
}

static void ready(struct rf_op *op, int res, bool more)
{
	struct rf_links *l = op->owner;
	_Alignas(struct nlmsghdr) char room[8192];
	ssize_t n;

	(void)res;
	while ((n = recv(l->fd, room, sizeof(room), MSG_DONTWAIT)) > 0 || errno == ENOBUFS) {
		int left = n > 0 ? (int)n : 0;

		if (n <= 0) /* some were lost */
			l->noted(l->owner, 0, true);
		for (const struct nlmsghdr *h = (void *)room; NLMSG_OK(h, left);
		     h = NLMSG_NEXT(h, left))
			read_one(l, h);
		errno = 0;
	}
	if (!more)
		rf_loop_poll(l->loop, &l->op, l->fd);
}

int rf_links_open(struct rf_links *l, struct rf_loop *loop,
		  void (*noted)(void *owner, unsigned ifindex, bool carrier), void *owner)
{
	struct sockaddr_nl a = {.nl_family = AF_NETLINK,
				.nl_groups =
					RTMGRP_LINK | RTMGRP_IPV4_IFADDR | RTMGRP_IPV6_IFADDR};

	*l = (struct rf_links){.loop = loop, .noted = noted, .owner = owner};
	l->op = (struct rf_op){.done = ready, .owner = l};
	l->fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_ROUTE);
	if (l->fd < 0 || bind(l->fd, (struct sockaddr *)&a, sizeof(a)) < 0)
		return -errno;
	rf_loop_poll(loop, &l->op, l->fd);
	return 0;
}

void rf_links_close(struct rf_links *l)
{
	if (l->fd >= 0)
		close(l->fd);
	l->fd = -1;
}
