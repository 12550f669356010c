/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Detects the properties of this host that affect its heartbeats, its fence and its addresses.
 */
#ifndef RF_TOOLS_CLI_PLATFORM_H
#define RF_TOOLS_CLI_PLATFORM_H

#include <net/if.h>

#include "daemon/lib/sys/virtualization.h"

enum distribution { DISTRIBUTION_DEBIAN, DISTRIBUTION_RED_HAT, DISTRIBUTION_SUSE };

/* Returns the family whose package names apply, judged by the package manager. */
enum distribution platform_find_distribution(void);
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
