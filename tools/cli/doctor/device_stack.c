/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The layers of a block device, by sysfs and the tables of device-mapper. */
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

#define DEPTH 12u

static const char copies[] = "its copies may differ";
static const char local[] = "what is written may stay on this host";
static const char owned[] = "only one host at a time may assemble it";
static const char mapped[] = "this host alone knows where its blocks are";

/* Targets that are not in here pass each block on to its place: linear, striped, multipath,
 * crypt. The kernel's Documentation/admin-guide/device-mapper. */
static const struct {
	const char *type, *why;
} unfit[] = {
	{"raid", copies},           {"mirror", copies},    {"thin", mapped},
	{"thin-pool", mapped},      {"snapshot", mapped},  {"snapshot-origin", mapped},
	{"snapshot-merge", mapped}, {"vdo", mapped},       {"clone", mapped},
	{"cache", local},           {"writecache", local}, {"era", mapped},
	{"integrity", local},
};

/* Drivers that make disks of their own, by the name of the device. */
static const struct {
	const char *name, *what, *why;
} drivers[] = {
	{"drbd", "DRBD", copies},
	{"bcache", "bcache", local},
	{"zd", "a ZFS volume", mapped},
};

/* ---- tables of device-mapper ---- */

static bool host_targets(const char *name, stack_target each, void *arg)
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

const struct stack stack_host = {"/sys", host_targets};

/* ---- one layer ---- */

struct finding {
	void (*judge)(const struct stack *s, const char *device, struct finding *f);
	char *text;
	size_t bytes;
	const char *device; /* the layer; below: not the device itself */
	bool below, unfit;
};

static void found(struct finding *f, const char *what, const char *why)
{
	if (!f->unfit && f->below)
		snprintf(f->text, f->bytes, "lies on %.40s, %s of this host: %s", f->device,
			 what, why);
	else if (!f->unfit)
		snprintf(f->text, f->bytes, "is %s of this host: %s", what, why);
	f->unfit = true;
}

static void judge_target(void *arg, const char *type, const char *params)
{
	char what[64];

	for (size_t i = 0; i < sizeof(unfit) / sizeof(unfit[0]); i++) {
		if (strcmp(type, unfit[i].type) ||
		    (!strcmp(type, "raid") && !strncmp(params, "raid0 ", 6)))
			continue;
		snprintf(what, sizeof(what), "a device-mapper %s", type);
		if (!strcmp(type, "raid")) /* its first word is the level */
			snprintf(what, sizeof(what), "a device-mapper %.*s",
				 (int)strcspn(params, " "), params);
		found(arg, what, unfit[i].why);
	}
}

static void judge(const struct stack *s, const char *device, struct finding *f)
{
	char name[128], what[64];

	if (rf_sysfs_line(name, sizeof(name), "%s/md/level", device)) {
		snprintf(what, sizeof(what), "a software array (%.20s)", name);
		found(f, what,
		      strcmp(name, "raid0") && strcmp(name, "linear") ? copies : owned);
	}
	if (rf_sysfs_line(name, sizeof(name), "%s/dm/name", device) &&
	    !s->targets(name, judge_target, f) && !f->unfit)
		snprintf(f->text, f->bytes, "the table of %.64s cannot be read", name);
	for (size_t i = 0; i < sizeof(drivers) / sizeof(drivers[0]); i++)
		if (!strncmp(f->device, drivers[i].name, strlen(drivers[i].name)))
			found(f, drivers[i].what, drivers[i].why);
}

static void judge_scheduler(const struct stack *s, const char *device, struct finding *f)
{
	char offered[128];

	(void)s;
	f->unfit = rf_sysfs_line(offered, sizeof(offered), "%s/queue/scheduler", device) &&
		   strstr(offered, "[mq-deadline]");
	if (f->unfit)
		snprintf(f->text, f->bytes, "%s", f->device);
}

/* ---- all of them ---- */

/* A partition has the layers of its disk, the directory above it. */
static bool disk_of(const struct stack *s, const char *device, char *disk, size_t bytes)
{
	char real[400], *end;
	ssize_t n = readlink(device, real, sizeof(real) - 1);

	if (n <= 0 || !rf_sysfs_line(disk, bytes, "%s/partition", device))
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

/* device: its directory in sysfs, as a path that ends in its name. */
static void walk(const struct stack *s, const char *device, unsigned depth, struct finding *f)
{
	char path[400];
	struct dirent *e;
	DIR *dir;

	if (depth && disk_of(s, device, path, sizeof(path))) {
		walk(s, path, depth - 1, f);
		return;
	}
	f->device = strrchr(device, '/') + 1;
	f->judge(s, device, f);
	f->below = true;
	snprintf(path, sizeof(path), "%.380s/slaves", device);
	dir = depth && !f->unfit ? opendir(path) : NULL;
	while (dir && !f->unfit && (e = readdir(dir))) {
		if (e->d_name[0] == '.')
			continue;
		snprintf(path, sizeof(path), "%s/class/block/%.64s", s->sys, e->d_name);
		walk(s, path, depth - 1, f);
	}
	if (dir)
		closedir(dir);
}

static bool search(const struct stack *s, unsigned major, unsigned minor, struct finding f)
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
	walk(s, path, DEPTH, &f);
	return f.unfit;
}

bool stack_unfit(const struct stack *s, unsigned major, unsigned minor, char *text,
		 size_t bytes)
{
	return search(s, major, minor,
		      (struct finding){.judge = judge, .text = text, .bytes = bytes});
}

bool stack_deadline(const struct stack *s, unsigned major, unsigned minor, char *name,
		    size_t bytes)
{
	return search(s, major, minor,
		      (struct finding){.judge = judge_scheduler, .text = name, .bytes = bytes});
}
