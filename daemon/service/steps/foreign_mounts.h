/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Separates a tree of other mounts on a volume, such as /dev in a chroot, from its original.
 *
 * An unmount also takes effect on each peer and slave of the parent mount ("Unmount semantics"
 * in mount_namespaces(7)). After `mount --rbind /dev JAIL/dev`, the host's /dev is such a peer,
 * so the unmount of JAIL/dev/pts would remove /dev/pts.
 */
#ifndef RF_DAEMON_SERVICE_STEPS_FOREIGN_MOUNTS_H
#define RF_DAEMON_SERVICE_STEPS_FOREIGN_MOUNTS_H

#include "daemon/lib/sys/mount_table.h"

/* Returns the outermost mount that is on `device`, is of another kind, and is above `leaf`. */
struct libmnt_fs *step_find_foreign_tree(struct libmnt_table *table, struct libmnt_fs *leaf,
					 dev_t device);
/* Ends the propagation from and to all mounts of a tree. Returns 0 or -errno. */
[[nodiscard]] int step_make_tree_private(const char *path);
/*
 * Detaches the copies of a tree that other mount namespaces have received. No unmount reaches
 * them any more, and they would keep the copies of the volume mounted.
 */
void step_detach_tree_copies(struct libmnt_fs *tree, dev_t device);
/*
 * Detaches the copies that no path reaches, after `fs` was unmounted from the volume. It does
 * nothing unless `fs` was a private tree on an empty directory, and the volume is writable.
 */
void step_detach_hidden_copies(struct libmnt_table *table, struct libmnt_fs *fs, dev_t device);

#endif
