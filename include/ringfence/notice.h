/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Defines the change record. When ringfence-change(8) migrates a cluster to a new quorum area,
 * it writes this record so that programs can find the new area from the old one.
 *
 * The record is stored on every disk of both areas, directly after the superblock that programs
 * read first. Together they form the device header (struct rf_disk_anchor). The header occupies
 * the first stride of the device, or the last stride of an area at the end of the device. If
 * the copies differ, the one with the highest sequence number is valid.
 *
 * The change record only gives a location. It does not prevent two concurrent migrations. The
 * frozen Paxos ballots in the old area guarantee that at most one new area replaces it.
 */
#ifndef RINGFENCE_NOTICE_H
#define RINGFENCE_NOTICE_H

#include "format.h"

/*
 * The record of this kind (the change record) tracks a migration from an old to a new quorum
 * area. Its header needs an area UUID that stays the same across migrations. It uses the UUID
 * of the cluster's very first area, which `ringfence format` created.
 */
#define RF_KIND_NOTICE 9u
#define RF_NOTICE_PATH_BYTES 256u

#define RF_STAGE_BEGUN 1u    /* `ringfence change` is writing the new area. */
#define RF_STAGE_PROPOSED 2u /* The nodes report whether they can switch to the new area. */
/*
 * The migration is committed. The nodes block elections and lease renewals in the old quorum
 * area and switch to the new area.
 */
#define RF_STAGE_DECIDED 3u
/*
 * The migration has ended, and the field `to` describes the only valid quorum area. If the
 * migration was cancelled, that is the old area.
 */
#define RF_STAGE_DONE 4u

struct rf_disk_site {
	__u8 area[RF_UUID_BYTES];
	/* Offset at which the quorum area starts on each quorum disk. */
	__le64 offset_bytes[RF_DISKS_MAX];
	/* Distance from the start of the quorum area to its backup superblock. */
	__le64 copy_bytes;
} __attribute__((packed));

struct rf_disk_notice {
	struct rf_disk_header h;
	__le32 stage; /* Progress of the migration to the new quorum area (RF_STAGE_*). */
	/*
	 * How long nodes must wait after lease renewals in the old quorum area were blocked.
	 * After this time, all leases from that area have expired and all writes to it have
	 * completed.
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
