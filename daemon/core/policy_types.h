/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Defines the part of the core's interface that describes the faults of a leader. */
#ifndef RF_DAEMON_CORE_POLICY_TYPES_H
#define RF_DAEMON_CORE_POLICY_TYPES_H

#include <stdint.h>

/* The faults for which a leader gives its volume to a peer without them (rule IMPAIRED). */
enum rf_impairment_kind {
	RF_IMPAIRED_DISKS,     /* The kernel has no path to a majority of the quorum disks. */
	RF_IMPAIRED_DEVICE,    /* The kernel has no path to any data device of the volume. */
	RF_IMPAIRED_FENCE,     /* The fence has failed, or its NBD server is unreachable. */
	RF_IMPAIRED_CARRIER,   /* No heartbeat interface has a carrier. */
	RF_IMPAIRED_PARTITION, /* The node is on the smaller side of a network partition. */
	RF_IMPAIRED_START,     /* The service has failed to start. */
	RF_IMPAIRED_SERVICE,   /* The service has failed after it started. */
	RF_IMPAIRED_GATEWAY,   /* The gateway of a service address does not reply. */
	RF_IMPAIRED_HOST,      /* The administrator's host check fails. */
	RF_IMPAIRMENTS,
	RF_IMPAIRED_FIRST_CHECK = RF_IMPAIRED_START,
};

struct rf_impairment {
	uint64_t since_ns; /* Time at which the fault began; 0 = the fault is absent. */
	/* How long a peer with the same fault may need to notice and report it. */
	uint64_t confirm_ns;
	/* How much earlier than this node a peer may recover from a common fault. */
	uint64_t recovery_ns;
	/* For a host check, the time of the oldest failed run that counts; otherwise 0. */
	uint64_t counted_ns;
};

/* The reasons why a leader keeps its volume, in the order in which they are checked. */
enum rf_policy_verdict {
	RF_POLICY_UNIMPAIRED,
	RF_POLICY_CONFIRMING, /* The fault has not lasted long enough. */
	RF_POLICY_MAINTENANCE,
	RF_POLICY_NO_PEER, /* rf_core_policy_rejection() gives the reason for each peer. */
	RF_POLICY_LIMIT,
	RF_POLICY_UNREADABLE,    /* No node could claim the volume. */
	RF_POLICY_NEEDS_HISTORY, /* The core waits for RF_EV_HISTORY. */
	RF_POLICY_GIVE_UP,
};

#define RF_HOUR_NS 3600000000000ull
#define RF_PAST_HANDOVERS 30u

/* A leadership that an impairment ended. It counts towards the rate limit until `until_ns`. */
struct rf_past_handover {
	uint64_t epoch, until_ns;
	uint32_t node, cause;
};

#endif
