/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The disks of an area for code that may block: devices, memory, or those of the simulator. */
#ifndef RF_DAEMON_LIB_AREA_STORE_H
#define RF_DAEMON_LIB_AREA_STORE_H

#include "daemon/lib/format/change_record.h"

struct rf_store {
	struct rf_super super;
	/* From stride 0, whole strides, memory of rf_store_alloc_buffer(). A write is durable.
	 */
	bool (*read)(struct rf_store *s, uint32_t disk, uint64_t at, void *buf, size_t bytes);
	bool (*write)(struct rf_store *s, uint32_t disk, uint64_t at, const void *buf,
		      size_t bytes);
};

#define RF_ALL_DISKS 0xffu

/* Those of a set of disks, which is a bit for each. */
#define rf_for_each_disk(store, set, d)                          \
	for (uint32_t d = 0; d < (store)->super.disk_count; d++) \
		if ((set) >> d & 1)

static inline bool rf_store_is_majority(const struct rf_store *s, uint32_t disks)
{
	return 2 * __builtin_popcount(disks) > s->super.disk_count;
}

/* Zeroed; free() it. NULL: out of memory. */
void *rf_store_alloc_buffer(size_t bytes);

enum rf_migrate_progress {
	RF_PROGRESS_COPIED,    /* a successor that nobody has crossed to: not to be used */
	RF_PROGRESS_POPULATED, /* it has all that counts of its predecessor */
	RF_PROGRESS_COMPLETE,  /* and nothing of that is to be waited for */
};

/* As its slots tell (rule AREA_POPULATED). Either step is for ever, so one disk is proof
 * enough. */
enum rf_migrate_progress rf_store_progress(struct rf_store *s);

#endif
