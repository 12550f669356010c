/* SPDX-License-Identifier: GPL-2.0-or-later */
/* UDP sockets of one port, see udp.h. */
#include <errno.h>
#include <net/if.h>
#include <stdio.h>
#include <sys/un.h>
#include <unistd.h>

#include "ringfence/error.h"
#include "udp.h"

/* When a host dies, every node answers for each of its volumes at once; the kernel's usual
 * 208 KiB hold about 250 datagrams. */
#define ROOM_BYTES (2 << 20)

static int set_int(int fd, int level, int option, int value)
{
	return setsockopt(fd, level, option, &value, sizeof(value)) < 0 ? -errno : 0;
}

static int set_options(int fd, int family, int ttl)
{
	int rc = set_int(fd, SOL_SOCKET, SO_REUSEADDR, 1);

	/* socket(7): beyond rmem_max and wmem_max only with CAP_NET_ADMIN */
	if (set_int(fd, SOL_SOCKET, SO_RCVBUFFORCE, ROOM_BYTES))
		set_int(fd, SOL_SOCKET, SO_RCVBUF, ROOM_BYTES);
	if (set_int(fd, SOL_SOCKET, SO_SNDBUFFORCE, ROOM_BYTES))
		set_int(fd, SOL_SOCKET, SO_SNDBUF, ROOM_BYTES);
	if (!rc && family == AF_INET)
		rc = set_int(fd, IPPROTO_IP, IP_MULTICAST_TTL, ttl);
	if (!rc && family == AF_INET)
		rc = set_int(fd, IPPROTO_IP, IP_MULTICAST_ALL, 0);
	if (!rc && family == AF_INET6)
		rc = set_int(fd, IPPROTO_IPV6, IPV6_V6ONLY, 1);
	if (!rc && family == AF_INET6)
		rc = set_int(fd, IPPROTO_IPV6, IPV6_MULTICAST_HOPS, ttl);
	if (!rc && family == AF_INET6)
		rc = set_int(fd, IPPROTO_IPV6, IPV6_MULTICAST_ALL, 0);
	return rc;
}

/* A socket that is bound to a group hears nothing else. ff02::… needs to know its link. */
static union rf_net_addr group_of(int family, const struct rf_net_config *c)
{
	union rf_net_addr a = {.sa.sa_family = (sa_family_t)family};

	for (uint32_t i = 0; i < c->groups; i++)
		if (c->group[i].sa.sa_family == family)
			a = c->group[i];
	if (family == AF_INET6 && c->interfaces == 1 &&
	    IN6_IS_ADDR_MC_LINKLOCAL(&a.in6.sin6_addr))
		a.in6.sin6_scope_id = if_nametoindex(c->interface[0]);
	return a;
}

static int bind_to(int fd, union rf_net_addr a, uint16_t port)
{
	bool six = a.sa.sa_family == AF_INET6;

	if (six)
		a.in6.sin6_port = htons(port);
	else
		a.in.sin_port = htons(port);
	return bind(fd, &a.sa, six ? sizeof(a.in6) : sizeof(a.in)) < 0 ? -errno : 0;
}

/* unix(7): a name that begins with NUL is no file, belongs to the network namespace, and goes
 * with its process. */
bool rf_udp_claim(struct rf_udp *u, int family, uint16_t port)
{
	struct sockaddr_un a = {.sun_family = AF_UNIX};
	int n, fd;

	if (u->claim >= 0)
		return true;
	fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	n = snprintf(a.sun_path + 1, sizeof(a.sun_path) - 1, "ringfence/udp%d/%u",
		     family == AF_INET6 ? 6 : 4, port);
	if (bind(fd, (struct sockaddr *)&a,
		 (socklen_t)(offsetof(struct sockaddr_un, sun_path) + 1 + (size_t)n)) == 0) {
		u->claim = fd;
		return true;
	}
	n = errno;
	if (fd >= 0)
		close(fd);
	return n != EADDRINUSE; /* what cannot be asked is no reason not to start */
}

static void unclaim(struct rf_udp *u)
{
	if (u->claim >= 0)
		close(u->claim);
	u->claim = -1;
}

int rf_udp_open(struct rf_udp *u, int family, const struct rf_net_config *c, bool peers,
		char *err, size_t size)
{
	const union rf_net_addr any = {.sa.sa_family = (sa_family_t)family};
	bool free = rf_udp_claim(u, family, c->port);
	int rc;

	if (!free && peers) {
		snprintf(err, size, RF_UDP_TAKEN, c->port);
		return -EADDRINUSE;
	}
	if (!peers)
		unclaim(u);
	u->fd = socket(family, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	rc = u->fd < 0 ? -errno : set_options(u->fd, family, c->ttl);
	if (!rc)
		rc = bind_to(u->fd, free ? any : group_of(family, c), c->port);
	if (rc)
		snprintf(err, size, "UDP port %u: %s", c->port, rf_error_text(-rc));
	return rc;
}

void rf_udp_close(struct rf_udp *u)
{
	unclaim(u);
	if (u->fd >= 0)
		close(u->fd);
	u->fd = -1;
}
