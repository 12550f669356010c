/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reads the multipath and transport settings of a block device, to estimate how long its I/O
 * stalls when one path fails. In contrast, ringfence/flight.h gives the upper limit for a write
 * that runs into every timeout and retry.
 */
#ifndef RF_DAEMON_LIB_INFLIGHT_TRANSPORT_H
#define RF_DAEMON_LIB_INFLIGHT_TRANSPORT_H

#include <stdint.h>

#include "ringfence/flight.h"
#include "transition.h"

#define RF_PORTALS_MAX 32u

/* The IP endpoint of one path to the storage. */
struct rf_portal {
	char address[64];
	char interface[16]; /* The interface to which the path is bound; empty if it is routed.
			     */
};

enum rf_initiator_kind {
	RF_INITIATOR_ISCSI_NAME,
	RF_INITIATOR_HOST_NQN,
	RF_INITIATOR_HOST_ID,
	RF_INITIATOR_KINDS,
};

/* An identity with which this host has logged in to the storage. */
struct rf_initiator {
	enum rf_initiator_kind kind;
	char value[256];
};

struct rf_transport {
	unsigned links; /* The number of iSCSI, FC, SRP and NVMe over Fabrics links. */
	bool is_multipath;
	/* The longest known time until the kernel gives up a failed link; 0 if none is known.
	 */
	uint64_t link_failure_ms;
	/* True if a timeout of at least one link is disabled or unreadable. */
	bool has_unknown_timeout;
	char settings[128]; /* The settings that add up to link_failure_ms, for a message. */
	/* The timeout for one attempt of a command; 0 if it is unknown or retries are
	 * unlimited. */
	uint64_t command_ms;
	/* How long writes are queued without any path; RF_FLIGHT_EVER if no limit is known. */
	uint64_t queue_ms;
	unsigned portals;
	struct rf_portal portal[RF_PORTALS_MAX];
	unsigned initiators;
	struct rf_initiator initiator[RF_PORTALS_MAX]; /* Each identity is listed once. */
	/* The kernel names of the working SCSI disks with ALUA, and of the live NVMe
	 * controllers. */
	unsigned endpoints;
	char endpoint[RF_PORTALS_MAX][16];
	struct rf_transition transition; /* Only rf_transport_query_array() sets this member. */
};

/* Return true if the device is behind a storage network or multipath. */
static inline bool rf_transport_is_san(const struct rf_transport *t)
{
	return t->links || t->is_multipath;
}

/* Read the settings of a device. The arguments and the result are those of rf_flight_find(). */
int rf_transport_find(const char *sysfs, __u32 major, __u32 minor, rf_flight_table table,
		      struct rf_transport *t);
/* Read the settings of the device `path` on this host. Returns 0, or -errno with `t` zeroed. */
int rf_transport_of(const char *path, struct rf_transport *t);
/* Ask the array on each working path for its transition time, and keep the longest one. */
void rf_transport_query_array(struct rf_transport *t);
/*
 * Return how long a controller failover can stall I/O, or 0 if the array has no transitions.
 * With multipath, Linux starts to wait for the transition when it has given up the failed link.
 */
uint64_t rf_transport_controller_failover_ms(const struct rf_transport *t);

#endif
