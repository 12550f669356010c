/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reads addresses and routes with rtnetlink(7). See interface.h. */
#include <arpa/inet.h>
#include <errno.h>
#include <linux/rtnetlink.h>
#include <string.h>

#include "daemon/lib/sys/errmsg.h"
#include "daemon/lib/sys/netif.h"
#include "daemon/lib/sys/netlink.h"
#include "daemon/lib/sys/sysfs.h"
#include "interface.h"
#include "ringfence/error.h"

/* A dump fails with EINTR if an address changes meanwhile. */
#define DUMP_ATTEMPTS 10u
#define reject_interface(text, rc, ...) \
	rf_errmsg(text, RF_INTERFACE_TEXT_BYTES, rc, __VA_ARGS__)

struct address_search {
	const struct rf_service_address *wanted;
	/* Rates an address of this host. 0 excludes it. */
	unsigned (*rate)(const struct address_search *s, const struct ifaddrmsg *m,
			 const void *ip);
	unsigned only_index; /* Is read by rate_network_member(). */
	unsigned best_index, best_rating;
};

static bool has_same_prefix(const uint8_t *a, const uint8_t *b, unsigned bits)
{
	return !memcmp(a, b, bits / 8) &&
	       (bits % 8 == 0 || !((a[bits / 8] ^ b[bits / 8]) >> (8 - bits % 8)));
}

static bool is_wanted_address(const struct address_search *s, const void *ip)
{
	return !memcmp(ip, &s->wanted->ip, rf_address_bytes(s->wanted));
}

/* IFA_ADDRESS holds the peer's address if IFA_LOCAL is present (linux/if_addr.h). */
static int note_local_address(const struct nlattr *attribute, void *local)
{
	const uint16_t type = mnl_attr_get_type(attribute);
	const void **ip = local;

	if (type == IFA_LOCAL || (type == IFA_ADDRESS && !*ip))
		*ip = mnl_attr_get_payload(attribute);
	return MNL_CB_OK;
}

static int rate_listed_address(const struct nlmsghdr *h, void *search)
{
	const struct ifaddrmsg *m = mnl_nlmsg_get_payload(h);
	struct address_search *s = search;
	const void *ip = NULL;
	unsigned rating;

	mnl_attr_parse(h, sizeof(*m), note_local_address, &ip);
	rating = ip && m->ifa_family == s->wanted->family ? s->rate(s, m, ip) : 0;
	if (rating > s->best_rating) {
		s->best_rating = rating;
		s->best_index = m->ifa_index;
	}
	return MNL_CB_OK;
}

/* Stores the interface of the best address. Returns 1, 0 if all are excluded, or -errno. */
static int search_addresses(struct address_search *s, char interface[IF_NAMESIZE])
{
	struct rf_netlink_request q;
	struct ifaddrmsg *m = rf_netlink_begin(&q, RTM_GETADDR, NLM_F_DUMP, sizeof(*m));
	int rc = -EINTR;

	m->ifa_family = (uint8_t)s->wanted->family;
	for (unsigned n = 0; rc == -EINTR && n < DUMP_ATTEMPTS; n++) {
		s->best_index = s->best_rating = 0;
		rc = rf_netlink_send(NETLINK_ROUTE, &q, rate_listed_address, s);
	}
	*interface = 0;
	if (rc || !s->best_rating)
		return rc;
	return if_indextoname(s->best_index, interface) ? 1 : errno == ENXIO ? 0 : -errno;
}

static unsigned rate_same_address(const struct address_search *s, const struct ifaddrmsg *m,
				  const void *ip)
{
	(void)m;
	return is_wanted_address(s, ip);
}

int rf_address_find(const struct rf_service_address *a, char interface[IF_NAMESIZE])
{
	return search_addresses(&(struct address_search){a, .rate = rate_same_address},
				interface);
}

static unsigned rate_network_member(const struct address_search *s, const struct ifaddrmsg *m,
				    const void *ip)
{
	return m->ifa_index == s->only_index && !(m->ifa_flags & IFA_F_DEPRECATED) &&
	       !is_wanted_address(s, ip) &&
	       has_same_prefix(ip, s->wanted->ip.s6_addr, s->wanted->prefix);
}

bool rf_interface_is_in_network(const char *interface, const struct rf_service_address *a)
{
	struct address_search s = {a, rate_network_member,
				   .only_index = if_nametoindex(interface)};

	return search_addresses(&s, (char[IF_NAMESIZE]){0}) > 0;
}

/*
 * The real servers of a load balancer have single addresses of the LAN on lo or on a dummy
 * interface, which has IFF_NOARP. A service address there would make the whole LAN unreachable.
 */
static unsigned rate_candidate(const struct address_search *s, const struct ifaddrmsg *m,
			       const void *ip)
{
	const struct rf_service_address *a = s->wanted;
	const bool is_on_link = has_same_prefix(ip, a->ip.s6_addr, m->ifa_prefixlen);
	struct rf_netif netif;

	if (is_wanted_address(s, ip) ||
	    (!is_on_link && !has_same_prefix(ip, a->ip.s6_addr, a->prefix)) ||
	    rf_netif_get(&netif, m->ifa_index) || netif.flags & IFF_LOOPBACK ||
	    (netif.flags & IFF_NOARP && !is_on_link))
		return 0;
	return 1u + !(netif.flags & IFF_NOARP) * 1024u + is_on_link * 512u +
	       !!(netif.flags & IFF_RUNNING) * 256u + (is_on_link ? m->ifa_prefixlen : 0u);
}

static int check_interface(const struct rf_service_address *a, const char *interface,
			   char text[RF_INTERFACE_TEXT_BYTES])
{
	const unsigned index = if_nametoindex(interface);
	struct rf_netif netif;
	char value[8];

	if (!index || rf_netif_get(&netif, index))
		return reject_interface(text, -ENODEV,
					"The interface %s does not exist. If it was renamed, "
					"change the key interface of the service.",
					interface);
	if (netif.flags & IFF_LOOPBACK && a->prefix != 8 * rf_address_bytes(a))
		return reject_interface(
			text, -EINVAL,
			"The address %s cannot be added to the loopback interface "
			"%s, because this host would take its whole network for "
			"local addresses. Select another interface.",
			a->text, interface);
	if (a->family == AF_INET6 &&
	    (!rf_sysfs_read_line(value, sizeof(value),
				 "/proc/sys/net/ipv6/conf/%s/disable_ipv6", netif.name) ||
	     strcmp(value, "0")))
		return reject_interface(text, -EAFNOSUPPORT,
					"IPv6 is disabled on %s. Enable it for the address %s.",
					interface, a->text);
	return 0;
}

int rf_interface_select(const struct rf_service_address *a, const char *configured,
			char interface[IF_NAMESIZE], char text[RF_INTERFACE_TEXT_BYTES])
{
	struct address_search s = {a, .rate = rate_candidate};
	const int rc = *configured ? 1 : search_addresses(&s, interface);

	if (rc < 0)
		return reject_interface(text, rc,
					"Failed to list the addresses of this host: %s.",
					rf_error_text(-rc));
	if (!rc)
		return reject_interface(
			text, -ENXIO,
			"No network interface has an address in the network of "
			"%s. Check the network configuration, or name an interface "
			"with --interface or the key interface.",
			a->text);
	if (*configured)
		snprintf(interface, IF_NAMESIZE, "%s", configured);
	return check_interface(a, interface, text);
}

struct default_route {
	int family; /* Is the family of the gateway, or 0 if there is none. */
	struct in6_addr gateway;
	uint32_t index, metric;
};

struct gateway_search {
	uint32_t index;
	struct default_route best;
};

static int parse_default_route(const struct nlattr *attribute, void *route)
{
	const uint16_t type = mnl_attr_get_type(attribute);
	const size_t skipped = type == RTA_VIA ? offsetof(struct rtvia, rtvia_addr) : 0;
	const size_t bytes = mnl_attr_get_payload_len(attribute) - skipped;
	struct default_route *r = route;

	if (type == RTA_OIF)
		r->index = mnl_attr_get_u32(attribute);
	if (type == RTA_PRIORITY)
		r->metric = mnl_attr_get_u32(attribute);
	if ((type == RTA_GATEWAY || type == RTA_VIA) && bytes <= sizeof(r->gateway)) {
		r->family = bytes == sizeof(r->gateway) ? AF_INET6 : AF_INET;
		memcpy(&r->gateway, (const char *)mnl_attr_get_payload(attribute) + skipped,
		       bytes);
	}
	return MNL_CB_OK;
}

static int note_default_route(const struct nlmsghdr *h, void *search)
{
	const struct rtmsg *m = mnl_nlmsg_get_payload(h);
	struct gateway_search *s = search;
	struct default_route r = {0};

	if (!m->rtm_dst_len)
		mnl_attr_parse(h, sizeof(*m), parse_default_route, &r);
	if (r.family && r.index == s->index && (!s->best.family || r.metric < s->best.metric))
		s->best = r;
	return MNL_CB_OK;
}

int rf_interface_find_gateway(const char *interface, int family, char gateway[INET6_ADDRSTRLEN])
{
	struct gateway_search s = {.index = if_nametoindex(interface)};
	struct rf_netlink_request q;
	struct rtmsg *m = rf_netlink_begin(&q, RTM_GETROUTE, NLM_F_DUMP, sizeof(*m));
	int rc;

	m->rtm_family = (uint8_t)family;
	rc = rf_netlink_send(NETLINK_ROUTE, &q, note_default_route, &s);
	*gateway = 0;
	return rc
		       ?: s.best.family && inet_ntop(s.best.family, &s.best.gateway, gateway,
						     INET6_ADDRSTRLEN);
}
