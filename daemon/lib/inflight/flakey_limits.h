/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Checks whether the kernel's dm-flakey target can serve as a gate, the device-mapper device
 * that blocks a host's writes when its lease expires. The fencer and `ringfence doctor` use
 * this check.
 */
#ifndef RF_DAEMON_LIB_INFLIGHT_FLAKEY_LIMITS_H
#define RF_DAEMON_LIB_INFLIGHT_FLAKEY_LIMITS_H

#include <stdint.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "ringfence/gate.h"
#include "daemon/lib/sys/sysfs.h"

/*
 * Return NULL if dm-flakey can be used as a gate. Otherwise return the reason, worded to
 * complete a sentence that starts with "dm-flakey".
 */
static inline const char *rf_flakey_unsupported_reason(const char *device, uint32_t lease_ms,
						       bool conflict)
{
	char zoned[32];
	struct stat st;

	if (lease_ms < RF_GATE_STOCK_LEASE_MS_MIN)
		return "needs a lease of 10 s or more (`ringfence change --profile san`)";
	if (conflict)
		return "does not support gate-refuse-as = conflict (it can only return EIO)";
	/*
	 * dm-flakey measures time with the kernel's jiffies counter. On a 32-bit host, that
	 * counter wraps within months, and a closed gate would then accept writes again.
	 */
	if (sizeof(long) < 8)
		return "is unsafe on a 32-bit host, where a timer overflow unblocks stale "
		       "writes";
	/* dm-flakey passes zone resets even while it fails writes (dm-flakey.c, flakey_map). */
	if (!stat(device, &st) &&
	    rf_sysfs_read_line(zoned, sizeof(zoned), "/sys/dev/block/%u:%u/queue/zoned",
			       major(st.st_rdev), minor(st.st_rdev)) &&
	    strstr(zoned, "host-"))
		return "cannot protect a zoned device";
	return NULL;
}

#endif
