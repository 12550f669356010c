/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Finds the block devices through which a host can cache the data of a LUN. These are the LUN
 * itself, its partitions, and the devices that are stacked on them. Each has its own page
 * cache.
 */
#ifndef RF_FENCE_FENCER_CACHE_STACK_H
#define RF_FENCE_FENCER_CACHE_STACK_H

#include <sys/types.h>

#include "daemon/lib/sys/block.h"

struct rf_stack_device {
	const struct rf_block *block;
	const char *path; /* `path` is the path of the device node. */
	const char *name; /* `name` is the name in sysfs, for example "dm-3". */
	dev_t number;
	unsigned holders; /* The number of devices that are stacked directly on this one. */
	bool has_partitions;
};

typedef int (*rf_stack_visitor)(const struct rf_stack_device *device, void *ctx);

/*
 * Call `visit` for the block device `path`, its partitions and the devices stacked on them. The
 * walk continues after an error. Returns the first error, or 0.
 * - Upper devices come first, because their writeback can dirty a lower device.
 * - Gates and the dm devices that the service units create are skipped. They are replaced for
 *   each epoch, and opening them here could make the replacement fail.
 * - If `path` is missing or is not a block device, nothing is visited.
 */
int rf_stack_walk(const char *path, rf_stack_visitor visit, void *ctx);
/* Walk like rf_stack_walk(), but skip no stacked device, even if it has no device node. */
int rf_stack_walk_all(const char *path, rf_stack_visitor visit, void *ctx);
/* Call `visit` for the paths of the multipath device `path`, and for their partitions. */
int rf_stack_walk_paths(const char *path, rf_stack_visitor visit, void *ctx);

/* Return true if a file system is mounted from the device. Does not access the device. */
bool rf_stack_is_mounted(const struct rf_stack_device *device);

#endif
