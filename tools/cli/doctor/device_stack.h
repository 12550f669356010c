/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What lies below a block device on this host. A quorum disk is one register that all hosts
 * see alike (assumption A5 of ringfence-protocol(7)): what copies, maps or caches blocks on
 * one host must not be anywhere under it.
 */
#ifndef RF_TOOLS_SETUP_DEVICE_STACK_H
#define RF_TOOLS_SETUP_DEVICE_STACK_H

#include <stdbool.h>
#include <stddef.h>

/* Does something for each target of a device-mapper table: its type, and its line. */
typedef void (*stack_target)(void *arg, const char *type, const char *params);

struct stack {
	const char *sys; /* "/sys" */
	/* Calls each() for all targets of the device of that name; false: cannot be read. */
	bool (*targets)(const char *name, stack_target each, void *arg);
};

/* Of this host. */
extern const struct stack stack_host;

/* True: text says which layer, and why that is no quorum disk. */
bool stack_unfit(const struct stack *stack, unsigned major, unsigned minor, char *text,
		 size_t bytes);
/* True: the layer of that name has the I/O scheduler mq-deadline. */
bool stack_deadline(const struct stack *stack, unsigned major, unsigned minor, char *name,
		    size_t bytes);

#endif
