/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Sets and clears the immutable flag (ioctl_iflags(2)) of a directory, also while a mount hides
 * it. No function enters a mount, or follows a symbolic link. All return 0 or -errno.
 */
#ifndef RF_DAEMON_SERVICE_STEPS_IMMUTABLE_H
#define RF_DAEMON_SERVICE_STEPS_IMMUTABLE_H

/* Returns a descriptor of the directory `name` in the filesystem of `parent`, or -errno. */
[[nodiscard]] int step_open_below_mounts(int parent, const char *name);
/* Makes only this directory immutable. */
[[nodiscard]] int step_set_immutable(int directory);
/*
 * Also covers all files and directories below, except for the entry `spared` of this directory.
 * A repeated call reads only this directory, and continues an interrupted one.
 */
[[nodiscard]] int step_set_tree_immutable(int directory, const char *spared);
[[nodiscard]] int step_clear_tree_immutable(int directory, const char *spared);

#endif
