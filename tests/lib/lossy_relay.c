/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * rf-relay LOST LATE MS PORT=ADDRESS:PORT...
 *
 * Simulates an unreliable network between unicast peers. The relay forwards the datagrams that
 * arrive on each port to the given address. Of every 1000 datagrams it drops LOST, and delays
 * LATE by up to MS milliseconds, which reorders them.
 */
#include <arpa/inet.h>
#include <poll.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define PORTS 16u
#define WAITING 4096u
#define BYTES 2048u

static struct sockaddr_in to[PORTS];
static struct pollfd in[PORTS];
static unsigned ports;
static struct waiting {
	int64_t at_us; /* The datagram is due at this time. 0 marks a free entry. */
	unsigned port;
	ssize_t len;
	char data[BYTES];
} waiting[WAITING];

static int64_t now_us(void)
{
	struct timespec t;

	clock_gettime(CLOCK_MONOTONIC, &t);
	return (int64_t)t.tv_sec * 1000000 + t.tv_nsec / 1000;
}

/* Adds a forwarding rule of the form "7501=10.99.0.1:7411". */
static int add_forwarding_rule(const char *text)
{
	struct sockaddr_in here = {.sin_family = AF_INET};
	unsigned port, there;
	char address[16];

	if (ports == PORTS || sscanf(text, "%u=%15[0-9.]:%u", &port, address, &there) != 3)
		return -1;
	to[ports] = (struct sockaddr_in){.sin_family = AF_INET, .sin_port = htons(there)};
	here.sin_port = htons((uint16_t)port);
	in[ports] = (struct pollfd){.fd = socket(AF_INET, SOCK_DGRAM, 0), .events = POLLIN};
	return inet_pton(AF_INET, address, &to[ports].sin_addr) == 1 &&
			       bind(in[ports].fd, (struct sockaddr *)&here, sizeof(here)) == 0
		       ? (int)ports++
		       : -1;
}

static void forward_datagram(unsigned port, const char *data, ssize_t len)
{
	sendto(in[port].fd, data, (size_t)len, 0, (struct sockaddr *)&to[port],
	       sizeof(to[port]));
}

static void delay_datagram(unsigned port, const char *data, ssize_t len, int64_t us)
{
	for (unsigned i = 0; i < WAITING; i++)
		if (!waiting[i].at_us) {
			waiting[i].at_us = now_us() + us;
			waiting[i].port = port;
			waiting[i].len = len;
			memcpy(waiting[i].data, data, (size_t)len);
			return;
		}
}

/*
 * Forwards the datagrams that are due. Returns the milliseconds until the next one is due, or
 * -1 if none is waiting.
 */
static int forward_due_datagrams(void)
{
	int64_t now = now_us(), next = 0;

	for (unsigned i = 0; i < WAITING; i++) {
		struct waiting *w = &waiting[i];

		if (w->at_us && w->at_us <= now) {
			forward_datagram(w->port, w->data, w->len);
			w->at_us = 0;
		} else if (w->at_us && (!next || w->at_us < next)) {
			next = w->at_us;
		}
	}
	return next ? (int)((next - now) / 1000) + 1 : -1;
}

int main(int argc, char **argv)
{
	long lost, late, ms;
	char data[BYTES];

	for (int i = 4; i < argc; i++)
		if (add_forwarding_rule(argv[i]) < 0) {
			fprintf(stderr, "rf-relay: %s: no such way\n", argv[i]);
			return 1;
		}
	if (!ports) {
		fprintf(stderr, "usage: rf-relay LOST LATE MS PORT=ADDRESS:PORT...\n");
		return 64;
	}
	lost = atol(argv[1]);
	late = atol(argv[2]);
	ms = atol(argv[3]);
	while (poll(in, ports, forward_due_datagrams()) >= 0)
		for (unsigned p = 0; p < ports; p++) {
			ssize_t n = in[p].revents ? recv(in[p].fd, data, sizeof(data), 0) : -1;
			long fate = random() % 1000;

			if (n < 0 || fate < lost)
				continue;
			if (fate < lost + late)
				delay_datagram(p, data, n, 1 + random() % (ms * 1000));
			else
				forward_datagram(p, data, n);
		}
	return 1;
}
