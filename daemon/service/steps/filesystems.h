/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Declares what the files of the filesystem step share. */
#ifndef RF_DAEMON_SERVICE_STEPS_FILESYSTEMS_H
#define RF_DAEMON_SERVICE_STEPS_FILESYSTEMS_H

#include "support.h"

enum step_mount_state {
	STEP_MOUNT_WRITABLE,
	STEP_MOUNT_MISSING,
	STEP_MOUNT_READ_ONLY,
	STEP_MOUNT_HIDDEN,
	STEP_MOUNT_SHUT_DOWN,
	STEP_MOUNT_UNKNOWN,
};

/* Returns the state of the mount of a device on a path. It can block on stalled storage. */
enum step_mount_state step_mount_examine(dev_t device, const char *path);
/* Returns true while a filesystem is mounted in any namespace, or still has users. */
bool step_is_filesystem_live(dev_t device, const char *type);
/* Returns the record of a mount point, or NULL. */
const struct rf_mount_record *step_find_mount(const struct rf_mount_records *r,
					      const char *path);
/* Returns the record of the innermost mount that contains a path, or NULL. */
const struct rf_mount_record *step_find_parent_mount(const struct rf_mount_records *r,
						     const char *path);

/* Records the filesystems that the scripts of release 0.4.0 have mounted. */
void step_filesystems_adopt(const struct rf_service *s);

#endif
