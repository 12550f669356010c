/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * The notice: which area succeeds which, and where both lie (ringfence-change(8)).
 *
 * The *anchor* of a device is where readers look for a superblock first: its first stride, or
 * the last stride of an area in its end. The notice stands behind the superblock there, on
 * every disk of both areas. The one with the highest sequence counts.
 *
 * It only shows the way. That an area has one successor follows from the seals in its ballots.
 */
#ifndef RINGFENCE_NOTICE_H
#define RINGFENCE_NOTICE_H

#include "format.h"

#define RF_KIND_NOTICE 9u /* no record of an area; h.area is the origin */
#define RF_NOTICE_PATH_BYTES 256u

#define RF_STAGE_BEGUN 1u    /* a command is writing the successor */
#define RF_STAGE_PROPOSED 2u /* nodes say whether they could follow */
#define RF_STAGE_DECIDED 3u  /* nodes seal and cross */
#define RF_STAGE_DONE 4u /* only `to` counts; after a change that was given up, the old one */

struct rf_disk_site {
	__u8 area[RF_UUID_BYTES];
	__le64 offset_bytes[RF_DISKS_MAX]; /* of stride 0, by disk index */
	__le64 copy_bytes;                 /* from there to the copy of the superblock */
} __attribute__((packed));

struct rf_disk_notice {
	struct rf_disk_header h;
	__le32 stage;     /* RF_STAGE_* */
	__le32 settle_ms; /* after the seal, until no lease and no write of `from` is left */
	__le64 command;   /* random: the run of `ringfence change` that wrote it */
	char host[RF_HOST_BYTES]; /* of that run */
	struct rf_disk_site from, to;
	__u8 reserved[236];
	__le32 crc;
} __attribute__((packed));

struct rf_disk_anchor {
	struct rf_disk_superblock super;
	struct rf_disk_notice notice;
	/* The disks of `from`, then of `to`, as that host calls them. Hints, without a
	 * checksum. */
	char path[2][RF_DISKS_MAX][RF_NOTICE_PATH_BYTES];
	__u8 reserved[512];
} __attribute__((packed));

RF_RECORD_ASSERT(rf_disk_notice);
RF_STATIC_ASSERT(sizeof(struct rf_disk_anchor) == RF_STRIDE_MIN);

#endif
