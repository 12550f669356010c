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

/* An open device that is one of the quorum disks of an area. */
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
		 * The superblock of the quorum area, as read from the first disk that was
		 * opened. The fields that differ between disks (disk index, offset, position,
		 * device ID and sequence number) are valid only for that disk. super.disk_count
		 * is 0 until a disk has been added.
		 */
		struct rf_super super;
		/*
		 * The area as a struct rf_store, which combines the superblock with functions
		 * that read and write the disks. `store.super` shares its memory with `super`.
		 */
		struct rf_store store;
	};

	/* The following per-disk arrays are indexed by rf_super.disk_index. */
	uint32_t present; /* Bit N is set if quorum disk N is open. */
	/* The file descriptor of each disk, or -1 if the disk is missing. */
	int fd[RF_DISKS_MAX];
	uint64_t offset[RF_DISKS_MAX]; /* The byte offset of the area on each disk. */
	/* The index of each disk's path in `disks`, or RF_AREA_NO_PATH. */
	uint32_t path[RF_DISKS_MAX];
	uint64_t seq[RF_DISKS_MAX]; /* The sequence number of each disk's superblock. */
	/*
	 * The position of the area on each disk (start, end or whole device), as an RF_PLACE_*
	 * value.
	 */
	uint8_t place[RF_DISKS_MAX];
	bool is_read_only[RF_DISKS_MAX];
	/* True for each disk that is an image file opened without O_DIRECT. */
	bool is_buffered[RF_DISKS_MAX];

	/*
	 * The path of each quorum disk and the offset of the area on it. The format is that of
	 * a change record, the on-disk pointer from an old quorum area to a new one. If a disk
	 * is missing, its entry is copied from the change record that pointed to this area.
	 */
	struct rf_change_location location;
	/* The CLOCK_BOOTTIME time after which no disk write may start. 0 means no limit. */
	uint64_t write_deadline_ns;

	/* rf_area_open() sets the struct members below. */
	/*
	 * The device file names of the quorum disks. They come from the caller or, if
	 * `ringfence change` has moved the quorum area, from the list that the command stored
	 * on disk.
	 */
	struct rf_config_area disks;
	/*
	 * True if the area was found by following a change record, the on-disk pointer that
	 * `ringfence change` leaves.
	 */
	bool is_redirected;
	/* The paths in `disks` differ from the paths that the caller gave. */
	bool is_relocated;
	/*
	 * True while `ringfence change` is still moving the cluster to a new quorum area.
	 * During that time, a leader may still hold a valid lease from the old area.
	 */
	bool is_migrating;
	/* The time for which writes to the preceding area may still be in flight; 0 = none are.
	 */
	uint32_t settle_ms;
};

enum rf_area_match {
	RF_AREA_SAME,
	RF_AREA_OTHER, /* The disk belongs to another area or has another geometry. */
	/*
	 * The disk belongs to the same quorum area, but its superblock has different settings,
	 * such as timings, than the superblock that it was compared with.
	 */
	RF_AREA_DIFFERENT,
	RF_AREA_DUPLICATE, /* The area already has an open disk with this disk's index. */
};

/* Compare the superblocks of two disks. The result is never RF_AREA_DUPLICATE. */
enum rf_area_match rf_area_compare(const struct rf_super *a, const struct rf_super *b);

/*
 * Add a disk to the area if its superblock matches. Return the result of the comparison. After
 * RF_AREA_SAME, the area owns disk->fd.
 */
enum rf_area_match rf_area_add_disk(struct rf_area *area, const struct rf_area_disk *disk,
				    const char *path);
/*
 * Add an open device to the area as a quorum disk. The area keeps a duplicate of `fd`, so the
 * caller still owns `fd`. Return false if the disk was not added.
 */
bool rf_area_add_device(struct rf_area *area, int fd, const char *path,
			const struct rf_super *super, uint64_t offset);

/* Return the highest superblock sequence number among the open disks of the area. */
uint64_t rf_area_newest_seq(const struct rf_area *area);

/* Return true if `ringfence change` has created this area or has replaced it. */
static inline bool rf_super_has_migrated(const struct rf_super *super)
{
	return super->incompat & (RF_INCOMPAT_CHANGED | RF_INCOMPAT_MOVED);
}

/* Close all disks. The superblock and the paths remain valid. */
void rf_area_close(struct rf_area *area);
void rf_area_close_disk(struct rf_area *area, uint32_t disk);

/*
 * Return true if the quorum area on this disk is the result of a completed `ringfence change`,
 * according to the nodes' heartbeat records (slots). Such an area may be used even if the
 * change record, which points from the old area to this one, is lost.
 */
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

/*
 * Convert an index into the path list (area->disks) to the index of the quorum disk that was
 * opened through that path. Return -1 if no open disk uses the path.
 */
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
