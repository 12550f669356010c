/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Queries network interfaces and routes. See netif.h. */
#include <errno.h>
#include <linux/rtnetlink.h>
#include <netinet/in.h>
#include <string.h>
#include <unistd.h>

#include "netif.h"

typedef void (*reply_parser)(struct rf_netif *netif, struct nlmsghdr *h);

static int read_netlink_replies(int fd, reply_parser parse, struct rf_netif *netif)
{
	static _Alignas(struct nlmsghdr) char buffer[32768];
	ssize_t left;

	while ((left = recv(fd, buffer, sizeof(buffer), 0)) > 0)
		for (struct nlmsghdr *h = (void *)buffer; NLMSG_OK(h, left);
		     h = NLMSG_NEXT(h, left)) {
			if (h->nlmsg_flags & NLM_F_DUMP_INTR)
				return -EAGAIN;
			/* Both messages begin with 0 or a negative errno value. */
			if (h->nlmsg_type == NLMSG_ERROR || h->nlmsg_type == NLMSG_DONE)
				return *(const int *)NLMSG_DATA(h);
			parse(netif, h);
		}
	return -EIO;
}

/* Returns 0, the error in the kernel's reply, or -EIO if the request cannot be sent. */
static int query_netlink(const void *request, size_t bytes, reply_parser parse,
			 struct rf_netif *netif)
{
	int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_ROUTE), rc;

	if (fd < 0)
		return -EIO;
	rc = send(fd, request, bytes, 0) < 0 ? -EIO : read_netlink_replies(fd, parse, netif);
	close(fd);
	return rc;
}

static struct rtattr *find_attribute(struct rtattr *a, size_t bytes, int type)
{
	for (ssize_t left = (ssize_t)bytes; RTA_OK(a, left); a = RTA_NEXT(a, left))
		if ((a->rta_type & NLA_TYPE_MASK) == type)
			return a;
	return NULL;
}

static void copy_attribute(void *to, size_t capacity, const struct rtattr *a)
{
	if (a && RTA_PAYLOAD(a) <= capacity)
		memcpy(to, a + 1, RTA_PAYLOAD(a));
}

static void parse_link_reply(struct rf_netif *n, struct nlmsghdr *h)
{
	struct ifinfomsg *link = NLMSG_DATA(h);
	struct rtattr *all = (void *)(link + 1);
	size_t bytes = IFLA_PAYLOAD(h);
	struct rtattr *info = find_attribute(all, bytes, IFLA_LINKINFO);

	n->flags = link->ifi_flags;
	copy_attribute(n->name, sizeof(n->name), find_attribute(all, bytes, IFLA_IFNAME));
	copy_attribute(&n->mtu, sizeof(n->mtu), find_attribute(all, bytes, IFLA_MTU));
	copy_attribute(&n->master, sizeof(n->master), find_attribute(all, bytes, IFLA_MASTER));
	if (info)
		copy_attribute(
			n->master_kind, sizeof(n->master_kind),
			find_attribute(info + 1, RTA_PAYLOAD(info), IFLA_INFO_SLAVE_KIND));
}

static void parse_address_reply(struct rf_netif *n, struct nlmsghdr *h)
{
	const struct ifaddrmsg *a = NLMSG_DATA(h);

	if (a->ifa_index != n->index || a->ifa_flags & IFA_F_TENTATIVE)
		return;
	n->has_ipv4 |= a->ifa_family == AF_INET;
	n->has_ipv6 |= a->ifa_family == AF_INET6;
}

static void parse_route_reply(struct rf_netif *n, struct nlmsghdr *h)
{
	struct rtmsg *route = NLMSG_DATA(h);

	copy_attribute(&n->index, sizeof(n->index),
		       find_attribute((void *)(route + 1), RTM_PAYLOAD(h), RTA_OIF));
}

int rf_netif_get(struct rf_netif *netif, unsigned index)
{
	const struct {
		struct nlmsghdr h;
		struct ifinfomsg body;
	} link = {{sizeof(link), RTM_GETLINK, NLM_F_REQUEST | NLM_F_ACK, 0, 0},
		  {.ifi_index = (int)index}};
	const struct {
		struct nlmsghdr h;
		struct ifaddrmsg body;
	} addresses = {{sizeof(addresses), RTM_GETADDR, NLM_F_REQUEST | NLM_F_DUMP, 0, 0}, {0}};
	int rc;

	*netif = (struct rf_netif){.index = index};
	rc = query_netlink(&link, sizeof(link), parse_link_reply, netif);
	return rc ? rc
		  : query_netlink(&addresses, sizeof(addresses), parse_address_reply, netif);
}

int rf_netif_find_route(const struct sockaddr *to)
{
	const struct sockaddr_in *in = (const void *)to;
	const struct sockaddr_in6 *in6 = (const void *)to;
	bool is_ipv6 = to->sa_family == AF_INET6;
	size_t bytes = is_ipv6 ? sizeof(in6->sin6_addr) : sizeof(in->sin_addr);
	struct {
		struct nlmsghdr h;
		struct rtmsg body;
		struct rtattr destination;
		struct in6_addr address;
	} q = {.h = {(uint32_t)(sizeof(q) - sizeof(q.address) + bytes), RTM_GETROUTE,
		     NLM_F_REQUEST | NLM_F_ACK, 0, 0},
	       .body = {.rtm_family = (uint8_t)to->sa_family,
			.rtm_dst_len = (uint8_t)(8 * bytes)},
	       .destination = {(uint16_t)RTA_LENGTH(bytes), RTA_DST}};
	struct rf_netif netif = {0};
	int rc;

	memcpy(&q.address, is_ipv6 ? (const void *)&in6->sin6_addr : &in->sin_addr, bytes);
	rc = query_netlink(&q, q.h.nlmsg_len, parse_route_reply, &netif);
	/* The last three errors stand for unreachable, prohibit and blackhole (ip-route(8)). */
	if (rc == -ENETUNREACH || rc == -EHOSTUNREACH || rc == -EACCES || rc == -EINVAL)
		return 0;
	return rc ? rc : (int)netif.index;
}
