/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Ending client connections that nbdkit would keep: those of dead hosts, and all at shutdown.
 */
#include <dirent.h>
#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <time.h>

#define NBDKIT_API_VERSION 2
#include <nbdkit-plugin.h>

#include "plugin.h"

/* ---- TCP keepalive ---- */

/*
 * A host that lost its power closes no connection: without keepalive it stands for ever, and
 * the server waits for it when it is to end.
 *
 * nbdkit has no option for that and shows a plugin no descriptor (nbdkit(1), nbdkit-plugin(3)).
 * But its listening sockets are open when .after_fork is called (start_serving() in
 * server/main.c), and on Linux an accepted socket inherits these options from the listening
 * one (tcp(7), TCP_USER_TIMEOUT; tcp_create_openreq_child() in net/ipv4/tcp_minisocks.c).
 */

#define IDLE_S 20
#define PROBE_INTERVAL_S 10
#define PROBES 4
#define OPENS_PER_CONNECTION 2 /* of one connection: NBD_OPT_INFO, then NBD_OPT_GO */

bool rf_is_tcp(int fd)
{
	int protocol = 0;
	socklen_t len = sizeof(protocol);

	return !getsockopt(fd, SOL_SOCKET, SO_PROTOCOL, &protocol, &len) &&
	       protocol == IPPROTO_TCP;
}

void rf_for_each_descriptor(void (*call)(int fd))
{
	DIR *fds = opendir("/proc/self/fd");
	const struct dirent *e;

	while (fds && (e = readdir(fds)))
		if (*e->d_name != '.')
			call(atoi(e->d_name));
	if (fds)
		closedir(fds);
}

/* Best effort: a kernel that knows less of it keeps a dead connection for longer. */
static void enable_keepalive(int fd)
{
	const int on = 1, idle = IDLE_S, interval = PROBE_INTERVAL_S, probes = PROBES;
	const unsigned unsent_ms = (IDLE_S + PROBE_INTERVAL_S * PROBES) * 1000;

	if (!rf_is_tcp(fd))
		return;
	setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &idle, sizeof(idle));
	setsockopt(fd, IPPROTO_TCP, TCP_KEEPINTVL, &interval, sizeof(interval));
	setsockopt(fd, IPPROTO_TCP, TCP_KEEPCNT, &probes, sizeof(probes));
	setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &unsent_ms, sizeof(unsent_ms));
	setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof(on));
}

/* Who was quicker than .after_fork inherited nothing, and is among the first that are accepted.
 * Only for these are all descriptors looked at again: each volume has 18. */
static atomic_int early_opens;

/* Of a listening socket tcpi_unacked is the length of its queue (tcp_get_info() in
 * net/ipv4/tcp.c). */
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
	rf_for_each_descriptor(enable_keepalive);
	rf_for_each_descriptor(count_early_connections);
}

void rf_keepalive_on_open(void)
{
	if (atomic_load(&early_opens) > 0 && atomic_fetch_sub(&early_opens, 1) > 0)
		rf_for_each_descriptor(enable_keepalive);
}

/* ---- shutdown ---- */

/*
 * On SIGTERM nbdkit takes nobody new, and waits until the last client has left. Clients that
 * are idle hear nothing of it: they stay, and nobody can write meanwhile. So their connections
 * are ended here: what was asked is still answered, then each reads the end.
 *
 * nbdkit tells a plugin only by nbdkit_nanosleep(3), which returns early then (server/public.c;
 * it has no connection in a thread of ours).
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
	while (!atomic_load(&is_unloading)) { /* one may have been accepted last */
		rf_for_each_descriptor(shutdown_client_socket);
		nanosleep(&retry_delay, NULL);
	}
	return unused;
}

void rf_shutdown_start_thread(void)
{
	sigset_t all, before;

	sigfillset(&all); /* signals are nbdkit's */
	pthread_sigmask(SIG_SETMASK, &all, &before);
	thread_started = !pthread_create(&thread, NULL, run_shutdown_thread, NULL);
	pthread_sigmask(SIG_SETMASK, &before, NULL);
	if (!thread_started)
		nbdkit_error("no thread that ends connections: at SIGTERM this server waits "
			     "for its clients");
}

void rf_shutdown_stop_thread(void)
{
	atomic_store(&is_unloading, true);
	if (thread_started)
		pthread_join(thread, NULL);
	thread_started = false;
}
