/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * An open quorum area: its superblock and the disks that hold it. The daemon, the tool, the
 * nbdkit plugin and the gate driver all use this type. open.h fills it from a list of paths.
 * All I/O in this directory blocks.
 */
#ifndef RF_DAEMON_LIB_AREA_AREA_H
#define RF_DAEMON_LIB_AREA_AREA_H

#include "daemon/lib/config/config.h"
#include "locate.h"
#include "store.h"

#define RF_AREA_NO_PATH UINT32_MAX

/* One open device that holds a disk of an area. */
struct rf_area_disk {
	int fd;
	/* The index of the device's path in rf_area.disks, or RF_AREA_NO_PATH. */
	uint32_t path;
	bool is_read_only, is_buffered;
	uint64_t offset; /* The byte offset of the area on the device. */
	struct rf_super super;
};

/* A zeroed structure is an area without disks. */
struct rf_area {
	union {
		/*
		 * The superblock of the first disk that was added. Its index, offset, place,
		 * device ID and sequence number describe only that disk. disk_count is 0 until
		 * a disk has been added.
		 */
		struct rf_super super;
		/* The store starts with `super` and adds read and write operations. */
		struct rf_store store;
	};

	/* The arrays are indexed by rf_super.disk_index. */
	uint32_t present;              /* This mask has one bit for each open disk. */
	int fd[RF_DISKS_MAX];          /* The descriptor is -1 if the disk is missing. */
	uint64_t offset[RF_DISKS_MAX]; /* The byte offset of the area on each disk. */
	/* The index of each disk's path in `disks`, or RF_AREA_NO_PATH. */
	uint32_t path[RF_DISKS_MAX];
	uint64_t seq[RF_DISKS_MAX]; /* The sequence number of each disk's superblock. */
	/* The position of the area on each disk, as an RF_PLACE_* value. */
	uint8_t place[RF_DISKS_MAX];
	bool is_read_only[RF_DISKS_MAX];
	/* The disk is an image file that was opened without O_DIRECT. */
	bool is_buffered[RF_DISKS_MAX];

	/*
	 * The location of the area in the format of a change record. The entries for missing
	 * disks are copied from the change record that pointed to this area.
	 */
	struct rf_change_location location;
	/* No write starts after this time on the boot clock. 0 means no limit. */
	uint64_t write_deadline_ns;

	/* rf_area_open() sets the remaining members. */
	/* The disk paths, from the caller or from a change record. */
	struct rf_config_area disks;
	bool is_redirected; /* The area was found through a change record. */
	/* The paths in `disks` differ from the paths that the caller gave. */
	bool is_relocated;
	/* Leases granted in the old area may not have expired yet. */
	bool is_migrating;
};

enum rf_area_match {
	RF_AREA_SAME,
	RF_AREA_OTHER, /* The disk belongs to another area or has another geometry. */
	/* The disk belongs to the area, but settings such as the timings differ. */
	RF_AREA_DIFFERENT,
	RF_AREA_DUPLICATE, /* The area already has an open disk with this disk's index. */
};

/* Compare the superblocks of two disks. The result is never RF_AREA_DUPLICATE. */
enum rf_area_match rf_area_compare(const struct rf_super *a, const struct rf_super *b);

/* Return the index of the first superblock that matches the most distinct disks. */
unsigned rf_area_pick_reference(const struct rf_super *supers, unsigned count);

/*
 * Add a disk to the area if its superblock matches. Return the result of the comparison. After
 * RF_AREA_SAME, the area owns disk->fd.
 */
enum rf_area_match rf_area_add_disk(struct rf_area *area, const struct rf_area_disk *disk,
				    const char *path);
/* Add a disk with a duplicate of `fd`. Return false if it was not added. */
bool rf_area_add_device(struct rf_area *area, int fd, const char *path,
			const struct rf_super *super, uint64_t offset);

/* Return the highest superblock sequence of the disks that are present. */
uint64_t rf_area_newest_seq(const struct rf_area *area);
/* Return true if `ringfence repair --replace` has replaced this disk. `newest_seq` is the
 * highest superblock sequence of the other disks, or 0 if it is unknown. */
bool rf_area_disk_is_replaced(const struct rf_area_disk *disk, uint64_t newest_seq);
/* Close the disks that were replaced. Call this after adding all disks. Return one bit for each
 * disk that was closed. */
uint32_t rf_area_drop_replaced(struct rf_area *area);

/* Close all disks. The superblock and the paths remain valid. */
void rf_area_close(struct rf_area *area);

/* Return true if this disk proves that the change that created its area is complete. Such an
 * area may be used without its change record. */
bool rf_area_is_standalone(int fd, const struct rf_super *super, uint64_t offset);

static inline bool rf_area_has_disk(const struct rf_area *area, uint32_t disk)
{
	return area->present >> disk & 1;
}

static inline unsigned rf_area_majority(const struct rf_area *area)
{
	return area->super.disk_count / 2u + 1;
}

static inline bool rf_area_has_majority(const struct rf_area *area)
{
	return rf_store_is_majority(&area->store, area->present);
}

static inline uint64_t rf_area_bytes(const struct rf_area *area)
{
	return area->super.area_strides * area->super.id.stride_bytes;
}

/* Return the length of a direct read of one record. It omits the rest of a long stride, where a
 * bad sector must not hide the record. */
static inline size_t rf_area_record_read_bytes(const struct rf_area *area)
{
	return area->super.sector_bytes > RF_STRIDE_MIN ? area->super.sector_bytes
							: RF_STRIDE_MIN;
}

/* Return the index of the open disk at area->disks.disk[path], or -1 if there is none. */
int rf_area_disk_of_path(const struct rf_area *area, uint32_t path);

/*
 * Read or write whole sectors of an open disk. `offset` is relative to the start of the area,
 * and `buf` comes from rf_blockdev_alloc(). A write is durable when it returns (rule DURABLE).
 * Return 0 or -errno.
 */
int rf_area_read(const struct rf_area *area, uint32_t disk, void *buf, size_t bytes,
		 uint64_t offset);
int rf_area_write(const struct rf_area *area, uint32_t disk, const void *buf, size_t bytes,
		  uint64_t offset);

#endif
