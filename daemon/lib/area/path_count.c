/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Counts storage paths from sysfs and the device-mapper status. See path_count.h. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "daemon/lib/sys/block.h"
#include "path_count.h"

#define STATUS_BYTES 8192u

struct path_walk {
	const char *sys;
	rf_map_status_fn read_status;
	struct rf_path_count count;
};

struct status_buffer {
	char *text;
	size_t bytes;
};

static int copy_status(void *ctx, const char *type, const char *status)
{
	struct status_buffer *out = ctx;

	(void)type;
	return (size_t)snprintf(out->text, out->bytes, "%s", status) < out->bytes ? 0 : -E2BIG;
}

bool rf_read_map_status(dev_t map, char *text, size_t bytes)
{
	/* A multipath map has exactly one target. */
	return !rf_dm_visit_targets(map, RF_DM_STATUS, copy_status,
				    &(struct status_buffer){text, bytes});
}

static void add_counted_path(struct path_walk *w, enum rf_block_path_state state)
{
	w->count.total++;
	w->count.working += state == RF_BLOCK_PATH_WORKING;
	w->count.recovering += state == RF_BLOCK_PATH_RECOVERING;
}

/*
 * Return true if a map's status lists the disk as active. Each path appears as "MAJOR:MINOR A"
 * or "MAJOR:MINOR F" (multipath_status() in the kernel's drivers/md/dm-mpath.c).
 */
static bool is_active_in_map(const char *status, const struct rf_block *disk)
{
	char number[24], active[32];

	if (!rf_block_read(disk, "dev", number, sizeof(number)))
		return false;
	snprintf(active, sizeof(active), " %s A ", number);
	return strstr(status, active);
}

/* Count the paths of a dm-multipath map. Without its status, the transport states decide. */
static void count_map_paths(struct path_walk *w, const struct rf_block *map)
{
	char status[STATUS_BYTES];
	bool has_status = w->read_status(rf_block_number(map), status, sizeof(status));
	struct rf_block_iter paths;

	rf_block_iter_begin(&paths, map, RF_BLOCK_SLAVES);
	while (rf_block_iter_next(&paths))
		add_counted_path(w, !has_status || is_active_in_map(status, &paths.block)
					    ? rf_block_read_path_state(&paths.block)
					    : RF_BLOCK_PATH_FAILED);
	if (rf_block_iter_end(&paths))
		return;
	/* multipathd keeps a map that is in use after its last path has been removed. */
	if (!paths.count)
		add_counted_path(w, RF_BLOCK_PATH_FAILED);
	w->count.has_one_path_map |= paths.count == 1;
}

/* Count the paths below `disk`. A partition is first replaced with its whole disk. */
static void count_device_paths(struct path_walk *w, struct rf_block *disk)
{
	struct rf_block_iter lower;

	rf_block_to_whole_disk(disk);
	if (rf_block_is_multipath(disk)) {
		count_map_paths(w, disk);
		return;
	}
	if (rf_block_matches(disk, "device/state", "*")) {
		add_counted_path(w, rf_block_read_path_state(disk));
		return;
	}
	rf_block_iter_begin_nvme_paths(&lower, w->sys, disk);
	while (rf_block_iter_next(&lower))
		add_counted_path(w, rf_block_read_path_state(&lower.block));
	rf_block_iter_end(&lower);

	rf_block_iter_begin(&lower, disk, RF_BLOCK_SLAVES);
	while (rf_block_iter_next(&lower))
		count_device_paths(w, &lower.block);
	rf_block_iter_end(&lower);
}

struct rf_path_count rf_count_paths(const char *sys, dev_t device, rf_map_status_fn read_status)
{
	struct path_walk w = {.sys = sys, .read_status = read_status};
	struct rf_block disk;

	if (!rf_block_find(&disk, sys, device))
		count_device_paths(&w, &disk);
	return w.count;
}
