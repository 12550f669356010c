/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The findings of the daemon's monitors that the status lists. */
#ifndef RF_DAEMON_LIB_STATUS_FINDINGS_H
#define RF_DAEMON_LIB_STATUS_FINDINGS_H

#include <stdint.h>

#include "ringfence/control.h"

/*
 * The message of a fault starts with this text if the fault is that a volume has no leader. The
 * cause does not show that, because a reason for a missing leader can have the name of a fault.
 */
#define RF_LEADERLESS_PREFIX "no leader: "

#define RF_NO_DISK UINT32_MAX
#define RF_CTL_ADDRESS_BYTES 48u
#define RF_CTL_KEY_TEXT_BYTES 400u

struct rf_watchdog_status {
	uint32_t state;     /* RF_CTL_WATCHDOG_* */
	uint32_t timeout_s; /* 0 = no watchdog. */
	/* Why the watchdog is unavailable or is about to reset the host; otherwise empty. */
	char reason[RF_CTL_TEXT_BYTES];
	char last_reset[RF_CTL_TEXT_BYTES]; /* Why it last reset this host; empty = never. */
};

/* An unusable quorum disk or a corrupt record. */
struct rf_damage {
	uint32_t area;
	uint32_t disk; /* Index of the quorum disk in the area, or RF_NO_DISK. */
	/* Offset of the corrupt record on the device; UINT64_MAX = the whole disk. */
	uint64_t offset_bytes;
	char device[256]; /* Configured path of the disk, possibly truncated. */
	/* Name of the record, such as "ballot of node 2 on volume 0"; may be empty. */
	char record[64];
	char text[400]; /* Description of the problem and the recommended action. */
};

/* A cluster key of this host. */
struct rf_key_status {
	uint32_t id;
	char print[24]; /* The fingerprint. */
};

/* A node whose cluster key differs from that of this host. */
struct rf_refused_node {
	uint32_t area, node;
	uint32_t id; /* ID of the key with which the node encrypts. */
	/* Number of rejected datagrams, and the time since the last one. */
	uint64_t refused, age_ms;
	char host[RF_HOST_BYTES]; /* Empty if it is unknown. */
	char from[RF_CTL_ADDRESS_BYTES];
	/* Description of the mismatch, including which key file to copy to which host. */
	char text[RF_CTL_KEY_TEXT_BYTES];
};

#endif
