/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The protection verdict of a volume, which daemon/faults/verdict.c computes. */
#ifndef RF_DAEMON_LIB_STATUS_PROTECTION_H
#define RF_DAEMON_LIB_STATUS_PROTECTION_H

#include <stdint.h>

#include "ringfence/control.h"

/* The levels of protection, from best to worst. */
enum rf_protection {
	RF_PROTECTION_FULL,
	RF_PROTECTION_DEGRADED, /* A standby can take over, but a host has a fault. */
	RF_PROTECTION_NONE,     /* The volume is served, but no standby can take over safely. */
	RF_PROTECTION_DOWN,     /* The volume or its service is not known to be served. */
	RF_PROTECTION_LEVELS
};

struct rf_verdict {
	enum rf_protection level;
	uint32_t standby;                  /* ID of a node that can take over; 0 = none. */
	char cause[RF_METRIC_LABEL_BYTES]; /* Name of the reason; "" if fully protected. */
	char text[RF_CTL_TEXT_BYTES];
};

static inline const char *rf_protection_name(enum rf_protection level)
{
	static const char *const names[RF_PROTECTION_LEVELS] = {"protected", "degraded",
								"unprotected", "down"};

	return names[level];
}

#endif
