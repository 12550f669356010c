/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A quorum area that the threads of the plugin share. A disk that was missing at the start is
 * opened when a thread needs it. Only the superblock is cached, and all other data read from
 * the disks is untrusted until it has been checked.
 */
#ifndef RF_FENCE_NBDKIT_SERVED_AREA_H
#define RF_FENCE_NBDKIT_SERVED_AREA_H

#include <pthread.h>
#include <stdatomic.h>

#include "daemon/lib/area/open.h"

struct rf_served_path {
	/* This lock is held while the disk path is being opened, which can hang. */
	pthread_mutex_t open_lock;
	/*
	 * The number of reads in flight. A limit on it bounds the number of threads that a hung
	 * disk can block.
	 */
	atomic_uint reading;
};

struct rf_served_area {
	struct rf_area area;
	/* This lock protects the set of open disks. It is never held during I/O. */
	pthread_mutex_t lock;
	/* The state of each disk path, in the same order as area.disks. */
	struct rf_served_path path[RF_DISKS_MAX];
};

/*
 * Opens the quorum area on the disks in `paths`. A nonzero `new_area` is the shortened UUID of
 * the area that an unfinished `ringfence change` is creating, and selects that area. Returns
 * the result of rf_area_open().
 */
int rf_served_open(struct rf_served_area *served, const struct rf_config_area *paths,
		   uint64_t new_area, char *err, size_t err_bytes);
/* Reset the locks and counters. After a fork, the threads that held them no longer exist
 * (nbdkit-plugin(3), .after_fork). */
void rf_served_reset_locks(struct rf_served_area *served);

/* Return the index of the disk at this path, and open it if necessary. Return -1 if the disk is
 * not usable. */
int rf_served_open_path(struct rf_served_area *served, uint32_t path);
/* Return true if the disk with this index is open or could be opened now. */
bool rf_served_open_disk(struct rf_served_area *served, uint32_t disk);

/* Identifies the record that contains a given offset of the quorum area. */
struct rf_area_place {
	/* The RF_KIND_* type of the record, or 0 if the offset is outside the area. */
	uint16_t kind;
	uint32_t volume, index, part;
	/* The offset of the record's first byte from the start of the area. */
	uint64_t base_bytes;
	/*
	 * The number of bytes reserved for the record on disk. This is one stride (the fixed
	 * distance between records), except for a state record, which also holds a payload.
	 */
	uint64_t buffer_bytes;
};

struct rf_area_place rf_served_record_at(const struct rf_super *super, uint64_t offset_bytes);

/* Return true if the error concerns the medium and not the path to the device. */
bool rf_served_is_bad_sector(int rc);
/*
 * Read several consecutive records from one quorum disk. A record in a bad sector is returned
 * as zeros, so the caller sees it as corrupt. Return 0, or -errno if too few records were
 * readable.
 */
int rf_served_read_records(const struct rf_area *area, uint32_t disk, void *buf, size_t bytes,
			   uint64_t offset_bytes);

#endif
