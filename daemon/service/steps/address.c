/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Implements address.h. */
#include <arpa/inet.h>
#include <errno.h>
#include <linux/rtnetlink.h>
#include <netinet/icmp6.h>
#include <netinet/if_ether.h>
#include <netpacket/packet.h>
#include <string.h>

#include "address.h"
#include "daemon/lib/sys/netlink.h"
#include "daemon/service/stop/addresses.h"

#define INFINITE_LIFETIME 0xffffffffu
#define INFINIBAND_BYTES 20u

/*
 * IFA_F_NODAD makes an IPv6 address usable at once, even if the previous leader still has it.
 * Without a preferred lifetime, it is not used as a source address (RFC 6724).
 *
 * IPv6 addresses of one network share the prefix route, and a renewal would give that route the
 * lifetime of the service address (modify_prefix_route() in net/ipv6/addrconf.c).
 */
int step_address_put(const struct rf_service_address *a, const char *interface,
		     uint32_t lifetime_s)
{
	struct ifa_cacheinfo lifetimes = {.ifa_valid = lifetime_s ?: INFINITE_LIFETIME};
	struct rf_netlink_request q;
	struct ifaddrmsg *m = rf_netlink_begin(
		&q, RTM_NEWADDR, NLM_F_ACK | NLM_F_CREATE | NLM_F_REPLACE, sizeof(*m));

	m->ifa_family = (uint8_t)a->family;
	m->ifa_prefixlen = (uint8_t)a->prefix;
	m->ifa_index = if_nametoindex(interface);
	if (a->family == AF_INET) {
		lifetimes.ifa_prefered = lifetimes.ifa_valid;
		rf_promote_secondary_addresses(interface);
	} else {
		mnl_attr_put_u32(q.header, IFA_FLAGS,
				 IFA_F_NODAD | (rf_interface_is_in_network(interface, a)
							? IFA_F_NOPREFIXROUTE
							: 0));
	}
	mnl_attr_put(q.header, IFA_LOCAL, rf_address_bytes(a), &a->ip);
	mnl_attr_put(q.header, IFA_CACHEINFO, sizeof(lifetimes), &lifetimes);
	return rf_netlink_send(NETLINK_ROUTE, &q, NULL, NULL);
}

struct link_address {
	unsigned index, type, bytes; /* The type is ARPHRD_*, and `bytes` is 0 without ARP. */
	uint8_t own[INFINIBAND_BYTES], broadcast[INFINIBAND_BYTES];
};

static int parse_link_address(const struct nlattr *attribute, void *link)
{
	const uint16_t type = mnl_attr_get_type(attribute);
	const uint16_t bytes = mnl_attr_get_payload_len(attribute);
	struct link_address *l = link;

	if ((type == IFLA_ADDRESS || type == IFLA_BROADCAST) && bytes <= sizeof(l->own)) {
		memcpy(type == IFLA_ADDRESS ? l->own : l->broadcast,
		       mnl_attr_get_payload(attribute), bytes);
		l->bytes = bytes;
	}
	return MNL_CB_OK;
}

static int parse_link_message(const struct nlmsghdr *h, void *link)
{
	const struct ifinfomsg *m = mnl_nlmsg_get_payload(h);

	((struct link_address *)link)->type = m->ifi_type;
	if (m->ifi_flags & (IFF_NOARP | IFF_LOOPBACK))
		return MNL_CB_OK;
	return mnl_attr_parse(h, sizeof(*m), parse_link_address, link);
}

/* An announcement is a request whose sender and target are the address (RFC 5227, 2.3). */
static void send_arp_announcement(int fd, const struct link_address *l, const void *ip)
{
	/* The kernel accepts a hardware address that is longer than sll_addr (packet(7)). */
	union {
		struct sockaddr_ll link;
		uint8_t bytes[sizeof(struct sockaddr_ll) + INFINIBAND_BYTES];
	} to = {.link = {.sll_family = AF_PACKET,
			 .sll_protocol = htons(ETH_P_ARP),
			 .sll_ifindex = (int)l->index,
			 .sll_halen = (uint8_t)l->bytes}};
	struct {
		struct arphdr head;
		uint8_t addresses[2 * (INFINIBAND_BYTES + 4)];
	} arp = {.head = {htons((uint16_t)l->type), htons(ETH_P_IP), (uint8_t)l->bytes, 4,
			  htons(ARPOP_REQUEST)}};

	memcpy(to.bytes + offsetof(struct sockaddr_ll, sll_addr), l->broadcast, l->bytes);
	memcpy(arp.addresses, l->own, l->bytes);
	memcpy(arp.addresses + l->bytes, ip, 4);
	memcpy(arp.addresses + 2 * l->bytes + 4, ip, 4);
	sendto(fd, &arp, sizeof(arp.head) + 2 * (l->bytes + 4), MSG_DONTWAIT,
	       (struct sockaddr *)&to, sizeof(to));
}

/*
 * Sends an unsolicited advertisement to all nodes (RFC 4861, 7.2.6). A receiver discards one
 * whose hop limit is not 255. An InfiniBand address has two bytes of padding (RFC 4391, 9.3).
 */
static void send_advertisement(int fd, const struct link_address *l, const struct in6_addr *ip)
{
	const unsigned padding = l->type == ARPHRD_INFINIBAND ? 2 : 0;
	const unsigned units = (2 + padding + l->bytes + 7) / 8;
	struct sockaddr_in6 to = {.sin6_family = AF_INET6, .sin6_scope_id = l->index};
	struct {
		struct nd_neighbor_advert head;
		struct nd_opt_hdr option;
		uint8_t address[2 + INFINIBAND_BYTES];
	} message = {.head = {.nd_na_type = ND_NEIGHBOR_ADVERT, .nd_na_target = *ip},
		     .option = {ND_OPT_TARGET_LINKADDR, (uint8_t)units}};
	struct icmp6_filter nothing;

	message.head.nd_na_flags_reserved = ND_NA_FLAG_OVERRIDE;
	memcpy(message.address + padding, l->own, l->bytes);
	inet_pton(AF_INET6, "ff02::1", &to.sin6_addr);
	ICMP6_FILTER_SETBLOCKALL(&nothing);
	setsockopt(fd, IPPROTO_ICMPV6, ICMP6_FILTER, &nothing, sizeof(nothing));
	setsockopt(fd, IPPROTO_IPV6, IPV6_MULTICAST_HOPS, &(int){255}, sizeof(int));
	setsockopt(fd, IPPROTO_IPV6, IPV6_MULTICAST_LOOP, &(int){0}, sizeof(int));
	sendto(fd, &message, sizeof(message.head) + 8 * units, MSG_DONTWAIT,
	       (struct sockaddr *)&to, sizeof(to));
}

/* The sockets stay open, because closing a packet socket waits for an RCU grace period. */
void step_address_announce(struct step_announcer *announcer, const struct rf_service_address *a,
			   const char *interface)
{
	struct link_address l = {.index = if_nametoindex(interface)};
	struct rf_netlink_request q;
	struct ifinfomsg *m = rf_netlink_begin(&q, RTM_GETLINK, NLM_F_ACK, sizeof(*m));
	int *fd = a->family == AF_INET ? &announcer->arp : &announcer->icmp6;

	m->ifi_index = (int)l.index;
	if (rf_netlink_send(NETLINK_ROUTE, &q, parse_link_message, &l) || !l.bytes)
		return;
	if (*fd <= 0)
		*fd = a->family == AF_INET
			      ? socket(AF_PACKET, SOCK_DGRAM | SOCK_CLOEXEC, 0)
			      : socket(AF_INET6, SOCK_RAW | SOCK_CLOEXEC, IPPROTO_ICMPV6);
	if (*fd < 0)
		fprintf(stderr, "Failed to announce the address %s: %s.\n", a->text,
			rf_error_text(errno));
	else if (a->family == AF_INET)
		send_arp_announcement(*fd, &l, &a->ip);
	else
		send_advertisement(*fd, &l, &a->ip);
}
