/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Selects the faults of a service that cause a failover, and finds the gateways to test. */
#include <arpa/inet.h>
#include <string.h>

#include "spec.h"
#include "tools/cli/lib/hosts/hosts.h"

#define IP_TIMEOUT_MS 60000
#define PROBE_TIMEOUT_MS 1000
#define PROBE_ATTEMPTS 3

/* Runs ip(8) and copies the word that follows `marker` in its output. Returns false if there is
 * none. */
static bool query_ip_word(const char *const *argv, const char *marker, char *to, size_t bytes)
{
	struct host_command command = {
		.argv = argv, .timeout_ms = IP_TIMEOUT_MS, .captures_errors = true};
	struct host_output output;
	const char *at =
		host_run(hosts_local(), &command, &output) ? NULL : strstr(output.text, marker);
	bool is_found = at != NULL;

	if (is_found) {
		at += strlen(marker);
		if (!strncmp(at, "inet6 ", 6))
			at += 6; /* An IPv4 route can have an IPv6 gateway. */
		snprintf(to, bytes, "%.*s", (int)strcspn(at, " \n"), at);
	}
	host_output_free(&output);
	return is_found;
}

/* Selects the same interface as the script steps/address. Returns false if there is none. */
static bool find_interface(const struct service_spec *r, const char *address,
			   struct rf_gateway *g)
{
	snprintf(g->interface, sizeof(g->interface), "%s", r->interface ?: "");
	return r->interface ||
	       query_ip_word(HOST_ARGV("ip", "-oneline", "address", "show", "to", address),
			     ": ", g->interface, sizeof(g->interface));
}

int spec_probe_addresses(const struct service_spec *r)
{
	for (unsigned i = 0; i < r->addresses.count; i++) {
		struct rf_gateway g;

		inet_ntop(r->address[i].family, &r->address[i].ip, g.address,
			  sizeof(g.address));
		if (find_interface(r, r->addresses.item[i], &g) &&
		    rf_gateway_probe(&g, PROBE_TIMEOUT_MS / 2) > 0)
			return fail(RF_EXIT_UNSAFE,
				    "--address %s: Another machine replies for this address on "
				    "%s. Choose an unused address. If that is a proxy, use "
				    "--local on each host.",
				    r->addresses.item[i], g.interface);
	}
	return 0;
}

static void add_address_gateway(const struct service_spec *r, const char *address,
				struct service *s)
{
	struct rf_gateway g = {0};

	if (!find_interface(r, address, &g))
		return;
	if (r->gateway)
		snprintf(g.address, sizeof(g.address), "%s", r->gateway);
	else
		query_ip_word(HOST_ARGV("ip", strchr(address, ':') ? "-6" : "-4", "route",
					"show", "table", "all", "default", "dev", g.interface),
			      " via ", g.address, sizeof(g.address));
	for (unsigned i = 0; i < s->gateways; i++)
		if (!strcmp(s->gateway[i].interface, g.interface) &&
		    (!g.address[0] || !s->gateway[i].address[0] ||
		     !strcmp(s->gateway[i].address, g.address))) {
			if (g.address[0])
				s->gateway[i] = g;
			return;
		}
	s->gateway[s->gateways++] = g;
}

int spec_plan_failover(const struct service_spec *r, const struct service *installed,
		       struct service *s)
{
	struct in6_addr address;

	s->failover = installed->files ? installed->failover
				       : SERVICE_FAILOVER_UNIT | SERVICE_FAILOVER_NETWORK;
	if (r->failover && !service_failover_parse(r->failover, &s->failover))
		return fail(RF_EXIT_BAD_VALUE,
			    "--failover %s: Invalid value. Use all, unit, network or none.",
			    r->failover);
	if (r->gateway &&
	    inet_pton(strchr(r->gateway, ':') ? AF_INET6 : AF_INET, r->gateway, &address) != 1)
		return fail(RF_EXIT_BAD_VALUE,
			    "--gateway %s: Invalid address. Specify an IP address without a "
			    "prefix length.",
			    r->gateway);
	if (!(s->failover & SERVICE_FAILOVER_NETWORK))
		return r->gateway ? fail(RF_EXIT_USAGE, "--gateway requires --failover all or "
							"--failover network.")
				  : 0;
	for (unsigned i = 0; i < r->addresses.count; i++)
		add_address_gateway(r, r->addresses.item[i], s);
	return 0;
}

/* Returns true if a gateway replies. An installed gateway stays in use during an outage. */
static bool is_gateway_usable(const struct rf_gateway *g, const struct service *installed)
{
	for (unsigned i = 0; i < installed->gateways; i++)
		if (!memcmp(g, &installed->gateway[i], sizeof(*g)))
			return true;
	for (unsigned i = 0; i < PROBE_ATTEMPTS; i++)
		if (rf_gateway_probe(g, PROBE_TIMEOUT_MS) > 0)
			return true;
	return false;
}

int spec_check_gateways(const struct service_spec *r, const struct service *installed,
			struct service *s)
{
	/* A service that works must not be stopped for one that cannot start. */
	const int code = r->copies || r->replaces_local ? RF_EXIT_CONFIG : 0;
	struct rf_gateway link;

	for (unsigned i = 0; i < r->addresses.count; i++)
		if ((!find_interface(r, r->addresses.item[i], &link) ||
		     (code && !if_nametoindex(link.interface))) &&
		    fail(code,
			 "%sNo interface has an address in the network of %s, so the service "
			 "cannot start. Configure the network or set --interface, and run this "
			 "command again.",
			 code ? "" : "Warning: ", r->addresses.item[i]))
			return code;
	for (struct rf_gateway *g = s->gateway; g < s->gateway + s->gateways; g++) {
		if (g->address[0] && is_gateway_usable(g, installed))
			continue;
		if (r->gateway)
			return fail(RF_EXIT_UNREACHABLE,
				    "--gateway %s does not reply on %s. Specify a router or "
				    "switch in that network.",
				    g->address, g->interface);
		memset(g->address, 0, sizeof(g->address));
		note("Warning: %s has no default gateway that replies. A lost link causes a "
		     "failover, but a network failure beyond the switch port does not. Add "
		     "--gateway with the address of a router or switch in that network.",
		     g->interface);
	}
	return 0;
}
