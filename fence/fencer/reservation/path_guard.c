/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements path_guard.h with a thread, because the driver may be waiting for a command on the
 * failed session. open-iscsi blocks the disks of a failed session, and waits for
 * DefaultTime2Wait (2 s) before it logs in again. Within that time, the guard does this:
 *
 * - It fails the path in the multipath device, and keeps multipathd from reinstating it.
 * - It makes the multipath device queue I/O for a while, if it may fail all paths at once.
 *
 * Commands that are already queued on a blocked disk run as soon as the session is back. They
 * return to the multipath device only if the session's recovery timeout expires first
 * (session_recovery_timedout() in drivers/scsi/scsi_transport_iscsi.c). That timeout also
 * applies to the other LUNs of the session, so it is shortened only for an array that is known
 * to lose registrations.
 *
 * A file in RF_PR_STATE_DIR records each change, so that the next fencer process can undo it.
 */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "daemon/lib/sys/block.h"
#include "fence/fencer/driver.h"
#include "hold.h"
#include "hold_state.h"
#include "multipath.h"
#include "path_guard.h"
#include "ringfence/error.h"

/* Marks a path that the guard has failed. The fencer of an earlier release may have left one.
 */
#define FAILED_MARKER "held"
#define POLL_MS 200u
/*
 * I/O is queued for this long after a path was failed, as with `no_path_retry 12`. The time
 * starts again when it is admitted, because the result of a check that multipathd began during
 * the outage can fail the path once more.
 */
#define QUEUE_MS 60000u
#define FAST_RECOVERY_S 1u
/* This is the attribute recovery_tmo of a disk's session. */
#define RECOVERY_TIMEOUT "device/../../iscsi_session/session*/recovery_tmo"

struct guarded_path {
	struct rf_pr_blockdev disk;
	uint32_t outages;
	uint32_t failed_outage; /* The last outage for which the path was failed. */
	bool is_down, is_failed, needs_fail;
	bool is_applied;  /* multipathd has confirmed that it leaves the path failed. */
	bool is_admitted; /* The driver has admitted the path, but it is not back yet. */
	/* The recovery timeout of the session before it was shortened, or "". */
	char recovery_s[16];
};

struct rf_pr_guard {
	pthread_t thread;
	/* The file for await-key, or -1, and its contents. Only the driver uses them. */
	int ready_fd;
	char ready[RF_PR_PATHS_MAX * 48];
	pthread_mutex_t lock; /* This lock protects all following members. */
	pthread_cond_t changed;
	struct guarded_path path[RF_PR_PATHS_MAX];
	unsigned count;
	bool is_active, fails_fast, is_stopping;
	uint64_t queue_until_ms;
	bool is_queueing; /* The guard has made the multipath device queue I/O. */
};

static bool has_marker(const char *kind, dev_t device, uint64_t diskseq)
{
	char path[RF_PR_STATE_NAME_BYTES];

	rf_pr_format_state_name(path, kind, device, diskseq);
	return !access(path, F_OK);
}

/* A missing marker only costs a repair by hand after a crash, so errors are ignored. */
static void set_marker(const char *kind, dev_t device, uint64_t diskseq, bool is_set)
{
	char path[RF_PR_STATE_NAME_BYTES];

	rf_pr_format_state_name(path, kind, device, diskseq);
	if (!is_set)
		unlink(path);
	else if (!mkdir(RF_PR_STATE_DIR, 0755) || errno == EEXIST)
		(void)mknod(path, S_IFREG | 0644, 0);
}

static dev_t get_disk_number(const struct guarded_path *p)
{
	return makedev(p->disk.major, p->disk.minor);
}

static struct guarded_path *find_guarded_path(struct rf_pr_guard *g,
					      const struct rf_pr_blockdev *disk)
{
	for (struct guarded_path *p = g->path; p < g->path + g->count; p++)
		if (p->disk.diskseq == disk->diskseq && !strcmp(p->disk.name, disk->name))
			return p;
	return NULL;
}

/* multipathd sets the timeout again whenever it reloads a map, so each poll checks it. */
static void adjust_recovery_timeout(struct guarded_path *p, const struct rf_block *disk,
				    bool fails_fast)
{
	char text[sizeof(p->recovery_s)];

	if (!fails_fast) {
		if (*p->recovery_s && !rf_block_write(disk, RECOVERY_TIMEOUT, p->recovery_s))
			*p->recovery_s = 0;
	} else if (rf_block_read(disk, RECOVERY_TIMEOUT, text, sizeof(text)) &&
		   (!strcmp(text, "off") || strtoul(text, NULL, 10) > FAST_RECOVERY_S) &&
		   !rf_block_write(disk, RECOVERY_TIMEOUT, "1")) {
		memcpy(p->recovery_s, text, sizeof(text));
	}
}

static void mark_failed(struct rf_pr_guard *g, struct guarded_path *p)
{
	set_marker(FAILED_MARKER, get_disk_number(p), p->disk.diskseq, true);
	p->is_failed = true;
	g->queue_until_ms = rf_fencer_now_ms() + QUEUE_MS;
}

static bool has_working_path(const struct rf_pr_guard *g)
{
	for (const struct guarded_path *p = g->path; p < g->path + g->count; p++)
		if (!p->is_down && !p->is_failed)
			return true;
	return false;
}

/* Read the state of a path, and mark it as failed if its session has failed. */
static void poll_path(struct rf_pr_guard *g, struct guarded_path *p)
{
	struct rf_block disk;
	enum rf_block_path_state state;
	bool is_down;

	if (rf_block_find(&disk, "/sys", get_disk_number(p)))
		return;
	state = rf_block_read_path_state(&disk);
	is_down = state != RF_BLOCK_PATH_WORKING;
	if (is_down && !p->is_down) {
		p->outages++;
		p->is_admitted = false;
	}
	p->is_down = is_down;
	/*
	 * I/O waits on a recovering path. With `no_path_retry fail`, failing the last path
	 * would end that wait with errors (set_no_path_retry() in libmultipath/structs_vec.c).
	 */
	if (g->is_active && is_down && p->failed_outage != p->outages &&
	    (g->fails_fast || state == RF_BLOCK_PATH_FAILED || has_working_path(g))) {
		p->failed_outage = p->outages;
		mark_failed(g, p);
	}
	/* The kernel refuses to change the timeout of a failed session. */
	if (!is_down)
		adjust_recovery_timeout(p, &disk, g->is_active && g->fails_fast);
}

static void update_queueing(struct rf_pr_guard *g)
{
	dev_t map = g->path[0].disk.map;
	bool is_needed =
		g->is_active && g->fails_fast && rf_fencer_now_ms() < g->queue_until_ms;

	if (is_needed && !rf_pr_multipath_is_queueing(map)) {
		set_marker(RF_PR_QUEUEING_MARKER, map, 0, true);
		g->is_queueing |= !rf_pr_multipath_set_queueing(map, true);
	} else if (!is_needed && g->is_queueing && !rf_pr_multipath_set_queueing(map, false)) {
		set_marker(RF_PR_QUEUEING_MARKER, map, 0, false);
		g->is_queueing = false;
	}
}

/* Fail or reinstate a marked path. The lock is dropped meanwhile, so the paths can change. */
static void apply_state(struct rf_pr_guard *g, struct guarded_path *p)
{
	const struct guarded_path before = *p;
	int rc;

	/* The guard cannot fail a path that is in no table. */
	if (p->is_failed && !p->is_admitted && rf_pr_is_withdrawn(&p->disk))
		return;
	/* A reload of the table reinstates all paths. */
	if (!p->is_failed ||
	    (!p->is_admitted && p->is_applied && rf_pr_multipath_is_failed(&p->disk)))
		return;
	p->is_applied = false;
	pthread_mutex_unlock(&g->lock);
	rc = before.is_admitted ? rf_pr_multipath_reinstate(&before.disk)
				: rf_pr_multipath_fail(&before.disk);
	pthread_mutex_lock(&g->lock);
	p = find_guarded_path(g, &before.disk);
	/* A suspended device rejects messages with EBUSY. The next poll tries again. */
	if (!p || rc == -ETIMEDOUT || rc == -EAGAIN || rc == -EBUSY)
		return;
	if (rc)
		fprintf(stderr,
			"ringfence-fencer: %s: Failed to %s the path: %s. Check it with "
			"`multipath -ll`.\n",
			p->disk.name, before.is_admitted ? "reinstate" : "hold back",
			rf_error_text(-rc));
	else if (before.is_admitted)
		fprintf(stderr, "ringfence-fencer: %s: The path is in use again.\n",
			p->disk.name);
	else if (!before.is_applied)
		fprintf(stderr,
			"ringfence-fencer: %s: The path is held back until its registration is "
			"confirmed.\n",
			p->disk.name);
	p->is_applied = !rc && !before.is_admitted;
	if (!p->is_applied) {
		p->is_failed = p->is_admitted = false;
		set_marker(FAILED_MARKER, get_disk_number(p), p->disk.diskseq, false);
	}
}

static bool has_work(const struct rf_pr_guard *g)
{
	bool is_pending = g->is_active || g->is_queueing;

	for (unsigned i = 0; i < g->count; i++)
		is_pending |= g->path[i].is_failed || *g->path[i].recovery_s;
	return g->count && is_pending;
}

static void *run_guard(void *arg)
{
	struct rf_pr_guard *g = arg;

	pthread_mutex_lock(&g->lock);
	for (bool is_last = false; !is_last;) {
		while (!g->is_stopping && !has_work(g))
			pthread_cond_wait(&g->changed, &g->lock);
		is_last = g->is_stopping;
		for (unsigned i = 0; i < g->count; i++)
			poll_path(g, &g->path[i]);
		/* Queueing must begin before the last path fails. */
		update_queueing(g);
		for (unsigned i = 0; i < g->count; i++)
			apply_state(g, &g->path[i]);
		pthread_mutex_unlock(&g->lock);
		if (!is_last)
			usleep(POLL_MS * 1000);
		pthread_mutex_lock(&g->lock);
	}
	pthread_mutex_unlock(&g->lock);
	return NULL;
}

struct rf_pr_guard *rf_pr_guard_create(void)
{
	struct rf_pr_guard *g = calloc(1, sizeof(*g));

	if (!g)
		return NULL;
	g->ready_fd = -1;
	pthread_mutex_init(&g->lock, NULL);
	pthread_cond_init(&g->changed, NULL);
	if (!pthread_create(&g->thread, NULL, run_guard, g))
		return g;
	free(g);
	return NULL;
}

/*
 * List the disks that multipathd may use. The lock shows await-key that the fencer runs. It can
 * fail while await-key tests it, so each call repeats it.
 */
static void publish_ready_paths(struct rf_pr_guard *g, const struct rf_pr_watch *w)
{
	char path[PATH_MAX], ready[sizeof(g->ready)] = "";
	int bytes = 0;

	snprintf(path, sizeof(path), RF_PR_STATE_DIR "/ready-%s", w->wwid);
	if (g->ready_fd < 0 && *w->wwid && (!mkdir(RF_PR_STATE_DIR, 0755) || errno == EEXIST))
		g->ready_fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
	for (unsigned i = 0; i < w->count; i++)
		if ((w->path[i]->map || !w->lacks_key[i]) && !rf_pr_is_withdrawn(w->path[i]))
			bytes += sprintf(ready + bytes, "%.20s %" PRIu64 "\n", w->path[i]->name,
					 w->path[i]->diskseq);
	if (g->ready_fd >= 0 && !flock(g->ready_fd, LOCK_SH | LOCK_NB) &&
	    strcmp(ready, g->ready) && !ftruncate(g->ready_fd, 0) &&
	    pwrite(g->ready_fd, ready, (size_t)bytes, 0) == bytes)
		strcpy(g->ready, ready);
}

void rf_pr_guard_watch(struct rf_pr_guard *g, const struct rf_pr_watch *w)
{
	struct guarded_path current[RF_PR_PATHS_MAX] = {0};
	bool is_newly_failed[RF_PR_PATHS_MAX] = {false};
	unsigned n = 0;

	publish_ready_paths(g, w);
	pthread_mutex_lock(&g->lock);
	for (unsigned i = 0; i < w->count; i++) {
		const struct rf_pr_blockdev *disk = w->path[i];
		const struct guarded_path *known = find_guarded_path(g, disk);
		struct guarded_path *p = &current[n];

		if (!disk->map)
			continue;
		*p = known ? *known : (struct guarded_path){0};
		p->disk = *disk;
		if (!known)
			p->is_failed =
				has_marker(FAILED_MARKER, get_disk_number(p), disk->diskseq);
		if (p->is_failed && w->guards_sessions && !g->is_active)
			g->queue_until_ms = rf_fencer_now_ms() + QUEUE_MS;
		is_newly_failed[n++] = w->needs_fail[i] && !p->needs_fail && !p->is_failed;
		p->needs_fail = w->needs_fail[i] && !p->is_admitted;
	}
	if (n && !g->count)
		g->is_queueing |= has_marker(RF_PR_QUEUEING_MARKER, current->disk.map, 0);
	memcpy(g->path, current, n * sizeof(*current));
	g->count = n;
	g->is_active = w->guards_sessions;
	g->fails_fast = w->loses_sessions;
	for (unsigned i = 0; i < n; i++)
		if (is_newly_failed[i]) {
			mark_failed(g, &g->path[i]);
			apply_state(g, &g->path[i]);
		}
	if (has_work(g))
		pthread_cond_signal(&g->changed);
	pthread_mutex_unlock(&g->lock);
}

struct rf_pr_guard_state rf_pr_guard_get_state(struct rf_pr_guard *g,
					       const struct rf_pr_blockdev *path)
{
	struct rf_pr_guard_state state = {0};
	const struct guarded_path *p;

	pthread_mutex_lock(&g->lock);
	p = find_guarded_path(g, path);
	if (p)
		state = (struct rf_pr_guard_state){.outages = p->outages,
						   .is_failed = p->is_failed && !p->is_admitted,
						   .is_down = p->is_down};
	pthread_mutex_unlock(&g->lock);
	return state;
}

void rf_pr_guard_admit(struct rf_pr_guard *g, const struct rf_pr_blockdev *path,
		       uint32_t outages)
{
	struct guarded_path *p;

	pthread_mutex_lock(&g->lock);
	p = find_guarded_path(g, path);
	if (p && p->is_failed && p->outages == outages) {
		p->is_admitted = true;
		g->queue_until_ms = rf_fencer_now_ms() + QUEUE_MS;
	}
	pthread_mutex_unlock(&g->lock);
}

void rf_pr_guard_destroy(struct rf_pr_guard *g)
{
	pthread_mutex_lock(&g->lock);
	g->is_active = false;
	g->is_stopping = true;
	pthread_cond_signal(&g->changed);
	pthread_mutex_unlock(&g->lock);
	pthread_join(g->thread, NULL);
	if (g->ready_fd >= 0)
		close(g->ready_fd);
	free(g);
}
