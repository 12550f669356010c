/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Drops and writes back the page cache of a pool's LUNs for one session (rule LOCK_WRITEBACK).
 *
 * The guard watches each LUN and each partition for write errors. An open LV could not be
 * deactivated, so the guards of a pool share the errors that they receive from the other
 * devices.
 */
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "daemon/lib/cache/lun_cache.h"
#include "daemon/lib/cache/page_cache.h"
#include "guard.h"
#include "ringfence/error.h"

static bool report_lun_error(char text[RF_CTL_TEXT_BYTES], const char *path, int rc)
{
	if (rc && !*text)
		snprintf(text, RF_CTL_TEXT_BYTES, "%.110s: Failed to flush the page cache: %s.",
			 path, rf_error_text(-rc));
	return !rc;
}

/* An append is atomic, but only a hole fits into a full filesystem. */
static void log_write_error(void *luns)
{
	const int fd = ((struct rf_guard_luns *)luns)->error_log;

	if (write(fd, "", 1) != 1)
		(void)!ftruncate(fd, lseek(fd, 0, SEEK_END) + 1);
}

static int settle_device(struct rf_guard_luns *g, const struct rf_guard_request *q,
			 const char *path)
{
	return rf_lun_settle(
		&g->scan, path,
		(struct rf_lun_release){.is_buffered = q->flags & RF_GUARD_BUFFERED,
					.inflight_ms = q->inflight_ms,
					.on_write_error = log_write_error,
					.arg = g});
}

/* A LUN that has hung since before the grant cannot have writes of the session. */
static int settle_lun(struct rf_guard_luns *g, const struct rf_guard_request *q, uint32_t index,
		      const char *path)
{
	const uint64_t mark = g->stall_mark[index];

	if (mark && !q->inflight_ms && mark == rf_lun_get_stall_mark(&g->scan, path))
		return 0;
	return settle_device(g, q, path);
}

/*
 * Performs one step on one LUN. Returns 0 or -errno. A missing LUN is an error if the session
 * uses the page cache. Otherwise only the in-flight time limits the writes to that LUN.
 */
static int serve_lun(struct rf_guard_luns *g, const struct rf_guard_request *q, uint32_t index,
		     uint32_t step)
{
	const int fd = rf_watch_open_device(&g->watch, q->device[index]);
	char path[32];
	int rc;

	if ((fd == -ENOENT || fd == -ENXIO || fd == -ENODEV) && step == RF_GUARD_SETTLE &&
	    !(q->flags & RF_GUARD_BUFFERED))
		return poll(NULL, 0, (int)q->inflight_ms) ? -errno : 0;
	if (fd < 0)
		return fd;
	snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
	if (step == RF_GUARD_WATCH)
		rc = rf_watch_add(&g->watch, fd, q->device[index]);
	else
		rc = step == RF_GUARD_DROP ? rf_lun_cache_drop(&g->scan, path)
					   : settle_lun(g, q, index, path);
	close(fd);
	return rc;
}

/* Continues after a failure, so that the other LUNs are written back in any case. */
static bool serve_all_luns(struct rf_guard_luns *g, const struct rf_guard_request *q,
			   uint32_t step, char text[RF_CTL_TEXT_BYTES])
{
	bool is_done = true;

	for (uint32_t i = 0; i < q->devices; i++)
		is_done &= report_lun_error(text, q->device[i], serve_lun(g, q, i, step));
	return is_done;
}

/* The device has left the pool, or its name has moved to another one. It can still have dirty
 * pages. */
static void end_watch(struct rf_guard_luns *g, const struct rf_guard_request *q,
		      struct rf_watched_device *w)
{
	char path[32];

	snprintf(path, sizeof(path), "/proc/self/fd/%d", w->fd);
	report_lun_error(g->write_error, w->path, settle_device(g, q, path));
	report_lun_error(g->write_error, w->path, rf_page_cache_take_error(w->fd));
	rf_watch_remove(&g->watch, w);
}

/* Watches exactly the current devices. */
static bool update_watches(struct rf_guard_luns *g, const struct rf_guard_request *q,
			   char text[RF_CTL_TEXT_BYTES])
{
	if (g->logged_errors < 0)
		g->logged_errors = lseek(g->error_log, 0, SEEK_END);
	g->watch.includes_partitions = g->watch.keeps_older_errors = true;
	rf_watch_expire(&g->watch);
	if (!serve_all_luns(g, q, RF_GUARD_WATCH, text))
		return false;
	for (size_t i = g->watch.devices; i-- > 0;)
		if (g->watch.device[i].is_expired)
			end_watch(g, q, &g->watch.device[i]);
	return true;
}

static void collect_write_errors(struct rf_guard_luns *g)
{
	const off_t logged = lseek(g->error_log, 0, SEEK_END);

	rf_each_watched_device (&g->watch, w)
		report_lun_error(g->write_error, w->path, rf_page_cache_take_error(w->fd));
	/* A session that began without a LUN has watched nothing. */
	if (logged != MAX(g->logged_errors, 0))
		report_lun_error(g->write_error, "A device on the LUNs of the pool", -EIO);
	g->logged_errors = logged;
}

static bool settle_luns(struct rf_guard_luns *g, const struct rf_guard_request *q,
			char text[RF_CTL_TEXT_BYTES])
{
	serve_all_luns(g, q, RF_GUARD_SETTLE, g->write_error);
	if (q->flags & RF_GUARD_BUFFERED) {
		collect_write_errors(g);
		update_watches(g, q, g->write_error);
	}
	strcpy(text, g->write_error);
	return !*text;
}

static bool perform_lun_steps(struct rf_guard_luns *g, const struct rf_guard_request *q,
			      char text[RF_CTL_TEXT_BYTES])
{
	if ((q->flags & RF_GUARD_SETTLE && !settle_luns(g, q, text)) ||
	    (q->flags & RF_GUARD_WATCH && !update_watches(g, q, text)) ||
	    (q->flags & RF_GUARD_DROP && !serve_all_luns(g, q, RF_GUARD_DROP, text)))
		return false;
	/* The marks are valid only if the session cannot have written before. */
	for (uint32_t i = 0; !g->has_marks && q->flags & RF_GUARD_FIRST_LOCK && i < q->devices;
	     i++)
		g->stall_mark[i] = rf_lun_get_stall_mark(&g->scan, q->device[i]);
	g->has_marks = true;
	return true;
}

bool rf_guard_luns_serve(struct rf_guard_luns *g, const struct rf_guard_request *q,
			 char text[RF_CTL_TEXT_BYTES])
{
	const bool walks = q->flags & (RF_GUARD_SETTLE | RF_GUARD_DROP);
	const bool is_done = report_lun_error(text, "The loop devices",
					      walks ? rf_stack_scan_devices(&g->scan) : 0) &&
			     perform_lun_steps(g, q, text);

	rf_stack_scan_free(&g->scan);
	return is_done;
}
