/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What lies below a block device on this host. A quorum disk is one register that all hosts
 * see alike (assumption A5 of ringfence-protocol(7)): what copies, maps or caches blocks on
 * one host must not be anywhere under it.
 */
#ifndef RF_TOOLS_CLI_DOCTOR_DEVICE_STACK_H
#define RF_TOOLS_CLI_DOCTOR_DEVICE_STACK_H

#include <stdbool.h>
#include <stddef.h>

/* Does something for each target of a device-mapper table: its type, and its line. */
typedef void (*dm_target_callback)(void *arg, const char *type, const char *params);

struct device_stack {
	const char *sys; /* "/sys" */
	/* Calls each() for all targets of the device of that name; false: cannot be read. */
	bool (*targets)(const char *name, dm_target_callback each, void *arg);
};

/* Of this host. */
extern const struct device_stack host_device_stack;

/* True: text says which layer, and why that is no quorum disk. */
bool device_stack_is_unsafe(const struct device_stack *stack, unsigned major, unsigned minor,
			    char *text, size_t bytes);
/* True: the layer of that name has the I/O scheduler mq-deadline. */
bool device_stack_uses_deadline(const struct device_stack *stack, unsigned major,
				unsigned minor, char *name, size_t bytes);

#endif
