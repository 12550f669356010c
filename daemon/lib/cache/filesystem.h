/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reaches the filesystem on a device of a stack, in any mount namespace. */
#ifndef RF_DAEMON_LIB_CACHE_FILESYSTEM_H
#define RF_DAEMON_LIB_CACHE_FILESYSTEM_H

#include "stack.h"

/*
 * Returns the inode number under which sysfs lists a filesystem on the device, or 0. A new
 * superblock gets a new number (kernfs_create_dir_ns() in fs/kernfs/dir.c). sysfs lists ext4,
 * XFS, F2FS and btrfs until their last use has ended, even after a lazy unmount. The device is
 * not accessed.
 */
uint64_t rf_filesystem_get_instance(const struct rf_stack_device *device);
/* Returns true if the filesystem is live, or has a mount in `mounts`. */
bool rf_filesystem_exists(const struct rf_mounts *mounts, const struct rf_stack_device *device);

enum rf_filesystem_handle : uint8_t {
	RF_FILESYSTEM_ANY,      /* The descriptor may keep a mount of another namespace busy. */
	RF_FILESYSTEM_DETACHED, /* The descriptor makes no umount(8) fail. */
};

/*
 * Opens a directory of the filesystem on the device. Returns the descriptor, -EIO if the
 * filesystem was shut down, or -ENOENT if there is none or it is unreachable. Sets *name to the
 * mount point or the device. Can block on the storage.
 */
[[nodiscard]] int rf_filesystem_open(const struct rf_mounts *mounts,
				     const struct rf_stack_device *device,
				     enum rf_filesystem_handle handle, const char **name);

#endif
