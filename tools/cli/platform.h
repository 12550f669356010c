/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Detects the properties of this host that affect its heartbeats, its fence and its addresses.
 */
#ifndef RF_TOOLS_CLI_PLATFORM_H
#define RF_TOOLS_CLI_PLATFORM_H

#include <net/if.h>
#include <stdbool.h>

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

enum distribution { DISTRIBUTION_DEBIAN, DISTRIBUTION_RED_HAT, DISTRIBUTION_SUSE };

enum platform platform_detect(void);
/* Returns the family whose package names apply, judged by the package manager. */
enum distribution platform_find_distribution(void);
/* Returns the hypervisor or cloud that the firmware names, or NULL. `sysfs` is "/sys". */
const struct hypervisor *platform_find_hypervisor(const char *sysfs);
/*
 * Looks up the interface through which this host reaches a numeric IP address. No packet is
 * sent. Returns false if the address is invalid or has no route.
 */
bool platform_find_route(const char *address, char interface[IF_NAMESIZE]);
/*
 * Returns true if two interfaces are the same, or are stacked on a common interface, as two
 * VLANs on one bond are. `sysfs` is "/sys", or a copy for tests.
 */
bool platform_shares_link(const char *sysfs, const char *a, const char *b);

#endif
