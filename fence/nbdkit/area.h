/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The quorum area as the target sees it: its disks, its geometry, its bytes.
 * Everything read is hostile until checked; nothing is cached but geometry.
 */
#ifndef RF_NBD_AREA_H
#define RF_NBD_AREA_H

#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "ringfence/claim.h"
#include "daemon/lib/area/redirect.h"

struct rf_area_disk {
	const char *path;
	pthread_mutex_t open_lock;
	int fd; /* -1: not (yet) usable; tried again at each use */
	bool read_only;
	bool cached;           /* no direct I/O: one write at a time (quorum.c) */
	uint64_t offset_bytes; /* of stride 0 */
	uint32_t index;        /* disk_index of its superblock */
	atomic_uint reading;   /* reads in flight: a hung disk collects no more */
};

/* How an area that was changed is found (daemon/lib/area/redirect.h). */
struct rf_area_way {
	uint64_t successor; /* given: this one, though it is not founded yet; 0 = none */
	bool local;         /* given: some disk hangs, so the others are to do if they can */
	bool followed, routed;
	struct rf_notice_site where;
};

struct rf_area {
	struct rf_area_way way;
	uint8_t origin[RF_UUID_BYTES]; /* rf_super_origin() */
	bool known;                    /* geometry was read from some disk */
	bool is_strict;                /* RF_COMPAT_STRICT: unsafe setups are refused */
	struct rf_area_id id;
	uint32_t sector_bytes, volumes, history, state_strides, disk_count, changes;
	uint64_t strides;
	unsigned disks;
	struct rf_area_disk disk[RF_DISKS_MAX];
};

/* Where a stride of the area belongs. */
struct rf_area_place {
	uint16_t kind; /* RF_KIND_*; 0 = outside */
	uint32_t volume, index, part;
	uint64_t base_bytes; /* first byte of the record, from stride 0 */
	uint64_t room_bytes; /* a stride; for a state one half */
};

/* Paths stay the caller's. Errors: one line in err. */
int rf_area_add(struct rf_area *a, const char *path, char *err, size_t err_bytes);
/* Open what can be opened. 0 when a majority of the area's disks is there. */
int rf_area_open(struct rf_area *a, char *err, size_t err_bytes);
void rf_area_close(struct rf_area *a);
/* In the process that goes on after a fork: threads that still waited for a disk are gone, and
 * so is what they held of it (nbdkit-plugin(3), .after_fork). */
void rf_area_forked(struct rf_area *a);

/* The disk with that disk_index, opened if need be, or NULL. */
struct rf_area_disk *rf_area_disk_by_index(struct rf_area *a, uint32_t index);
/* Try to open a disk that was not there before. true: usable. */
bool rf_area_disk_ready(struct rf_area *a, struct rf_area_disk *d);
unsigned rf_area_majority(const struct rf_area *a);

struct rf_area_place rf_area_locate(const struct rf_area *a, uint64_t offset_bytes);
static inline uint64_t rf_area_bytes(const struct rf_area *a)
{
	return a->strides * a->id.stride_bytes;
}
uint64_t rf_area_slot(const struct rf_area *a, uint32_t node);
uint64_t rf_area_volume(const struct rf_area *a, uint32_t volume);
uint64_t rf_area_region(const struct rf_area *a, uint32_t volume);

/* Memory fit for direct I/O; free() it. */
void *rf_area_buffer(size_t bytes);
/* Whole sectors, from/to memory of rf_area_buffer. 0 or -errno, never short.
 * A write is durable when it returns (rule DURABLE). */
int rf_area_read(const struct rf_area_disk *d, void *buf, size_t bytes, uint64_t offset_bytes);
/* Is this error about what stands there, not about the way to it? */
bool rf_area_bad_sector(int rc);
/* Neighbouring records, from the first byte of one. Those that the medium does not give up
 * are zeros: unreadable like any other that fails its check. An error: none, or too few. */
int rf_area_read_records(const struct rf_area *a, const struct rf_area_disk *d, void *buf,
			 size_t bytes, uint64_t offset_bytes);
int rf_area_write(const struct rf_area_disk *d, const void *buf, size_t bytes,
		  uint64_t offset_bytes);

#endif
