/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Defines the change record, with which ringfence-change(8) points from an old quorum area to
 * the new area that replaces it.
 *
 * The device header (struct rf_disk_anchor) is the stride in which programs first search for a
 * superblock. It is the first stride of the device, or the last stride of an area at the end of
 * the device. The change record follows the superblock in that stride, on every disk of both
 * areas. The copy with the highest sequence number is valid.
 *
 * The change record is only a pointer. The frozen ballots of the old area guarantee that at
 * most one new area replaces it.
 */
#ifndef RINGFENCE_NOTICE_H
#define RINGFENCE_NOTICE_H

#include "format.h"

/*
 * A change record links two quorum areas, so h.area in its header holds the UUID of the area
 * that was first formatted.
 */
#define RF_KIND_NOTICE 9u
#define RF_NOTICE_PATH_BYTES 256u

#define RF_STAGE_BEGUN 1u    /* `ringfence change` is writing the new area. */
#define RF_STAGE_PROPOSED 2u /* The nodes report whether they can switch to the new area. */
/*
 * The nodes block elections and lease renewals in the old quorum area (freeze it) and switch to
 * the new area.
 */
#define RF_STAGE_DECIDED 3u
/* Only the area in `to` is valid. After a cancelled change, `to` describes the old area. */
#define RF_STAGE_DONE 4u

struct rf_disk_site {
	__u8 area[RF_UUID_BYTES];
	/* Offset of the area's first stride on each quorum disk. */
	__le64 offset_bytes[RF_DISKS_MAX];
	/* Distance from the area's first stride to its backup superblock. */
	__le64 copy_bytes;
} __attribute__((packed));

struct rf_disk_notice {
	struct rf_disk_header h;
	__le32 stage; /* Progress of the change (RF_STAGE_*). */
	/*
	 * Time from the last possible lease renewal in the old quorum area until all its leases
	 * have expired and its writes have ended.
	 */
	__le32 settle_ms;
	/* Random ID of the `ringfence change` process that wrote this record. */
	__le64 command;
	char host[RF_HOST_BYTES]; /* Host on which `ringfence change` ran. */
	struct rf_disk_site from, to;
	__u8 reserved[236];
	__le32 crc;
} __attribute__((packed));

struct rf_disk_anchor {
	struct rf_disk_superblock super;
	struct rf_disk_notice notice;
	/*
	 * Paths of the old and the new quorum disks on the host that ran `ringfence change`.
	 * They only help to find the disks and are not covered by a checksum.
	 */
	char path[2][RF_DISKS_MAX][RF_NOTICE_PATH_BYTES];
	__u8 reserved[512];
} __attribute__((packed));

RF_RECORD_ASSERT(rf_disk_notice);
RF_STATIC_ASSERT(sizeof(struct rf_disk_anchor) == RF_STRIDE_MIN);

#endif
