/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Implements map_closer.h. */
#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "daemon/lib/sys/process.h"
#include "map_closer.h"
#include "ringfence/error.h"

#define RETRY_MS 50
#define STACK_BYTES (256u << 10)

struct rf_map_closer {
	struct rf_map map;
	int timer, wake_fd;
	bool is_realtime;
	_Atomic uint64_t sectors;
	_Atomic int error;
};

static bool has_timer_expired(const struct rf_map_closer *c)
{
	return poll(&(struct pollfd){.fd = c->timer, .events = POLLIN}, 1, 0);
}

/*
 * The supervisor can close the map too. The second query follows the load, because a close that
 * begins later replaces the loaded table.
 */
static int extend_map(const struct rf_map_closer *c)
{
	const uint64_t sectors = c->sectors;
	struct rf_map_info info;
	int rc = rf_map_query(&c->map, &info);

	if (rc || !info.lun || info.sectors >= sectors)
		return rc;
	rc = rf_map_load(&c->map, info.lun, sectors) ?: rf_map_query(&c->map, &info);
	return rc || !info.lun || has_timer_expired(c) ? rc : rf_map_activate(&c->map);
}

static void *run_closer(void *closer)
{
	struct rf_map_closer *c = closer;
	struct pollfd fds[] = {{.fd = c->wake_fd, .events = POLLIN},
			       {.fd = -1, .events = POLLIN}};

	if (c->is_realtime)
		rf_raise_priority();
	for (;;) {
		int rc;

		if (poll(fds, 2, -1) < 1)
			continue;
		if (fds[1].revents) {
			while ((c->error = rf_map_close(&c->map)))
				poll(NULL, 0, RETRY_MS);
			fds[1].fd = -1;
			continue;
		}
		eventfd_read(c->wake_fd, &(eventfd_t){0});
		fds[1].fd = c->timer;
		rc = has_timer_expired(c) ? 0 : extend_map(c);
		if (rc)
			dprintf(STDERR_FILENO,
				"ringfence-fencer: %s: Failed to grow the map: %s\n",
				c->map.name, rf_error_text(-rc));
	}
	return NULL;
}

/* The thread blocks all signals, because one would interrupt the wait for the I/O in flight. */
static int start_closer_thread(struct rf_map_closer *c)
{
	pthread_attr_t attributes;
	pthread_t thread;
	sigset_t all;
	int error;

	sigfillset(&all);
	pthread_attr_init(&attributes);
	pthread_attr_setstacksize(&attributes, STACK_BYTES);
	error = pthread_attr_setsigmask_np(&attributes, &all)
			?: pthread_create(&thread, &attributes, run_closer, c);
	pthread_attr_destroy(&attributes);
	return error;
}

struct rf_map_closer *rf_map_closer_start(const struct rf_map *map, int timer, bool is_realtime)
{
	struct rf_map_closer *c = malloc(sizeof(*c));
	int error;

	if (!c)
		return NULL;
	*c = (struct rf_map_closer){.map = *map,
				    .timer = timer,
				    .wake_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK),
				    .is_realtime = is_realtime};
	error = c->wake_fd < 0 ? errno : start_closer_thread(c);
	if (!error)
		return c;
	close(c->wake_fd);
	free(c);
	errno = error;
	return NULL;
}

void rf_map_closer_arm(struct rf_map_closer *c, uint64_t sectors)
{
	c->sectors = sectors;
	eventfd_write(c->wake_fd, 1);
}

int rf_map_closer_get_error(const struct rf_map_closer *c)
{
	return c->error;
}
