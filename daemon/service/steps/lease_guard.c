/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Implements lease_guard.h with libringfence. */
#include <poll.h>
#include <signal.h>
#include <sys/signalfd.h>

#include "daemon/lib/sys/clock.h"
#include "lease_guard.h"
#include "maps.h"
#include "tools/libringfence/internal.h"

#define ACQUIRE_MS 5000
#define STOP_QUERY_MS 20
#define CLOSE_RETRY_MS 200

struct lease_guard {
	const char *volume;
	struct ringfence *lease;
	int signals;
};

static bool acquire_guarded_lease(void *guard, char text[RF_STEP_TEXT_BYTES])
{
	struct lease_guard *g = guard;
	sigset_t stop;

	sigemptyset(&stop);
	sigaddset(&stop, SIGTERM);
	sigprocmask(SIG_BLOCK, &stop, NULL);
	g->signals = signalfd(-1, &stop, SFD_CLOEXEC);
	/* The query waits longer than the library does for a daemon that restarts. */
	if (step_check_leader(g->volume, &(uint64_t){0}, text))
		return false;
	if (!rfl_open(&g->lease, g->volume, rf_step_socket, 0, true) &&
	    !ringfence_acquire(g->lease, ACQUIRE_MS) && rfl_check_now(g->lease))
		return true;
	return step_report(text, false,
			   "%s. The devices cannot be used safely, because the lease cannot be "
			   "monitored.",
			   ringfence_error(g->lease));
}

/* Waits for `fd` or a timeout. Returns true if the guard has received SIGTERM. */
static bool is_guard_terminated(const struct lease_guard *g, int fd, int timeout_ms)
{
	struct pollfd fds[] = {{.fd = g->signals, .events = POLLIN},
			       {.fd = fd, .events = POLLIN}};

	return poll(fds, 2, timeout_ms) > 0 && fds[0].revents;
}

/*
 * An orderly stop keeps the lease while the supervisor unmounts the filesystems. The supervisor
 * then cuts the devices off, which kills this process.
 */
static void await_end_of_lease(const struct lease_guard *g)
{
	while (ringfence_check(g->lease))
		if (is_guard_terminated(g, ringfence_fd(g->lease), -1))
			return;
	while (g->lease->stop_ns != UINT64_MAX && rf_boot_ns() < g->lease->stop_ns &&
	       rfl_check_now(g->lease))
		if (is_guard_terminated(g, -1, STOP_QUERY_MS))
			return;
}

static void guard_lease(void *guard)
{
	const struct lease_guard *g = guard;
	char text[RF_STEP_TEXT_BYTES];

	step_raise_priority();
	await_end_of_lease(g);
	while (step_maps_close(g->volume, text))
		poll(NULL, 0, CLOSE_RETRY_MS);
	fprintf(stderr, "%s: The devices were cut off, because the lease has ended.\n",
		g->volume);
}

enum rf_step_result step_guard_start(const char *volume, char text[RF_STEP_TEXT_BYTES])
{
	const struct step_keeper keeper = {.name = "ringfence-guard",
					   .lock = step_guard_lock(volume),
					   .prepare = acquire_guarded_lease,
					   .serve = guard_lease,
					   .ctx = &(struct lease_guard){.volume = volume}};

	return step_start_keeper(&keeper, text);
}
