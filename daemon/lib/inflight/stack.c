/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Computes the maximum in-flight time of a stack of block devices. See ringfence/flight.h. */
#include <ctype.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sysmacros.h>

#include "daemon/lib/sys/block.h"
#include "walk.h"

/*
 * Return true for a memory-backed device. Its driver copies the data within submit_bio(), so it
 * cannot delay a write.
 */
static bool is_memory_device(const char *name)
{
	static const char *const prefixes[] = {"ram", "pmem", "zram"};

	for (size_t i = 0; i < sizeof(prefixes) / sizeof(*prefixes); i++) {
		size_t n = strlen(prefixes[i]);

		if (!strncmp(name, prefixes[i], n) && isdigit((unsigned char)name[n]))
			return true;
	}
	return false;
}

/* Return true for a dm target that forwards or fails a write without queueing it. */
static bool is_pass_through(const char *type)
{
	static const char *const types[] = {"linear", "striped", "crypt",
					    "flakey", "error",   "zero"};

	for (size_t i = 0; i < sizeof(types) / sizeof(*types); i++)
		if (!strcmp(type, types[i]))
			return true;
	return false;
}

static uint64_t measure_leaf_disk(struct inflight_walk *w, const char *dir)
{
	char link[PATH_MAX], device[PATH_MAX];

	if (is_memory_device(basename(dir)))
		return 0;
	if (!rf_walk_join_path(link, dir, "device") || !realpath(link, device))
		return rf_walk_record_unbounded(w->result, RF_UNBOUNDED_DRIVER, dir, "");
	return strncmp(basename(dir), "nvme", 4) ? rf_walk_measure_scsi(w, dir, device)
						 : rf_walk_measure_nvme(w, dir, device);
}

/*
 * Return how long a multipath map with queue_if_no_path queues a write while it has no working
 * path (dm-mpath.c).
 */
static uint64_t measure_multipath_queueing(struct inflight_walk *w, const char *name)
{
	char parameters[PATH_MAX];
	uint64_t ms = 0;

	if (!rf_walk_join_path(parameters, w->sysfs, "module/dm_multipath/parameters") ||
	    !rf_walk_read_ms(parameters, "queue_if_no_path_timeout_secs", 1000, &ms) || !ms)
		ms = UNLIMITED_MS;
	return rf_walk_record_timeout(w, RF_FLIGHT_QUEUE, name, ms, 0, "%s", name);
}

/*
 * Return how long the dm device `map` can delay a write, not counting its lower devices.
 * `slaves` is the number of lower devices.
 *
 * dm-multipath can delay a write indefinitely. It retries the write after every path error,
 * without a retry limit, as long as a path is active or queue_if_no_path is set (dm-mpath.c,
 * multipath_end_io). The active paths may never run out, because multipathd reinstates any path
 * that passes TEST UNIT READY, even if writes fail on that path.
 */
static uint64_t measure_dm_mapping(struct inflight_walk *w, const struct rf_block *map,
				   bool is_multipath, unsigned slaves)
{
	char table[4096], name[RF_FLIGHT_NAME_BYTES] = "", *next = NULL;
	dev_t number = rf_block_number(map);

	if (!rf_block_read(map, "dm/name", name, sizeof(name)))
		return rf_walk_record_unbounded(w->result, RF_UNBOUNDED_STACKED, map->dir, "");
	if (is_multipath && slaves > 1)
		rf_walk_record_unbounded(w->result, RF_UNBOUNDED_MULTIPATH, name, "");
	if (!number || !w->read_table ||
	    w->read_table(major(number), minor(number), table, sizeof(table))) {
		w->has_unreadable_table = true;
		return rf_walk_record_unbounded(w->result, RF_UNBOUNDED_UNREADABLE, name, "");
	}
	if (is_multipath) {
		uint64_t ms = strstr(table, "queue_if_no_path")
				      ? measure_multipath_queueing(w, name)
				      : 0;

		/*
		 * The multipath queueing timeout does not limit the total delay, because each
		 * reinstated path restarts the timeout.
		 */
		if (ms && ms != UNLIMITED_MS)
			rf_walk_record_unbounded(w->result, RF_UNBOUNDED_MULTIPATH, name, "");
		return ms;
	}
	for (char *type = strtok_r(table, "\n", &next); type;
	     type = strtok_r(NULL, "\n", &next)) {
		type[strcspn(type, " ")] = 0;
		if (!is_pass_through(type))
			rf_walk_record_unbounded(w->result, RF_UNBOUNDED_STACKED, name, type);
	}
	return 0;
}

/*
 * Return the maximum in-flight time of a device and all devices below it. The paths of a
 * multipath device are tried in turn, so their times add up. A partition is first replaced with
 * its whole disk.
 */
static uint64_t measure_device_stack(struct inflight_walk *w, struct rf_block *disk)
{
	struct rf_block_iter slaves;
	bool is_multipath;
	uint64_t ms = 0;
	int rc;

	if (disk->is_missing)
		return rf_walk_record_unbounded(w->result, RF_UNBOUNDED_UNREADABLE, disk->dir,
						"");
	rf_block_to_whole_disk(disk);
	is_multipath = rf_block_is_multipath(disk);
	w->has_dm_multipath |= is_multipath;
	rf_block_iter_begin(&slaves, disk, RF_BLOCK_SLAVES);
	while (rf_block_iter_next(&slaves)) {
		uint64_t slave_ms = measure_device_stack(w, &slaves.block);

		ms = is_multipath ? add_saturating(ms, slave_ms) : max_duration(ms, slave_ms);
	}
	rc = rf_block_iter_end(&slaves);
	if (rc)
		rf_walk_record_unbounded(w->result,
					 rc == -ELOOP ? RF_UNBOUNDED_STACKED
						      : RF_UNBOUNDED_UNREADABLE,
					 disk->dir, "");
	if (!slaves.count && !rf_block_has(disk, "dm"))
		return measure_leaf_disk(w, disk->dir);
	return add_saturating(ms, measure_dm_mapping(w, disk, is_multipath, slaves.count));
}

int rf_walk_device(struct inflight_walk *w, const char *sysfs, __u32 major, __u32 minor)
{
	struct rf_flight *f = w->result;
	struct rf_block disk;
	int rc;

	memset(f, 0, sizeof(*f));
	if (!realpath(sysfs, w->sysfs))
		return -errno;
	rc = rf_block_find(&disk, w->sysfs, makedev(major, minor));
	if (rc)
		return rc;
	f->ms = measure_device_stack(w, &disk);
	if (f->ms > RF_FLIGHT_MS_MAX && f->ms != UNLIMITED_MS)
		rf_walk_record_unbounded(f, RF_UNBOUNDED_TOO_LONG,
					 f->part[rf_flight_longest(f)].device, "");
	return 0;
}

int rf_flight_find(const char *sysfs, __u32 major, __u32 minor, rf_flight_table table,
		   struct rf_flight *f)
{
	struct inflight_walk w = {.read_table = table, .result = f};

	return rf_walk_device(&w, sysfs, major, minor);
}
