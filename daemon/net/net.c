/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Datagrams, see net.h. */
#include <arpa/inet.h>
#include <errno.h>
#include <net/if.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "link_monitor.h"
#include "ringfence/error.h"
#include "udp.h"
#include "ringfence/limits.h"

#define SETTLE_NS 100000000ull
#define RETRY_NS 5000000000ull

struct target {
	struct rf_net_way way;
	int fd;
	int interface;    /* index into config, -1: the routing table's choice */
	bool group;       /* multicast: only while joined */
	unsigned ifindex; /* joined there; 0 = not joined */
	bool joined, failing, missing_said, no_carrier;
};

struct rf_net {
	struct rf_loop *loop;
	struct rf_net_config config;
	struct rf_net_ops ops;
	struct rf_net_counts counts;
	struct rf_udp udp4, udp6;
	struct rf_links links;
	bool down; /* as it was told last */
	struct rf_timer look;
	struct target *target;
	uint32_t targets, groups; /* those of groups come first */
};

/* ---- saying ---- */

__attribute__((format(printf, 3, 4))) static void say(struct rf_net *n, bool warning,
						      const char *format, ...)
{
	char line[256];
	va_list ap;

	va_start(ap, format);
	vsnprintf(line, sizeof(line), format, ap);
	va_end(ap);
	n->ops.said(n->ops.owner, warning, line);
}

static const char *words(const struct rf_net *n, const struct target *t, char *out,
			 size_t bytes)
{
	char host[INET6_ADDRSTRLEN] = "?";
	bool six = t->way.to.sa.sa_family == AF_INET6;

	inet_ntop(t->way.to.sa.sa_family,
		  six ? (const void *)&t->way.to.in6.sin6_addr
		      : (const void *)&t->way.to.in.sin_addr,
		  host, sizeof(host));
	snprintf(out, bytes, "%s%s%s", host, t->interface >= 0 ? " on " : "",
		 t->interface >= 0 ? n->config.interface[t->interface] : "");
	return out;
}

/* ---- multicast groups ---- */

static int membership(const struct target *t, unsigned ifindex, bool join)
{
	struct group_req r = {.gr_interface = ifindex};
	bool six = t->way.to.sa.sa_family == AF_INET6;

	memcpy(&r.gr_group, &t->way.to, six ? sizeof(t->way.to.in6) : sizeof(t->way.to.in));
	if (setsockopt(t->fd, six ? IPPROTO_IPV6 : IPPROTO_IP,
		       join ? MCAST_JOIN_GROUP : MCAST_LEAVE_GROUP, &r, sizeof(r)) == 0)
		return 0;
	return errno == EADDRINUSE && join ? 0 : -errno;
}

/* The interface a datagram leaves by travels with it. */
static void set_control(struct target *t)
{
	struct cmsghdr *c = (struct cmsghdr *)(void *)t->way.control;

	memset(t->way.control, 0, sizeof(t->way.control));
	t->way.control_bytes = 0;
	if (!t->ifindex)
		return;
	if (t->way.to.sa.sa_family == AF_INET6) {
		struct in6_pktinfo info = {.ipi6_ifindex = t->ifindex};

		c->cmsg_level = IPPROTO_IPV6;
		c->cmsg_type = IPV6_PKTINFO;
		c->cmsg_len = CMSG_LEN(sizeof(info));
		memcpy(CMSG_DATA(c), &info, sizeof(info));
		t->way.control_bytes = CMSG_SPACE(sizeof(info));
	} else {
		struct in_pktinfo info = {.ipi_ifindex = (int)t->ifindex};

		c->cmsg_level = IPPROTO_IP;
		c->cmsg_type = IP_PKTINFO;
		c->cmsg_len = CMSG_LEN(sizeof(info));
		memcpy(CMSG_DATA(c), &info, sizeof(info));
		t->way.control_bytes = CMSG_SPACE(sizeof(info));
	}
}

static void lost(struct rf_net *n, struct target *t, int error)
{
	char name[96];

	if (t->ifindex)
		membership(t, t->ifindex, false);
	t->ifindex = 0;
	t->joined = false;
	if (t->missing_said)
		return;
	t->missing_said = true;
	say(n, true, "cannot join %s: %s; tried again when the interface changes",
	    words(n, t, name, sizeof(name)), rf_error_text(-error));
}

/* Join, or find out that nothing changed. */
static bool refresh(struct rf_net *n, struct target *t)
{
	unsigned ifindex = 0;
	char name[96];
	int rc;

	if (t->interface >= 0) {
		ifindex = if_nametoindex(n->config.interface[t->interface]);
		if (!ifindex) {
			lost(n, t, -ENODEV);
			return false;
		}
	}
	if (t->ifindex && t->ifindex != ifindex) /* the name is another device now */
		membership(t, t->ifindex, false);
	rc = membership(t, ifindex, true);
	if (rc < 0) {
		lost(n, t, rc);
		return false;
	}
	if (t->ifindex != ifindex)
		t->no_carrier = false; /* not heard of yet */
	t->ifindex = ifindex;
	set_control(t);
	if (!t->joined && t->missing_said)
		say(n, false, "joined %s", words(n, t, name, sizeof(name)));
	t->joined = true;
	t->missing_said = false;
	return true;
}

/* No interface that heartbeats were told to take has a carrier. */
static bool unplugged(const struct rf_net *n)
{
	bool any = false;

	for (uint32_t i = 0; i < n->groups; i++) {
		if (n->target[i].interface < 0 || !n->target[i].no_carrier)
			return false;
		any = true;
	}
	return any;
}

static void tell_link(struct rf_net *n)
{
	bool down = unplugged(n);

	if (down != n->down)
		n->ops.link(n->ops.owner, !down);
	n->down = down;
}

static void refresh_all(struct rf_net *n)
{
	bool good = true;

	for (uint32_t i = 0; i < n->targets; i++)
		if (n->target[i].group)
			good &= refresh(n, &n->target[i]);
	tell_link(n);
	if (!good)
		rf_loop_timer(n->loop, &n->look, rf_loop_clock_ns() + RETRY_NS);
}

static void look(struct rf_timer *t, uint64_t now_ns)
{
	(void)now_ns;
	refresh_all(t->owner);
}

/* Links and addresses change in bursts: look once they have settled. */
static void noted(void *owner, unsigned ifindex, bool carrier)
{
	struct rf_net *n = owner;
	uint64_t at = rf_loop_clock_ns() + SETTLE_NS;

	for (uint32_t i = 0; i < n->groups; i++)
		if (ifindex && n->target[i].ifindex == ifindex)
			n->target[i].no_carrier = !carrier;
	tell_link(n);
	if (!n->look.at_ns || n->look.at_ns > at)
		rf_loop_timer(n->loop, &n->look, at);
}

/* ---- sending ---- */

static void sent(struct rf_net *n, struct target *t, int res)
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
	words(n, t, name, sizeof(name));
	if (t->failing)
		say(n, true, "sending to %s fails: %s", name, rf_error_text(-res));
	else
		say(n, false, "sending to %s works again", name);
}

struct msghdr rf_net_message(struct rf_net_way *w, struct iovec *datagram)
{
	bool six = w->to.sa.sa_family == AF_INET6;

	return (struct msghdr){
		.msg_name = &w->to,
		.msg_namelen = six ? sizeof(w->to.in6) : sizeof(w->to.in),
		.msg_iov = datagram,
		.msg_iovlen = 1,
		.msg_control = w->control_bytes ? w->control : NULL,
		.msg_controllen = w->control_bytes,
	};
}

static bool usable(const struct target *t)
{
	return !t->group || t->joined;
}

uint32_t rf_net_ways(const struct rf_net *n, struct rf_net_way *way)
{
	uint32_t ways = 0;

	for (uint32_t i = 0; i < n->targets; i++)
		if (usable(&n->target[i]))
			way[ways++] = n->target[i].way;
	return ways;
}

void rf_net_sockets(const struct rf_net *n, int fd[2])
{
	fd[0] = n->udp4.fd;
	fd[1] = n->udp6.fd;
}

void rf_net_send(struct rf_net *n, const uint8_t *data, size_t len)
{
	struct iovec datagram = {(void *)data, len};

	for (struct target *t = n->target; t < n->target + n->targets; t++) {
		const struct msghdr m = rf_net_message(&t->way, &datagram);

		if (usable(t))
			sent(n, t,
			     sendmsg(t->fd, &m, MSG_NOSIGNAL | MSG_DONTWAIT) < 0 ? -errno : 0);
	}
}

void rf_net_counts(const struct rf_net *n, struct rf_net_counts *out)
{
	*out = n->counts;
}

/* ---- opening ---- */

static void add_target(struct rf_net *n, const union rf_net_addr *to, bool group, int interface)
{
	n->target[n->targets++] = (struct target){
		.way.to = *to,
		.group = group,
		.interface = interface,
		.fd = to->sa.sa_family == AF_INET6 ? n->udp6.fd : n->udp4.fd,
	};
}

static void add_peers(struct rf_net *n, const struct rf_net_config *c)
{
	n->targets = n->groups;
	for (uint32_t i = 0; i < c->peers; i++)
		add_target(n, &c->peer[i], false, -1);
}

static void add_targets(struct rf_net *n, const struct rf_net_config *c)
{
	for (uint32_t g = 0; g < c->groups; g++) {
		for (uint32_t i = 0; i < c->interfaces; i++)
			add_target(n, &c->group[g], true, (int)i);
		if (!c->interfaces)
			add_target(n, &c->group[g], true, -1);
	}
	n->groups = n->targets;
	add_peers(n, c);
}

static bool is_any(const union rf_net_addr *a, uint32_t count, int family)
{
	for (uint32_t i = 0; i < count; i++)
		if (a[i].sa.sa_family == family)
			return true;
	return false;
}

static bool has_family(const struct rf_net_config *c, int family)
{
	return is_any(c->group, c->groups, family) || is_any(c->peer, c->peers, family);
}

static int open_sockets(struct rf_net *n, const struct rf_net_config *c, char *err, size_t size)
{
	int rc = 0;

	if (has_family(c, AF_INET))
		rc = rf_udp_open(&n->udp4, AF_INET, c, is_any(c->peer, c->peers, AF_INET), err,
				 size);
	if (!rc && has_family(c, AF_INET6))
		rc = rf_udp_open(&n->udp6, AF_INET6, c, is_any(c->peer, c->peers, AF_INET6),
				 err, size);
	return rc;
}

static int start(struct rf_net *n)
{
	int rc = rf_links_open(&n->links, n->loop, noted, n);

	if (!rc && n->udp4.fd >= 0)
		rc = rf_loop_receive(n->loop, n->udp4.fd, n->ops.got, n->ops.owner);
	if (!rc && n->udp6.fd >= 0)
		rc = rf_loop_receive(n->loop, n->udp6.fd, n->ops.got, n->ops.owner);
	return rc;
}

int rf_net_open(struct rf_net **net, struct rf_loop *loop, const struct rf_net_config *c,
		const struct rf_net_ops *ops, char *err, size_t size)
{
	uint32_t peers = c->peers > c->peers_max ? c->peers : c->peers_max;
	uint32_t most = c->groups * (c->interfaces ? c->interfaces : 1) + peers;
	struct rf_net *n = calloc(1, sizeof(*n));
	int rc = -ENOMEM;

	if (!n)
		return rc;
	*n = (struct rf_net){.loop = loop, .config = *c, .ops = *ops};
	n->udp4 = n->udp6 = (struct rf_udp){-1, -1};
	n->links.fd = -1;
	n->look = (struct rf_timer){.fire = look, .owner = n};
	n->target = calloc(most + 1, sizeof(*n->target));
	snprintf(err, size, "out of memory");
	if (n->target)
		rc = open_sockets(n, c, err, size);
	if (!rc) {
		add_targets(n, c);
		rc = start(n);
		if (rc)
			snprintf(err, size, "watching the network: %s", rf_error_text(-rc));
	}
	if (rc) {
		rf_net_close(n);
		return rc;
	}
	refresh_all(n);
	*net = n;
	return 0;
}

bool rf_net_can(const struct rf_net_config *c, const union rf_net_addr *peer, uint32_t peers)
{
	bool can = peers <= (c->peers > c->peers_max ? c->peers : c->peers_max);

	for (uint32_t i = 0; i < peers; i++)
		can &= has_family(c, peer[i].sa.sa_family);
	return can;
}

void rf_net_peers(struct rf_net *n, const union rf_net_addr *peer, uint32_t peers)
{
	memcpy(n->config.peer, peer, peers * sizeof(*peer));
	n->config.peers = peers;
	add_peers(n, &n->config);
	if ((is_any(peer, peers, AF_INET) &&
	     !rf_udp_claim(&n->udp4, AF_INET, n->config.port)) ||
	    (is_any(peer, peers, AF_INET6) &&
	     !rf_udp_claim(&n->udp6, AF_INET6, n->config.port)))
		say(n, true, RF_UDP_TAKEN, n->config.port);
}

void rf_net_close(struct rf_net *n)
{
	rf_udp_close(&n->udp4);
	rf_udp_close(&n->udp6);
	rf_links_close(&n->links);
	free(n->target);
	free(n);
}
