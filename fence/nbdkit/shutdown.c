/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * On SIGTERM nbdkit takes nobody new, and waits until the last client has left. Clients that
 * are idle hear nothing of it: they stay, and nobody can write meanwhile. So their connections
 * are ended here: what was asked is still answered, then each reads the end.
 *
 * nbdkit tells a plugin only by nbdkit_nanosleep(3), which returns early then (server/public.c;
 * it has no connection in a thread of ours).
 */
#include <errno.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <sys/socket.h>
#include <time.h>

#define NBDKIT_API_VERSION 2
#include <nbdkit-plugin.h>

#include "plugin.h"

#define LONG_S 1000000000u
#define AGAIN_NS 50000000

static pthread_t thread;
static bool begun;
static atomic_bool over;

static bool is_connection(int fd)
{
	int type = 0, listens = 1;
	socklen_t len = sizeof(type);

	return fd > 2 && !getsockopt(fd, SOL_SOCKET, SO_TYPE, &type, &len) &&
	       type == SOCK_STREAM &&
	       !getsockopt(fd, SOL_SOCKET, SO_ACCEPTCONN, &listens, &len) && !listens;
}

static void hang_up(int fd)
{
	if (is_connection(fd))
		shutdown(fd, SHUT_RD);
}

static void *wait_for_end(void *none)
{
	const struct timespec again = {.tv_nsec = AGAIN_NS};

	while (!nbdkit_nanosleep(LONG_S, 0))
		;
	if (errno != ESHUTDOWN)
		return none;
	while (!atomic_load(&over)) { /* one may have been accepted last */
		rf_each_descriptor(hang_up);
		nanosleep(&again, NULL);
	}
	return none;
}

void rf_farewell_begin(void)
{
	sigset_t all, before;

	sigfillset(&all); /* signals are nbdkit's */
	pthread_sigmask(SIG_SETMASK, &all, &before);
	begun = !pthread_create(&thread, NULL, wait_for_end, NULL);
	pthread_sigmask(SIG_SETMASK, &before, NULL);
	if (!begun)
		nbdkit_error("no thread that ends connections: at SIGTERM this server waits "
			     "for its clients");
}

void rf_farewell_end(void)
{
	atomic_store(&over, true);
	if (begun)
		pthread_join(thread, NULL);
	begun = false;
}
