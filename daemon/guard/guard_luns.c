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
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "daemon/lib/cache/lun_cache.h"
#include "daemon/lib/cache/page_cache.h"
#include "guard.h"
#include "ringfence/error.h"

#define REMOVED_LUN_WAIT_S 2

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

bool rf_guard_request_lists(const struct rf_guard_request *q, const char *path)
{
	for (uint32_t i = 0; i < q->devices; i++)
		if (!strcmp(q->device[i], path))
			return true;
	return false;
}

/* Writes back and closes a device. Returns 0 or -errno. */
static void *settle_removed_device(void *descriptor)
{
	const int fd = (int)(intptr_t)descriptor;
	char path[32];
	int rc;

	snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
	rc = rf_lun_settle(NULL, path, (struct rf_lun_release){.is_buffered = true})
		     ?: rf_page_cache_take_error(fd);
	close(fd);
	return (void *)(intptr_t)rc;
}

/*
 * No lock protects a LUN that has left the pool, and it may have been removed because it hangs.
 * Its writeback therefore runs in a thread that can be left behind. That thread also makes the
 * last close, which can block too.
 */
static void release_removed_device(struct rf_guard_luns *g, struct rf_watched_device *w)
{
	void *rc = (void *)(intptr_t)-ETIMEDOUT;
	char path[sizeof(w->path)];
	struct timespec until;
	pthread_t thread;
	const int fd = w->fd;
	int error;

	strcpy(path, w->path);
	w->fd = -1;
	rf_watch_remove(&g->watch, w);
	error = pthread_create(&thread, NULL, settle_removed_device, (void *)(intptr_t)fd);
	clock_gettime(CLOCK_MONOTONIC, &until);
	until.tv_sec += REMOVED_LUN_WAIT_S;
	if (!error && pthread_clockjoin_np(thread, &rc, CLOCK_MONOTONIC, &until))
		pthread_detach(thread);
	report_lun_error(g->write_error, path, error ? -error : (int)(intptr_t)rc);
}

/* The name of the device has moved to another one. It can still have dirty pages. */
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
	bool has_moved_name = false;

	if (g->logged_errors < 0)
		g->logged_errors = lseek(g->error_log, 0, SEEK_END);
	g->watch.includes_partitions = g->watch.keeps_older_errors = true;
	rf_watch_expire(&g->watch);
	if (!serve_all_luns(g, q, RF_GUARD_WATCH, text))
		return false;
	/* A name has moved, or a LUN was removed. The path of a partition does not show which.
	 */
	rf_each_watched_device (&g->watch, w)
		has_moved_name |= w->is_expired && rf_guard_request_lists(q, w->path);
	for (size_t i = g->watch.devices; i-- > 0;)
		if (g->watch.device[i].is_expired && has_moved_name)
			end_watch(g, q, &g->watch.device[i]);
		else if (g->watch.device[i].is_expired)
			release_removed_device(g, &g->watch.device[i]);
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

/* Returns the error of the reply, or 0. */
static uint32_t search_job_users(struct rf_guard_luns *g, const struct rf_guard_request *q,
				 char text[RF_CTL_TEXT_BYTES])
{
	static const uint32_t errors[] = {[RF_LEFTOVER_NEEDS_HOLDERS] = RF_GUARD_NEEDS_HOLDERS,
					  [RF_LEFTOVER_DOUBTFUL] = RF_CTL_MAY_BE_LEFT,
					  [RF_LEFTOVER_FOUND] = RF_CTL_IS_LEFT};
	static char devices[sizeof(q->device)];
	struct rf_job_search search = {.devices = devices,
				       .loops = &g->scan.loops,
				       .caller = (pid_t)q->pid,
				       .skips_lvs = q->flags & RF_GUARD_SKIPS_LVS,
				       .is_unsupervised = q->flags & RF_GUARD_UNSUPERVISED,
				       .knows_holders = q->flags & RF_GUARD_HAS_HOLDERS};
	char *end = devices;

	for (uint32_t i = 0; i < q->devices; i++)
		end = stpcpy(end, q->device[i]) + 1;
	search.devices_bytes = (size_t)(end - devices);
	if (search.knows_holders)
		search.holders = (struct rf_other_holders){q->holder, q->holders};
	if (q->flags & RF_GUARD_START_JOB)
		rf_job_users_begin(&g->users, &search);
	return q->flags & RF_GUARD_FIND_USERS
		       ? errors[rf_job_users_check(&g->users, &search, text)]
		       : 0;
}

/*
 * The start of a job directly follows its grant, so it reuses the scan of the grant. A loop
 * device that has appeared in between then only counts as new.
 */
static int update_scan(struct rf_guard_luns *g, const struct rf_guard_request *q)
{
	const uint32_t walks =
		RF_GUARD_START_JOB | RF_GUARD_FIND_USERS | RF_GUARD_SETTLE | RF_GUARD_DROP;
	int rc;

	if (g->has_scan && q->flags & RF_GUARD_START_JOB)
		return 0;
	rf_stack_scan_free(&g->scan);
	rc = q->devices && q->flags & walks ? rf_stack_scan_devices(&g->scan) : 0;
	g->has_scan = !rc && q->flags & RF_GUARD_DROP;
	return rc;
}

/* The search comes first, so that the writeback covers the last writes of a leftover. */
void rf_guard_luns_serve(struct rf_guard_luns *g, const struct rf_guard_request *q,
			 struct rf_guard_reply *r)
{
	if (!report_lun_error(r->text, "The loop devices", update_scan(g, q)))
		r->error = EREMOTEIO;
	else if (q->flags & (RF_GUARD_START_JOB | RF_GUARD_FIND_USERS))
		r->error = search_job_users(g, q, r->text);
	if (!r->error && !perform_lun_steps(g, q, r->text))
		r->error = EREMOTEIO;
}
