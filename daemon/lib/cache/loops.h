/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Finds the storage below each loop device, which sysfs does not list as a holder. */
#ifndef RF_DAEMON_LIB_CACHE_LOOPS_H
#define RF_DAEMON_LIB_CACHE_LOOPS_H

#include "mounts.h"

struct rf_loop_device {
	char path[32];
	dev_t number;
	char *file; /* The path of the backing file, which is wrong if its mount is detached. */
	/* The block device that is or holds the backing file; 0 = only `file` is known. */
	dev_t lower;
	bool is_on_fuse; /* The FUSE server may have exited. */
};

struct rf_loop_devices {
	struct rf_loop_device *loop;
	size_t count;
};

#define rf_each_loop_device(list, l) \
	for (struct rf_loop_device *l = (list)->loop; l < (list)->loop + (list)->count; l++)

/*
 * Lists the attached loop devices that have a size. Waits only briefly for their storage.
 * Returns 0 or -errno. If `mounts` is NULL, only those on a block device are wanted. The call
 * then usually starts no process, but misses a node outside /dev that only another namespace
 * has.
 */
int rf_loop_devices_load(struct rf_loop_devices *loops, const struct rf_mounts *mounts);
void rf_loop_devices_free(struct rf_loop_devices *loops);
/* Returns true if the backing file is the block device `device`, or a file on it. */
bool rf_loop_device_is_on(const struct rf_loop_device *loop, const struct rf_mounts *mounts,
			  dev_t device);

#endif
