/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Defines the payload of a leader's committed state (struct rf_disk_state). The payload holds
 * the list of unfinished work items and the application's data.
 *
 *     0                32                              32 + n * 160
 *     | header         | n work items                  | application data ... |
 *
 * The protocol treats the payload as opaque bytes that are replaced as a whole and covered by
 * the checksum in the state record. An empty payload means no data and no work items. A reader
 * rejects a payload of an unknown version and never overwrites it, because unfinished work
 * could be lost.
 */
#ifndef RINGFENCE_BLOB_H
#define RINGFENCE_BLOB_H

#include <linux/types.h>

#define RF_BLOB_MAGIC "RFstate\n"
#define RF_BLOB_VERSION 1u

/* Maximum size of the application data in bytes. A quorum area may allow less. */
#define RF_BLOB_USER_MAX 65536u
/* Maximum number of unfinished application jobs (work items) that a volume can record. */
#define RF_WORK_MAX 16u
/* Size of a work item ID, including the NUL. An ID consists of letters, digits and . _ : - */
#define RF_WORK_ID_BYTES 40u
/* Size of a work item's description (one line, no control characters), including the NUL. */
#define RF_WORK_TEXT_BYTES 96u

struct rf_disk_blob {
	__u8 magic[8]; /* Always contains RF_BLOB_MAGIC. */
	__le16 version;
	/*
	 * Number of unfinished application jobs (work items) that follow this header, at most
	 * RF_WORK_MAX.
	 */
	__le16 items;
	__le32 user_bytes; /* Size of the application data that follows the work items. */
	/*
	 * Counts how often a new leader has restarted a work item that an earlier leader left
	 * unfinished. The count starts when the quorum area is formatted.
	 */
	__le64 repeated;
	__u8 reserved[8];
} __attribute__((packed));

struct rf_disk_work {
	__le64 epoch;   /* Epoch of the leader that most recently began this work item. */
	__le64 unix_ns; /* Wall-clock time at which a leader last began this application job. */
	__le32 node;    /* ID of the node that last began this application job as leader. */
	/*
	 * Number of times that a leader began this application job. More than 1 means that an
	 * earlier leader left the job unfinished.
	 */
	__le32 times;
	__u8 id[RF_WORK_ID_BYTES];
	__u8 text[RF_WORK_TEXT_BYTES];
} __attribute__((packed));

static_assert(sizeof(struct rf_disk_blob) == 32, "frame");
static_assert(sizeof(struct rf_disk_work) == 160, "work");

#endif
