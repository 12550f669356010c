/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A store is a blocking interface to the disks of a quorum area. The disks can be real devices,
 * memory, or simulated disks.
 */
#ifndef RF_DAEMON_LIB_AREA_STORE_H
#define RF_DAEMON_LIB_AREA_STORE_H

#include "daemon/lib/format/change_record.h"

struct rf_store {
	struct rf_super super;
	/*
	 * The read and write operations transfer whole sectors and return true on success.
	 * `at` is a byte offset from the start of the area, and `buf` comes from
	 * rf_store_alloc_buffer(). A write is durable when it returns.
	 */
	bool (*read)(struct rf_store *s, uint32_t disk, uint64_t at, void *buf, size_t bytes);
	bool (*write)(struct rf_store *s, uint32_t disk, uint64_t at, const void *buf,
		      size_t bytes);
};

#define RF_ALL_DISKS 0xffu

/* Iterates over the disks whose bits are set in the mask `set`. */
#define rf_for_each_disk(store, set, d)                          \
	for (uint32_t d = 0; d < (store)->super.disk_count; d++) \
		if ((set) >> d & 1)

static inline bool rf_store_is_majority(const struct rf_store *s, uint32_t disks)
{
	return 2 * __builtin_popcount(disks) > s->super.disk_count;
}

/*
 * Returns the number of bytes to read with O_DIRECT for one record. This can be less than the
 * space that is reserved for the record on disk (the stride). The padding is skipped, so that a
 * bad sector in the padding cannot make the record unreadable.
 */
static inline size_t rf_store_record_bytes(const struct rf_store *s)
{
	return s->super.sector_bytes > RF_STRIDE_MIN ? s->super.sector_bytes : RF_STRIDE_MIN;
}

/*
 * Allocates a zeroed buffer for direct I/O, which the caller releases with free(). Returns NULL
 * if memory is exhausted.
 */
void *rf_store_alloc_buffer(size_t bytes);

/*
 * A read-only store for a scan of ascending records. It serves them from few large reads. After
 * an error it reads each record alone, so that a bad sector affects only its own record.
 */
struct rf_store_scan {
	struct rf_store store;
	struct rf_store *lower;
	uint64_t end; /* No large read goes beyond this offset. */
	struct rf_scan_window {
		uint8_t *data;
		uint64_t at, bytes;
		bool is_valid;
	} window[RF_DISKS_MAX];
};

/* Prepares a scan that ends at the offset `end`, and returns its store. */
struct rf_store *rf_store_scan_begin(struct rf_store_scan *scan, struct rf_store *lower,
				     uint64_t end);
/* Prepares a scan of all slots, and returns its store. */
struct rf_store *rf_store_scan_slots(struct rf_store_scan *scan, struct rf_store *lower);
void rf_store_scan_end(struct rf_store_scan *scan);

enum rf_migrate_progress {
	/* No node has migrated to the new area yet, so the area must not be used. */
	RF_PROGRESS_COPIED,
	/*
	 * At this stage of `ringfence change`, the epoch and the committed application state of
	 * every volume have been copied from the old quorum area to the new one.
	 */
	RF_PROGRESS_POPULATED,
	/*
	 * The move to the new quorum area is complete. All data has been copied, and no program
	 * needs to consider the leases of the old area.
	 */
	RF_PROGRESS_COMPLETE,
};

/*
 * Returns how far the migration to a new quorum area has progressed, as the nodes have recorded
 * it in their slots (rule AREA_POPULATED). Progress is never reversed, so a record on a single
 * disk is sufficient proof.
 */
enum rf_migrate_progress rf_store_progress(struct rf_store *s);

#endif
