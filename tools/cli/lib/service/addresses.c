/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Validates the IP addresses of `ringfence setup service`. */
#include <string.h>

#include "ringfence/error.h"
#include "spec.h"
#include "tools/cli/platform.h"

/* Returns why a host cannot use an address (RFC 1122, 3.2.1.3; RFC 4291), or NULL. */
static const char *find_address_defect(const struct service_address *a)
{
	uint32_t ip = ntohl(a->ip.s6_addr32[0]), host_mask;
	bool is_ipv4 = a->family == AF_INET;

	if (is_ipv4 ? ip >> 24 == 0 : IN6_IS_ADDR_UNSPECIFIED(&a->ip))
		return "an unspecified address";
	if (is_ipv4 ? ip >> 24 == IN_LOOPBACKNET : IN6_IS_ADDR_LOOPBACK(&a->ip))
		return "a loopback address";
	if (is_ipv4 ? IN_MULTICAST(ip) : IN6_IS_ADDR_MULTICAST(&a->ip))
		return "a multicast address";
	if (!is_ipv4)
		return IN6_IS_ADDR_V4MAPPED(&a->ip) ? "an IPv4-mapped address" : NULL;
	/* Networks with one or two addresses reserve none of them (RFC 3021). */
	host_mask = a->prefix < 31 ? UINT32_MAX >> a->prefix : UINT32_MAX;
	if ((ip & host_mask) == host_mask)
		return "a broadcast address";
	return (ip & host_mask) ? NULL : "the address of the network";
}

int spec_resolve_address(struct service_spec *r, unsigned i)
{
	const char *argument = r->addresses.item[i], *defect;
	struct service_address *a = &r->address[i];

	if (strpbrk(argument, ",; "))
		return fail(
			RF_EXIT_BAD_VALUE,
			"--address '%s': Invalid separator. Repeat --address for each address.",
			argument);
	if (strchr(argument, '%'))
		return fail(RF_EXIT_BAD_VALUE,
			    "--address %s: A zone is not allowed. Select the interface with "
			    "--interface.",
			    argument);
	if (!service_address_parse(argument, a))
		return fail(RF_EXIT_BAD_VALUE,
			    "--address %s: Invalid address. Specify an IP address with its "
			    "prefix length and without leading zeros, such as 192.0.2.20/24 or "
			    "2001:db8::20/64.",
			    argument);
	defect = find_address_defect(a);
	if (defect)
		return fail(RF_EXIT_BAD_VALUE,
			    "--address %s is %s. Specify an unused host address.", argument,
			    defect);
	if (!r->interface && a->prefix == (a->family == AF_INET ? 32u : 128u))
		return fail(RF_EXIT_BAD_VALUE,
			    "--address %s: Cannot determine the interface from this prefix "
			    "length. Use the prefix length of the network, or add --interface.",
			    argument);
	if (!r->interface && a->family == AF_INET6 && IN6_IS_ADDR_LINKLOCAL(&a->ip))
		note("Warning: The link-local address %s matches every interface. Add "
		     "--interface.",
		     argument);
	for (unsigned k = 0; k < i; k++)
		if (service_address_equals(a, &r->address[k]))
			return fail(RF_EXIT_BAD_VALUE,
				    "--address %s is given twice. Remove one of the options.",
				    argument);
	return 0;
}

static bool service_has_address(const struct service *s, const struct service_address *a)
{
	struct service_part part;

	for (unsigned i = 0; i < s->files; i++) {
		service_part_load(&s->file[i], &part);
		for (unsigned k = 0; k < part.addresses; k++)
			if (service_address_equals(a, &part.address[k]))
				return true;
	}
	return false;
}

int spec_check_addresses(const struct service_spec *r, const struct service *running)
{
	const struct hypervisor *hypervisor = platform_find_hypervisor("/sys");
	char interface[IF_NAMESIZE];

	if (r->addresses.count && hypervisor && !hypervisor->advice)
		note("Warning: The network of %s ignores ARP, so clients cannot follow "
		     "--address to another host. Use a load balancer, or move the address with "
		     "a promote hook. See VIRTUAL MACHINES AND CLOUDS in "
		     "ringfence-reservation(7).",
		     hypervisor->name);
	if (r->interface && !if_nametoindex(r->interface))
		note("Warning: The interface %s does not exist, so the service cannot start on "
		     "this host. Check the name with `ip link`.",
		     r->interface);
	for (unsigned i = 0; i < r->addresses.count; i++) {
		int found = service_address_find(&r->address[i], interface);

		if (found < 0)
			return fail(RF_EXIT_IO,
				    "Failed to list the IP addresses of this host: %s.",
				    rf_error_text(-found));
		if (found && !(running && service_has_address(running, &r->address[i])))
			return fail(RF_EXIT_UNSAFE,
				    "--address %s is already assigned to %s. A service address "
				    "moves with the leader, so this host would lose it. Use a "
				    "dedicated address for the service.",
				    r->addresses.item[i], interface);
	}
	return 0;
}
