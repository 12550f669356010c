/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "client_limit.h"

#include <netinet/in.h>
#include <pthread.h>
#include <stdint.h>
#include <string.h>
#include <sys/socket.h>

#include "daemon/lib/sys/clock.h"

struct http_client {
	bool in_use, disconnected;
	int fd;
	/* Time at which the client connected or its last response was completed. */
	uint64_t since_ns;
	/*
	 * The client's IPv4 address or IPv6 /64 prefix. Connections are counted per prefix,
	 * because one host can use every address of a /64.
	 */
	uint64_t network;
};

static struct http_client clients[HTTP_CLIENTS_SOCKETS];
static pthread_mutex_t clients_lock = PTHREAD_MUTEX_INITIALIZER;

static uint64_t client_network(const struct sockaddr *sa)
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
 * Disconnect a client from any thread. The thread that serves the connection then reads EOF and
 * closes the socket. The descriptor cannot have been reused, because libmicrohttpd calls
 * client_limit_on_connection(), which takes the lock, before it closes a socket (see
 * MHD_cleanup_connections() in libmicrohttpd).
 */
static void disconnect_client(struct http_client *p)
{
	shutdown(p->fd, SHUT_RDWR);
	p->disconnected = true;
}

static bool is_http_client_open(const struct http_client *p)
{
	return p->in_use && !p->disconnected;
}

static unsigned count_network_clients(uint64_t from)
{
	unsigned n = 0;

	for (unsigned i = 0; i < HTTP_CLIENTS_SOCKETS; i++)
		n += is_http_client_open(&clients[i]) && clients[i].network == from;
	return n;
}

static void evict_slowest_client(void)
{
	struct http_client *slowest = NULL;
	unsigned all = 0, most = 0;

	for (struct http_client *p = clients; p < clients + HTTP_CLIENTS_SOCKETS; p++) {
		unsigned n = is_http_client_open(p) ? count_network_clients(p->network) : 0;

		all += is_http_client_open(p);
		if (n > most || (n && n == most && p->since_ns < slowest->since_ns)) {
			slowest = p;
			most = n;
		}
	}
	if (all > HTTP_CLIENTS_MAX)
		disconnect_client(slowest);
}

static struct http_client *register_client(struct MHD_Connection *c)
{
	const union MHD_ConnectionInfo *fd, *address;
	struct http_client *p = clients;

	while (p < clients + HTTP_CLIENTS_SOCKETS && p->in_use)
		p++;
	fd = MHD_get_connection_info(c, MHD_CONNECTION_INFO_CONNECTION_FD);
	address = MHD_get_connection_info(c, MHD_CONNECTION_INFO_CLIENT_ADDRESS);
	if (p == clients + HTTP_CLIENTS_SOCKETS || !fd || !address)
		return NULL;
	*p = (struct http_client){
		.in_use = true,
		.fd = fd->connect_fd,
		.since_ns = rf_clock_ns(CLOCK_MONOTONIC),
		.network = client_network(address->client_addr),
	};
	return p;
}

void client_limit_on_connection(void *arg, struct MHD_Connection *c, void **client,
				enum MHD_ConnectionNotificationCode what)
{
	(void)arg;
	pthread_mutex_lock(&clients_lock);
	if (what == MHD_CONNECTION_NOTIFY_STARTED) {
		*client = register_client(c);
		evict_slowest_client();
	} else if (*client) {
		((struct http_client *)*client)->in_use = false;
	}
	pthread_mutex_unlock(&clients_lock);
}

void client_limit_on_completed(void *arg, struct MHD_Connection *c, void **request,
			       enum MHD_RequestTerminationCode how)
{
	const union MHD_ConnectionInfo *i =
		MHD_get_connection_info(c, MHD_CONNECTION_INFO_SOCKET_CONTEXT);
	struct http_client *p = i ? i->socket_context : NULL;

	(void)arg;
	(void)request;
	(void)how;
	if (!p)
		return;
	pthread_mutex_lock(&clients_lock);
	p->since_ns = rf_clock_ns(CLOCK_MONOTONIC);
	pthread_mutex_unlock(&clients_lock);
}

void client_limit_expire(void)
{
	uint64_t now;

	pthread_mutex_lock(&clients_lock);
	now = rf_clock_ns(CLOCK_MONOTONIC);
	for (struct http_client *p = clients; p < clients + HTTP_CLIENTS_SOCKETS; p++)
		if (is_http_client_open(p) &&
		    now - p->since_ns >= HTTP_REQUEST_TIMEOUT_S * 1000000000ull)
			disconnect_client(p);
	pthread_mutex_unlock(&clients_lock);
}
