/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Detection of block devices that are a single path of a dm-multipath map.
 *
 * I/O to a path bypasses the map, so the loss of that path is an outage although other paths
 * work. These functions read only sysfs, which is mounted at `sys`. They do not open any
 * device.
 */
#ifndef RF_DAEMON_LIB_AREA_MULTIPATH_H
#define RF_DAEMON_LIB_AREA_MULTIPATH_H

#include <stddef.h>
#include <sys/types.h>

#include "ringfence/control.h"

/* A configured device that bypasses its multipath map. */
struct rf_single_path {
	char device[256];
	/*
	 * A warning text with the cause and the remedy, or "" if no device bypasses its
	 * multipath map.
	 */
	char text[RF_CTL_TROUBLE_BYTES];
};

struct rf_dm_device {
	char node[32];  /* The kernel's device name, such as "dm-3". */
	char name[128]; /* The device's name in /dev/mapper. */
};

/*
 * Finds the multipath map that `device` is a path of. For a partition of a path, finds the same
 * partition of the map. Returns false if there is none.
 */
bool rf_multipath_find_map(const char *sys, dev_t device, struct rf_dm_device *map);

/*
 * Returns true if I/O to `device` would use a single path instead of the multipath map. That is
 * the case if `device` is itself a path, or if `device` is a map and ringfence's gate device is
 * stacked on one of its paths. `text` then receives the cause and the remedy, and refers to the
 * device by its configured `name`.
 */
bool rf_multipath_is_bypassed(const char *sys, dev_t device, const char *name, char *text,
			      size_t text_bytes);

/*
 * Returns the major and minor number of the block device at the path `name`, or 0 if the path
 * is not a block device.
 */
dev_t rf_block_device_number(const char *name);

#endif
