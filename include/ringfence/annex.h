/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Defines the annex of a committed state, which holds the service records of a volume.
 *
 *     | header | n stops | n requests, one for each stop | events, the newest first ... |
 *
 * The first RF_ANNEX_HEAD_BYTES are in the state record, and the rest follows the payload as
 * far as the half has room. The header and the stops always fit in the record. The remainder
 * can end anywhere, so a reader ignores an incomplete entry at the end. An empty annex means
 * that no service is stopped.
 */
#ifndef RINGFENCE_ANNEX_H
#define RINGFENCE_ANNEX_H

#include <linux/types.h>

#include "limits.h"

#define RF_ANNEX_VERSION 1u
/* A leader stores this byte as the whole annex if the newest annex may be unreadable. */
#define RF_ANNEX_LOST 0xffu

/* These sizes include the NUL, which is not stored. */
#define RF_SERVICE_USER_BYTES 33u
#define RF_SERVICE_REASON_BYTES 200u
#define RF_SERVICE_WORD_BYTES 24u

/* What an administrator has asked for. */
enum rf_service_action {
	RF_ACTION_NONE = 0, /* The entry is a change of a service's state. */
	RF_ACTION_START = 1,
	RF_ACTION_STOP = 2,    /* The filesystems stay mounted on the leader. */
	RF_ACTION_UNMOUNT = 3, /* The service is stopped, and its filesystems are unmounted. */
	RF_ACTION_RESTART = 4,
	RF_ACTION_MOVE = 5,
	RF_ACTION_FAILOVER_TEST = 6,
	RF_ACTION_LAST = 6,
};

/* The argument of RF_CTL_SERVICE, which is also sent to the leader. */
struct rf_service_request {
	__le64 id; /* A random, nonzero number, which is the same in each repetition. */
	__u8 action;
	char service[RF_NAME_BYTES]; /* "" = the whole volume, which is invalid for a stop. */
	char user[RF_SERVICE_USER_BYTES];
	char reason[RF_SERVICE_REASON_BYTES];
} __attribute__((packed));

struct rf_disk_annex {
	__u8 version;
	__u8 stops;
} __attribute__((packed));

/* The name of the service follows. */
struct rf_disk_stop {
	__u8 action; /* RF_ACTION_STOP or RF_ACTION_UNMOUNT. */
	__u8 service_bytes;
} __attribute__((packed));

/* The four strings follow in the order of their lengths. */
struct rf_disk_event {
	__le64 unix_ns;
	__le64 epoch;
	__u8 node;   /* The leader, or the host on which a request was made. */
	__u8 action; /* An enum rf_service_action. */
	__u8 service_bytes, state_bytes, user_bytes, text_bytes;
} __attribute__((packed));

static_assert(sizeof(struct rf_disk_event) == 22, "event");

#endif
