/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The service monitor, a child of the hook runner on hosts with systemd. In each round it
 * probes the gateways of the services, queries systemd, and sends its findings to the daemon.
 * It also checks the parts of the running services (service_parts.h). It executes no program,
 * so it does not slow down a takeover.
 */
#ifndef RF_DAEMON_HOOKS_MONITOR_H
#define RF_DAEMON_HOOKS_MONITOR_H

#include <stdint.h>

#define RF_MONITOR_INTERVAL_MS 1000u
#define RF_MONITOR_TIMEOUT_MS 2000u

enum rf_monitor_finding {
	/* These findings concern one volume. */
	RF_MONITOR_INSTALLED, /* The text is one service's checksums in hexadecimal. */
	RF_MONITOR_UNREACHABLE,
	RF_MONITOR_TARGET_ACTIVE, /* The state of ringfence-leader@VOLUME.target. */
	RF_MONITOR_TARGET_STOPPING,
	RF_MONITOR_DOWN,    /* A service is starting, or has failed but is not monitored. */
	RF_MONITOR_STOPPED, /* For this and the next three, see enum rf_service_state. */
	RF_MONITOR_DEGRADED,
	RF_MONITOR_ADDRESS_LOST,
	RF_MONITOR_FAILED,
	/* One of these findings ends each round. */
	RF_MONITOR_COMPLETE,
	RF_MONITOR_TIMED_OUT, /* systemd did not reply, so the states are incomplete. */
	RF_MONITOR_LINK,      /* The text names an interface of a service that has a link. */
	RF_MONITOR_NO_LINK,   /* The text names an interface that has none. */
};

struct rf_monitor_report {
	uint32_t finding;
	uint64_t round_ns; /* Holds the boot-clock time at which the query of systemd began. */
	const char *volume, *text;
};
typedef void rf_monitor_fn(void *ctx, const struct rf_monitor_report *report);

/*
 * Starts the monitor if it is needed and not running. The hook runner calls this function,
 * which returns the CLOCK_MONOTONIC time of the next call, or UINT64_MAX without systemd.
 */
uint64_t rf_monitor_supervise(void);

#endif
