/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Closes client connections that nbdkit would keep open: connections from dead hosts, and all
 * connections at shutdown.
 */
#include <dirent.h>
#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <time.h>

#define NBDKIT_API_VERSION 2
#include <nbdkit-plugin.h>

#include "plugin.h"

/*
 * The plugin enables TCP keepalive because a host that loses power does not close its
 * connections. Such a connection would stay open permanently and block the shutdown of the
 * server.
 *
 * nbdkit has no keepalive option and does not expose sockets to a plugin (nbdkit(1),
 * nbdkit-plugin(3)). However, its listening sockets are open when .after_fork is called
 * (start_serving() in server/main.c), and on Linux an accepted socket inherits the keepalive
 * options from the listening socket (tcp(7), TCP_USER_TIMEOUT; tcp_create_openreq_child() in
 * net/ipv4/tcp_minisocks.c).
 */

#define IDLE_S 20
#define PROBE_INTERVAL_S 10
#define PROBES 4
/* nbdkit can call .open twice per connection, for NBD_OPT_INFO and then for NBD_OPT_GO. */
#define OPENS_PER_CONNECTION 2

static bool is_tcp(int fd)
{
	int protocol = 0;
	socklen_t len = sizeof(protocol);

	return !getsockopt(fd, SOL_SOCKET, SO_PROTOCOL, &protocol, &len) &&
	       protocol == IPPROTO_TCP;
}

static void for_each_descriptor(void (*call)(int fd))
{
	DIR *fds = opendir("/proc/self/fd");
	const struct dirent *e;

	while (fds && (e = readdir(fds)))
		if (*e->d_name != '.')
			call(atoi(e->d_name));
	if (fds)
		closedir(fds);
}

/*
 * Enables keepalive on a TCP socket. Errors are ignored, because a missing socket option only
 * delays the detection of a dead connection.
 */
static void enable_keepalive(int fd)
{
	const int on = 1, idle = IDLE_S, interval = PROBE_INTERVAL_S, probes = PROBES;
	const unsigned unsent_ms = (IDLE_S + PROBE_INTERVAL_S * PROBES) * 1000;

	if (!is_tcp(fd))
		return;
	setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &idle, sizeof(idle));
	setsockopt(fd, IPPROTO_TCP, TCP_KEEPINTVL, &interval, sizeof(interval));
	setsockopt(fd, IPPROTO_TCP, TCP_KEEPCNT, &probes, sizeof(probes));
	setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &unsent_ms, sizeof(unsent_ms));
	setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof(on));
}

/*
 * The number of upcoming .open calls that must enable TCP keepalive themselves. Clients that
 * connected before .after_fork did not inherit the option from the listening socket, so these
 * calls search all file descriptors for their sockets. The count limits how often that happens,
 * because the search is expensive with 18 descriptors per volume.
 */
static atomic_int early_opens;

/*
 * Adds the clients that are waiting in a listening socket's accept queue to early_opens,
 * because their sockets lack TCP keepalive. For a listening socket, tcpi_unacked is the length
 * of that queue (tcp_get_info() in net/ipv4/tcp.c).
 */
static void count_early_connections(int fd)
{
	struct tcp_info info;
	socklen_t len = sizeof(info);

	if (!getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &len) &&
	    info.tcpi_state == TCP_LISTEN)
		atomic_fetch_add(&early_opens, OPENS_PER_CONNECTION * (int)info.tcpi_unacked);
}

void rf_keepalive_init(void)
{
	for_each_descriptor(enable_keepalive);
	for_each_descriptor(count_early_connections);
}

void rf_keepalive_on_open(void)
{
	if (atomic_load(&early_opens) > 0 && atomic_fetch_sub(&early_opens, 1) > 0)
		for_each_descriptor(enable_keepalive);
}

/*
 * On SIGTERM, nbdkit stops accepting connections and waits until the last client disconnects.
 * Idle clients are not notified, so they would block the shutdown while no client can write.
 * The shutdown thread therefore closes the read side of each connection. nbdkit completes the
 * requests that it has received and then disconnects the client.
 *
 * A plugin can detect the shutdown only through nbdkit_nanosleep(3), which then returns early
 * (server/public.c). The shutdown thread has no client connection that could interrupt the
 * sleep.
 */

#define FOREVER_S 1000000000u
#define RETRY_NS 50000000

static pthread_t thread;
static bool thread_started;
static atomic_bool is_unloading;

static bool is_client_socket(int fd)
{
	int type = 0, is_listening = 1;
	socklen_t len = sizeof(type);

	return fd > 2 && !getsockopt(fd, SOL_SOCKET, SO_TYPE, &type, &len) &&
	       type == SOCK_STREAM &&
	       !getsockopt(fd, SOL_SOCKET, SO_ACCEPTCONN, &is_listening, &len) && !is_listening;
}

static void shutdown_client_socket(int fd)
{
	if (is_client_socket(fd))
		shutdown(fd, SHUT_RD);
}

static void *run_shutdown_thread(void *unused)
{
	const struct timespec retry_delay = {.tv_nsec = RETRY_NS};

	while (!nbdkit_nanosleep(FOREVER_S, 0))
		;
	if (errno != ESHUTDOWN)
		return unused;
	/*
	 * Close the connections repeatedly, because nbdkit may have accepted another connection
	 * just before it stopped listening.
	 */
	while (!atomic_load(&is_unloading)) {
		for_each_descriptor(shutdown_client_socket);
		nanosleep(&retry_delay, NULL);
	}
	return unused;
}

void rf_shutdown_start_thread(void)
{
	sigset_t all, before;

	/* Block all signals in the new thread, because nbdkit handles them. */
	sigfillset(&all);
	pthread_sigmask(SIG_SETMASK, &all, &before);
	thread_started = !pthread_create(&thread, NULL, run_shutdown_thread, NULL);
	pthread_sigmask(SIG_SETMASK, &before, NULL);
	if (!thread_started)
		nbdkit_error(
			"Failed to start the thread that closes connections at shutdown. After "
			"SIGTERM, this server will not exit until all clients disconnect.");
}

void rf_shutdown_stop_thread(void)
{
	atomic_store(&is_unloading, true);
	if (thread_started)
		pthread_join(thread, NULL);
	thread_started = false;
}
