/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Inspects the layers below a block device, using sysfs and the device-mapper tables. */
#include <dirent.h>
#include <fcntl.h>
#include <linux/dm-ioctl.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "daemon/lib/sys/sysfs.h"
#include "device_stack.h"

#define STACK_DEPTH_MAX 12u

static const char reason_mirrored[] = "Hosts may read different data from the mirror copies";
static const char reason_cached[] =
	"Written data may stay in a cache that other hosts cannot read";
static const char reason_exclusive[] =
	"A software RAID (md) array must not be assembled on several hosts at once";
static const char reason_remapped[] =
	"Only this host knows where the device stores each block on the shared disk";

/*
 * Lists the device-mapper targets that are unsafe below a quorum disk. Other targets (linear,
 * striped, multipath, crypt) pass each block to a fixed location. See
 * Documentation/admin-guide/device-mapper in the kernel source.
 */
static const struct {
	const char *type, *why;
} unsafe_dm_targets[] = {
	{"raid", reason_mirrored},           {"mirror", reason_mirrored},
	{"thin", reason_remapped},           {"thin-pool", reason_remapped},
	{"snapshot", reason_remapped},       {"snapshot-origin", reason_remapped},
	{"snapshot-merge", reason_remapped}, {"vdo", reason_remapped},
	{"clone", reason_remapped},          {"cache", reason_cached},
	{"writecache", reason_cached},       {"era", reason_remapped},
	{"integrity", reason_cached},
};

/*
 * Lists the block drivers that are unsafe below a quorum disk. A driver is recognized by the
 * prefix of the device name.
 */
static const struct {
	const char *name, *what, *why;
} unsafe_drivers[] = {
	{"drbd", "DRBD", reason_mirrored},
	{"bcache", "bcache", reason_cached},
	{"zd", "a ZFS volume", reason_remapped},
};

static bool for_each_dm_target(const char *name, dm_target_callback each, void *arg)
{
	static union {
		struct dm_ioctl io;
		char bytes[16384];
	} q;
	int fd = open("/dev/mapper/control", O_RDWR | O_CLOEXEC), rc;
	size_t at = 0;

	memset(&q, 0, sizeof(q));
	q.io.version[0] = DM_VERSION_MAJOR;
	q.io.data_size = sizeof(q);
	q.io.data_start = sizeof(q.io);
	q.io.flags = DM_STATUS_TABLE_FLAG | DM_NOFLUSH_FLAG;
	snprintf(q.io.name, sizeof(q.io.name), "%s", name);
	rc = fd < 0 ? -1 : ioctl(fd, DM_TABLE_STATUS, &q.io);
	if (fd >= 0)
		close(fd);
	for (uint32_t i = 0; !rc && i < q.io.target_count; i++) {
		const struct dm_target_spec *t = (void *)(q.bytes + q.io.data_start + at);

		if (q.io.data_start + at + sizeof(*t) > sizeof(q))
			break;
		each(arg, t->target_type, (const char *)(t + 1));
		at = t->next;
	}
	return !rc;
}

const struct device_stack host_device_stack = {"/sys", for_each_dm_target};

struct layer_search {
	void (*check)(const struct device_stack *s, const char *device, struct layer_search *f);
	char *text;
	size_t bytes;
	/* Holds the kernel name of the block device that is being checked, such as "dm-3". */
	const char *device;
	bool is_lower_layer, matched;
};

static void record_unsafe_layer(struct layer_search *f, const char *what, const char *why)
{
	if (!f->matched && f->is_lower_layer)
		snprintf(f->text, f->bytes,
			 "The device is stacked on %.40s, which is %s on this host. %s.",
			 f->device, what, why);
	else if (!f->matched)
		snprintf(f->text, f->bytes,
			 "The device is %s on this host. %s, so the device is unsafe as a "
			 "quorum disk.",
			 what, why);
	f->matched = true;
}

static void check_dm_target(void *arg, const char *type, const char *params)
{
	char what[64];

	for (size_t i = 0; i < sizeof(unsafe_dm_targets) / sizeof(unsafe_dm_targets[0]); i++) {
		if (strcmp(type, unsafe_dm_targets[i].type) ||
		    (!strcmp(type, "raid") && !strncmp(params, "raid0 ", 6)))
			continue;
		snprintf(what, sizeof(what), "a device-mapper %s device", type);
		/* The first parameter of a dm-raid table line is the RAID level. */
		if (!strcmp(type, "raid"))
			snprintf(what, sizeof(what), "a device-mapper %.*s device",
				 (int)strcspn(params, " "), params);
		record_unsafe_layer(arg, what, unsafe_dm_targets[i].why);
	}
}

static void check_layer_sharing(const struct device_stack *s, const char *device,
				struct layer_search *f)
{
	char name[128], what[64];

	if (rf_sysfs_read_line(name, sizeof(name), "%s/md/level", device)) {
		snprintf(what, sizeof(what), "a software RAID array (%.20s)", name);
		record_unsafe_layer(f, what,
				    strcmp(name, "raid0") && strcmp(name, "linear")
					    ? reason_mirrored
					    : reason_exclusive);
	}
	if (rf_sysfs_read_line(name, sizeof(name), "%s/dm/name", device) &&
	    !s->targets(name, check_dm_target, f) && !f->matched)
		snprintf(f->text, f->bytes, "Failed to read the device-mapper table of %.64s.",
			 name);
	for (size_t i = 0; i < sizeof(unsafe_drivers) / sizeof(unsafe_drivers[0]); i++)
		if (!strncmp(f->device, unsafe_drivers[i].name, strlen(unsafe_drivers[i].name)))
			record_unsafe_layer(f, unsafe_drivers[i].what, unsafe_drivers[i].why);
}

static void check_layer_scheduler(const struct device_stack *s, const char *device,
				  struct layer_search *f)
{
	char offered[128];

	(void)s;
	f->matched =
		rf_sysfs_read_line(offered, sizeof(offered), "%s/queue/scheduler", device) &&
		strstr(offered, "[mq-deadline]");
	if (f->matched)
		snprintf(f->text, f->bytes, "%s", f->device);
}

/*
 * Finds the whole disk that contains the partition `device`, and stores the disk's sysfs
 * directory in `disk`. The layers below a partition are those below its disk. Returns false if
 * `device` is not a partition.
 */
static bool find_partition_parent(const struct device_stack *s, const char *device, char *disk,
				  size_t bytes)
{
	char real[400], *end;
	ssize_t n = readlink(device, real, sizeof(real) - 1);

	if (n <= 0 || !rf_sysfs_read_line(disk, bytes, "%s/partition", device))
		return false;
	real[n] = 0;
	end = strrchr(real, '/');
	if (!end)
		return false;
	*end = 0;
	end = strrchr(real, '/');
	snprintf(disk, bytes, "%s/class/block/%.64s", s->sys, end ? end + 1 : real);
	return true;
}

/*
 * Checks a block device and, recursively, the devices on which it is stacked, until a problem
 * is found. `f` specifies the check and receives the result. `device` is the sysfs directory of
 * the device, and its last component must be the kernel name, such as dm-3.
 */
static void walk_device_layers(const struct device_stack *s, const char *device, unsigned depth,
			       struct layer_search *f)
{
	char path[400];
	struct dirent *e;
	DIR *dir;

	if (depth && find_partition_parent(s, device, path, sizeof(path))) {
		walk_device_layers(s, path, depth - 1, f);
		return;
	}
	f->device = strrchr(device, '/') + 1;
	f->check(s, device, f);
	f->is_lower_layer = true;
	snprintf(path, sizeof(path), "%.380s/slaves", device);
	dir = depth && !f->matched ? opendir(path) : NULL;
	while (dir && !f->matched && (e = readdir(dir))) {
		if (e->d_name[0] == '.')
			continue;
		snprintf(path, sizeof(path), "%s/class/block/%.64s", s->sys, e->d_name);
		walk_device_layers(s, path, depth - 1, f);
	}
	if (dir)
		closedir(dir);
}

static bool search_device_stack(const struct device_stack *s, unsigned major, unsigned minor,
				struct layer_search f)
{
	char path[300], real[400];
	ssize_t n;

	*f.text = 0;
	snprintf(path, sizeof(path), "%s/dev/block/%u:%u", s->sys, major, minor);
	n = readlink(path, real, sizeof(real) - 1);
	if (n <= 0)
		return false;
	real[n] = 0;
	snprintf(path, sizeof(path), "%s/class/block/%.64s", s->sys,
		 strrchr(real, '/') ? strrchr(real, '/') + 1 : real);
	walk_device_layers(s, path, STACK_DEPTH_MAX, &f);
	return f.matched;
}

bool device_stack_is_unsafe(const struct device_stack *s, unsigned major, unsigned minor,
			    char *text, size_t bytes)
{
	return search_device_stack(s, major, minor,
				   (struct layer_search){.check = check_layer_sharing,
							 .text = text,
							 .bytes = bytes});
}

bool device_stack_uses_deadline(const struct device_stack *s, unsigned major, unsigned minor,
				char *name, size_t bytes)
{
	return search_device_stack(s, major, minor,
				   (struct layer_search){.check = check_layer_scheduler,
							 .text = name,
							 .bytes = bytes});
}
