/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Writes back the stack of each device in a process of its own. See writeback.h. */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "filesystem.h"
#include "page_cache.h"
#include "writeback.h"

struct stack_sync {
	struct rf_sync_state *state;
	const struct rf_stack_scan *scan;
};

static int sync_device(const struct rf_stack_device *device, void *sync)
{
	const struct stack_sync *s = sync;
	const char *name;
	int fd;

	snprintf(s->state->name, sizeof(s->state->name), "%s", device->name);
	fd = rf_filesystem_open(&s->scan->mounts, device, RF_FILESYSTEM_ANY, &name);
	if (fd >= 0) {
		rf_sync_note_error(s->state->error, name, syncfs(fd) ? -errno : 0);
		close(fd);
	} else if (fd != -ENOENT) {
		rf_sync_note_error(s->state->error, name, fd);
	}
	/*
	 * BLKFLSBUF also syncs an unreachable filesystem of any other type, but reports no
	 * error (blkdev_flushbuf() in block/ioctl.c).
	 */
	if (*device->name)
		rf_page_cache_drop(device->path);
	rf_sync_note_error(s->state->error, device->path, rf_page_cache_write_fd(device->fd));
	return 0;
}

static void sync_stack(struct rf_sync_state *state, const void *scan, const char *path)
{
	struct stack_sync sync = {.state = state, .scan = scan};
	const struct rf_stack_walk walk = {
		.scan = scan, .access = RF_STACK_OPEN, .visit = sync_device, .ctx = &sync};

	rf_sync_note_error(state->error, path, rf_stack_visit(&walk, path));
}

static void keep_first_failure(char text[RF_WRITEBACK_TEXT_BYTES], const char *failure)
{
	if (!*text)
		snprintf(text, RF_WRITEBACK_TEXT_BYTES, "%s", failure);
}

static void report_workers(const struct rf_writeback *w, const struct rf_sync_workers *workers,
			   char text[RF_WRITEBACK_TEXT_BYTES])
{
	for (size_t i = 0; i < workers->count; i++) {
		const struct rf_sync_worker *k = &workers->worker[i];

		if (i + w->doubtful_devices < workers->count || !w->warning)
			keep_first_failure(text, k->state->error);
		else if (*k->state->error && !*text && !*w->warning)
			snprintf(w->warning, RF_WRITEBACK_TEXT_BYTES,
				 "%.130s %.16s may belong to this volume.", k->state->error,
				 k->path);
	}
}

bool rf_writeback_run(const struct rf_writeback *w, char text[RF_WRITEBACK_TEXT_BYTES])
{
	[[gnu::cleanup(rf_stack_scan_free)]] struct rf_stack_scan scan = {};
	[[gnu::cleanup(rf_sync_workers_free)]] struct rf_sync_workers workers = {};
	const int rc = w->devices_bytes ? rf_stack_scan_all(&scan) : 0;

	*text = 0;
	if (w->watch)
		keep_first_failure(text, w->watch->error);
	if (w->watch && !w->is_preliminary) {
		workers = w->watch->keepers;
		w->watch->keepers = (struct rf_sync_workers){};
	}
	rf_each_path (w->devices, w->devices_bytes, path)
		rf_sync_note_error(text, path,
				   rf_sync_workers_add(&workers, sync_stack, &scan, path));
	rf_sync_workers_await(&workers, w->stall_ms, w->on_wait, w->ctx);
	report_workers(w, &workers, text);
	if (rc)
		rf_sync_note_error(text, w->devices, rc);
	if (w->watch) {
		keep_first_failure(w->watch->error, text);
		rf_watch_collect(w->watch);
		keep_first_failure(text, w->watch->error);
	}
	return !*text;
}
