/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Finds cgroup I/O limits on the devices of a block device stack. Such a limit can delay a
 * write indefinitely, because the kernel throttles a write again at each lower device
 * (blk-core.c, submit_bio_noacct).
 *
 * It is easy to limit a lower device by accident. When IOWriteBandwidthMax= names a dm device,
 * systemd sets the limit on the underlying device (src/core/cgroup.c, lookup_block_device).
 */
#include <dirent.h>
#include <stdio.h>
#include <string.h>
#include <sys/sysmacros.h>

#include "daemon/lib/sys/block.h"
#include "walk.h"

#define CGROUP_DEPTH_MAX 32u

/* Each line of these files starts with MAJOR:MINOR (admin-guide/cgroup-v2.rst and
 * cgroup-v1/blkio-controller.rst). */
static const struct limit_file {
	const char *name;
	/*
	 * These strings, such as "wbps=max", mean "unlimited". A line of the cgroup file does
	 * not throttle writes if it contains all of them.
	 */
	const char *inactive[2];
	/* True for a cgroup v1 file. Unlike v2, cgroup v1 can also throttle the root cgroup. */
	bool is_v1;
} limit_files[] = {
	{"io.max", {"wbps=max", "wiops=max"}, false},
	{"io.latency", {NULL}, false},
	{"io.cost.qos", {"enable=0", ""}, false},
	{"blkio.throttle.write_bps_device", {NULL}, true},
	{"blkio.throttle.write_iops_device", {NULL}, true},
};

struct throttle_search {
	struct rf_block top;
	bool root_only;
	struct rf_flight *f;
};

/*
 * Search `disk` and its lower devices for the disk whose MAJOR:MINOR is `number`. If the disk
 * is found, store its name and return true. A partition is first replaced with its whole disk.
 */
static bool find_in_stack(struct rf_block *disk, const char *number,
			  char name[RF_FLIGHT_NAME_BYTES])
{
	struct rf_block_iter slaves;
	bool found = false;
	char dev[32];

	rf_block_to_whole_disk(disk);
	if (rf_block_read(disk, "dev", dev, sizeof(dev)) && !strcmp(dev, number)) {
		snprintf(name, RF_FLIGHT_NAME_BYTES, "%.63s", rf_block_name(disk));
		return true;
	}
	rf_block_iter_begin(&slaves, disk, RF_BLOCK_SLAVES);
	while (!found && rf_block_iter_next(&slaves))
		found = find_in_stack(&slaves.block, number, name);
	/* rf_flight_find() has already reported a stack that cannot be listed. */
	rf_block_iter_end(&slaves);
	return found;
}

/* Check one limit file of the cgroup `dir`. Returns false if the file does not exist. */
static bool check_limit_file(struct throttle_search *s, const char *dir,
			     const struct limit_file *limit)
{
	char path[PATH_MAX], line[256], name[RF_FLIGHT_NAME_BYTES];
	FILE *file = rf_walk_join_path(path, dir, limit->name) ? fopen(path, "re") : NULL;

	if (!file)
		return false;
	while (fgets(line, sizeof(line), file)) {
		if (limit->inactive[0] && strstr(line, limit->inactive[0]) &&
		    strstr(line, limit->inactive[1]))
			continue;
		line[strcspn(line, " ")] = 0;
		if (find_in_stack(&s->top, line, name))
			rf_walk_record_unbounded(s->f, RF_UNBOUNDED_CGROUP, name, path);
	}
	fclose(file);
	return true;
}

/*
 * Search the cgroup `dir` and its children for I/O limits. The children are skipped if `dir`
 * has no limit files, because the I/O controller is then disabled for them. The search always
 * descends into the cgroup mount point and into systemd's directory "unified".
 */
static void check_cgroup_tree(struct throttle_search *s, const char *dir, unsigned depth)
{
	bool descend = !depth || !strcmp(basename(dir), "unified");
	char child[PATH_MAX];
	struct dirent *e;
	DIR *d;

	for (size_t i = 0; i < sizeof(limit_files) / sizeof(*limit_files); i++)
		if (!s->root_only || limit_files[i].is_v1)
			descend |= check_limit_file(s, dir, &limit_files[i]);
	if (!descend || depth == (s->root_only ? 1 : CGROUP_DEPTH_MAX))
		return;
	d = opendir(dir);
	while (d && !s->f->unbounded && (e = readdir(d)))
		if (e->d_type == DT_DIR && strcmp(e->d_name, ".") != 0 &&
		    strcmp(e->d_name, "..") != 0 && rf_walk_join_path(child, dir, e->d_name))
			check_cgroup_tree(s, child, depth + 1);
	if (d)
		closedir(d);
}

void rf_flight_find_throttle(const char *sysfs, __u32 major, __u32 minor, bool root_only,
			     struct rf_flight *f)
{
	struct throttle_search s = {.root_only = root_only, .f = f};
	char mount_point[PATH_MAX];

	if (!f->unbounded && !rf_block_find(&s.top, sysfs, makedev(major, minor)) &&
	    rf_walk_join_path(mount_point, sysfs, "fs/cgroup"))
		check_cgroup_tree(&s, mount_point, 0);
}
