/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Opens the daemon's UDP sockets and reserves their port for unicast. */
#include <errno.h>
#include <net/if.h>
#include <stdio.h>
#include <sys/un.h>
#include <unistd.h>

#include "ringfence/error.h"
#include "udp.h"

/*
 * The socket buffers are enlarged because, when a host fails, every node sends a message for
 * each of its volumes at once. The kernel's default of 208 KiB holds only about 250 datagrams.
 */
#define SOCKET_BUFFER_BYTES (2 << 20)

static int set_int_option(int fd, int level, int option, int value)
{
	return setsockopt(fd, level, option, &value, sizeof(value)) < 0 ? -errno : 0;
}

static int set_socket_options(int fd, int family, int ttl)
{
	int rc = set_int_option(fd, SOL_SOCKET, SO_REUSEADDR, 1);

	/* Exceeding rmem_max and wmem_max requires CAP_NET_ADMIN (socket(7)). */
	if (set_int_option(fd, SOL_SOCKET, SO_RCVBUFFORCE, SOCKET_BUFFER_BYTES))
		set_int_option(fd, SOL_SOCKET, SO_RCVBUF, SOCKET_BUFFER_BYTES);
	if (set_int_option(fd, SOL_SOCKET, SO_SNDBUFFORCE, SOCKET_BUFFER_BYTES))
		set_int_option(fd, SOL_SOCKET, SO_SNDBUF, SOCKET_BUFFER_BYTES);
	if (!rc && family == AF_INET)
		rc = set_int_option(fd, IPPROTO_IP, IP_MULTICAST_TTL, ttl);
	if (!rc && family == AF_INET)
		rc = set_int_option(fd, IPPROTO_IP, IP_MULTICAST_ALL, 0);
	if (!rc && family == AF_INET6)
		rc = set_int_option(fd, IPPROTO_IPV6, IPV6_V6ONLY, 1);
	if (!rc && family == AF_INET6)
		rc = set_int_option(fd, IPPROTO_IPV6, IPV6_MULTICAST_HOPS, ttl);
	if (!rc && family == AF_INET6)
		rc = set_int_option(fd, IPPROTO_IPV6, IPV6_MULTICAST_ALL, 0);
	return rc;
}

/*
 * Returns the address of the multicast group for bind(2). A socket that is bound to it receives
 * no unicast datagrams. For a link-local IPv6 group, the scope ID is set to the configured
 * interface.
 */
static union rf_net_addr group_bind_address(int family, const struct rf_net_config *c)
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

static int bind_address(int fd, union rf_net_addr a, uint16_t port)
{
	bool is_ipv6 = a.sa.sa_family == AF_INET6;

	if (is_ipv6)
		a.in6.sin6_port = htons(port);
	else
		a.in.sin_port = htons(port);
	return bind(fd, &a.sa, is_ipv6 ? sizeof(a.in6) : sizeof(a.in)) < 0 ? -errno : 0;
}

/*
 * Only one daemon on a host can receive unicast on a UDP port, so it binds an abstract Unix
 * socket as a lock (unix(7)). Like the port, that socket belongs to the network namespace and
 * is released when the process exits.
 */
bool rf_udp_claim_unicast(struct rf_udp *u, int family, uint16_t port)
{
	struct sockaddr_un a = {.sun_family = AF_UNIX};
	int n, fd;

	if (u->claim_fd >= 0)
		return true;
	fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	n = snprintf(a.sun_path + 1, sizeof(a.sun_path) - 1, "ringfence/udp%d/%u",
		     family == AF_INET6 ? 6 : 4, port);
	if (bind(fd, (struct sockaddr *)&a,
		 (socklen_t)(offsetof(struct sockaddr_un, sun_path) + 1 + (size_t)n)) == 0) {
		u->claim_fd = fd;
		return true;
	}
	n = errno;
	if (fd >= 0)
		close(fd);
	/*
	 * Only EADDRINUSE shows that another daemon holds the lock for this UDP port. After any
	 * other error, assume that the port is free.
	 */
	return n != EADDRINUSE;
}

static void release_unicast_claim(struct rf_udp *u)
{
	if (u->claim_fd >= 0)
		close(u->claim_fd);
	u->claim_fd = -1;
}

int rf_udp_open(struct rf_udp *u, int family, const struct rf_net_config *c, bool peers,
		char *err, size_t size)
{
	const union rf_net_addr any = {.sa.sa_family = (sa_family_t)family};
	bool is_unclaimed = rf_udp_claim_unicast(u, family, c->port);
	int rc;

	if (!is_unclaimed && peers) {
		snprintf(err, size, RF_UDP_PORT_IN_USE, c->port);
		return -EADDRINUSE;
	}
	if (!peers)
		release_unicast_claim(u);
	u->fd = socket(family, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	rc = u->fd < 0 ? -errno : set_socket_options(u->fd, family, c->ttl);
	if (!rc)
		rc = bind_address(u->fd, is_unclaimed ? any : group_bind_address(family, c),
				  c->port);
	if (rc)
		snprintf(err, size,
			 "Failed to open UDP port %u: %s. Check [network] port in the "
			 "configuration.",
			 c->port, rf_error_text(-rc));
	return rc;
}

void rf_udp_close(struct rf_udp *u)
{
	release_unicast_claim(u);
	if (u->fd >= 0)
		close(u->fd);
	u->fd = -1;
}
