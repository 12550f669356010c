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

enum rf_service_status {
	RF_STATE_UP,
	RF_STATE_MOVING,
	RF_STATE_DOWN,
	RF_STATE_UNKNOWN,
	RF_STATE_STOPPED
};

struct rf_verdict {
	enum rf_service_status state;
	char runs_on[RF_HOST_BYTES]; /* The serving host; "" unless the state is RF_STATE_UP. */
	char failover[RF_CTL_TEXT_BYTES]; /* Why the leader has taken over; "" = no failover. */
	/* The requested activity, such as "moving", if that explains RF_STATE_MOVING. */
	const char *planned;
	enum rf_protection level;
	uint32_t standby;                  /* ID of the node that would take over; 0 = none. */
	char cause[RF_METRIC_LABEL_BYTES]; /* Name of the reason; "" if fully protected. */
	char text[640];
};

static inline const char *rf_protection_name(enum rf_protection level)
{
	static const char *const names[RF_PROTECTION_LEVELS] = {"protected", "degraded",
								"unprotected", "down"};

	return names[level];
}

static inline const char *rf_service_status_name(enum rf_service_status state)
{
	static const char *const names[] = {"up", "moving", "down", "unknown", "stopped"};

	return names[state];
}

#endif
