/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tests sending and receiving datagrams over a real veth pair. The pair is in a private network
 * namespace, so that the tests can remove and restore an interface.
 */
#include <arpa/inet.h>
#include <net/if.h>
#include <sched.h>
#include <sys/socket.h>

#include "daemon/net/net.h"
#include "io_support.h"

#define PORT 7465

struct heard {
	struct rf_loop *loop;
	struct rf_net *net;
	int count, lines, warnings;
	size_t len;
	char last[8], line[200];
};

static void got(void *owner, const uint8_t *data, size_t len)
{
	struct heard *h = owner;

	h->count++;
	h->len = len;
	memcpy(h->last, data, len < 7 ? len : 7);
}

static void linked(void *owner, bool up)
{
	(void)owner;
	(void)up;
}

static void said(void *owner, bool warning, const char *line)
{
	struct heard *h = owner;

	h->lines++;
	h->warnings += warning;
	snprintf(h->line, sizeof(h->line), "%s", line);
}

static void sh(const char *command)
{
	if (system(command) != 0) {
		printf("cannot: %s\n", command);
		exit(77);
	}
}

static void make_namespace(void)
{
	if (unshare(CLONE_NEWNET) != 0) {
		printf("needs root: a network namespace of its own\n");
		exit(77);
	}
	sh("ip link set lo up && ip link add rfa type veth peer name rfb &&"
	   "ip addr add 10.88.0.1/24 dev rfa && ip link set rfa up && ip link set rfb up");
}

static struct rf_net_config config_of(int family, const char *interface)
{
	struct rf_net_config c = {.groups = 1, .port = PORT, .ttl = 1};

	if (family == AF_INET) {
		c.group[0].in.sin_family = AF_INET;
		c.group[0].in.sin_port = htons(PORT);
		inet_pton(AF_INET, "239.255.74.65", &c.group[0].in.sin_addr);
	} else {
		c.group[0].in6.sin6_family = AF_INET6;
		c.group[0].in6.sin6_port = htons(PORT);
		inet_pton(AF_INET6, "ff02::7465", &c.group[0].in6.sin6_addr);
	}
	if (interface) {
		c.interfaces = 1;
		snprintf(c.interface[0], sizeof(c.interface[0]), "%s", interface);
	}
	return c;
}

static void add_peer(struct rf_net_config *c, const char *address, uint16_t port)
{
	union rf_net_addr *a = &c->peer[c->peers++];

	a->in.sin_family = AF_INET;
	a->in.sin_port = htons(port);
	inet_pton(AF_INET, address, &a->in.sin_addr);
}

static void open_net(struct heard *h, const struct rf_net_config *c)
{
	struct rf_net_ops ops = {
		.owner = h, .on_datagram = got, .log = said, .on_link_change = linked};
	char err[256] = "";

	memset(h, 0, sizeof(*h));
	h->loop = io_loop();
	assert_int_equal(rf_net_open(&h->net, h->loop, c, &ops, err, sizeof(err)), 0);
}

static void close_net(struct heard *h)
{
	rf_loop_close(h->loop);
	rf_net_close(h->net);
}

static void send_text(struct heard *h, const char *text)
{
	rf_net_send(h->net, (const uint8_t *)text, strlen(text));
}

static int wanted;

static bool enough(void *arg)
{
	return ((struct heard *)arg)->count >= wanted;
}

static bool arrives(struct heard *h, int count)
{
	wanted = count;
	return io_run(h->loop, enough, h, LIMIT_NS);
}

/* Own datagrams come back by the group; that is how these tests hear. */
static void multicast_of(int family)
{
	struct rf_net_config c = config_of(family, "rfa");
	struct heard h;

	open_net(&h, &c);
	send_text(&h, "hello");
	assert_true(arrives(&h, 1));
	assert_int_equal(h.len, 5);
	assert_memory_equal(h.last, "hello", 5);
	assert_int_equal(h.warnings, 0);
	close_net(&h);
}

static void receives_ipv4_multicast(void **state)
{
	(void)state;
	multicast_of(AF_INET);
}

static bool sends_six(void *arg)
{
	struct heard *h = arg;

	if (h->count)
		return true;
	send_text(h, "six"); /* until the address is no longer tentative */
	return false;
}

static void receives_ipv6_multicast(void **state)
{
	struct rf_net_config c = config_of(AF_INET6, "rfa");
	struct heard h;

	(void)state;
	open_net(&h, &c);
	assert_true(io_run(h.loop, sends_six, &h, LIMIT_NS));
	assert_memory_equal(h.last, "six", 3);
	close_net(&h);
}

static void peers_are_sent_to_as_well(void **state)
{
	struct rf_net_config c = config_of(AF_INET, "rfa");
	struct heard h;

	(void)state;
	add_peer(&c, "127.0.0.1", PORT);
	add_peer(&c, "10.88.0.1", PORT);
	open_net(&h, &c);
	send_text(&h, "hello");
	assert_true(arrives(&h, 3));
	close_net(&h);
}

static bool failed_and_heard(void *arg)
{
	struct heard *h = arg;
	struct rf_net_counts n;

	rf_net_get_counts(h->net, &n);
	return n.failed >= 1 && h->count >= 1;
}

/* An unreachable peer costs nothing but a count and one line. */
static void error_is_counted_and_logged_once(void **state)
{
	struct rf_net_config c = config_of(AF_INET, NULL);
	struct rf_net_counts n;
	struct heard h;

	(void)state;
	c.groups = 0;
	add_peer(&c, "203.0.113.9", PORT); /* no route here */
	add_peer(&c, "127.0.0.1", PORT);
	open_net(&h, &c);
	for (int i = 1; i <= 3; i++) {
		send_text(&h, "hello");
		assert_true(arrives(&h, i));
		assert_true(io_run(h.loop, failed_and_heard, &h, LIMIT_NS));
	}
	rf_net_get_counts(h.net, &n);
	assert_int_equal(n.failed, 3);
	assert_int_equal(n.sent, 3);
	assert_int_equal(h.warnings, 1);
	assert_non_null(strstr(h.line, "203.0.113.9"));
	close_net(&h);
}

static bool said_something(void *arg)
{
	return ((struct heard *)arg)->lines >= wanted;
}

/* CASES: an interface that goes and comes back. */
static void an_interface_that_returns_is_joined_again(void **state)
{
	struct rf_net_config c = config_of(AF_INET, "rfc");
	struct heard h;

	(void)state;
	open_net(&h, &c); /* not there yet */
	assert_int_equal(h.warnings, 1);
	assert_non_null(strstr(h.line, "rfc"));
	send_text(&h, "x");
	for (int round = 0; round < 3; round++) {
		sh("ip link add rfc type veth peer name rfd && ip addr add 10.89.0.1/24 dev rfc"
		   " && ip link set rfc up && ip link set rfd up");
		wanted = 2 + 2 * round;
		assert_true(io_run(h.loop, said_something, &h, LIMIT_NS));
		assert_int_equal(h.warnings, 1 + round);
		send_text(&h, "hello");
		assert_true(arrives(&h, round + 1));
		sh("ip link del rfc");
		wanted = 3 + 2 * round;
		assert_true(io_run(h.loop, said_something, &h, LIMIT_NS));
		assert_int_equal(h.warnings, 2 + round);
	}
	close_net(&h);
}

/* Links of others that come and go must not make us deaf, nor talkative. */
static void other_interfaces_do_not_matter(void **state)
{
	struct rf_net_config c = config_of(AF_INET, "rfa");
	struct heard h;

	(void)state;
	open_net(&h, &c);
	for (int i = 1; i <= 5; i++) {
		sh("ip link add rfx type veth peer name rfy && ip link del rfx");
		send_text(&h, "hello");
		assert_true(arrives(&h, i));
	}
	assert_int_equal(h.lines, 0);
	close_net(&h);
}

static void a_busy_port_is_refused(void **state)
{
	struct rf_net_config c = config_of(AF_INET, "rfa");
	/* not the port of the other tests: the kernel ends a ring in its own time */
	struct sockaddr_in a = {.sin_family = AF_INET, .sin_port = htons(PORT + 1)};
	struct rf_net_ops ops = {.on_datagram = got, .log = said, .on_link_change = linked};
	struct rf_loop *l = io_loop();
	struct rf_net *n = NULL;
	char err[256] = "";
	int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);

	(void)state;
	c.port = PORT + 1;
	assert_int_equal(bind(fd, (struct sockaddr *)&a, sizeof(a)), 0);
	assert_int_equal(rf_net_open(&n, l, &c, &ops, err, sizeof(err)), -EADDRINUSE);
	assert_non_null(strstr(err, "7466"));
	rf_loop_close(l);
	close(fd);
}

/* Two clusters on one host: both hear their groups, and one alone its peers. */
static void second_socket_does_not_steal_unicast(void **state)
{
	struct rf_net_config first = config_of(AF_INET, "rfa"), second = first;
	struct rf_net_ops ops = {.on_datagram = got, .log = said, .on_link_change = linked};
	struct rf_loop *l = io_loop();
	struct rf_net *n = NULL;
	char err[256] = "";
	struct heard a, b;

	(void)state;
	first.port = second.port = PORT + 2;
	first.group[0].in.sin_port = second.group[0].in.sin_port = htons(PORT + 2);
	add_peer(&first, "10.88.0.1", PORT + 2);
	second.peers_max = 1;
	open_net(&a, &first);
	assert_int_equal(rf_net_open(&n, l, &first, &ops, err, sizeof(err)), -EADDRINUSE);
	assert_non_null(
		strstr(err, "7467 is in use for unicast by another ringfenced on this host"));
	rf_loop_close(l);
	open_net(&b, &second);
	send_text(&a, "hello");
	assert_true(arrives(&a, 2)); /* by the group, and as its own peer */
	assert_true(arrives(&b, 1));
	send_text(&b, "there");
	assert_true(arrives(&b, 2));
	assert_true(arrives(&a, 3));
	rf_net_set_peers(b.net, first.peer, 1); /* by a reload */
	assert_int_equal(b.warnings, 1);
	assert_non_null(strstr(b.line, "another ringfenced on this host"));
	close_net(&a);
	rf_net_set_peers(b.net, first.peer, 1);
	assert_int_equal(b.warnings, 1);
	close_net(&b);
}

static void a_vote_for_each_volume_arrives(void **state)
{
	struct rf_net_config c = config_of(AF_INET, "rfa");
	struct rf_net_counts n;
	struct heard h;

	(void)state;
	open_net(&h, &c);
	for (int i = 0; i < 256; i++)
		send_text(&h, "hello");
	rf_net_get_counts(h.net, &n);
	assert_int_equal(n.dropped, 0);
	assert_true(arrives(&h, 256));
	close_net(&h);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(receives_ipv4_multicast),
		cmocka_unit_test(receives_ipv6_multicast),
		cmocka_unit_test(peers_are_sent_to_as_well),
		cmocka_unit_test(error_is_counted_and_logged_once),
		cmocka_unit_test(an_interface_that_returns_is_joined_again),
		cmocka_unit_test(other_interfaces_do_not_matter),
		cmocka_unit_test(a_busy_port_is_refused),
		cmocka_unit_test(second_socket_does_not_steal_unicast),
		cmocka_unit_test(a_vote_for_each_volume_arrives),
	};

	cmocka_set_message_output(CM_OUTPUT_TAP);
	make_namespace();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
