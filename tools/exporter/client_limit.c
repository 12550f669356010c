/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "client_limit.h"

#include <netinet/in.h>
#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>

struct place {
	bool taken, ended;
	int fd;
	uint64_t since_ns; /* end of the last answer, or of connecting */
	uint64_t from; /* IPv4 address; of IPv6 the network, all of which one host can have */
};

static struct place places[HTTP_CLIENTS_SOCKETS];
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;

static uint64_t now_ns(void)
{
	struct timespec t;

	clock_gettime(CLOCK_MONOTONIC, &t);
	return (uint64_t)t.tv_sec * 1000000000u + (uint64_t)t.tv_nsec;
}

static uint64_t network_of(const struct sockaddr *sa)
{
	uint64_t network = 0;

	if (sa && sa->sa_family == AF_INET)
		return ((const struct sockaddr_in *)(const void *)sa)->sin_addr.s_addr;
	if (sa && sa->sa_family == AF_INET6)
		memcpy(&network, &((const struct sockaddr_in6 *)(const void *)sa)->sin6_addr,
		       sizeof(network));
	return network;
}

/*
 * From any thread: the thread that serves the connection reads its end and closes it. The
 * descriptor is still this connection's: libmicrohttpd notifies before it closes
 * (MHD_cleanup_connections() in its daemon.c), and that takes the lock.
 */
static void end(struct place *p)
{
	shutdown(p->fd, SHUT_RDWR);
	p->ended = true;
}

static bool here(const struct place *p)
{
	return p->taken && !p->ended;
}

static unsigned count_from(uint64_t from)
{
	unsigned n = 0;

	for (unsigned i = 0; i < HTTP_CLIENTS_SOCKETS; i++)
		n += here(&places[i]) && places[i].from == from;
	return n;
}

static void make_room(void)
{
	struct place *slowest = NULL;
	unsigned all = 0, most = 0;

	for (struct place *p = places; p < places + HTTP_CLIENTS_SOCKETS; p++) {
		unsigned n = here(p) ? count_from(p->from) : 0;

		all += here(p);
		if (n > most || (n && n == most && p->since_ns < slowest->since_ns)) {
			slowest = p;
			most = n;
		}
	}
	if (all > HTTP_CLIENTS_MAX)
		end(slowest);
}

static struct place *take_place(struct MHD_Connection *c)
{
	const union MHD_ConnectionInfo *fd, *address;
	struct place *p = places;

	while (p < places + HTTP_CLIENTS_SOCKETS && p->taken)
		p++;
	fd = MHD_get_connection_info(c, MHD_CONNECTION_INFO_CONNECTION_FD);
	address = MHD_get_connection_info(c, MHD_CONNECTION_INFO_CLIENT_ADDRESS);
	if (p == places + HTTP_CLIENTS_SOCKETS || !fd || !address)
		return NULL;
	*p = (struct place){
		.taken = true,
		.fd = fd->connect_fd,
		.since_ns = now_ns(),
		.from = network_of(address->client_addr),
	};
	return p;
}

void http_clients_notify(void *arg, struct MHD_Connection *c, void **place,
			 enum MHD_ConnectionNotificationCode what)
{
	(void)arg;
	pthread_mutex_lock(&lock);
	if (what == MHD_CONNECTION_NOTIFY_STARTED) {
		*place = take_place(c);
		make_room();
	} else if (*place) {
		((struct place *)*place)->taken = false;
	}
	pthread_mutex_unlock(&lock);
}

void http_clients_answered(void *arg, struct MHD_Connection *c, void **request,
			   enum MHD_RequestTerminationCode how)
{
	const union MHD_ConnectionInfo *i =
		MHD_get_connection_info(c, MHD_CONNECTION_INFO_SOCKET_CONTEXT);
	struct place *p = i ? i->socket_context : NULL;

	(void)arg;
	(void)request;
	(void)how;
	if (!p)
		return;
	pthread_mutex_lock(&lock);
	p->since_ns = now_ns();
	pthread_mutex_unlock(&lock);
}

void http_clients_expire(void)
{
	uint64_t now;

	pthread_mutex_lock(&lock);
	now = now_ns();
	for (struct place *p = places; p < places + HTTP_CLIENTS_SOCKETS; p++)
		if (here(p) && now - p->since_ns >= HTTP_REQUEST_S * 1000000000ull)
			end(p);
	pthread_mutex_unlock(&lock);
}
