/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What a change of an area adds to the disks: seals and notices. Pure, like codec.h. */
#ifndef RF_DAEMON_LIB_FORMAT_CHANGE_RECORD_H
#define RF_DAEMON_LIB_FORMAT_CHANGE_RECORD_H

#include "codec.h"
#include "ringfence/notice.h"

static inline bool rf_uuid_equal(const uint8_t *a, const uint8_t *b)
{
	return !__builtin_memcmp(a, b, RF_UUID_BYTES);
}

/* The first bytes of an id, where there is no room for all. Never 0. */
uint64_t rf_uuid_short(const uint8_t *uuid);

/* Makes a seal of an encoded ballot. */
void rf_ballot_freeze(void *record, const uint8_t *new_area);
/* The successor that a good seal names, inside the record, and its ballot. NULL: it is none. */
const uint8_t *rf_ballot_decode_frozen(const void *record, const struct rf_area_id *id,
				       uint32_t volume, uint32_t node, struct rf_ballot *out);
/* The same of the first seal in a claim region. */
const uint8_t *rf_region_find_freeze(const void *region, const struct rf_area_id *id,
				     uint32_t volume);

struct rf_change_location {
	uint8_t area[RF_UUID_BYTES];
	uint64_t offset_bytes[RF_DISKS_MAX], copy_bytes;
	char path[RF_DISKS_MAX][RF_NOTICE_PATH_BYTES];
};

struct rf_change_record {
	struct rf_area_id id; /* cluster and origin */
	uint64_t seq, command;
	uint32_t stage, settle_ms;
	char host[RF_HOST_BYTES];
	struct rf_change_location from, to;
};

/* anchor: a struct rf_disk_anchor; its superblock stays as it is. */
void rf_change_record_encode(void *device_header, const struct rf_change_record *in);
bool rf_change_record_decode(const void *device_header, struct rf_change_record *out);

/* What a node in a successor still owes to the predecessor (rule OLD_LEASES), from its start.
 */
struct rf_old_leases {
	uint8_t open[RF_NODES_MAX / 8]; /* who may have had a gate open at the seal, */
	uint32_t expiry_ms;             /* and for how long that may write */
	uint32_t quiesce_ms; /* until no write of a daemon is left either; 0 = none is */
};

#endif
