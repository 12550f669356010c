/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Queries network interfaces and routes. See netif.h. */
#include <errno.h>
#include <linux/rtnetlink.h>
#include <netinet/in.h>
#include <stdio.h>

#include "netif.h"
#include "netlink.h"

static int parse_link_info(const struct nlattr *a, void *netif)
{
	struct rf_netif *n = netif;

	if (mnl_attr_get_type(a) == IFLA_INFO_SLAVE_KIND)
		snprintf(n->master_kind, sizeof(n->master_kind), "%s", mnl_attr_get_str(a));
	return MNL_CB_OK;
}

static int parse_link_attribute(const struct nlattr *a, void *netif)
{
	struct rf_netif *n = netif;

	switch (mnl_attr_get_type(a)) {
	case IFLA_IFNAME:
		snprintf(n->name, sizeof(n->name), "%s", mnl_attr_get_str(a));
		break;
	case IFLA_MTU:
		n->mtu = mnl_attr_get_u32(a);
		break;
	case IFLA_MASTER:
		n->master = mnl_attr_get_u32(a);
		break;
	case IFLA_LINKINFO:
		return mnl_attr_parse_nested(a, parse_link_info, n);
	}
	return MNL_CB_OK;
}

static int parse_link_reply(const struct nlmsghdr *h, void *netif)
{
	const struct ifinfomsg *link = mnl_nlmsg_get_payload(h);
	struct rf_netif *n = netif;

	n->flags = link->ifi_flags;
	return mnl_attr_parse(h, sizeof(*link), parse_link_attribute, n);
}

static int parse_address_reply(const struct nlmsghdr *h, void *netif)
{
	const struct ifaddrmsg *a = mnl_nlmsg_get_payload(h);
	struct rf_netif *n = netif;

	if (a->ifa_index == n->index && !(a->ifa_flags & IFA_F_TENTATIVE)) {
		n->has_ipv4 |= a->ifa_family == AF_INET;
		n->has_ipv6 |= a->ifa_family == AF_INET6;
	}
	return MNL_CB_OK;
}

int rf_netif_get(struct rf_netif *netif, unsigned index)
{
	struct rf_netlink_request q;
	struct ifinfomsg *link = rf_netlink_begin(&q, RTM_GETLINK, NLM_F_ACK, sizeof(*link));
	int rc;

	*netif = (struct rf_netif){.index = index};
	link->ifi_index = (int)index;
	rc = rf_netlink_send(NETLINK_ROUTE, &q, parse_link_reply, netif);
	if (rc)
		return rc;
	rf_netlink_begin(&q, RTM_GETADDR, NLM_F_DUMP, sizeof(struct ifaddrmsg));
	return rf_netlink_send(NETLINK_ROUTE, &q, parse_address_reply, netif);
}

static int parse_route_attribute(const struct nlattr *a, void *index)
{
	if (mnl_attr_get_type(a) == RTA_OIF)
		*(int *)index = (int)mnl_attr_get_u32(a);
	return MNL_CB_OK;
}

static int parse_route_reply(const struct nlmsghdr *h, void *index)
{
	return mnl_attr_parse(h, sizeof(struct rtmsg), parse_route_attribute, index);
}

int rf_netif_find_route(const struct sockaddr *to)
{
	const struct sockaddr_in *in = (const void *)to;
	const struct sockaddr_in6 *in6 = (const void *)to;
	const bool is_ipv6 = to->sa_family == AF_INET6;
	const size_t bytes = is_ipv6 ? sizeof(in6->sin6_addr) : sizeof(in->sin_addr);
	struct rf_netlink_request q;
	struct rtmsg *route = rf_netlink_begin(&q, RTM_GETROUTE, NLM_F_ACK, sizeof(*route));
	int index = 0, rc;

	route->rtm_family = (uint8_t)to->sa_family;
	route->rtm_dst_len = (uint8_t)(8 * bytes);
	mnl_attr_put(q.header, RTA_DST, bytes,
		     is_ipv6 ? (const void *)&in6->sin6_addr : &in->sin_addr);
	rc = rf_netlink_send(NETLINK_ROUTE, &q, parse_route_reply, &index);
	/* The last three errors stand for unreachable, prohibit and blackhole (ip-route(8)). */
	if (rc == -ENETUNREACH || rc == -EHOSTUNREACH || rc == -EACCES || rc == -EINVAL)
		return 0;
	return rc ? rc : index;
}
