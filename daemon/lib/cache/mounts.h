/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Lists the mounts of all mount namespaces. No function accesses a filesystem's storage. */
#ifndef RF_DAEMON_LIB_CACHE_MOUNTS_H
#define RF_DAEMON_LIB_CACHE_MOUNTS_H

#include <stddef.h>
#include <sys/types.h>

struct rf_mount {
	dev_t device;  /* The block device that holds the filesystem; 0 = it is a FUSE mount. */
	unsigned id;   /* The first field of proc_pid_mountinfo(5). */
	pid_t pid;     /* A process that sees the mount. */
	char *path;    /* The mount point, as that process sees it. */
	bool is_local; /* The mount is in the namespace of the caller. */
};

struct rf_mounts {
	struct rf_mount *mount;
	size_t count;
};

/*
 * Reads the mounts of block devices and of FUSE. A mount appears once for each root directory
 * from which it is visible. Returns 0 or -errno.
 */
int rf_mounts_load(struct rf_mounts *mounts);
/* Reads only the mounts that the process `pid` sees. Returns 0 or -errno. */
int rf_mounts_load_process(struct rf_mounts *mounts, pid_t pid);
/* Returns a mount of a block device, if possible of the caller's namespace, or NULL. */
const struct rf_mount *rf_mounts_find(const struct rf_mounts *mounts, dev_t device);
void rf_mounts_free(struct rf_mounts *mounts);
/* Returns true if `file` is the mount point or a path below it. */
bool rf_mount_contains(const struct rf_mount *mount, const char *file);

#endif
