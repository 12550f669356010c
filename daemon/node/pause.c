/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Keeps a node paused across daemon restarts. See pause.h. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "daemon.h"
#include "daemon/lib/sys/clock.h"
#include "daemon/lib/sys/drain.h"
#include "daemon/lib/log/log.h"
#include "pause.h"
#include "ringfence/supervision.h"

static char drain_path[RF_CRASH_MARKER_BYTES];
static bool is_for_shutdown; /* The supervisor has reported an announced shutdown. */

/*
 * Return the modification time of the pause marker, which is when the node was paused. Returns
 * 0 if there is no valid marker.
 */
static uint64_t read_pause_marker(const char *path)
{
	struct stat st;

	/*
	 * Ignore a pause marker file that another user owns. The marker is next to the control
	 * socket, which may be in a directory that other users can write to.
	 */
	if (lstat(path, &st) != 0 || (st.st_uid != 0 && st.st_uid != geteuid()))
		return 0;
	/*
	 * The marker file's mtime is returned as the time at which the node was paused, and 0
	 * means "not paused". Set the lowest bit so that the result is never 0.
	 */
	return ((uint64_t)st.st_mtim.tv_sec * 1000000000u + (uint64_t)st.st_mtim.tv_nsec) | 1;
}

/*
 * Create the pause marker. Returns 0 or -errno. An existing marker keeps its time, so a
 * repeated pause does not change the start time.
 */
static int create_pause_marker(const char *path)
{
	int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0600);

	if (fd < 0)
		return errno == EEXIST ? 0 : -errno;
	close(fd);
	return 0;
}

static int remove_pause_marker(const char *path)
{
	return unlink(path) == 0 || errno == ENOENT ? 0 : -errno;
}

void rf_pause_open(struct daemon *d, const char *socket)
{
	int n = snprintf(d->pause.path, sizeof(d->pause.path), "%s.paused", socket);

	/*
	 * If the path of the pause marker is too long, leave it empty. A later `ringfence
	 * pause` then fails to create the marker and reports the error.
	 */
	if (n < 0 || (size_t)n >= sizeof(d->pause.path))
		d->pause.path[0] = 0;
	d->pause.since_unix_ns = read_pause_marker(d->pause.path);
	rf_drain_get_path(drain_path, sizeof(drain_path), socket);
	d->pause.drained_unix_ns = read_pause_marker(drain_path);
}

static void dispatch_pause_event(struct daemon *d, bool paused)
{
	struct rf_event e = {.kind = RF_EV_ADMIN};

	e.admin.verb = paused ? RF_ADMIN_PAUSE : RF_ADMIN_RESUME;
	rf_dispatch_to_all_areas(d, &e);
}

int rf_pause_set(struct daemon *d, bool paused)
{
	int rc = paused ? create_pause_marker(d->pause.path)
			: remove_pause_marker(d->pause.path);

	if (!paused)
		d->pause.since_unix_ns = 0;
	else if (!d->pause.since_unix_ns)
		d->pause.since_unix_ns = rf_unix_ns();
	for (uint32_t i = 0; !paused && i < d->config.volumes; i++)
		d->volume_state[i].takeover.failure = RF_OBSTACLE_NONE;
	dispatch_pause_event(d, paused || d->pause.drained_unix_ns);
	return rc;
}

int rf_pause_serve(struct daemon *d, uint32_t verb, uint32_t flags)
{
	int rc;

	if (flags == RF_CTL_FOR_SHUTDOWN) {
		if (verb == RF_CTL_PAUSE && is_for_shutdown)
			return 0;
		is_for_shutdown = verb == RF_CTL_PAUSE;
		dispatch_pause_event(d, verb == RF_CTL_PAUSE || d->pause.since_unix_ns ||
						d->pause.drained_unix_ns);
		return 0;
	}
	if (flags == RF_CTL_DRAIN && verb == RF_CTL_PAUSE) {
		d->pause.drained_unix_ns = d->pause.drained_unix_ns ?: rf_unix_ns();
		dispatch_pause_event(d, true);
		return 0;
	}
	if (flags == RF_CTL_DRAIN)
		d->pause.drained_unix_ns = 0;
	rc = rf_pause_set(d, verb == RF_CTL_PAUSE);
	return verb == RF_CTL_RESUME && d->pause.drained_unix_ns ? -EBUSY : rc;
}

void rf_pause_restore(struct daemon *d)
{
	/* A command may have changed the file before the control socket existed. */
	d->pause.drained_unix_ns = read_pause_marker(drain_path);
	if (d->pause.drained_unix_ns)
		rf_log(RF_LOG_WARNING, "This host is drained and takes over no volume. Run "
				       "`ringfence admit` to end that.");
	else if (d->pause.since_unix_ns)
		rf_log(RF_LOG_WARNING,
		       "This node was paused before the daemon restarted and does not "
		       "campaign. Run `ringfence resume` to end the pause.");
	else if (!is_for_shutdown)
		return;
	dispatch_pause_event(d, true);
}
