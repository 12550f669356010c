/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests a TCP port. See tcp.h. RFC 9293 describes the segments. */
#include <errno.h>
#include <linux/filter.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <string.h>
#include <sys/param.h>
#include <sys/random.h>
#include <unistd.h>

#include "daemon/lib/sys/clock.h"
#include "tcp.h"

#define SYN_INTERVAL_MS 300

union endpoint {
	struct sockaddr any;
	struct sockaddr_in v4;
	struct sockaddr_in6 v6;
};

static union endpoint make_endpoint(const struct rf_service_address *a, uint16_t port)
{
	union endpoint e = {
		.v6 = {.sin6_family = (sa_family_t)a->family, .sin6_port = htons(port)}};

	if (a->family == AF_INET)
		memcpy(&e.v4.sin_addr, &a->ip, sizeof(e.v4.sin_addr));
	else
		e.v6.sin6_addr = a->ip;
	return e;
}

static enum rf_port_state classify_socket_error(int error)
{
	errno = error;
	return error == ECONNREFUSED || error == ENETUNREACH || error == EHOSTUNREACH ||
			       error == EADDRNOTAVAIL || error == EAFNOSUPPORT
		       ? RF_PORT_CLOSED
		       : RF_PORT_UNTESTED;
}

static bool await_socket(int fd, short events, long long end_ms)
{
	struct pollfd p = {.fd = fd, .events = events};

	for (long long left_ms; (left_ms = end_ms - rf_boot_ms()) > 0;)
		if (poll(&p, 1, (int)left_ms) > 0)
			return true;
	return false;
}

/* Covers the pseudo-header and the segment (RFC 9293, 3.1). The kernel does this for IPv6. */
static uint16_t compute_ipv4_checksum(const union endpoint *from, const union endpoint *to,
				      const struct tcphdr *syn)
{
	uint16_t word[6 + sizeof(*syn) / 2] = {[4] = htons(IPPROTO_TCP), htons(sizeof(*syn))};
	uint32_t sum = 0;

	memcpy(word, &from->v4.sin_addr, 4);
	memcpy(word + 2, &to->v4.sin_addr, 4);
	memcpy(word + 6, syn, sizeof(*syn));
	for (size_t i = 0; i < sizeof(word) / sizeof(*word); i++)
		sum += word[i];
	while (sum >> 16)
		sum = (sum & 0xffff) + (sum >> 16);
	return (uint16_t)~sum;
}

/* Reads one segment. Returns RF_PORT_SILENT if it is not the reply to `syn`. */
static enum rf_port_state receive_syn_reply(int raw, int family, const struct tcphdr *syn)
{
	uint8_t packet[128];
	const ssize_t bytes = recv(raw, packet, sizeof(packet), MSG_DONTWAIT);
	/* Only an IPv4 socket receives the IP header (raw(7)). */
	const size_t skipped = bytes > 0 && family == AF_INET ? 4u * (*packet & 0xf) : 0;
	struct tcphdr reply;

	/* A connected raw socket also receives the ICMP errors of its peer. */
	if (bytes < 0 && errno != EAGAIN && errno != EINTR)
		return RF_PORT_CLOSED;
	if (bytes < (ssize_t)(skipped + sizeof(reply)))
		return RF_PORT_SILENT;
	memcpy(&reply, packet + skipped, sizeof(reply));
	if (reply.source != syn->dest || reply.dest != syn->source || !reply.ack ||
	    ntohl(reply.ack_seq) != ntohl(syn->seq) + 1)
		return RF_PORT_SILENT;
	return reply.syn && !reply.rst ? RF_PORT_OPEN : RF_PORT_CLOSED;
}

/*
 * `owner` reserves the source port, but is not connected. The kernel therefore answers the
 * server's SYN-ACK with a reset, which discards the request on the server.
 */
static enum rf_port_state exchange_syn(int raw, int owner, const struct rf_service_address *a,
				       uint16_t port, long long end_ms)
{
	const int checksum_offset = offsetof(struct tcphdr, check);
	struct tcphdr syn = {.dest = htons(port), .doff = 5, .syn = 1, .window = htons(1024)};
	union endpoint to = make_endpoint(a, 0), from = {0};
	enum rf_port_state state = RF_PORT_SILENT;
	socklen_t bytes = sizeof(from);

	if (connect(raw, &to.any, sizeof(to)) || getsockname(raw, &from.any, &bytes))
		return classify_socket_error(errno);
	from.v4.sin_port = 0;
	if (bind(owner, &from.any, bytes) || getsockname(owner, &from.any, &bytes))
		return RF_PORT_UNTESTED;
	syn.source = from.v4.sin_port;
	(void)!getrandom(&syn.seq, sizeof(syn.seq), GRND_NONBLOCK);
	if (a->family == AF_INET)
		syn.check = compute_ipv4_checksum(&from, &to, &syn);
	else if (setsockopt(raw, IPPROTO_IPV6, IPV6_CHECKSUM, &checksum_offset, sizeof(int)))
		return RF_PORT_UNTESTED;
	while (state == RF_PORT_SILENT && rf_boot_ms() < end_ms) {
		const long long resend_ms = MIN(end_ms, rf_boot_ms() + SYN_INTERVAL_MS);

		if (send(raw, &syn, sizeof(syn), MSG_DONTWAIT) < 0)
			return classify_socket_error(errno);
		while (state == RF_PORT_SILENT && await_socket(raw, POLLIN, resend_ms))
			state = receive_syn_reply(raw, a->family, &syn);
	}
	return state;
}

/* Lets the socket receive only replies to a SYN, so that other traffic cannot displace them. */
static void filter_syn_replies(int raw, int family)
{
	struct sock_filter code[] = {
		family == AF_INET ? (struct sock_filter)BPF_STMT(BPF_LDX | BPF_B | BPF_MSH, 0)
				  : (struct sock_filter)BPF_STMT(BPF_LDX | BPF_IMM, 0),
		BPF_STMT(BPF_LD | BPF_B | BPF_IND, offsetof(struct tcphdr, th_flags)),
		BPF_JUMP(BPF_JMP | BPF_JSET | BPF_K, TH_SYN | TH_RST, 0, 1),
		BPF_STMT(BPF_RET | BPF_K, UINT16_MAX),
		BPF_STMT(BPF_RET | BPF_K, 0),
	};
	const struct sock_fprog program = {sizeof(code) / sizeof(*code), code};

	setsockopt(raw, SOL_SOCKET, SO_ATTACH_FILTER, &program, sizeof(program));
}

enum rf_port_state rf_port_test_listener(const struct rf_service_address *a, uint16_t port,
					 int timeout_ms)
{
	const int raw = socket(a->family, SOCK_RAW | SOCK_CLOEXEC, IPPROTO_TCP);
	const int owner = raw < 0 ? -1 : socket(a->family, SOCK_STREAM | SOCK_CLOEXEC, 0);
	enum rf_port_state state = classify_socket_error(errno);

	if (owner >= 0) {
		filter_syn_replies(raw, a->family);
		state = exchange_syn(raw, owner, a, port, rf_boot_ms() + timeout_ms);
		close(owner);
	}
	if (raw >= 0)
		close(raw);
	return state;
}

static enum rf_port_state await_server(int fd, const union endpoint *to, long long end_ms)
{
	socklen_t bytes = sizeof(int);
	int error = 0;

	if (connect(fd, &to->any, sizeof(*to)) && errno != EINPROGRESS)
		return classify_socket_error(errno);
	if (!await_socket(fd, POLLOUT, end_ms))
		return RF_PORT_SILENT;
	getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &bytes);
	/* Only a server that has accepted the connection can have reset it already. */
	if (error && error != ECONNRESET && error != EPIPE)
		return classify_socket_error(error);
	shutdown(fd, SHUT_WR);
	return await_socket(fd, POLLIN, end_ms) ? RF_PORT_OPEN : RF_PORT_SILENT;
}

enum rf_port_state rf_port_test_server(const struct rf_service_address *a, uint16_t port,
				       int timeout_ms)
{
	const int fd = socket(a->family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	const union endpoint to = make_endpoint(a, port);
	enum rf_port_state state;

	if (fd < 0)
		return classify_socket_error(errno);
	state = await_server(fd, &to, rf_boot_ms() + timeout_ms);
	close(fd);
	return state;
}
