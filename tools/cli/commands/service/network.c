/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Checks the IP addresses of a service, and finds the gateways to test. */
#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>

#include "daemon/lib/sys/gateway.h"
#include "daemon/service/interface.h"
#include "ringfence/error.h"
#include "setup.h"
#include "tools/cli/platform.h"

#define PROBE_TIMEOUT_MS 1000
#define PROBE_ATTEMPTS 3

static bool has_ip(const struct rf_service_address *list, unsigned count,
		   const struct rf_service_address *a)
{
	for (unsigned i = 0; i < count; i++)
		if (list[i].family == a->family && IN6_ARE_ADDR_EQUAL(&list[i].ip, &a->ip))
			return true;
	return false;
}

static bool is_new_address(const struct setup *s, const struct rf_service_address *a)
{
	return !has_ip(s->installed.address, s->installed.addresses, a);
}

static bool find_interface(const struct rf_service *w, const struct rf_service_address *a,
			   struct rf_gateway *g, char error[RF_INTERFACE_TEXT_BYTES])
{
	const char *name = w->interface_name[0];

	for (unsigned i = w->interface_names; i-- > 0;)
		if (if_nametoindex(w->interface_name[i]))
			name = w->interface_name[i];
	return !rf_interface_select(a, w->interface_names ? name : "", g->interface, error);
}

static bool does_reply(const struct rf_gateway *g)
{
	for (unsigned i = 0; i < PROBE_ATTEMPTS; i++)
		if (rf_gateway_probe(g, PROBE_TIMEOUT_MS) > 0)
			return true;
	return false;
}

/* Returns true if a gateway is in the network of an address, or may be on any link. */
static bool is_gateway_of(const struct rf_service_address *g,
			  const struct rf_service_address *a)
{
	if (g->family == AF_INET6 && IN6_IS_ADDR_LINKLOCAL(&g->ip))
		return true;
	for (unsigned bit = 0; g->family == a->family && bit < a->prefix; bit++)
		if ((g->ip.s6_addr[bit / 8] ^ a->ip.s6_addr[bit / 8]) & 0x80 >> bit % 8)
			return false;
	return g->family == a->family;
}

static bool serves_any_address(const struct rf_service_address *g, const struct rf_service *s)
{
	for (unsigned i = 0; i < s->addresses; i++)
		if (is_gateway_of(g, &s->address[i]))
			return true;
	return false;
}

static bool has_gateway_on(const struct rf_service *w, const char *interface)
{
	char error[RF_INTERFACE_TEXT_BYTES];
	struct rf_gateway link;

	for (const struct rf_service_address *a = w->address; a < w->address + w->addresses;
	     a++)
		for (unsigned i = 0; i < w->gateways; i++)
			if ((is_gateway_of(&w->gateway[i], a) ||
			     !serves_any_address(&w->gateway[i], w)) &&
			    find_interface(w, a, &link, error) &&
			    !strcmp(link.interface, interface))
				return true;
	return false;
}

int setup_add_gateways(struct setup *s)
{
	struct rf_service *w = &s->wanted;
	char error[RF_INTERFACE_TEXT_BYTES];
	struct rf_gateway g;
	unsigned kept = 0;
	int rc = 0;

	/* A gateway leaves together with the last address of its network. */
	for (unsigned i = 0; i < w->gateways; i++)
		if (serves_any_address(&w->gateway[i], w) ||
		    !serves_any_address(&w->gateway[i], &s->installed))
			w->gateway[kept++] = w->gateway[i];
	w->gateways = kept;
	if (!(w->failover & RF_SERVICE_FAILOVER_NETWORK))
		return 0;
	for (unsigned i = 0; !rc && i < w->addresses; i++)
		if (find_interface(w, &w->address[i], &g, error) &&
		    !has_gateway_on(w, g.interface) &&
		    rf_interface_find_gateway(g.interface, w->address[i].family, g.address) >
			    0 &&
		    does_reply(&g))
			rc = setup_set_key(s, "gateway", g.address);
	for (unsigned i = 0; !rc && i < w->addresses; i++)
		if (find_interface(w, &w->address[i], &g, error) &&
		    !has_gateway_on(w, g.interface))
			note("Warning: %s has no default gateway that replies for %s. A lost "
			     "link causes a failover, but a network failure beyond the switch "
			     "port does not. Add --gateway with the address of a router or "
			     "switch in that network.",
			     g.interface, w->address[i].text);
	return rc;
}

static int check_new_gateway(const struct rf_service *w,
			     const struct rf_service_address *gateway)
{
	char error[RF_INTERFACE_TEXT_BYTES];
	struct rf_gateway g = {0};

	snprintf(g.address, sizeof(g.address), "%.45s", gateway->text);
	for (const struct rf_service_address *a = w->address; a < w->address + w->addresses;
	     a++)
		if ((is_gateway_of(gateway, a) || !serves_any_address(gateway, w)) &&
		    find_interface(w, a, &g, error) && does_reply(&g))
			return 0;
	return !*g.interface ? 0
			     : fail(RF_EXIT_UNREACHABLE,
				    "The gateway %s does not reply on %s. Specify a router or "
				    "switch in that network with --gateway.",
				    g.address, g.interface);
}

static int check_new_address(const struct setup *s, const struct rf_service_address *a)
{
	/* A service that works must not be stopped for one that cannot start. */
	const int code = s->copies || s->replaces_local || s->is_running ? RF_EXIT_CONFIG : 0;
	char error[RF_INTERFACE_TEXT_BYTES];
	struct rf_gateway link;
	const int found = rf_address_find(a, link.interface);

	if (found < 0)
		return fail(RF_EXIT_IO, "Failed to list the IP addresses of this host: %s.",
			    rf_error_text(-found));
	if (found)
		return fail(
			RF_EXIT_UNSAFE,
			"--address %s is already assigned to %s. A service address moves "
			"with the leader, so this host would lose it. Use a dedicated address "
			"for the service.",
			a->text, link.interface);
	if (!s->wanted.interface_names && a->family == AF_INET6 &&
	    IN6_IS_ADDR_LINKLOCAL(&a->ip))
		note("Warning: The link-local address %s matches every interface. Add "
		     "--interface.",
		     a->text);
	return find_interface(&s->wanted, a, &link, error)
		       ? 0
		       : fail(code, "%s%s", code ? "" : "Warning: ", error);
}

int setup_check_network(const struct setup *s)
{
	const struct hypervisor *hypervisor = platform_find_hypervisor("/sys");
	const struct rf_service *w = &s->wanted, *installed = &s->installed;
	int rc = 0;

	if (w->addresses && !installed->addresses && hypervisor && !hypervisor->advice)
		note("Warning: The network of %s ignores ARP, so clients cannot follow "
		     "--address to another host. Use a load balancer, or move the address with "
		     "a promote hook. See VIRTUAL MACHINES AND CLOUDS in "
		     "ringfence-reservation(7).",
		     hypervisor->name);
	for (unsigned i = 0; !rc && i < w->addresses; i++)
		if (is_new_address(s, &w->address[i]))
			rc = check_new_address(s, &w->address[i]);
	/* An installed gateway stays in use during an outage. */
	for (unsigned i = 0; !rc && i < w->gateways; i++)
		if (!has_ip(installed->gateway, installed->gateways, &w->gateway[i]))
			rc = check_new_gateway(w, &w->gateway[i]);
	return rc;
}

int setup_probe_addresses(const struct setup *s)
{
	const struct rf_service *w = &s->wanted;
	char error[RF_INTERFACE_TEXT_BYTES];
	struct rf_gateway g;

	for (const struct rf_service_address *a = w->address; a < w->address + w->addresses;
	     a++) {
		inet_ntop(a->family, &a->ip, g.address, sizeof(g.address));
		if (is_new_address(s, a) && find_interface(w, a, &g, error) &&
		    rf_gateway_probe(&g, PROBE_TIMEOUT_MS / 2) > 0)
			return fail(RF_EXIT_UNSAFE,
				    "--address %s: Another machine replies for this address on "
				    "%s. Choose an unused address. If that is a proxy, use "
				    "--local on each host.",
				    a->text, g.interface);
	}
	return 0;
}
