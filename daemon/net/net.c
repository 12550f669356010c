/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Sends and receives UDP datagrams, and maintains the multicast group memberships. */
#include <arpa/inet.h>
#include <errno.h>
#include <net/if.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "daemon/lib/config/address.h"
#include "link_monitor.h"
#include "ringfence/error.h"
#include "udp.h"

#define LINK_DEBOUNCE_NS 100000000ull
#define RETRY_NS 5000000000ull

struct destination {
	struct rf_net_path path;
	int fd;
	/* Index into config.interface, or -1 to let the routing table choose. */
	int interface;
	bool is_multicast; /* A multicast destination is used only while its group is joined. */
	/*
	 * Index of the network interface on which the socket has joined the multicast group. It
	 * is 0 before the join, and if the routing table chooses the interface.
	 */
	unsigned ifindex;
	bool joined, failing, join_failure_logged, no_carrier;
};

struct rf_net {
	struct rf_loop *loop;
	struct rf_net_config config;
	struct rf_net_ops ops;
	struct rf_net_counts counts;
	struct rf_udp udp4, udp6;
	struct rf_link_monitor link_monitor;
	bool link_down;      /* The carrier state that was last reported to the daemon. */
	bool routes_down;    /* See rf_net_set_routed_carrier(). */
	uint64_t generation; /* See rf_net_get_generation(). */
	struct rf_timer refresh_timer;
	struct destination *destination;
	/* The first `groups` destinations are multicast groups, and the rest are peers. */
	uint32_t destinations, groups;
};

__attribute__((format(printf, 3, 4))) static void log_net_event(struct rf_net *n, bool warning,
								const char *format, ...)
{
	char line[384];
	va_list ap;

	va_start(ap, format);
	vsnprintf(line, sizeof(line), format, ap);
	va_end(ap);
	n->ops.log(n->ops.owner, warning, line);
}

static const char *format_destination(const struct rf_net *n, const struct destination *t,
				      char *out, size_t bytes)
{
	char host[INET6_ADDRSTRLEN];

	rf_address_format(&t->path.to, host);
	snprintf(out, bytes, "%s%s%s", host, t->interface >= 0 ? " on " : "",
		 t->interface >= 0 ? n->config.interface[t->interface] : "");
	return out;
}

static int set_group_membership(const struct destination *t, unsigned ifindex, bool join)
{
	struct group_req r = {.gr_interface = ifindex};
	bool is_ipv6 = t->path.to.sa.sa_family == AF_INET6;

	memcpy(&r.gr_group, &t->path.to,
	       is_ipv6 ? sizeof(t->path.to.in6) : sizeof(t->path.to.in));
	if (setsockopt(t->fd, is_ipv6 ? IPPROTO_IPV6 : IPPROTO_IP,
		       join ? MCAST_JOIN_GROUP : MCAST_LEAVE_GROUP, &r, sizeof(r)) == 0)
		return 0;
	return errno == EADDRINUSE && join ? 0 : -errno;
}

/* Builds the PKTINFO control message that selects the outgoing interface for a destination. */
static void set_outgoing_interface(struct destination *t)
{
	struct cmsghdr *c = (struct cmsghdr *)(void *)t->path.control;

	memset(t->path.control, 0, sizeof(t->path.control));
	t->path.control_bytes = 0;
	if (!t->ifindex)
		return;
	if (t->path.to.sa.sa_family == AF_INET6) {
		struct in6_pktinfo info = {.ipi6_ifindex = t->ifindex};

		c->cmsg_level = IPPROTO_IPV6;
		c->cmsg_type = IPV6_PKTINFO;
		c->cmsg_len = CMSG_LEN(sizeof(info));
		memcpy(CMSG_DATA(c), &info, sizeof(info));
		t->path.control_bytes = CMSG_SPACE(sizeof(info));
	} else {
		struct in_pktinfo info = {.ipi_ifindex = (int)t->ifindex};

		c->cmsg_level = IPPROTO_IP;
		c->cmsg_type = IP_PKTINFO;
		c->cmsg_len = CMSG_LEN(sizeof(info));
		memcpy(CMSG_DATA(c), &info, sizeof(info));
		t->path.control_bytes = CMSG_SPACE(sizeof(info));
	}
}

static void handle_join_failure(struct rf_net *n, struct destination *t, int error)
{
	char name[96];

	if (t->ifindex)
		set_group_membership(t, t->ifindex, false);
	t->ifindex = 0;
	t->joined = false;
	if (t->join_failure_logged)
		return;
	t->join_failure_logged = true;
	log_net_event(
		n, true,
		"Failed to join multicast group %s: %s. The daemon keeps retrying and cannot "
		"use this group for heartbeats until then. Check the interface and its routes.",
		format_destination(n, t, name, sizeof(name)), rf_error_text(-error));
}

/* Joins a multicast group if it is not joined yet. Returns true if the group is joined. */
static bool refresh_membership(struct rf_net *n, struct destination *t)
{
	unsigned ifindex = 0;
	char name[96];
	int rc;

	if (t->interface >= 0) {
		ifindex = if_nametoindex(n->config.interface[t->interface]);
		if (!ifindex) {
			handle_join_failure(n, t, -ENODEV);
			return false;
		}
	}
	/*
	 * If the interface name now refers to another device, leave the multicast group on the
	 * old device.
	 */
	if (t->ifindex && t->ifindex != ifindex)
		set_group_membership(t, t->ifindex, false);
	rc = set_group_membership(t, ifindex, true);
	if (rc < 0) {
		handle_join_failure(n, t, rc);
		return false;
	}
	if (t->ifindex != ifindex)
		/* Assume that a new interface has a carrier until netlink reports otherwise. */
		t->no_carrier = false;
	t->ifindex = ifindex;
	set_outgoing_interface(t);
	if (!t->joined && t->join_failure_logged)
		log_net_event(n, false, "Joined multicast group %s.",
			      format_destination(n, t, name, sizeof(name)));
	t->joined = true;
	t->join_failure_logged = false;
	return true;
}

/* Returns true if no interface that carries heartbeats has a carrier. */
static bool are_all_links_down(const struct rf_net *n)
{
	if (!n->groups || !n->config.interfaces)
		return n->routes_down;
	for (uint32_t i = 0; i < n->groups; i++)
		if (!n->destination[i].no_carrier)
			return false;
	return true;
}

static void notify_link_state(struct rf_net *n)
{
	bool down = are_all_links_down(n);

	if (down != n->link_down)
		n->ops.on_link_change(n->ops.owner, !down);
	n->link_down = down;
}

void rf_net_set_routed_carrier(struct rf_net *n, bool has_carrier)
{
	n->routes_down = !has_carrier;
	notify_link_state(n);
}

static void refresh_memberships(struct rf_net *n)
{
	bool all_joined = true;

	for (uint32_t i = 0; i < n->destinations; i++)
		if (n->destination[i].is_multicast)
			all_joined &= refresh_membership(n, &n->destination[i]);
	notify_link_state(n);
	if (!all_joined)
		rf_loop_set_timer(n->loop, &n->refresh_timer, rf_loop_clock_ns() + RETRY_NS);
}

static void on_refresh_timer(struct rf_timer *t, uint64_t now_ns)
{
	(void)now_ns;
	refresh_memberships(t->owner);
}

/*
 * Updates the carrier state immediately, and refreshes the multicast groups after a short
 * delay, because link and address changes come in bursts.
 */
static void on_interface_change(void *owner, unsigned ifindex, bool carrier)
{
	struct rf_net *n = owner;
	uint64_t at = rf_loop_clock_ns() + LINK_DEBOUNCE_NS;

	n->generation++;
	for (uint32_t i = 0; i < n->groups; i++)
		if (ifindex && n->destination[i].ifindex == ifindex)
			n->destination[i].no_carrier = !carrier;
	notify_link_state(n);
	if (!n->refresh_timer.at_ns || n->refresh_timer.at_ns > at)
		rf_loop_set_timer(n->loop, &n->refresh_timer, at);
}

static void record_send_result(struct rf_net *n, struct destination *t, int res)
{
	char name[96];

	if (res == -EAGAIN) {
		n->counts.dropped++;
		return;
	}
	if (res >= 0)
		n->counts.sent++;
	else
		n->counts.failed++;
	if (t->failing == (res < 0))
		return;
	t->failing = res < 0;
	format_destination(n, t, name, sizeof(name));
	if (t->failing)
		log_net_event(n, true,
			      "Failed to send heartbeats to %s: %s. Check the interface, the "
			      "routes and the firewall.",
			      name, rf_error_text(-res));
	else
		log_net_event(n, false, "Sending heartbeats to %s works again.", name);
}

struct msghdr rf_net_make_msghdr(struct rf_net_path *w, struct iovec *datagram)
{
	bool is_ipv6 = w->to.sa.sa_family == AF_INET6;

	return (struct msghdr){
		.msg_name = &w->to,
		.msg_namelen = is_ipv6 ? sizeof(w->to.in6) : sizeof(w->to.in),
		.msg_iov = datagram,
		.msg_iovlen = 1,
		.msg_control = w->control_bytes ? w->control : NULL,
		.msg_controllen = w->control_bytes,
	};
}

static bool is_destination_usable(const struct destination *t)
{
	return !t->is_multicast || t->joined;
}

uint32_t rf_net_get_paths(const struct rf_net *n, struct rf_net_path *path)
{
	uint32_t path_count = 0;

	for (uint32_t i = 0; i < n->destinations; i++)
		if (is_destination_usable(&n->destination[i]))
			path[path_count++] = n->destination[i].path;
	return path_count;
}

void rf_net_get_sockets(const struct rf_net *n, int fd[2])
{
	fd[0] = n->udp4.fd;
	fd[1] = n->udp6.fd;
}

void rf_net_send(struct rf_net *n, const uint8_t *data, size_t len)
{
	struct iovec datagram = {(void *)data, len};

	for (struct destination *t = n->destination; t < n->destination + n->destinations;
	     t++) {
		const struct msghdr m = rf_net_make_msghdr(&t->path, &datagram);

		if (is_destination_usable(t))
			record_send_result(n, t,
					   sendmsg(t->fd, &m, MSG_NOSIGNAL | MSG_DONTWAIT) < 0
						   ? -errno
						   : 0);
	}
}

uint64_t rf_net_get_generation(const struct rf_net *n)
{
	return n->generation;
}

void rf_net_get_counts(const struct rf_net *n, struct rf_net_counts *out)
{
	*out = n->counts;
}

static void add_destination(struct rf_net *n, const union rf_net_addr *to, bool group,
			    int interface)
{
	n->destination[n->destinations++] = (struct destination){
		.path.to = *to,
		.is_multicast = group,
		.interface = interface,
		.fd = to->sa.sa_family == AF_INET6 ? n->udp6.fd : n->udp4.fd,
	};
}

/* Returns true if peer i is listed earlier. The receiver would count a copy as a replay. */
static bool is_duplicate_peer(const struct rf_net_config *c, uint32_t i)
{
	size_t bytes = c->peer[i].sa.sa_family == AF_INET6 ? sizeof(c->peer[i].in6)
							   : sizeof(c->peer[i].in);

	for (uint32_t k = 0; k < i; k++)
		if (!memcmp(&c->peer[k], &c->peer[i], bytes))
			return true;
	return false;
}

static void add_peer_destinations(struct rf_net *n, const struct rf_net_config *c)
{
	n->destinations = n->groups;
	for (uint32_t i = 0; i < c->peers; i++)
		if (c->peer[i].sa.sa_family != AF_UNSPEC && !is_duplicate_peer(c, i))
			add_destination(n, &c->peer[i], false, -1);
}

static void add_destinations(struct rf_net *n, const struct rf_net_config *c)
{
	for (uint32_t g = 0; g < c->groups; g++) {
		for (uint32_t i = 0; i < c->interfaces; i++)
			add_destination(n, &c->group[g], true, (int)i);
		if (!c->interfaces)
			add_destination(n, &c->group[g], true, -1);
	}
	n->groups = n->destinations;
	add_peer_destinations(n, c);
}

static bool contains_family(const union rf_net_addr *a, uint32_t count, int family)
{
	for (uint32_t i = 0; i < count; i++)
		if (a[i].sa.sa_family == family)
			return true;
	return false;
}

/* Returns true if a peer has the family, or is a host name that may resolve to it. */
static bool has_peer_family(const struct rf_net_config *c, int family)
{
	return contains_family(c->peer, c->peers, family) ||
	       contains_family(c->peer, c->peers, AF_UNSPEC);
}

static bool has_family(const struct rf_net_config *c, int family)
{
	return contains_family(c->group, c->groups, family) || has_peer_family(c, family);
}

static int open_sockets(struct rf_net *n, const struct rf_net_config *c, char *err, size_t size)
{
	int rc = 0;

	if (has_family(c, AF_INET))
		rc = rf_udp_open(&n->udp4, AF_INET, c, has_peer_family(c, AF_INET), err, size);
	if (rc || !has_family(c, AF_INET6))
		return rc;
	rc = rf_udp_open(&n->udp6, AF_INET6, c, has_peer_family(c, AF_INET6), err, size);
	/* Host names also work on a kernel without IPv6. */
	if (rc == -EAFNOSUPPORT && !contains_family(c->group, c->groups, AF_INET6) &&
	    !contains_family(c->peer, c->peers, AF_INET6))
		return 0;
	return rc;
}

static int start_receiving(struct rf_net *n)
{
	int rc = rf_link_monitor_open(&n->link_monitor, n->loop, on_interface_change, n);

	if (!rc && n->udp4.fd >= 0)
		rc = rf_loop_receive(n->loop, n->udp4.fd, n->ops.on_datagram, n->ops.owner);
	if (!rc && n->udp6.fd >= 0)
		rc = rf_loop_receive(n->loop, n->udp6.fd, n->ops.on_datagram, n->ops.owner);
	return rc;
}

int rf_net_open(struct rf_net **net, struct rf_loop *loop, const struct rf_net_config *c,
		const struct rf_net_ops *ops, char *err, size_t size)
{
	uint32_t peers = c->peers > c->peers_max ? c->peers : c->peers_max;
	uint32_t max_destinations = c->groups * (c->interfaces ? c->interfaces : 1) + peers;
	struct rf_net *n = calloc(1, sizeof(*n));
	int rc = -ENOMEM;

	if (!n)
		return rc;
	*n = (struct rf_net){.loop = loop, .config = *c, .ops = *ops};
	n->udp4 = n->udp6 = (struct rf_udp){-1, -1};
	n->refresh_timer = (struct rf_timer){.fire = on_refresh_timer, .owner = n};
	n->destination = calloc(max_destinations + 1, sizeof(*n->destination));
	snprintf(err, size, "Failed to set up the network: Cannot allocate memory");
	if (n->destination)
		rc = open_sockets(n, c, err, size);
	if (!rc) {
		add_destinations(n, c);
		rc = start_receiving(n);
		if (rc)
			snprintf(err, size,
				 "Failed to start receiving datagrams and link notifications: "
				 "%s",
				 rf_error_text(-rc));
	}
	if (rc) {
		rf_net_close(n);
		return rc;
	}
	refresh_memberships(n);
	*net = n;
	return 0;
}

bool rf_net_can_set_peers(const struct rf_net_config *c, const union rf_net_addr *peer,
			  uint32_t peers)
{
	bool is_possible = peers <= (c->peers > c->peers_max ? c->peers : c->peers_max);

	for (uint32_t i = 0; i < peers; i++)
		is_possible &= peer[i].sa.sa_family == AF_UNSPEC ||
			       has_family(c, peer[i].sa.sa_family);
	return is_possible;
}

void rf_net_set_peers(struct rf_net *n, const union rf_net_addr *peer, uint32_t peers)
{
	memcpy(n->config.peer, peer, peers * sizeof(*peer));
	n->config.peers = peers;
	n->generation++;
	add_peer_destinations(n, &n->config);
	if ((contains_family(peer, peers, AF_INET) &&
	     !rf_udp_claim_unicast(&n->udp4, AF_INET, n->config.port)) ||
	    (contains_family(peer, peers, AF_INET6) &&
	     !rf_udp_claim_unicast(&n->udp6, AF_INET6, n->config.port)))
		log_net_event(n, true, RF_UDP_PORT_IN_USE, n->config.port);
}

void rf_net_close(struct rf_net *n)
{
	rf_udp_close(&n->udp4);
	rf_udp_close(&n->udp6);
	rf_link_monitor_close(&n->link_monitor);
	free(n->destination);
	free(n);
}
