/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Encodes and decodes the records that `ringfence change` adds to the disks: frozen ballots and
 * change records. These functions perform no I/O.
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
 * Converts an encoded Paxos ballot into a frozen ballot, which blocks elections in the old
 * quorum area and contains the UUID of the new area.
 */
void rf_ballot_freeze(void *record, const uint8_t *new_area);
/*
 * Decodes a frozen ballot into `out`. Returns a pointer to the new area's UUID inside `record`,
 * or NULL if the record is not a valid frozen ballot.
 */
const uint8_t *rf_ballot_decode_frozen(const void *record, const struct rf_area_id *id,
				       uint32_t volume, uint32_t node, struct rf_ballot *out);
/*
 * Returns the new area's UUID from the first frozen ballot in a claim region, or NULL if no
 * ballot is frozen.
 */
const uint8_t *rf_region_find_freeze(const void *region, const struct rf_area_id *id,
				     uint32_t volume);

struct rf_change_location {
	uint8_t area[RF_UUID_BYTES];
	uint64_t offset_bytes[RF_DISKS_MAX], copy_bytes;
	char path[RF_DISKS_MAX][RF_NOTICE_PATH_BYTES];
};

struct rf_change_record {
	/* The cluster UUID, and the UUID of the area that was first formatted. */
	struct rf_area_id id;
	uint64_t seq, command;
	uint32_t stage, settle_ms;
	char host[RF_HOST_BYTES];
	struct rf_change_location from, to;
};

/*
 * Encodes a change record into a device header (struct rf_disk_anchor), and leaves the header's
 * superblock unchanged.
 */
void rf_change_record_encode(void *device_header, const struct rf_change_record *in);
/*
 * Decodes the change record in a device header. Returns false if the header has no valid change
 * record.
 */
bool rf_change_record_decode(const void *device_header, struct rf_change_record *out);

/*
 * The leases of the old area that a node in the new area must wait for (rule OLD_LEASES). The
 * times count from the start of the daemon.
 */
struct rf_old_leases {
	/*
	 * Bitmap of the nodes that may have had write access when lease renewals in the old
	 * quorum area were blocked.
	 */
	uint8_t open[RF_NODES_MAX / 8];
	/*
	 * Time from the start of the daemon for which nodes with a lease in the old quorum area
	 * may still write data.
	 */
	uint32_t expiry_ms;
	/*
	 * Time from the start of the daemon until the old leases have expired and no write to
	 * the old quorum area can be in flight. 0 means that no wait is needed.
	 */
	uint32_t quiesce_ms;
};

#endif
