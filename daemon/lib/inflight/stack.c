/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Computes the maximum in-flight time of a stack of block devices. See ringfence/flight.h. */
#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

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

	if (is_memory_device(rf_walk_basename(dir)))
		return 0;
	if (!rf_walk_join_path(link, dir, "device") || !realpath(link, device))
		return rf_walk_record_unbounded(w->result, RF_UNBOUNDED_DRIVER, dir, "");
	return strncmp(rf_walk_basename(dir), "nvme", 4) ? rf_walk_measure_scsi(w, dir, device)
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
 * Return how long the dm device at `dir` can delay a write, not counting its lower devices.
 * `slaves` is the number of lower devices.
 *
 * dm-multipath can delay a write indefinitely. It retries the write after every path error,
 * without a retry limit, as long as a path is active or queue_if_no_path is set (dm-mpath.c,
 * multipath_end_io). The active paths may never run out, because multipathd reinstates any path
 * that passes TEST UNIT READY, even if writes fail on that path.
 */
static uint64_t measure_dm_mapping(struct inflight_walk *w, const char *dir, bool is_multipath,
				   unsigned slaves)
{
	char table[4096], name[RF_FLIGHT_NAME_BYTES] = "", *next = NULL;
	unsigned major = 0, minor = 0;

	if (!rf_walk_read_attribute(name, sizeof(name), dir, "dm/name"))
		return rf_walk_record_unbounded(w->result, RF_UNBOUNDED_STACKED, dir, "");
	if (is_multipath && slaves > 1)
		rf_walk_record_unbounded(w->result, RF_UNBOUNDED_MULTIPATH, name, "");
	if (!rf_walk_read_attribute(table, sizeof(table), dir, "dev") ||
	    sscanf(table, "%u:%u", &major, &minor) != 2 || !w->read_table ||
	    w->read_table(major, minor, table, sizeof(table))) {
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
 * multipath device are tried in turn, so their times add up.
 */
static uint64_t measure_device_stack(struct inflight_walk *w, const char *device_dir,
				     unsigned depth)
{
	char dir[PATH_MAX], slaves[PATH_MAX], path[PATH_MAX], real[PATH_MAX], uuid[64] = "";
	unsigned count = 0;
	bool is_multipath;
	struct dirent *e;
	uint64_t ms = 0;
	DIR *d;

	if (depth > DEPTH_MAX)
		return rf_walk_record_unbounded(w->result, RF_UNBOUNDED_STACKED, device_dir,
						"");
	rf_walk_get_whole_disk(dir, device_dir);
	rf_walk_read_attribute(uuid, sizeof(uuid), dir, "dm/uuid");
	is_multipath = !strncmp(uuid, "mpath-", 6);
	w->has_dm_multipath |= is_multipath;
	d = rf_walk_join_path(slaves, dir, "slaves") ? opendir(slaves) : NULL;
	while (d && (e = readdir(d))) {
		uint64_t slave_ms = 0;

		if (*e->d_name == '.')
			continue;
		if (rf_walk_join_path(path, slaves, e->d_name) && realpath(path, real))
			slave_ms = measure_device_stack(w, real, depth + 1);
		else
			rf_walk_record_unbounded(w->result, RF_UNBOUNDED_UNREADABLE, e->d_name,
						 "");
		ms = is_multipath ? add_saturating(ms, slave_ms) : max_duration(ms, slave_ms);
		count++;
	}
	if (d)
		closedir(d);
	if (!count && !rf_walk_exists(dir, "dm"))
		return measure_leaf_disk(w, dir);
	return add_saturating(ms, measure_dm_mapping(w, dir, is_multipath, count));
}

int rf_walk_device(struct inflight_walk *w, const char *sysfs, __u32 major, __u32 minor)
{
	char link[PATH_MAX + 40], dir[PATH_MAX];
	struct rf_flight *f = w->result;

	memset(f, 0, sizeof(*f));
	if (!realpath(sysfs, w->sysfs))
		return -errno;
	snprintf(link, sizeof(link), "%s/dev/block/%u:%u", w->sysfs, major, minor);
	if (!realpath(link, dir))
		return -errno;
	f->ms = measure_device_stack(w, dir, 0);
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
