/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Compares the [network] section with the state of this host. See net_check.h. */
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "address.h"
#include "net_check.h"

__attribute__((format(printf, 4, 5))) static void set_finding(struct rf_net_finding *f,
							      enum rf_net_state state,
							      const char *advice,
							      const char *format, ...)
{
	va_list ap;

	f->state = state;
	snprintf(f->advice, sizeof(f->advice), "%s", advice);
	va_start(ap, format);
	vsnprintf(f->text, sizeof(f->text), format, ap);
	va_end(ap);
}

static bool has_source_address(const struct rf_netif *n, const union rf_net_addr *to,
			       uint32_t count)
{
	for (uint32_t i = 0; i < count; i++)
		if ((n->has_ipv4 && to[i].sa.sa_family != AF_INET6) ||
		    (n->has_ipv6 && to[i].sa.sa_family != AF_INET))
			return true;
	return false;
}

/* Checks an interface that must reach at least one of the `count` destinations in `to`. */
static void inspect_interface(struct rf_net_finding *f, unsigned index,
			      const union rf_net_addr *to, uint32_t count)
{
	const struct rf_netif *n = &f->netif;
	struct rf_netif master;

	if (rf_netif_get(&f->netif, index))
		return;
	/* A bridge or bond takes over the packets that arrive on its ports. */
	if (n->master && strcmp(n->master_kind, "vrf") && !rf_netif_get(&master, n->master))
		set_finding(f, RF_NET_UNUSABLE,
			    "Move the address to that device. If [network] names the port, "
			    "name that device instead and restart ringfenced.",
			    "The interface %s of this host is a port of the %s %s, so it "
			    "receives no heartbeats.",
			    n->name, *n->master_kind ? n->master_kind : "device", master.name);
	else if (!(n->flags & IFF_UP))
		set_finding(f, RF_NET_UNUSABLE, "Bring the interface up.",
			    "The interface %s of this host is down.", n->name);
	else if (!(n->flags & IFF_RUNNING))
		set_finding(f, RF_NET_UNUSABLE,
			    "Check its cable and the port at the other end.",
			    "The interface %s of this host has no carrier.", n->name);
	else if (!has_source_address(n, to, count))
		set_finding(f, RF_NET_DOUBTFUL,
			    "Check DHCP or the static network configuration of this host.",
			    "The interface %s of this host has no %s address.", n->name,
			    to->sa.sa_family == AF_INET6 ? "IPv6" : "IPv4");
	else if (rf_address_is_multicast(to) && !(n->flags & (IFF_MULTICAST | IFF_LOOPBACK)))
		set_finding(
			f, RF_NET_UNUSABLE,
			"Use another interface, or list the hosts under `peers` in [network].",
			"The interface %s of this host does not support multicast.", n->name);
	else
		set_finding(f, RF_NET_USABLE, "", "The network interface is up.");
}

static void inspect_named_interface(struct rf_net_finding *f, const char *name,
				    const union rf_net_addr *to, uint32_t count)
{
	unsigned index = if_nametoindex(name);

	snprintf(f->netif.name, sizeof(f->netif.name), "%.15s", name);
	if (index)
		inspect_interface(f, index, to, count);
	else
		set_finding(f, RF_NET_UNUSABLE,
			    "Create the interface, or correct its name in [network] and "
			    "restart ringfenced.",
			    "The interface %s does not exist on this host.", name);
}

static void inspect_route(struct rf_net_finding *f, const union rf_net_addr *to)
{
	bool has_zone = to->sa.sa_family == AF_INET6 && to->in6.sin6_scope_id;
	int index = has_zone ? (int)to->in6.sin6_scope_id : rf_netif_find_route(&to->sa);
	char text[INET6_ADDRSTRLEN];

	if (index > 0)
		inspect_interface(f, (unsigned)index, to, 1);
	else if (!index)
		set_finding(f, RF_NET_UNUSABLE,
			    rf_address_is_multicast(to)
				    ? "Check that this host has its address (DHCP), and set "
				      "`interface` or `peers` in [network]."
				    : "Check that the interface is up and has its address "
				      "(DHCP), and check `peers` in [network].",
			    "This host has no route to %s.", rf_address_format(to, text));
}

static void inspect_peer(struct rf_net_finding *f, const union rf_net_addr *to,
			 const char *name)
{
	if (to->sa.sa_family == AF_UNSPEC)
		set_finding(
			f, RF_NET_DOUBTFUL,
			"Add the name to /etc/hosts or DNS, or correct `peers` in [network].",
			"The peer name %.100s does not resolve on this host.", name);
	else if (to->sa.sa_family == AF_INET6 && *name)
		inspect_named_interface(f, name, to, 1);
	else
		inspect_route(f, to);
}

void rf_net_check(const struct rf_net_config *c, rf_net_finding_fn report, void *arg)
{
	for (uint32_t i = 0; i < c->interfaces; i++) {
		struct rf_net_finding f = {0};

		inspect_named_interface(&f, c->interface[i], c->groups ? c->group : c->peer,
					c->groups ? c->groups : c->peers);
		/* Unicast follows the routing table, so it may not need this interface. */
		if (f.state && !c->groups)
			f.state = RF_NET_DOUBTFUL;
		if (*f.text)
			report(arg, &f);
	}
	for (uint32_t i = 0; i < c->groups && !c->interfaces; i++) {
		struct rf_net_finding f = {0};

		inspect_route(&f, &c->group[i]);
		/* The other group or the peers may be sufficient. */
		if (f.state)
			f.state = RF_NET_DOUBTFUL;
		if (*f.text)
			report(arg, &f);
	}
	for (uint32_t i = 0; i < c->peers; i++) {
		struct rf_net_finding f = {0};

		inspect_peer(&f, &c->peer[i], c->peer_name[i]);
		/* The entry for this host itself carries no heartbeats to other nodes. */
		if (*f.text && !(f.netif.flags & IFF_LOOPBACK))
			report(arg, &f);
	}
}
