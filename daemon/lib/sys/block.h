/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Inspects the stack of block devices through sysfs and device-mapper. No function sends a
 * command to a device, but all of them can wait for a lock in the kernel. The daemon must
 * therefore not call them from its event loop.
 */
#ifndef RF_DAEMON_LIB_SYS_BLOCK_H
#define RF_DAEMON_LIB_SYS_BLOCK_H

#include <dirent.h>
#include <limits.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

/* A walk follows at most this many links from the device at which it started. */
#define RF_BLOCK_DEPTH_MAX 12u

/*
 * multipath-tools gives a map the device-mapper UUID "mpath-WWID", and kpartx gives its
 * partitions "partN-mpath-WWID".
 */
#define RF_MULTIPATH_UUID_PREFIX "mpath-"

/* Identifies a disk or a partition in sysfs. It holds no resources and may be copied. */
struct rf_block {
	/* Holds the device's directory. It contains no symbolic links unless `is_missing`. */
	char dir[PATH_MAX];
	unsigned depth; /* Counts the links that led here. It is 0 at the start of a walk. */
	/*
	 * True if the link to the device cannot be resolved. For example, a map still lists a
	 * deleted SCSI disk until its table is reloaded. No attribute is readable then.
	 */
	bool is_missing;
};

/* Finds a device by its number. `sysfs` is "/sys" except in tests. Returns 0 or -errno. */
int rf_block_find(struct rf_block *block, const char *sysfs, dev_t number);
/* Finds a device by its kernel name, such as "dm-3". Returns 0 or -errno. */
int rf_block_find_by_name(struct rf_block *block, const char *sysfs, const char *name);
/* Returns the kernel name. */
const char *rf_block_name(const struct rf_block *block);
/* Replaces a partition with its whole disk. Returns false if `block` is not a partition. */
bool rf_block_to_whole_disk(struct rf_block *block);

/* ---- Attributes. Each name is relative to the device's directory, as in "dm/name". ---- */

/* Returns true if the attribute or subdirectory exists. */
bool rf_block_has(const struct rf_block *block, const char *attribute);
/*
 * Reads the first line of an attribute. Returns false and sets errno on failure. Here and in
 * rf_block_write(), an asterisk in the name matches any part of a file name.
 */
bool rf_block_read(const struct rf_block *block, const char *attribute, char *text,
		   size_t bytes);
/* Reads a whole attribute without terminating it. Returns its length or -errno. */
ssize_t rf_block_read_raw(const struct rf_block *block, const char *attribute, void *data,
			  size_t bytes);
/* Writes an attribute. Returns 0 or -errno. */
int rf_block_write(const struct rf_block *block, const char *attribute, const char *text);
/* Returns a decimal attribute, or 0 if it cannot be read. */
uint64_t rf_block_read_u64(const struct rf_block *block, const char *attribute);
/* Returns true if the attribute is readable and matches the fnmatch(3) pattern. */
bool rf_block_matches(const struct rf_block *block, const char *attribute, const char *pattern);
/* Returns the device number, or 0 if it cannot be read. */
dev_t rf_block_number(const struct rf_block *block);
/* Returns true for a map of dm-multipath, but not for a partition of such a map. */
bool rf_block_is_multipath(const struct rf_block *block);

enum rf_block_path_state {
	RF_BLOCK_PATH_FAILED,     /* The kernel fails commands. */
	RF_BLOCK_PATH_RECOVERING, /* Commands wait until the path returns or times out. */
	RF_BLOCK_PATH_WORKING,
};

/*
 * Returns the state of a SCSI or NVMe path as its transport reports it. That state changes
 * before dm-multipath fails the path. A device that exists but reports no state counts as
 * working.
 */
enum rf_block_path_state rf_block_read_path_state(const struct rf_block *block);

/*
 * ---- Iteration ----
 *
 *	rf_block_iter_begin(&slaves, block, RF_BLOCK_SLAVES);
 *	while (rf_block_iter_next(&slaves))
 *		visit(&slaves.block);
 *	rc = rf_block_iter_end(&slaves);
 *
 * A recursive walk passes `slaves.block` to the next rf_block_iter_begin(), which enforces the
 * depth limit. A list is complete only if rf_block_iter_end() returns 0.
 */

enum rf_block_relation {
	/* The devices directly below. A partition has none; use its whole disk. */
	RF_BLOCK_SLAVES,
	/* The devices directly above. Those above a disk's partitions are not included. */
	RF_BLOCK_HOLDERS,
	RF_BLOCK_PARTITIONS,
};

struct rf_block_iter {
	struct rf_block block; /* Holds the current device, which can be missing. */
	unsigned count;        /* Counts the devices that have been returned so far. */

	/* The remaining members are private. */
	DIR *entries;
	const char *parent, *subdirectory;
	char pattern[64];
	int error;
};

/* Starts to list the devices related to `block`, which must outlive the iteration. */
void rf_block_iter_begin(struct rf_block_iter *iter, const struct rf_block *block,
			 enum rf_block_relation relation);
/* Starts to list all whole disks whose names start with `prefix`, including hidden ones. */
void rf_block_iter_begin_disks(struct rf_block_iter *iter, const char *sysfs,
			       const char *prefix);
/*
 * Starts to list the paths of a namespace of native NVMe multipath, which does not use slaves/.
 * The list is empty for any other device.
 */
void rf_block_iter_begin_nvme_paths(struct rf_block_iter *iter, const char *sysfs,
				    const struct rf_block *block);
/* Advances to the next device. Returns false at the end of the list and after an error. */
bool rf_block_iter_next(struct rf_block_iter *iter);
/*
 * Ends an iteration at any point. Returns 0, or -errno if devices may have been omitted. The
 * error is -ENOENT if the listed device no longer exists, and -ELOOP at the depth limit.
 */
int rf_block_iter_end(struct rf_block_iter *iter);

/* ---- Device-mapper. These functions need CAP_SYS_ADMIN, and are thread-safe. ---- */

enum rf_dm_report { RF_DM_TABLE, RF_DM_STATUS };

/* Receives one target of a device. A result other than 0 ends the query. */
typedef int (*rf_dm_target_visitor)(void *ctx, const char *type, const char *parameters);

/*
 * Calls `visit` for each line that `dmsetup table` or `dmsetup status` would print. Returns 0,
 * the result of `visit`, or -errno. The error is -ENODATA if the device has no table.
 */
int rf_dm_visit_targets(dev_t number, enum rf_dm_report report, rf_dm_target_visitor visit,
			void *ctx);
/*
 * Returns 1 if the kernel will remove the device `name` when it is closed, 0 if it is not
 * marked for that or does not exist, or -errno.
 */
int rf_dm_query_deferred_removal(const char *name);
/* Returns the number of open files and kernel users of a device, or -errno. */
int rf_dm_count_openers(dev_t number);
/* Sends a message to the first target, as `dmsetup message` does. Returns 0 or -errno. */
int rf_dm_message_target(dev_t number, const char *text);
/* Stops these functions from releasing libdevmapper, because other threads use it directly. */
void rf_dm_share_library(void);

#endif
