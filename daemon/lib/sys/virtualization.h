/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Detects whether this host is a virtual machine. */
#ifndef RF_DAEMON_LIB_SYS_VIRTUALIZATION_H
#define RF_DAEMON_LIB_SYS_VIRTUALIZATION_H

enum platform {
	PLATFORM_BARE_METAL,
	PLATFORM_VIRTUAL,
	PLATFORM_EMULATED,
};

struct hypervisor {
	const char *name;
	/* Sentences about the reservations of a virtual disk, or NULL for a cloud. */
	const char *advice;
};

enum platform platform_detect(void);
/* Returns the hypervisor or cloud that the firmware names, or NULL. `sysfs` is "/sys". */
const struct hypervisor *platform_find_hypervisor(const char *sysfs);
/*
 * Returns true only if both the processor and the firmware show a physical machine. Unlike
 * PLATFORM_BARE_METAL, the absence of information is not enough. `sysfs` is "/sys".
 */
bool platform_is_certainly_physical(enum platform detected, const char *sysfs);

#endif
