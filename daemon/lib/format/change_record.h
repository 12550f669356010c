/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Encodes and decodes the two kinds of record that `ringfence change` writes when it migrates a
 * cluster to a new quorum area. A frozen ballot blocks elections in the old area. A change
 * record points from the old area to the new area. These functions perform no I/O.
 */
#ifndef RF_DAEMON_LIB_FORMAT_CHANGE_RECORD_H
#define RF_DAEMON_LIB_FORMAT_CHANGE_RECORD_H

#include "codec.h"
#include "ringfence/notice.h"

static inline bool rf_uuid_equal(const uint8_t *a, const uint8_t *b)
{
	return !__builtin_memcmp(a, b, RF_UUID_BYTES);
}

/*
 * Returns a short form of a UUID, for fields that cannot hold all 16 bytes. The result is never
 * 0.
 */
uint64_t rf_uuid_short(const uint8_t *uuid);

/*
 * Marks an encoded Paxos ballot record as frozen, and stores the UUID of the new quorum area in
 * it. A frozen ballot blocks all further elections in the old quorum area.
 */
void rf_ballot_freeze(void *record, const uint8_t *new_area);
/*
 * Decodes a Paxos ballot record that a migration to a new quorum area has frozen to block
 * elections. Returns a pointer to the new area's UUID inside `record`, or NULL if the record is
 * invalid or not frozen.
 */
const uint8_t *rf_ballot_decode_frozen(const void *record, const struct rf_area_id *id,
				       uint32_t volume, uint32_t node, struct rf_ballot *out);
/*
 * Searches the election records of a volume (its claim region) for a ballot that a migration
 * has frozen. Returns the UUID of the new quorum area that the first such ballot names, or NULL
 * if there is none.
 */
const uint8_t *rf_region_find_freeze(const void *region, const struct rf_area_id *id,
				     uint32_t volume);

struct rf_change_location {
	uint8_t area[RF_UUID_BYTES];
	uint64_t offset_bytes[RF_DISKS_MAX], copy_bytes;
	char path[RF_DISKS_MAX][RF_NOTICE_PATH_BYTES];
};

struct rf_change_record {
	/*
	 * The UUID of the cluster, and the UUID of the original quorum area that `ringfence
	 * format` created.
	 */
	struct rf_area_id id;
	uint64_t seq, command;
	uint32_t stage, settle_ms;
	char host[RF_HOST_BYTES];
	struct rf_change_location from, to;
};

/*
 * Writes a change record, which points to a new quorum area, into the buffer `device_header`
 * (struct rf_disk_anchor). The superblock in the same buffer stays unchanged.
 */
void rf_change_record_encode(void *device_header, const struct rf_change_record *in);
/*
 * Decodes the change record, which points to a new quorum area, from the buffer
 * `device_header`. Returns false if the buffer contains no valid change record.
 */
bool rf_change_record_decode(const void *device_header, struct rf_change_record *out);

/*
 * After a migration to a new quorum area, leases from the old area may still be valid. This
 * structure describes how long a node must wait for them (rule OLD_LEASES). Both durations
 * count from the start of the daemon.
 */
struct rf_old_leases {
	/*
	 * Bitmap of the nodes that may still hold a lease from the old quorum area. These nodes
	 * may have had write access when the migration blocked lease renewals there.
	 */
	uint8_t open[RF_NODES_MAX / 8];
	/*
	 * Nodes with a lease from the old quorum area may still write data until this many
	 * milliseconds after the start of the daemon.
	 */
	uint32_t expiry_ms;
	/*
	 * This many milliseconds after the start of the daemon, all leases from the old quorum
	 * area have expired and all writes to that area have completed. 0 means that no wait is
	 * needed.
	 */
	uint32_t quiesce_ms;
	/* The timings of the old area. They are zero if that area could not be read. */
	struct rf_timing timing;
	/*
	 * The incarnation that used each node ID when the old area was frozen. 0 means that the
	 * slot was free, and UINT64_MAX that it was unreadable.
	 */
	uint64_t incarnation[RF_NODES_MAX + 1];
};

#endif
