/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Parses and resolves network addresses. getaddrinfo(3) is not used for parsing, because it
 * accepts the forms of inet_aton(3), in which 10.0.0.010 is 10.0.0.8 and 10.1.2 is 10.1.0.2.
 */
#include <arpa/inet.h>
#include <net/if.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "address.h"

#define DIGITS "0123456789"
#define NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ_-." DIGITS
#define ADDRESS_FORMS "Write an address as 192.0.2.7, 192.0.2.7:7411 or [2001:db8::7]:7411."

static bool is_decimal(const char *text)
{
	return *text && !text[strspn(text, DIGITS)];
}

static const char *parse_ipv4(const char *text, union rf_net_addr *to)
{
	uint32_t address = 0;

	for (unsigned i = 0; i < 4; i++) {
		size_t digits = strspn(text, DIGITS);
		unsigned long n = strtoul(text, NULL, 10);

		if (!digits || n > 255 || text[digits] != (i < 3 ? '.' : 0))
			return "An IPv4 address consists of four decimal numbers from 0 to "
			       "255.";
		/* Up to 7, the octal and the decimal value are the same. */
		if (*text == '0' && n > 7)
			return "A number with a leading zero can be octal or decimal. Remove "
			       "the zero.";
		address = address << 8 | (uint32_t)n;
		text += digits + 1;
	}
	to->in.sin_family = AF_INET;
	to->in.sin_addr.s_addr = htonl(address);
	return NULL;
}

/* Parses ADDRESS or ADDRESS%ZONE (RFC 4007, section 11). */
static const char *parse_ipv6(char *text, union rf_net_addr *to, char *name)
{
	char *zone = strchr(text, '%');
	struct in6_addr a;

	if (zone)
		*zone++ = 0;
	if (inet_pton(AF_INET6, text, &a) != 1)
		return ADDRESS_FORMS;
	if (IN6_IS_ADDR_V4MAPPED(&a)) {
		to->in.sin_family = AF_INET;
		memcpy(&to->in.sin_addr, a.s6_addr + 12, sizeof(to->in.sin_addr));
		return zone ? ADDRESS_FORMS : NULL;
	}
	to->in6.sin6_family = AF_INET6;
	to->in6.sin6_addr = a;
	if (!zone)
		return NULL;
	if (is_decimal(zone) && strlen(zone) < 10) {
		to->in6.sin6_scope_id = (uint32_t)strtoul(zone, NULL, 10);
		return NULL;
	}
	if (!*zone || strlen(zone) >= IF_NAMESIZE || zone[strcspn(zone, ":%")])
		return "The zone must be the name of an interface, as in fe80::7%eth0 or "
		       "[fe80::7%eth0]:7411.";
	if (!IN6_IS_ADDR_LINKLOCAL(&a) && !IN6_IS_ADDR_MC_LINKLOCAL(&a) &&
	    !IN6_IS_ADDR_MC_NODELOCAL(&a))
		return "Only a link-local address can have a zone.";
	snprintf(name, RF_NET_NAME_BYTES, "%s", zone);
	return NULL;
}

/* Returns true for a correct or mistyped IPv4 address, which must not count as a host name. */
static bool resembles_ipv4(const char *text)
{
	const char *dot = strrchr(text, '.'), *last = dot ? dot + 1 : text;

	return is_decimal(last) || !strncasecmp(last, "0x", 2) ||
	       (dot && text + strspn(text, DIGITS ".") >= last);
}

static const char *parse_host(char *host, union rf_net_addr *to, char *name)
{
	if (strchr(host, '/'))
		return "Write a single address, without a prefix length or a protocol.";
	if (strchr(host, ':'))
		return parse_ipv6(host, to, name);
	if (resembles_ipv4(host))
		return parse_ipv4(host, to);
	if (strchr(".-", *host) || host[strspn(host, NAME_CHARACTERS)] || strstr(host, ".."))
		return ADDRESS_FORMS;
	snprintf(name, RF_NET_NAME_BYTES, "%s", host);
	return NULL;
}

const char *rf_address_parse(const char *text, union rf_net_addr *to,
			     char name[RF_NET_NAME_BYTES])
{
	char copy[RF_NET_NAME_BYTES], *host = copy, *end;
	const char *port = "0", *why;

	memset(to, 0, sizeof(*to));
	memset(name, 0, RF_NET_NAME_BYTES);
	if (snprintf(copy, sizeof(copy), "%s", text) >= (int)sizeof(copy))
		return "The address is too long.";
	if (*host == '[') {
		end = strchr(host++, ']');
		if (!end || (end[1] && end[1] != ':'))
			return ADDRESS_FORMS;
		if (end[1])
			port = end + 2;
		*end = 0;
	} else if ((end = strchr(host, ':')) && !strchr(end + 1, ':')) {
		port = end + 1;
		*end = 0;
	}
	why = parse_host(host, to, name);
	if (why)
		return why;
	if (!is_decimal(port) || strtoul(port, NULL, 10) > UINT16_MAX)
		return "The port must be a number from 1 to 65535.";
	to->in.sin_port = htons((uint16_t)strtoul(port, NULL, 10));
	return NULL;
}

const char *rf_address_format(const union rf_net_addr *a, char text[INET6_ADDRSTRLEN])
{
	if (a->sa.sa_family == AF_INET6)
		inet_ntop(AF_INET6, &a->in6.sin6_addr, text, INET6_ADDRSTRLEN);
	else
		inet_ntop(AF_INET, &a->in.sin_addr, text, INET6_ADDRSTRLEN);
	return text;
}

bool rf_address_is_multicast(const union rf_net_addr *a)
{
	if (a->sa.sa_family == AF_INET)
		return IN_MULTICAST(ntohl(a->in.sin_addr.s_addr));
	return a->sa.sa_family == AF_INET6 && IN6_IS_ADDR_MULTICAST(&a->in6.sin6_addr);
}

/*
 * Returns the preference for an address of a peer, or 0 if it is unusable. IPv4 comes first,
 * because a daemon whose configuration has only IPv4 addresses does not listen on IPv6.
 */
static unsigned rank_address(const union rf_net_addr *a)
{
	if (rf_address_is_multicast(a))
		return 0;
	if (a->sa.sa_family == AF_INET)
		return ntohl(a->in.sin_addr.s_addr) >> 24 == IN_LOOPBACKNET ? 1 : 3;
	return IN6_IS_ADDR_LOOPBACK(&a->in6.sin6_addr) ? 1 : 2;
}

int rf_address_resolve(const char *name, int family, union rf_net_addr *to)
{
	const struct addrinfo hints = {.ai_family = family, .ai_socktype = SOCK_DGRAM};
	struct addrinfo *all;
	unsigned best = 0;
	int rc = getaddrinfo(name, NULL, &hints, &all);

	if (rc)
		return rc;
	for (const struct addrinfo *i = all; i; i = i->ai_next) {
		union rf_net_addr a = {.in6 = {0}};

		memcpy(&a, i->ai_addr, i->ai_addrlen);
		if (rank_address(&a) > best) {
			best = rank_address(&a);
			*to = a;
		}
	}
	freeaddrinfo(all);
	return best ? 0 : EAI_NONAME;
}
