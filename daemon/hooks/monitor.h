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
	/* These findings concern one volume again. A runner can outlive its daemon's version.
	 */
	RF_MONITOR_FILESYSTEM, /* The text is the type of a mounted filesystem. */
	RF_MONITOR_FULL,       /* A mounted filesystem is full. */
	RF_MONITOR_DEVICES,    /* The devices of a leadership exist in /dev/ringfence. */
	RF_MONITOR_MOVING,     /* A command holds the lock of `ringfence move`. */
	/* These findings come from the rehearsal. Without a volume, they concern all volumes.
	 */
	RF_REHEARSAL_COMPLETE, /* The text is the validity of the result in milliseconds. */
	RF_REHEARSAL_TAKEOVER_HOOK,
	RF_REHEARSAL_OTHER_HOOK,
	RF_REHEARSAL_IDS,
	RF_REHEARSAL_SERVICE,
	RF_REHEARSAL_EXT4,
	RF_REHEARSAL_XFS,
};

struct rf_monitor_report {
	uint32_t finding;
	uint64_t round_ns; /* Holds the boot-clock time at which the query of systemd began. */
	const char *volume, *text;
};
typedef void rf_monitor_fn(void *ctx, const struct rf_monitor_report *report);

/* Sends a finding to the daemon, and waits while the socket is full. */
void rf_monitor_send(const struct rf_monitor_report *report);
[[noreturn]] void rf_monitor_main(void);

#endif
