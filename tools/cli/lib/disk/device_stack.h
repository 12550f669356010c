/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Declares checks of the layers below a block device. All hosts must see the same contents on a
 * quorum disk (assumption A5 in ringfence-protocol(7)), so no layer may mirror, remap or cache
 * blocks on a single host.
 */
#ifndef RF_TOOLS_CLI_LIB_DISK_DEVICE_STACK_H
#define RF_TOOLS_CLI_LIB_DISK_DEVICE_STACK_H

#include <stddef.h>

#include "daemon/lib/sys/block.h"

struct device_stack {
	const char *sys; /* Holds the mount point of sysfs, normally "/sys". */
	/* Reads a device-mapper table, like rf_dm_visit_targets(). */
	int (*targets)(dev_t number, enum rf_dm_report report, rf_dm_target_visitor visit,
		       void *ctx);
};

/* Gives access to the real sysfs and device-mapper of this host. */
extern const struct device_stack host_device_stack;

/*
 * Returns true if a layer makes the device unsafe as a quorum disk, and describes that layer in
 * `text`. If the result is false but `text` is not empty, a layer could not be inspected.
 */
bool device_stack_is_unsafe(const struct device_stack *stack, unsigned major, unsigned minor,
			    char *text, size_t bytes);

#endif
