/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Devices, image files and snapshots: opening, reading, finding the area.
 *
 * The area is looked for at the start and at the end of the device;
 * if the superblock is unreadable its copy is searched for. Up to five disks of
 * one area form a set: records are merged, the newest readable one counts.
 */
#ifndef RF_TOOLS_CLI_DISK_DISK_H
#define RF_TOOLS_CLI_DISK_DISK_H

#include "daemon/lib/area/area.h"
#include "daemon/lib/area/records.h"

enum locate_result {
	FOUND_NOTHING = RF_LOCATE_NONE,    /* not ours: no superblock anywhere */
	FOUND_GOOD = RF_LOCATE_PRIMARY,    /* superblock at its place */
	FOUND_COPY = RF_LOCATE_BACKUP,     /* only one of superblock and copy is readable */
	FOUND_DAMAGED = RF_LOCATE_CORRUPT, /* a superblock is there, none is readable */
};

/* The relation of a device to the area of its set. Only members count toward a majority. */
enum disk_role {
	DISK_UNUSED, /* the device has not been added to an area */
	DISK_MEMBER,
	DISK_FOREIGN,   /* the device holds another area */
	DISK_DIFFERENT, /* settings such as the timings differ from those of the members */
	DISK_DUPLICATE, /* another device of the set is the disk with this index */
	DISK_REPLACED,  /* `ringfence repair --replace` has replaced this disk */
};

/* One device or image file, and the result of inspecting it. */
struct disk {
	const char *path;
	int fd;
	bool is_block_device, is_direct_io;
	uint64_t size_bytes;
	uint32_t logical_bytes, physical_bytes;
	char device_id[RF_DEVICE_ID_BYTES]; /* WWID or serial, "" = has none */

	enum locate_result found;
	struct rf_super super;          /* GOOD, COPY */
	uint64_t base_bytes;            /* of stride 0 on this device, as found */
	enum rf_record_verdict verdict; /* DAMAGED: why */
	uint64_t verdict_at_bytes;
	bool area_moved; /* the area that was found has moved to other disks */

	enum disk_role role;      /* set by disk_set_add() */
	const char *duplicate_of; /* DISK_DUPLICATE: the path of the other device */
};

/*
 * The area that a command works on, and the devices that were given for it. `area` provides the
 * superblock, the membership and the majority. It owns a duplicate of each member's descriptor,
 * so disk_close() and disk_reopen_writable() do not affect it. Commands write through `disk`.
 */
struct disk_set {
	struct rf_area area;
	bool allow_moved;               /* disk_set_open_any() */
	unsigned count;                 /* the number of devices, including non-members */
	struct disk disk[RF_DISKS_MAX]; /* in the order of the command line */
};

#define DISK_READ_MAX (1u << 20)
#define DISK_BEYOND_END (-4096) /* no errno: the kernel has a use for each of them */

/* Memory for direct I/O, zeroed, room for a sector of any size; free() it. Ends the program
 * when there is none. */
void *disk_alloc_buffer(size_t bytes);
/* Opens with `flags` (and O_DIRECT where it works). Exit code 0, 74 or 77; says why. */
int disk_open(struct disk *d, const char *path, int flags);
/* Opens it anew for writing, what was found stays; exclusive: nobody mounts it meanwhile.
 * Exit code 0, 74 or 77; says why. */
int disk_reopen_writable(struct disk *d, bool exclusive);
void disk_close(struct disk *d);
/* From the device's start. 0 or -errno; DISK_BEYOND_END beyond its end. Offset and
 * length are multiples of 512; buf is from disk_alloc_buffer(). */
int disk_read(const struct disk *d, void *buf, size_t bytes, uint64_t offset_bytes);
/* From the device's start. Whole sectors, else -EINVAL; buf is a disk_alloc_buffer(). Durable
 * when it returns. */
int disk_write(const struct disk *d, const void *buf, size_t bytes, uint64_t offset_bytes);
/* Where is the area? Exit code 0 or 74; says why. Sets found and the rest. deep:
 * when it is not at its place, search 64 MiB at either end for its copy. */
int disk_locate(struct disk *d, bool deep);
/* 0 when a superblock was found, else the exit code; says what is there. */
int disk_check_usable(const struct disk *d);
/* One record, RF_RECORD_BYTES, into buf (disk_alloc_buffer of a stride). 0 or -errno. */
int disk_read_record(const struct disk *d, const struct record *r, void *buf);
/* Writes one record at its place in the area, in whole sectors. buf: a disk_alloc_buffer() of a
 * stride, the record in front, zeros behind. Durable. 0 or -errno. */
int disk_write_record(const struct disk *d, const struct record *r, const void *buf);
/* Says which access failed, why, and what to do. Exit code. `what` names record and place. */
int disk_fail_io(const struct disk *d, int error, const char *what, ...)
	__attribute__((format(printf, 3, 4)));
/* -errno of an access in words. */
const char *disk_strerror(int error);
/* Worst of `count` reads of a sector at offset, in microseconds. */
int disk_measure_latency(const struct disk *d, uint64_t offset_bytes, unsigned count,
			 uint32_t *worst_us);

/*
 * Add set->disk[set->count], which is open and has a valid superblock, and update the roles of
 * all devices. Return false if the device holds another area. The caller must then close it.
 */
bool disk_set_add(struct disk_set *set);
/* Return the number of members. */
static inline unsigned disk_set_count_members(const struct disk_set *set)
{
	return (unsigned)__builtin_popcount(set->area.present);
}
/* Return true if the set has a member for every disk of the area. */
static inline bool disk_set_is_complete(const struct disk_set *set)
{
	return disk_set_count_members(set) == set->area.super.disk_count;
}
/* Return the bit of a member in rf_area.present, or 0 for any other device. */
static inline uint32_t disk_member_bit(const struct disk *d)
{
	return d->role == DISK_MEMBER ? 1u << d->super.disk_index : 0;
}
/* Return a clause that explains a role, for use after "because". */
const char *disk_role_text(enum disk_role role);
/* Return the first device with the role DISK_DUPLICATE, or NULL if there is none. */
const struct disk *disk_set_find_duplicate(const struct disk_set *set);
/*
 * Open and locate all. Exit code: 0, or RF_EXIT_IO, RF_EXIT_PERMISSION, when
 * nothing is ours RF_EXIT_BAD_VALUE, when no superblock is readable or the disks
 * are not of one area RF_EXIT_BAD_DATA; says why. set->count disks are open.
 */
int disk_set_open(struct disk_set *set, int argc, char **argv);
/* The same, and also disks that their area has left. */
int disk_set_open_any(struct disk_set *set, int argc, char **argv);
/* The same for whoever only reads: goes on with those that are there, if any is, and notes
 * what is missing. */
int disk_set_open_available(struct disk_set *set, int argc, char **argv);
/* Return true if the device has a change record. */
bool disk_has_change_record(const char *path);
/* The disks that the area has now, where notices lead away from those given; else these. */
const char *const *disk_resolve_paths(const char *const *paths, unsigned *count);
/* Exit code 75 while the area has a successor, or a predecessor that matters; says so. */
int disk_set_check_no_change(const struct disk_set *set);
/* Returns 0 if every write that has completed so far will survive a `change` of the area.
 * Otherwise prints an error and returns an exit code. Call it after a write, before reporting
 * success. */
int disk_set_check_not_copied(const struct disk_set *set);
/* Notes that what is given is no majority. */
void disk_set_warn_minority(const struct disk_set *set);
/* Close the devices that are not members, and print a note for each. Call this before counting
 * writes toward a majority. */
void disk_set_drop_nonmembers(struct disk_set *set);
void disk_set_close(struct disk_set *set);

#define RECORD_IO_ERROR 64 /* behind the verdicts of claim.h: could not be read */

struct merged_record {
	void *raw; /* newest readable copy, or of the first disk */
	unsigned verdict[RF_DISKS_MAX];
	int error[RF_DISKS_MAX];    /* -errno with RECORD_IO_ERROR */
	uint64_t seq[RF_DISKS_MAX]; /* 0 when unreadable */
	int newest;                 /* disk of raw; -1: none is readable */
	bool copies_differ;
};

/* Several records in one piece, as they lie on one disk. */
struct readahead {
	char *buf;
	uint64_t at_bytes; /* from stride 0 */
	size_t bytes;
	bool is_valid; /* could be read as a whole */
};

/* Buffers for one record of all disks; m->raw points into them. */
struct merge_reader {
	void *buf[RF_DISKS_MAX];
	uint64_t ahead_from, ahead_to;
	struct readahead readahead[RF_DISKS_MAX];
};
void merge_init(struct merge_reader *g, const struct disk_set *set);
/* The records of this part of the area (bytes from stride 0) will be read in the order of
 * the disk, each of them once: from now on they are read many at a time. */
void merge_set_readahead(struct merge_reader *g, uint64_t from_bytes, uint64_t to_bytes);
void merge_free(struct merge_reader *g);
void merge_read(struct merge_reader *g, const struct disk_set *set, const struct record *r,
		struct merged_record *m);
/* Return true if the record is valid on a majority of the area's disks. */
bool merge_has_majority(const struct disk_set *set, const struct merged_record *m);
const char *merge_verdict_text(unsigned verdict, int error);

/* The same, decoded: a twin of its kind (codec.h). False: no disk has a readable one. m may
 * be NULL. */
bool merge_decode(struct merge_reader *g, const struct disk_set *set, const struct record *r,
		  struct merged_record *m, void *decoded, size_t bytes);
bool merge_read_slot(struct merge_reader *g, const struct disk_set *set, uint32_t node,
		     struct merged_record *m, struct rf_slot *slot);
bool merge_read_mailbox(struct merge_reader *g, const struct disk_set *set, uint32_t node,
			struct rf_mailbox *box);
/* The order that the node of this slot is under: one to an earlier incarnation has lapsed. */
uint32_t merge_effective_order(const struct rf_mailbox *box, const struct rf_slot *slot);
/* "volume N" when its record is unreadable. */
void merge_read_volume_name(struct merge_reader *g, const struct disk_set *set, uint32_t volume,
			    char name[RF_NAME_BYTES]);
/* Finds the record and the number of a volume by its name. */
bool disk_set_find_volume(const struct disk_set *set, const char *name,
			  struct rf_volume_desc *desc, uint32_t *number);

#endif
