/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Gives commands direct access to a quorum area on devices, image files and snapshots.
 *
 * The code in daemon/lib/area finds the area, decides which devices are its quorum disks, and
 * chooses the newest copy of a record. This layer adds the messages and exit codes. Unlike the
 * daemon, it keeps images, duplicates and replaced disks open, and works without a majority.
 */
#ifndef RF_TOOLS_CLI_LIB_DISK_DISK_H
#define RF_TOOLS_CLI_LIB_DISK_DISK_H

#include "daemon/lib/area/copies.h"
#include "daemon/lib/area/members.h"

enum locate_result {
	FOUND_NOTHING = RF_LOCATE_NONE, /* The device has no ringfence superblock. */
	FOUND_GOOD = RF_LOCATE_PRIMARY, /* A valid superblock is at the expected position. */
	/* Only one of the primary and backup superblocks is valid. */
	FOUND_COPY = RF_LOCATE_BACKUP,
	/* The device has a superblock, but no copy of it is valid. */
	FOUND_DAMAGED = RF_LOCATE_CORRUPT,
};

/* Holds an open device or image file and the result of searching it for a quorum area. */
struct disk {
	const char *path;
	int fd;
	bool is_block_device, is_direct_io;
	uint64_t size_bytes;
	uint32_t logical_bytes, physical_bytes;
	/* The WWID or serial number of the device, or an empty string if it has none. */
	char device_id[RF_DEVICE_ID_BYTES];

	enum locate_result found;
	/* The decoded superblock. It is valid if `found` is FOUND_GOOD or FOUND_COPY. */
	struct rf_super super;
	/* The byte offset at which the quorum area was found on this device. */
	uint64_t base_bytes;
	/* The reason why the superblock is invalid, if `found` is FOUND_DAMAGED. */
	enum rf_record_verdict verdict;
	uint64_t verdict_at_bytes;
	/* True if the superblock is intact, but has features of a newer release. */
	bool is_unsupported;
	/* True if `ringfence change` has moved the area from this device to other disks. */
	bool area_moved;

	/*
	 * Whether the device is a usable quorum disk of its set, and if not, why.
	 * disk_set_add() sets this field.
	 */
	enum disk_role role;
	/*
	 * For a DISK_DUPLICATE device, the path of the other device with the same disk index.
	 */
	const char *duplicate_of;
};

/*
 * Holds the devices that the user specified and the quorum area found on them.
 * - `disk` lists all specified devices. Commands write through these entries.
 * - `area` contains the superblock and only the usable quorum disks. It has its own file
 *   descriptors, so disk_close() and disk_reopen_writable() do not affect it.
 */
struct disk_set {
	struct rf_area area;
	/*
	 * True if a device is accepted even though `ringfence change` has moved its quorum area
	 * to other disks. disk_set_open_any() sets this flag.
	 */
	bool allow_moved;
	/*
	 * The number of devices in the set, including devices that are not members of the area.
	 */
	unsigned count;
	/* The devices, in the order in which they were given on the command line. */
	struct disk disk[RF_DISKS_MAX];
};

#define DISK_READ_MAX (1u << 20)
/*
 * The error code for a read beyond the end of a device. It is outside the errno range, because
 * the kernel could return any errno for another reason.
 */
#define DISK_BEYOND_END (-4096)

/*
 * Returns a zeroed buffer for direct I/O that holds at least one sector of any supported size.
 * The caller frees it with free(). The program exits if the allocation fails.
 */
void *disk_alloc_buffer(size_t bytes);
/*
 * Opens a device or image file with `flags`, adding O_DIRECT where it is supported. Returns 0,
 * or prints an error and returns RF_EXIT_IO or RF_EXIT_PERMISSION.
 */
int disk_open(struct disk *d, const char *path, int flags);
static inline struct rf_blockdev disk_blockdev(const struct disk *d)
{
	return (struct rf_blockdev){.fd = d->fd,
				    .is_file = !d->is_block_device,
				    .size_bytes = d->size_bytes,
				    .sector_bytes = d->is_block_device ? d->logical_bytes
								       : RF_RECORD_BYTES};
}
bool disk_has_id(const struct disk *d, const char *id);
/* Returns true if two open disks are one device or file, or if that cannot be determined. */
bool disk_is_same(const struct disk *a, const struct disk *b);
/*
 * Reopens a device for writing, without searching for its quorum area again. `exclusive`
 * prevents the device from being mounted while it is open. Returns 0, or prints an error and
 * returns RF_EXIT_IO or RF_EXIT_PERMISSION.
 */
int disk_reopen_writable(struct disk *d, bool exclusive);
void disk_close(struct disk *d);
/* Returns true if two devices are the same LUN, or parts of the same LUN. */
bool disk_is_same_lun(const struct disk *a, const struct disk *b);
/*
 * Reads from an absolute device offset into a buffer from disk_alloc_buffer(). The offset and
 * the length must be multiples of 512. Returns 0, -errno or DISK_BEYOND_END.
 */
int disk_read(const struct disk *d, void *buf, size_t bytes, uint64_t offset_bytes);
/*
 * Writes a buffer from disk_alloc_buffer() durably at an absolute device offset. Returns 0 or
 * -errno, and -EINVAL if the range is not sector-aligned.
 */
int disk_write(const struct disk *d, const void *buf, size_t bytes, uint64_t offset_bytes);
/*
 * Locates the quorum area on a device and stores the result in `d`. Prints any I/O error and
 * returns an exit code.
 */
int disk_locate(struct disk *d, enum rf_locate_effort effort);
/*
 * Returns 0 if the device holds a usable superblock. Otherwise prints the reason and returns an
 * exit code.
 */
int disk_check_usable(const struct disk *d);
/*
 * Reads the record_max_bytes() of one record into a buffer from disk_alloc_buffer(). Returns 0
 * or -errno.
 */
int disk_read_record(const struct disk *d, const struct record *r, void *buf);
/*
 * Writes one record durably, in whole sectors. Returns 0 or -errno. `buf` must come from
 * disk_alloc_buffer() and contain the record, padded with zeros to the size of the disk space
 * reserved for it.
 */
int disk_write_record(const struct disk *d, const struct record *r, const void *buf);
/*
 * Prints an I/O error with its cause and advice, and returns the exit code. The format string
 * `what` describes the operation that failed.
 */
int disk_fail_io(const struct disk *d, int error, const char *what, ...)
	__attribute__((format(printf, 3, 4)));
/* Returns the text for a negative errno or for DISK_BEYOND_END. */
const char *disk_strerror(int error);
/*
 * Reads one sector `count` times and stores the highest latency in microseconds. Returns 0 or
 * the error of disk_read().
 */
int disk_measure_latency(const struct disk *d, uint64_t offset_bytes, unsigned count,
			 uint32_t *worst_us);

/*
 * Adds a device to the set and decides again which devices are usable quorum disks. The caller
 * must have opened the device in set->disk[set->count] and found a valid superblock. Returns
 * false if the device belongs to another quorum area, and the caller must then close it.
 */
bool disk_set_add(struct disk_set *set);
/* Fills `area` with new descriptors for the members of the set, and sets each device's role. */
void disk_set_assemble(struct disk_set *set, struct rf_area *area);
/* Returns the number of devices in the set that are members of the quorum area. */
static inline unsigned disk_set_count_members(const struct disk_set *set)
{
	return (unsigned)__builtin_popcount(set->area.present);
}
/* Return true if the set contains every quorum disk of the area. */
static inline bool disk_set_is_complete(const struct disk_set *set)
{
	return disk_set_count_members(set) == set->area.super.disk_count;
}
/*
 * Return the device's bit in the mask rf_area.present, or 0 if the device is not a member of
 * the quorum area.
 */
static inline uint32_t disk_member_bit(const struct disk *d)
{
	return d->role == DISK_MEMBER ? 1u << d->super.disk_index : 0;
}
/*
 * Returns text that explains why a device is or is not used as a quorum disk, such as "the same
 * disk was given twice". Messages print the text after "because".
 */
const char *disk_role_text(enum disk_role role);
/* Return the first device with the role DISK_DUPLICATE, or NULL if there is none. */
const struct disk *disk_set_find_duplicate(const struct disk_set *set);
/*
 * Opens all devices and locates their quorum area. Prints any error and returns an exit code:
 * 0, RF_EXIT_IO, RF_EXIT_PERMISSION, RF_EXIT_BAD_VALUE if a device has no area, or
 * RF_EXIT_BAD_DATA if a device has no valid superblock or the devices hold different areas.
 */
int disk_set_open(struct disk_set *set, int argc, char **argv);
/* Works like disk_set_open(), but also accepts disks whose area has moved to other disks. */
int disk_set_open_any(struct disk_set *set, int argc, char **argv);
/*
 * Works like disk_set_open(), but skips unusable devices with a warning as long as one device
 * is usable. This is intended for read-only commands.
 */
int disk_set_open_available(struct disk_set *set, int argc, char **argv);
/* Works like disk_set_open_available() for the quorum disks of a configured area. */
int disk_set_open_configured(struct disk_set *set, const struct rf_config_area *area);
/*
 * Return true if the device has a change record, which `ringfence change` writes to point to
 * the new quorum area.
 */
bool disk_has_change_record(const char *path);
/*
 * Returns the paths of the current quorum disks. If `ringfence change` has moved the area away
 * from the disks in `paths`, the new paths come from the change record on those disks.
 */
const char *const *disk_resolve_paths(const char *const *paths, unsigned *count);
/*
 * Returns 0, or prints an error and returns exit code 75 while a `ringfence change` of the area
 * is unfinished.
 */
int disk_set_check_no_change(const struct disk_set *set);
/*
 * Checks that this command's writes cannot be lost because a concurrent `ringfence change` has
 * already copied the quorum area. Call this after writing and before reporting success. Returns
 * 0, or prints an error and returns an exit code.
 */
int disk_set_check_not_copied(const struct disk_set *set);
/*
 * Close the devices that are not members of the quorum area, such as duplicates and replaced
 * disks, and print a note for each. Call this before counting writes toward a majority.
 */
void disk_set_drop_nonmembers(struct disk_set *set);
void disk_set_close(struct disk_set *set);

/* Caches a range of adjacent records that was read from one disk in a single request. */
struct readahead {
	char *buf;
	/* The offset of the cached range from the start of the quorum area. */
	uint64_t at_bytes;
	size_t bytes;
	bool is_valid; /* True if the whole cached range was read without an error. */
};

/*
 * Holds the buffers for reading the copies of a record, one buffer per quorum disk. The result
 * of a read (merged_record.raw) points into these buffers.
 */
struct merge_reader {
	void *buf[RF_DISKS_MAX];
	uint64_t ahead_from, ahead_to;
	struct readahead readahead[RF_DISKS_MAX];
};
void merge_init(struct merge_reader *g, const struct disk_set *set);
/*
 * Enables readahead for a byte range, given as offsets from the start of the area. Use it when
 * the records in that range will be read once each, in ascending order. An empty range
 * disables readahead.
 */
void merge_set_readahead(struct merge_reader *g, uint64_t from_bytes, uint64_t to_bytes);
/* Manages the readahead of a pass over the whole area. Call it for each record in turn. */
void merge_read_ahead_from(struct merge_reader *g, const struct rf_super *s,
			   const struct record *r);
void merge_free(struct merge_reader *g);
void merge_read(struct merge_reader *g, const struct disk_set *set, const struct record *r,
		struct merged_record *m);
/* Return true if the record is valid on a majority of the area's disks. */
bool merge_has_majority(const struct disk_set *set, const struct merged_record *m);
const char *merge_verdict_text(unsigned verdict, int error);
/* Returns the word for a verdict that ringfence-json(7) lists under "dump". */
const char *merge_verdict_label(unsigned verdict, int error);

/*
 * Reads a record from all disks and decodes the newest valid copy into the structure for its
 * kind (codec.h). `m` may be NULL. Returns false if no disk has a valid copy.
 */
bool merge_decode(struct merge_reader *g, const struct disk_set *set, const struct record *r,
		  struct merged_record *m, void *decoded, size_t bytes);
bool merge_read_slot(struct merge_reader *g, const struct disk_set *set, uint32_t node,
		     struct merged_record *m, struct rf_slot *slot);
bool merge_read_mailbox(struct merge_reader *g, const struct disk_set *set, uint32_t node,
			struct rf_mailbox *box);
/*
 * Returns the stop request in a node's mailbox record if it applies to the daemon that wrote
 * `slot`. Returns RF_ORDER_NONE if the daemon has restarted since the request was made.
 */
uint32_t merge_effective_order(const struct rf_mailbox *box, const struct rf_slot *slot);
/* Reads the name of a volume. The name is "volume N" if the volume descriptor is unreadable. */
void merge_read_volume_name(struct merge_reader *g, const struct disk_set *set, uint32_t volume,
			    char name[RF_NAME_BYTES]);
/*
 * Finds the descriptor and the number of a volume by its name, as the daemon does. Returns the
 * result of rf_volume_table_find().
 */
int disk_set_look_up_volume(const struct disk_set *set, const char *name,
			    struct rf_volume_desc *desc, uint32_t *number);
/* Returns true if disk_set_look_up_volume() finds the volume. */
static inline bool disk_set_find_volume(const struct disk_set *set, const char *name,
					struct rf_volume_desc *desc, uint32_t *number)
{
	return disk_set_look_up_volume(set, name, desc, number) == 0;
}
/* Does the same for a configured volume. For a pool, it finds the lease of this host. */
bool disk_set_find_configured(const struct disk_set *set, const struct rf_config *c,
			      const struct rf_config_volume *v, struct rf_volume_desc *desc,
			      uint32_t *number);

#endif
