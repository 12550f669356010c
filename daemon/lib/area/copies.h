/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reads the copies of one record from the quorum disks, validates them, and chooses the newest.
 * Every blocking reader of an area uses this module.
 */
#ifndef RF_DAEMON_LIB_AREA_COPIES_H
#define RF_DAEMON_LIB_AREA_COPIES_H

#include "records.h"
#include "store.h"

/*
 * The validation result for a record that could not be read because of an I/O error. It extends
 * enum rf_record_verdict (claim.h) and is higher than all its values.
 */
#define RECORD_IO_ERROR 64

/* The devices that hold the copies of a record. */
struct record_source {
	unsigned count;
	/*
	 * Bit N is set if device N is a current quorum disk. The copies on other devices, such
	 * as a replaced disk or a clone, are validated but never chosen.
	 */
	uint32_t members;
	/*
	 * Reads the copy on one device and points *raw to it. The data must remain valid while
	 * the other devices are read. With `is_retry`, it must not come from a cache. Returns 0
	 * or a negative error code.
	 */
	int (*read)(void *ctx, unsigned device, const struct record *r, bool is_retry,
		    const void **raw);
	void *ctx;
};

/* The arrays and the mask are indexed like the devices of struct record_source. */
struct merged_record {
	unsigned verdict[RF_DISKS_MAX];
	/* The error code for each device whose verdict is RECORD_IO_ERROR. */
	int error[RF_DISKS_MAX];
	/* The sequence number of the record on each device, or 0 if that copy is invalid. */
	uint64_t seq[RF_DISKS_MAX];
	uint32_t valid; /* The quorum disks that have a valid copy. */
	/* The quorum disk with the newest valid copy, or -1 if `valid` is empty. */
	int newest;
	/* The device to report on: `newest`, or the first quorum disk if no copy is valid. */
	unsigned shown;
	const void *raw; /* The copy on the device `shown`. */
	bool copies_differ;
};

void record_merge(const struct record_source *source, const struct rf_super *s,
		  const struct record *r, struct merged_record *m);

/*
 * Reads the newest valid copy of a record from the disks in the mask `disks`. Superblocks and
 * lock records are not supported. Returns the mask of disks that have a valid copy. If it is 0,
 * the record is unknown and `decoded` is zeroed.
 */
uint32_t rf_store_get_from(const struct rf_store *s, uint32_t disks, struct rf_record_id at,
			   union rf_decoded_record *decoded);

static inline uint32_t rf_store_get(const struct rf_store *s, struct rf_record_id at,
				    union rf_decoded_record *decoded)
{
	return rf_store_get_from(s, RF_ALL_DISKS, at, decoded);
}

#endif
