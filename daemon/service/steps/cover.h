/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A cover is an empty, read-only tmpfs on a mount point. The volume is mounted on top of it, so
 * it rejects the writes whenever the volume is absent. The paths must contain no symbolic link.
 */
#ifndef RF_DAEMON_SERVICE_STEPS_COVER_H
#define RF_DAEMON_SERVICE_STEPS_COVER_H

#include "daemon/lib/sys/mount_table.h"

/* Returns the name of the service if a mount is a cover, and else NULL. */
const char *step_get_cover_owner(struct libmnt_fs *fs);
/* Returns true if a directory has a cover, even below another mount. */
bool step_is_covered(const char *path);
/* Mounts a cover with the owner and the mode of the directory. Returns 0 or -errno. */
[[nodiscard]] int step_add_cover(const char *service, const char *path);
/* Removes a cover, unless another mount hides it. Returns 0 or -errno. */
[[nodiscard]] int step_remove_cover(struct libmnt_fs *fs);

#endif
