/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Declares checks of the layers below a block device. All hosts must see the same contents on a
 * quorum disk (assumption A5 in ringfence-protocol(7)), so no layer may mirror, remap or cache
 * blocks on a single host.
 */
#ifndef RF_TOOLS_CLI_DOCTOR_DEVICE_STACK_H
#define RF_TOOLS_CLI_DOCTOR_DEVICE_STACK_H

#include <stdbool.h>
#include <stddef.h>

/*
 * This callback is called for each line of a device-mapper table, with the target type (such as
 * "linear") and the target's parameters.
 */
typedef void (*dm_target_callback)(void *arg, const char *type, const char *params);

struct device_stack {
	const char *sys; /* Holds the mount point of sysfs, normally "/sys". */
	/*
	 * Reads the table of the device-mapper device `name`, and calls the callback `each` for
	 * every target in the table. Returns false if the table cannot be read.
	 */
	bool (*targets)(const char *name, dm_target_callback each, void *arg);
};

/* Gives access to the real sysfs and device-mapper of this host. */
extern const struct device_stack host_device_stack;

/*
 * Returns true if a layer makes the device unsafe as a quorum disk, and describes that layer in
 * `text`. If the result is false but `text` is not empty, a layer could not be inspected.
 */
bool device_stack_is_unsafe(const struct device_stack *stack, unsigned major, unsigned minor,
			    char *text, size_t bytes);
/*
 * Returns true if the device or a layer below it uses the I/O scheduler mq-deadline, and stores
 * the kernel name of that layer in `name`.
 */
bool device_stack_uses_deadline(const struct device_stack *stack, unsigned major,
				unsigned minor, char *name, size_t bytes);

#endif
