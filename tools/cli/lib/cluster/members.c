/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Parses the option --hosts of `ringfence init`, and finds the heartbeat address of each host.
 */
#include <arpa/inet.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "daemon/lib/config/address.h"
#include "members.h"
#include "tools/common/tool.h"

/*
 * Returns true if other hosts can send to an address. Debian maps a host's own name to
 * 127.0.1.1, and a link-local IPv6 address needs an interface name, which differs between
 * hosts.
 */
static bool is_shareable_address(const union rf_net_addr *a)
{
	const struct in6_addr *v6 = &a->in6.sin6_addr;
	uint32_t v4 = ntohl(a->in.sin_addr.s_addr);

	if (a->sa.sa_family == AF_INET)
		return v4 && v4 >> 24 != IN_LOOPBACKNET && !IN_MULTICAST(v4);
	return !IN6_IS_ADDR_UNSPECIFIED(v6) && !IN6_IS_ADDR_LOOPBACK(v6) &&
	       !IN6_IS_ADDR_LINKLOCAL(v6) && !IN6_IS_ADDR_MULTICAST(v6);
}

static bool look_up_address(const char *name, union rf_net_addr *a)
{
	const struct addrinfo hints = {.ai_socktype = SOCK_DGRAM};
	struct addrinfo *all;
	bool is_found = false;

	memset(a, 0, sizeof(*a));
	if (getaddrinfo(name, NULL, &hints, &all))
		return false;
	for (const struct addrinfo *i = all; i && !is_found; i = i->ai_next) {
		memcpy(a, i->ai_addr, i->ai_addrlen);
		is_found = is_shareable_address(a);
	}
	freeaddrinfo(all);
	return is_found;
}

static void set_member_address(struct member *m, const union rf_net_addr *a)
{
	getnameinfo(&a->sa, sizeof(*a), m->address, sizeof(m->address), NULL, 0,
		    NI_NUMERICHOST);
}

/* Adds NAME[=ADDRESS] to the list. `names` holds the same names for rf_config_find_host(). */
static int add_member(struct member_list *list, struct rf_config *names, char *item)
{
	const char *name = strsep(&item, "="), *why;
	char zone[RF_NET_NAME_BYTES];
	union rf_net_addr a;

	if (list->count == RF_NODES_MAX)
		return fail(RF_EXIT_BAD_VALUE,
			    "Invalid --hosts: A cluster can have at most %u hosts.",
			    RF_NODES_MAX);
	if (!is_valid_name(name) || strlen(name) >= RF_HOST_BYTES ||
	    inet_pton(AF_INET, name, &a))
		return fail(RF_EXIT_BAD_VALUE,
			    "Invalid --hosts: '%s' is not a host name. Use the names that "
			    "`hostname` prints, as in a,b or a=192.0.2.1,b=192.0.2.2.",
			    name);
	if (rf_config_find_host(names, name))
		return fail(RF_EXIT_BAD_VALUE, "Invalid --hosts: The host %s is listed twice.",
			    name);
	if (item && (why = rf_address_parse(item, &a, zone)))
		return fail(RF_EXIT_BAD_VALUE,
			    "Invalid --hosts: '%s' is not a numeric unicast address. %s", item,
			    why);
	if (item && (*zone || a.in.sin_port || !is_shareable_address(&a)))
		return fail(RF_EXIT_BAD_VALUE,
			    "Invalid --hosts: '%s' is not a numeric unicast address that other "
			    "hosts can reach.",
			    item);
	if (item)
		set_member_address(&list->member[list->count], &a);
	snprintf(list->member[list->count++].name, RF_HOST_BYTES, "%s", name);
	snprintf(names->host[names->hosts++], RF_HOST_BYTES, "%s", name);
	return 0;
}

int members_parse(struct member_list *list, const char *text, const char *local_name)
{
	struct rf_config *names = check_alloc(calloc(1, sizeof(*names)));
	char *copy = check_alloc(strdup(text)), *save = NULL;
	int rc = 0;

	for (char *item = strtok_r(copy, ",; ", &save); item && !rc;
	     item = strtok_r(NULL, ",; ", &save))
		rc = add_member(list, names, item);
	list->local_node = rf_config_find_host(names, local_name);
	free(names);
	free(copy);
	if (rc)
		return rc;
	if (list->count < 2)
		return fail(RF_EXIT_BAD_VALUE, "Invalid --hosts: A cluster needs at least two "
					       "hosts. List all of them, including this host.");
	if (!list->local_node)
		return fail(RF_EXIT_BAD_VALUE,
			    "Invalid --hosts: The list does not contain this host, whose name "
			    "is %s. Use the names that `hostname` prints.",
			    local_name);
	return 0;
}

bool members_find_own_address(struct member *self, const union rf_net_addr *peer)
{
	union rf_net_addr source = {0};
	socklen_t bytes = sizeof(source);
	int fd = socket(peer->sa.sa_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	/* Connecting a UDP socket selects the route and the source address, but sends nothing.
	 */
	bool has_route = fd >= 0 && !connect(fd, &peer->sa, sizeof(*peer)) &&
			 !getsockname(fd, &source.sa, &bytes);

	if (has_route && !*self->address)
		set_member_address(self, &source);
	if (fd >= 0)
		close(fd);
	return has_route;
}

/* Finds the address of another host, and the address from which this host sends to it. */
static int resolve_member(struct member *m, struct member *self)
{
	union rf_net_addr a;

	if (!look_up_address(*m->address ? m->address : m->name, &a))
		return fail(RF_EXIT_BAD_VALUE,
			    "%s: The host name does not resolve to a usable address. Add the "
			    "host to DNS or /etc/hosts, or write %s=ADDRESS in --hosts.",
			    m->name, m->name);
	set_member_address(m, &a);
	if (!members_find_own_address(self, &a))
		return fail(RF_EXIT_UNREACHABLE,
			    "%s: Failed to find a route to %s: %m. Check the network, or write "
			    "%s=ADDRESS in --hosts.",
			    m->name, m->address, m->name);
	return 0;
}

int members_resolve(struct member_list *list)
{
	for (struct member *m = list->member + 1; m < list->member + list->count; m++) {
		int rc = resolve_member(m, &list->member[0]);

		if (rc)
			return rc;
		for (const struct member *other = list->member; other < m; other++)
			if (!strcmp(other->address, m->address))
				return fail(
					RF_EXIT_BAD_VALUE,
					"The hosts %s and %s both have the address %s. Correct "
					"DNS or /etc/hosts, or write NAME=ADDRESS in --hosts.",
					other->name, m->name, m->address);
	}
	return 0;
}

int members_resolve_other(struct member *m, const char *option, const char *value,
			  const char *local_name, bool needs_address)
{
	struct member_list list = {0};
	char text[512];
	int rc;

	snprintf(text, sizeof(text), "%s,%s", local_name, value);
	if (members_parse(&list, text, local_name) || list.count != 2)
		return fail(RF_EXIT_BAD_VALUE,
			    "Invalid %s '%s'. Specify one other host as HOST or HOST=ADDRESS.",
			    option, value);
	rc = needs_address ? members_resolve(&list) : 0;
	*m = list.member[1];
	return rc ? fail(rc, "Specify the address with %s %s=ADDRESS.", option, m->name) : 0;
}

bool members_is_peer(const struct rf_net_config *net, const char *address)
{
	char text[INET6_ADDRSTRLEN];

	for (uint32_t i = 0; i < net->peers; i++)
		if (!getnameinfo(&net->peer[i].sa, sizeof(net->peer[i]), text, sizeof(text),
				 NULL, 0, NI_NUMERICHOST) &&
		    !strcmp(text, address))
			return true;
	return false;
}
