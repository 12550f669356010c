/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Removes addresses with rtnetlink(7), and connections with sock_diag(7). See addresses.h. */
#include <errno.h>
#include <fcntl.h>
#include <linux/inet_diag.h>
#include <linux/rtnetlink.h>
#include <linux/sock_diag.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "addresses.h"

#define CONNECTED_STATES \
	~(1u << TCP_LISTEN | 1u << TCP_CLOSE | 1u << TCP_TIME_WAIT | 1u << TCP_SYN_RECV)

struct diag_request {
	struct nlmsghdr h;
	struct inet_diag_req_v2 r;
};

/* Sends a request on a new socket. Returns the socket or -errno. */
static int send_netlink_request(int protocol, const struct nlmsghdr *h)
{
	const int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, protocol);
	const int error = fd < 0 || send(fd, h, h->nlmsg_len, 0) < 0 ? errno : 0;

	if (error && fd >= 0)
		close(fd);
	return error ? -error : fd;
}

/* Sends a request that has the flag NLM_F_ACK. Returns its result, which is 0 or -errno. */
static int call_netlink(int protocol, const struct nlmsghdr *h)
{
	const int fd = send_netlink_request(protocol, h);
	struct {
		struct nlmsghdr h;
		struct nlmsgerr result;
	} reply;
	int rc;

	if (fd < 0)
		return fd;
	rc = recv(fd, &reply, sizeof(reply), 0) < 0 ? -errno : reply.result.error;
	close(fd);
	return rc;
}

/* An IPv6 socket also accepts IPv4 connections, with an IPv4-mapped address. */
static bool uses_address(const struct inet_diag_msg *m, const struct service_address *a)
{
	const __be32 *source = m->id.idiag_src;

	if (a->family == AF_INET6)
		return !memcmp(source, &a->ip, sizeof(a->ip));
	if (m->idiag_family == AF_INET)
		return !memcmp(source, &a->ip, 4);
	return !source[0] && !source[1] && source[2] == htonl(0xffff) &&
	       !memcmp(source + 3, &a->ip, 4);
}

/* The connections remain if the kernel lacks CONFIG_INET_DIAG_DESTROY. */
static void reset_connections(const struct service_address *a, uint8_t family)
{
	struct diag_request q = {
		{.nlmsg_len = sizeof(q), SOCK_DIAG_BY_FAMILY, NLM_F_REQUEST | NLM_F_DUMP},
		{family, IPPROTO_TCP, .idiag_states = CONNECTED_STATES}};
	const int fd = send_netlink_request(NETLINK_SOCK_DIAG, &q.h);
	_Alignas(struct nlmsghdr) char replies[32768];
	bool is_done = fd < 0;
	ssize_t n;

	q.h.nlmsg_type = SOCK_DESTROY;
	q.h.nlmsg_flags = NLM_F_REQUEST | NLM_F_ACK;
	while (!is_done && (n = recv(fd, replies, sizeof(replies), 0)) > 0)
		for (const struct nlmsghdr *h = (void *)replies; !is_done && NLMSG_OK(h, n);
		     h = NLMSG_NEXT(h, n)) {
			const struct inet_diag_msg *m = NLMSG_DATA(h);

			is_done = h->nlmsg_type != SOCK_DIAG_BY_FAMILY;
			if (is_done || !uses_address(m, a))
				continue;
			q.r.id = m->id;
			call_netlink(NETLINK_SOCK_DIAG, &q.h);
		}
	if (fd >= 0)
		close(fd);
}

/*
 * Deleting the first IPv4 address of a network deletes the others too, unless this setting is
 * on (Documentation/networking/ip-sysctl.rst in the kernel).
 */
static void promote_secondary_addresses(const char *interface)
{
	char path[80];
	int fd;

	snprintf(path, sizeof(path), "/proc/sys/net/ipv4/conf/%s/promote_secondaries",
		 interface);
	fd = open(path, O_WRONLY | O_CLOEXEC);
	if (fd < 0)
		return;
	(void)!write(fd, "1", 1);
	close(fd);
}

int rf_address_drop(const struct service_address *a)
{
	const unsigned short bytes = a->family == AF_INET ? 4 : sizeof(a->ip);
	struct {
		struct nlmsghdr h;
		struct ifaddrmsg m;
		struct rtattr local;
		struct in6_addr ip;
	} q = {{.nlmsg_len = sizeof(q) - sizeof(q.ip) + bytes,
		RTM_DELADDR,
		NLM_F_REQUEST | NLM_F_ACK},
	       {.ifa_family = (uint8_t)a->family, .ifa_prefixlen = (uint8_t)a->prefix},
	       {RTA_LENGTH(bytes), IFA_LOCAL},
	       a->ip};
	char interface[IF_NAMESIZE];
	int rc = service_address_find(a, interface);

	if (rc <= 0)
		return rc;
	if (a->family == AF_INET) {
		promote_secondary_addresses(interface);
		reset_connections(a, AF_INET);
	}
	reset_connections(a, AF_INET6);
	q.m.ifa_index = if_nametoindex(interface);
	rc = call_netlink(NETLINK_ROUTE, &q.h);
	/* The daemon and a unit can remove the same address at once. */
	return rc == -EADDRNOTAVAIL && !service_address_find(a, interface) ? 0 : rc;
}

static void drop_service_addresses(const struct service *s, void *volume)
{
	struct service_part part;

	for (unsigned i = 0; i < s->files && !strcmp(s->volume, volume); i++) {
		if (!strstr(s->file[i].path, "-announce.service"))
			continue;
		service_part_load(&s->file[i], &part);
		for (unsigned k = 0; part.kind == PART_ADDRESSES && k < part.addresses; k++)
			rf_address_drop(&part.address[k]);
	}
}

void rf_addresses_drop(const char *volume)
{
	service_for_each(drop_service_addresses, (void *)volume);
}
