/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reads mount tables with libmount. */
#ifndef RF_DAEMON_LIB_SYS_MOUNT_TABLE_H
#define RF_DAEMON_LIB_SYS_MOUNT_TABLE_H

#include <libmount/libmount.h>
#include <limits.h>
#include <sys/types.h>

#define RF_OWN_MOUNTS "/proc/self/mountinfo"

/* Receives one entry, which is valid until the function returns. A result other than 0 stops.
 */
typedef int (*rf_mount_visitor)(void *ctx, struct libmnt_fs *fs);

/*
 * Calls `visit` for each entry of a file in the format of proc_pid_mountinfo(5) or fstab(5).
 * Returns 0, the result of `visit`, or -errno if the file cannot be read.
 */
int rf_mount_table_visit(const char *path, rf_mount_visitor visit, void *ctx);
/* Returns the block device of an entry of mountinfo, or 0 if it has none. */
dev_t rf_mount_get_device(struct libmnt_fs *fs);
/*
 * Returns true if the mount or its filesystem has the option `name`. An entry of mountinfo has
 * "rw" only if both are writable.
 */
bool rf_mount_has_option(struct libmnt_fs *fs, const char *name);

struct rf_mount_point {
	char directory[PATH_MAX];
	char type[32];
};

/*
 * Finds the first mount of a block device in the caller's namespace. If `option` is not NULL,
 * the mount must have that option. Returns 1 if there is such a mount, 0 if not, or -errno.
 */
int rf_mount_find(dev_t device, const char *option, struct rf_mount_point *found);

#endif
