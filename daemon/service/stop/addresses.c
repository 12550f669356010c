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
#include "daemon/lib/sys/netlink.h"
#include "daemon/service/interface.h"
#include "daemon/service/step_records.h"

#define CONNECTED_STATES \
	~(1u << TCP_LISTEN | 1u << TCP_CLOSE | 1u << TCP_TIME_WAIT | 1u << TCP_SYN_RECV)

/* An IPv6 socket also accepts IPv4 connections, with an IPv4-mapped address. */
static bool uses_address(const struct inet_diag_msg *m, const struct rf_service_address *a)
{
	const __be32 *source = m->id.idiag_src;

	if (a->family == AF_INET6)
		return !memcmp(source, &a->ip, sizeof(a->ip));
	if (m->idiag_family == AF_INET)
		return !memcmp(source, &a->ip, 4);
	return !source[0] && !source[1] && source[2] == htonl(0xffff) &&
	       !memcmp(source + 3, &a->ip, 4);
}

static struct inet_diag_req_v2 *begin_tcp_request(struct rf_netlink_request *q, uint16_t type,
						  uint16_t flags, uint8_t family)
{
	struct inet_diag_req_v2 *r = rf_netlink_begin(q, type, flags, sizeof(*r));

	*r = (struct inet_diag_req_v2){.sdiag_family = family,
				       .sdiag_protocol = IPPROTO_TCP,
				       .idiag_states = CONNECTED_STATES};
	return r;
}

/* The connection remains if the kernel lacks CONFIG_INET_DIAG_DESTROY. */
static int reset_connection(const struct nlmsghdr *h, void *address)
{
	const struct inet_diag_msg *m = mnl_nlmsg_get_payload(h);
	struct rf_netlink_request q;

	if (uses_address(m, address)) {
		begin_tcp_request(&q, SOCK_DESTROY, NLM_F_ACK, m->idiag_family)->id = m->id;
		rf_netlink_send(NETLINK_SOCK_DIAG, &q, NULL, NULL);
	}
	return MNL_CB_OK;
}

static void reset_connections(const struct rf_service_address *a, uint8_t family)
{
	struct rf_netlink_request q;

	begin_tcp_request(&q, SOCK_DIAG_BY_FAMILY, NLM_F_DUMP, family);
	rf_netlink_send(NETLINK_SOCK_DIAG, &q, reset_connection, (void *)a);
}

void rf_addresses_prepare_drop(void)
{
	struct rf_netlink_request q;

	begin_tcp_request(&q, SOCK_DIAG_BY_FAMILY, NLM_F_DUMP, AF_INET)->idiag_states = 0;
	rf_netlink_send(NETLINK_SOCK_DIAG, &q, nullptr, nullptr);
}

void rf_promote_secondary_addresses(const char *interface)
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

int rf_address_drop(const struct rf_service_address *a)
{
	struct rf_netlink_request q;
	struct ifaddrmsg *m = rf_netlink_begin(&q, RTM_DELADDR, NLM_F_ACK, sizeof(*m));
	char interface[IF_NAMESIZE];
	int rc = rf_address_find(a, interface);

	if (rc <= 0)
		return rc;
	if (a->family == AF_INET) {
		rf_promote_secondary_addresses(interface);
		reset_connections(a, AF_INET);
	}
	reset_connections(a, AF_INET6);
	m->ifa_family = (uint8_t)a->family;
	m->ifa_prefixlen = (uint8_t)a->prefix;
	m->ifa_index = if_nametoindex(interface);
	mnl_attr_put(q.header, IFA_LOCAL, rf_address_bytes(a), &a->ip);
	rc = rf_netlink_send(NETLINK_ROUTE, &q, NULL, NULL);
	/* The daemon and the supervisor can remove the same address at once. */
	return rc == -EADDRNOTAVAIL && !rf_address_find(a, interface) ? 0 : rc;
}

/* The keeper stops first, because a renewal would add an address again. */
int rf_service_addresses_drop(const char *volume, const char *service)
{
	const int keeper_rc = rf_keeper_stop(rf_service_record(volume, service, "keeper"));
	struct rf_address_records r;
	int rc = rf_address_records_load(&r, volume, service);

	if (rc == -ENOENT)
		return keeper_rc;
	for (unsigned i = 0; i < r.count; i++)
		rc = rf_address_drop(&r.address[i]) ?: rc;
	if (!rc && !keeper_rc)
		unlink(rf_service_record(volume, service, "addresses"));
	return rc ?: keeper_rc;
}

static void drop_service_addresses(void *unused, const char *volume, const char *service)
{
	(void)unused;
	rf_service_addresses_drop(volume, service);
}

void rf_addresses_drop(const char *volume)
{
	rf_records_visit(volume, "addresses", drop_service_addresses, NULL);
}
