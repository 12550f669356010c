/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Finds the block devices that can cache the data of a LUN. See stack.h. */
#include <errno.h>
#include <glob.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "openers.h"
#include "ringfence/gate.h"
#include "stack.h"

/* The names of a service's maps start with this prefix (daemon/service/steps/maps.h). */
#define SERVICE_MAP_PREFIX "ringfence-"

struct stack_walk {
	rf_stack_visitor visit;
	void *ctx;
	bool visits_all, skips_holders;
	int result;
};

static void walk_device(struct stack_walk *w, struct rf_stack_device *device);

static void walk_related_device(struct stack_walk *w, const struct rf_block *block)
{
	char path[NAME_MAX + sizeof("/dev/")];
	struct rf_stack_device device = {.block = block,
					 .path = path,
					 .name = rf_block_name(block),
					 .number = rf_block_number(block)};
	struct stat st;

	if (!device.number)
		return;
	if (!w->visits_all && (rf_block_matches(block, "dm/uuid", RF_GATE_UUID_PREFIX "*") ||
			       rf_block_matches(block, "dm/name", SERVICE_MAP_PREFIX "*")))
		return;
	snprintf(path, sizeof(path), "/dev/%s", device.name);
	for (char *slash = path; (slash = strchr(slash, '!'));)
		*slash = '/';
	if (w->visits_all ||
	    (!stat(path, &st) && S_ISBLK(st.st_mode) && st.st_rdev == device.number))
		walk_device(w, &device);
}

/* Visit the holders, partitions or paths of `block`. Returns the number of such devices. */
static unsigned walk_related_devices(struct stack_walk *w, const struct rf_block *block,
				     enum rf_block_relation relation)
{
	struct rf_block_iter upper;
	int rc;

	rf_block_iter_begin(&upper, block, relation);
	while (rf_block_iter_next(&upper))
		walk_related_device(w, &upper.block);
	rc = rf_block_iter_end(&upper);
	/* A device that has been removed during the walk no longer has a cache. */
	if (rc != -ENOENT && !w->result)
		w->result = rc;
	return upper.count;
}

static void walk_device(struct stack_walk *w, struct rf_stack_device *device)
{
	int result;

	if (!w->skips_holders)
		device->holders = walk_related_devices(w, device->block, RF_BLOCK_HOLDERS);
	device->has_partitions = walk_related_devices(w, device->block, RF_BLOCK_PARTITIONS);
	result = w->visit(device, w->ctx);
	if (!w->result)
		w->result = result;
}

static int walk_stack(const char *path, bool visits_all, rf_stack_visitor visit, void *ctx)
{
	struct stack_walk w = {.visit = visit, .ctx = ctx, .visits_all = visits_all};
	struct rf_block block;
	struct rf_stack_device device = {.block = &block, .path = path};
	struct stat st;

	if (stat(path, &st))
		return errno == ENOENT ? 0 : -errno;
	if (!S_ISBLK(st.st_mode))
		return 0;
	device.number = st.st_rdev;
	/*
	 * If sysfs is unavailable, the partitions and stacked devices cannot be found, so visit
	 * only the given device.
	 */
	if (rf_block_find(&block, "/sys", st.st_rdev)) {
		device.name = path;
		return visit(&device, ctx);
	}
	device.name = rf_block_name(&block);
	walk_device(&w, &device);
	return w.result;
}

int rf_stack_walk(const char *path, rf_stack_visitor visit, void *ctx)
{
	return walk_stack(path, false, visit, ctx);
}

int rf_stack_walk_all(const char *path, rf_stack_visitor visit, void *ctx)
{
	return walk_stack(path, true, visit, ctx);
}

int rf_stack_walk_paths(const char *path, rf_stack_visitor visit, void *ctx)
{
	struct stack_walk w = {visit, ctx, .visits_all = true, .skips_holders = true};
	struct rf_block block;
	struct stat st;

	if (!stat(path, &st) && S_ISBLK(st.st_mode) &&
	    !rf_block_find(&block, "/sys", st.st_rdev))
		walk_related_devices(&w, &block, RF_BLOCK_SLAVES);
	return w.result;
}

/*
 * Check /sys/fs as well as mountinfo, because sysfs also shows a filesystem that is mounted in
 * another namespace or is still in use after a lazy unmount. An exclusive open would also
 * detect these, but could make a concurrent mount fail.
 */
bool rf_stack_is_mounted(const struct rf_stack_device *device)
{
	char pattern[PATH_MAX];
	glob_t matches;
	bool found;

	snprintf(pattern, sizeof(pattern), "/sys/fs/{ext4,xfs,f2fs,btrfs/*/devices}/%s",
		 device->name);
	found = !glob(pattern, GLOB_BRACE | GLOB_NOSORT, NULL, &matches);
	if (found)
		globfree(&matches);
	return found || rf_has_mount(device->number);
}
