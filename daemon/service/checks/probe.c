/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests the addresses of a service from another host. See probe.h. */
#include <arpa/inet.h>
#include <ifaddrs.h>
#include <netinet/ether.h>
#include <netpacket/packet.h>
#include <string.h>

#include "daemon/lib/sys/errmsg.h"
#include "daemon/lib/sys/gateway.h"
#include "daemon/service/interface.h"
#include "probe.h"
#include "ringfence/claim.h"
#include "tcp.h"

#define NEIGHBOR_TIMEOUT_MS 200
#define NEIGHBOR_ATTEMPTS 4
#define PORT_TIMEOUT_MS 1000
#define BITS_PER_LINK 4
#define fail_probe(p, ...) rf_errmsg((p)->text, RF_CHECK_TEXT_BYTES, false, __VA_ARGS__)

struct service_probe {
	const struct rf_service *service;
	const char *leader;
	uint64_t leader_links;
	char *text;
	unsigned ports;
	uint16_t port[RF_PROFILE_PORTS_MAX];
};

static uint64_t hash_link(const uint8_t mac[ETH_ALEN])
{
	uint32_t hash = rf_crc32c(mac, ETH_ALEN);
	uint64_t bits = 0;

	for (unsigned i = 0; i < BITS_PER_LINK; i++, hash >>= 6)
		bits |= 1ull << (hash & 63);
	return bits;
}

uint64_t rf_probe_get_links(void)
{
	struct ifaddrs *all;
	uint64_t links = 0;

	if (getifaddrs(&all))
		return 0;
	for (const struct ifaddrs *i = all; i; i = i->ifa_next) {
		const struct sockaddr_ll *link = (const void *)i->ifa_addr;

		if (link && link->sll_family == AF_PACKET && link->sll_hatype == ARPHRD_ETHER &&
		    i->ifa_flags & IFF_UP)
			links |= hash_link(link->sll_addr);
	}
	freeifaddrs(all);
	return links;
}

static unsigned count_address_bits(const struct rf_service_address *a)
{
	return 8 * (unsigned)rf_address_bytes(a);
}

/* Returns false if this host cannot reach the address with ARP or neighbour discovery. */
static bool find_neighbor(const struct rf_service *s, const struct rf_service_address *a,
			  struct rf_gateway *neighbor)
{
	char text[RF_INTERFACE_TEXT_BYTES];

	/* An address without a network is routed to its host. */
	if (a->prefix == count_address_bits(a))
		return false;
	inet_ntop(a->family, &a->ip, neighbor->address, sizeof(neighbor->address));
	return !rf_interface_select(a, s->interface, neighbor->interface, text);
}

/*
 * Returns true if a device also replies for the address of the network, which no host has. A
 * router with proxy ARP does so, and so does the network of a cloud.
 */
static bool is_proxy(const struct rf_service_address *a, const struct rf_gateway *neighbor,
		     const uint8_t mac[ETH_ALEN])
{
	struct rf_gateway network = *neighbor;
	struct rf_neighbors owners = {0};
	struct in6_addr ip = a->ip;

	for (unsigned bit = a->prefix; bit < count_address_bits(a); bit++)
		ip.s6_addr[bit / 8] &= (uint8_t)~(0x80 >> bit % 8);
	inet_ntop(a->family, &ip, network.address, sizeof(network.address));
	rf_gateway_list_owners(&network, NEIGHBOR_TIMEOUT_MS, &owners);
	for (unsigned i = 0; i < owners.count; i++)
		if (!memcmp(owners.mac[i], mac, ETH_ALEN))
			return true;
	return false;
}

/* Returns the best state of the ports. A server need not offer each of them on each address. */
static enum rf_port_state probe_ports(const struct service_probe *p,
				      const struct rf_service_address *a)
{
	enum rf_port_state state = RF_PORT_UNTESTED;

	for (unsigned i = p->ports; state != RF_PORT_OPEN && i--;)
		state = rf_port_test_listener(a, p->port[i], PORT_TIMEOUT_MS);
	return state;
}

static bool probe_owner(struct service_probe *p, const struct rf_service_address *a)
{
	struct rf_gateway neighbor = {0};
	struct rf_neighbors owners = {0};
	int rc = 0;

	if (!find_neighbor(p->service, a, &neighbor))
		return true;
	for (int i = 0; !rc && i < NEIGHBOR_ATTEMPTS; i++)
		rc = rf_gateway_list_owners(&neighbor, NEIGHBOR_TIMEOUT_MS, &owners);
	if (!rc && probe_ports(p, a) != RF_PORT_OPEN)
		return fail_probe(p,
				  "The address %s does not reply on %s. Connect this interface "
				  "and that of %.64s to the same network.",
				  neighbor.address, neighbor.interface, p->leader);
	for (unsigned i = 0; p->leader_links && i < owners.count; i++) {
		const uint8_t *m = owners.mac[i];

		if (hash_link(m) & ~p->leader_links && !is_proxy(a, &neighbor, m))
			return fail_probe(
				p,
				"The device %02x:%02x:%02x:%02x:%02x:%02x, which is not %.64s, "
				"replies for the address %s. Remove the address from that "
				"device.",
				m[0], m[1], m[2], m[3], m[4], m[5], p->leader,
				neighbor.address);
	}
	return true;
}

/* The server of a profile may serve only another unit of the service, through loopback. */
static void select_ports(struct service_probe *p, struct rf_check *c)
{
	const struct rf_service *s = &c->service;
	unsigned unknown_units = 0;

	if (s->check_port) {
		p->port[p->ports++] = (uint16_t)s->check_port;
		return;
	}
	for (unsigned u = 0; u < s->units; u++) {
		bool is_known = !strstr(s->unit[u], ".service");

		for (unsigned i = 0; i < c->profiles.count; i++)
			is_known |= !strcmp(c->profiles.profile[i].unit, s->unit[u]) ||
				    strstr(c->profiles.profile[i].add_unit, s->unit[u]);
		unknown_units += !is_known;
	}
	if (unknown_units)
		return;
	rf_check_prepare(c);
	for (unsigned i = 0; i < c->profiles.count; i++)
		for (unsigned n = 0; n < c->facts[i].ports && p->ports < RF_PROFILE_PORTS_MAX;
		     n++)
			p->port[p->ports++] = c->facts[i].port[n];
}

bool rf_probe_service(struct rf_check *c, const char *leader, uint64_t leader_links,
		      char text[RF_CHECK_TEXT_BYTES])
{
	const struct rf_service *s = &c->service;
	struct service_probe p = {
		.service = s, .leader = leader, .leader_links = leader_links, .text = text};
	enum rf_port_state state = RF_PORT_UNTESTED;

	*text = 0;
	if (s->addresses)
		select_ports(&p, c);
	for (unsigned i = 0; i < s->addresses; i++)
		if (!probe_owner(&p, &s->address[i]))
			return false;
	for (unsigned i = s->addresses; state != RF_PORT_OPEN && i--;)
		state = probe_ports(&p, &s->address[i]);
	if (state == RF_PORT_OPEN || state == RF_PORT_UNTESTED)
		return true;
	/* The administrator may have changed the port. */
	memset(c->facts_ms, 0, sizeof(c->facts_ms));
	return fail_probe(&p, "TCP port %u of %.*s %s. %s firewall of %.64s.", p.port[0],
			  (int)strcspn(s->address->text, "/"), s->address->text,
			  state == RF_PORT_CLOSED ? "refuses connections" : "does not reply",
			  state == RF_PORT_CLOSED
				  ? "Let the server listen on that address, and open the port "
				    "for this host in the"
				  : "Open the port for the clients and for this host in the",
			  leader);
}
