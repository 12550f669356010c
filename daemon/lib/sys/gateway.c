/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests whether a gateway is reachable. See gateway.h. */
#include <arpa/inet.h>
#include <errno.h>
#include <net/if.h>
#include <netinet/icmp6.h>
#include <netinet/if_ether.h>
#include <netpacket/packet.h>
#include <poll.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "clock.h"
#include "gateway.h"

struct probe_link {
	int index;
	uint8_t mac[ETH_ALEN];
	long long until_ms;
	struct rf_neighbors *owners; /* Is NULL if the first reply ends the probe. */
};

static void add_owner(struct rf_neighbors *owners, const uint8_t mac[ETH_ALEN])
{
	if (owners && owners->count < sizeof(owners->mac) / sizeof(*owners->mac))
		memcpy(owners->mac[owners->count++], mac, ETH_ALEN);
}

/* Receives the next packet that fills the buffer. Returns false after the deadline. */
static bool receive_probe_reply(int fd, const struct probe_link *link, void *packet,
				size_t bytes)
{
	struct pollfd p = {.fd = fd, .events = POLLIN};
	long long left;

	while ((left = link->until_ms - rf_boot_ms()) > 0 && poll(&p, 1, (int)left) > 0)
		if (recv(fd, packet, bytes, MSG_DONTWAIT) == (ssize_t)bytes)
			return true;
	return false;
}

static int probe_with_arp(const struct probe_link *link, struct in_addr source,
			  struct in_addr target)
{
	struct sockaddr_ll to = {.sll_family = AF_PACKET,
				 .sll_protocol = htons(ETH_P_ARP),
				 .sll_ifindex = link->index,
				 .sll_halen = ETH_ALEN};
	struct ether_arp arp = {.ea_hdr = {htons(ARPHRD_ETHER), htons(ETH_P_IP), ETH_ALEN,
					   sizeof(target), htons(ARPOP_REQUEST)}};
	int fd = socket(AF_PACKET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	bool has_replied = false;

	if (fd < 0)
		return -errno;
	memset(to.sll_addr, 0xff, ETH_ALEN);
	memcpy(arp.arp_sha, link->mac, ETH_ALEN);
	memcpy(arp.arp_spa, &source, sizeof(source));
	memcpy(arp.arp_tpa, &target, sizeof(target));
	if (!bind(fd, (struct sockaddr *)&to, sizeof(to)) &&
	    sendto(fd, &arp, sizeof(arp), MSG_DONTWAIT, (struct sockaddr *)&to, sizeof(to)) > 0)
		while ((!has_replied || link->owners) &&
		       receive_probe_reply(fd, link, &arp, sizeof(arp))) {
			if (arp.arp_op != htons(ARPOP_REPLY) ||
			    memcmp(arp.arp_spa, &target, sizeof(target)))
				continue;
			has_replied = true;
			add_owner(link->owners, arp.arp_sha);
		}
	close(fd);
	return has_replied;
}

static int probe_with_solicitation(const struct probe_link *link, const struct in6_addr *target)
{
	struct sockaddr_in6 to = {.sin6_family = AF_INET6,
				  .sin6_scope_id = (uint32_t)link->index};
	struct {
		struct nd_neighbor_solicit head;
		struct nd_opt_hdr option;
		uint8_t mac[ETH_ALEN];
	} request = {.head = {.nd_ns_type = ND_NEIGHBOR_SOLICIT, .nd_ns_target = *target},
		     .option = {ND_OPT_SOURCE_LINKADDR, 1}};
	/* The reply to a multicast solicitation contains the link-layer address (RFC
	 * 4861, 4.4). */
	struct {
		struct nd_neighbor_advert head;
		struct nd_opt_hdr option;
		uint8_t mac[ETH_ALEN];
	} reply;
	/* A receiver discards a solicitation with any other hop limit (RFC 4861, 7.1.1). */
	int hops = 255, fd = socket(AF_INET6, SOCK_RAW | SOCK_CLOEXEC, IPPROTO_ICMPV6);
	bool has_replied = false;

	if (fd < 0)
		return -errno;
	memcpy(request.mac, link->mac, ETH_ALEN);
	/* Build the solicited-node multicast address (RFC 4291, 2.7.1). */
	inet_pton(AF_INET6, "ff02::1:ff00:0", &to.sin6_addr);
	memcpy(to.sin6_addr.s6_addr + 13, target->s6_addr + 13, 3);
	setsockopt(fd, IPPROTO_IPV6, IPV6_MULTICAST_HOPS, &hops, sizeof(hops));
	setsockopt(fd, SOL_SOCKET, SO_BINDTOIFINDEX, &link->index, sizeof(link->index));
	if (sendto(fd, &request, sizeof(request), MSG_DONTWAIT, (struct sockaddr *)&to,
		   sizeof(to)) > 0)
		while ((!has_replied || link->owners) &&
		       receive_probe_reply(fd, link, &reply,
					   link->owners ? sizeof(reply) : sizeof(reply.head))) {
			if (reply.head.nd_na_type != ND_NEIGHBOR_ADVERT ||
			    !IN6_ARE_ADDR_EQUAL(&reply.head.nd_na_target, target))
				continue;
			has_replied = true;
			if (link->owners && reply.option.nd_opt_type == ND_OPT_TARGET_LINKADDR)
				add_owner(link->owners, reply.mac);
		}
	close(fd);
	return has_replied;
}

/* Runs the probe. `fd` is a UDP socket for querying the interface, and sends no packet. */
static int probe_through_interface(int fd, const struct rf_gateway *g, int timeout_ms,
				   struct rf_neighbors *owners)
{
	struct probe_link link = {.index = (int)if_nametoindex(g->interface),
				  .until_ms = rf_boot_ms() + timeout_ms,
				  .owners = owners};
	struct sockaddr_in target = {.sin_family = AF_INET}, source = {0};
	socklen_t bytes = sizeof(source);
	struct in6_addr target6;
	struct ifreq r = {0};

	memcpy(r.ifr_name, g->interface, sizeof(r.ifr_name));
	if (ioctl(fd, SIOCGIFFLAGS, &r) || !(r.ifr_flags & IFF_RUNNING))
		return 0;
	if (!g->address[0])
		return 1;
	if (r.ifr_flags & IFF_NOARP || ioctl(fd, SIOCGIFHWADDR, &r) ||
	    r.ifr_hwaddr.sa_family != ARPHRD_ETHER)
		return -EOPNOTSUPP;
	memcpy(link.mac, r.ifr_hwaddr.sa_data, ETH_ALEN);
	if (inet_pton(AF_INET6, g->address, &target6) == 1)
		return probe_with_solicitation(&link, &target6);
	if (inet_pton(AF_INET, g->address, &target.sin_addr) != 1)
		return -EINVAL;
	/* Let the kernel select the source address. Without one, the request uses 0.0.0.0. */
	setsockopt(fd, SOL_SOCKET, SO_BINDTOIFINDEX, &link.index, sizeof(link.index));
	if (!connect(fd, (struct sockaddr *)&target, sizeof(target)))
		getsockname(fd, (struct sockaddr *)&source, &bytes);
	return probe_with_arp(&link, source.sin_addr, target.sin_addr);
}

int rf_gateway_list_owners(const struct rf_gateway *gateway, int timeout_ms,
			   struct rf_neighbors *owners)
{
	int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0), rc;

	if (fd < 0)
		return -errno;
	rc = probe_through_interface(fd, gateway, timeout_ms, owners);
	close(fd);
	return rc;
}

int rf_gateway_probe(const struct rf_gateway *gateway, int timeout_ms)
{
	return rf_gateway_list_owners(gateway, timeout_ms, NULL);
}
