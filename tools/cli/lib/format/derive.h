/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Derives the timings for a SAN from this host's settings.
 *
 * A path failover stalls the disk but not the network, and a switch restart does the opposite.
 * A leader is suspected only if it is silent on both. The suspect timeout can therefore be
 * short and follow from the platform, while the lease is long and follows from the storage.
 */
#ifndef RF_TOOLS_CLI_LIB_FORMAT_DERIVE_H
#define RF_TOOLS_CLI_LIB_FORMAT_DERIVE_H

#include "daemon/lib/format/timing.h"
#include "daemon/lib/inflight/transport.h"
#include "tools/cli/platform.h"

#define TIMING_REASON_BYTES 512u
#define ARRAY_PAUSE_MAX_MS 600000u

/* The facts from which timings are derived. Start with timing_site_init(). */
struct timing_site {
	enum platform platform;
	/* The settings of all devices together. Each time is that of the slowest device. */
	struct rf_transport storage;
	/* The longest pause that the vendor states, or 0. It replaces the array's transition
	 * time. */
	uint32_t array_pause_ms;
	bool has_unknown_device; /* True if a device has no visible link or command timeout. */
	/* The number of heartbeat interfaces, and how many of them also carry storage traffic.
	 */
	unsigned heartbeat_links, shared_links;
	char shared_interface[IF_NAMESIZE];
	/* The caller sets this if the array lacks PREEMPT AND ABORT, to get a longer grace
	 * period. */
	bool lacks_abort;
};

enum timing_reason {
	REASON_SUSPECT,
	REASON_LEASE,
	REASON_IN_FLIGHT,
	TIMING_REASONS,
};

struct derived_timing {
	struct rf_timing timing;
	/* How long I/O stalls when one path fails; 0 if unknown or if there is no multipath. */
	uint32_t path_failover_ms;
	/* How long I/O stalls when the LUN moves to another controller; 0 if unknown or never.
	 */
	uint32_t controller_failover_ms;
	uint32_t stall_ms; /* The storage stall for which the timings are designed. */
	char reason[TIMING_REASONS][TIMING_REASON_BYTES]; /* Complete sentences for the user. */
};

void timing_site_init(struct timing_site *site);
/* Adds a quorum disk or a data device. Add all devices before the heartbeat interfaces. */
void timing_site_add_device(struct timing_site *site, const char *path);
void timing_site_add_transport(struct timing_site *site, const struct rf_transport *t);
/* Adds a heartbeat interface, given by its name or by the numeric address of a peer or group.
 */
void timing_site_add_heartbeat(struct timing_site *site, const char *interface_or_address);

/* Computes valid timings for a site, and the reasons for them. */
void timing_derive(const struct timing_site *site, struct derived_timing *d);

#endif
