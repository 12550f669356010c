/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Makes the mount points and bind targets of a service reject writes while its volume is
 * absent. Such a write would succeed on a local disk, and the next mount would hide it.
 *
 * A directory and its contents get the immutable flag, which survives a reboot and does not
 * prevent a mount (do_add_mount() in fs/namespace.c). A cover (cover.h) takes its place where
 * the flag fails, and where the directory is on a volume or is the root of a local filesystem.
 * A directory with a copy marker is left alone, because its files are still in use.
 */
#ifndef RF_DAEMON_SERVICE_STEPS_WRITE_PROTECTION_H
#define RF_DAEMON_SERVICE_STEPS_WRITE_PROTECTION_H

#include "steps.h"

/*
 * Has a file SERVICE.CHECKSUM with the path of each directory that may be immutable. The
 * scripts of the packages read it too. While a process holds flock(2) on it, no other changes
 * the tree.
 */
#define RF_PROTECTED_DIR "/var/lib/ringfence/mount-points"
/* Holds the originals after `setup --copy`. They stay writable, so that they can be deleted. */
#define RF_OUTDATED_NAME "ringfence-outdated"

/* Protects a directory just before a mount. It does not wait for the contents, or for a lock.
 */
void step_protect_before_mount(const struct rf_service *s, const char *directory);
/*
 * Protects the directories of a service with their contents, which can take long the first
 * time. With `may_cover`, no start or stop of the filesystems may run at the same time.
 */
[[nodiscard]] enum rf_step_result rf_mount_points_protect(const struct rf_service *s,
							  bool may_cover,
							  char text[RF_STEP_TEXT_BYTES]);
/* Ends the protection of each directory that none of these services has. */
[[nodiscard]] enum rf_step_result rf_mount_points_release(const struct rf_service_list *all,
							  char text[RF_STEP_TEXT_BYTES]);
/* Ends the protection of a directory until `*lock` is closed. That is -1 if it is not needed.
 */
[[nodiscard]] enum rf_step_result rf_mount_point_suspend(const struct rf_service *s,
							 const char *directory, int *lock,
							 char text[RF_STEP_TEXT_BYTES]);

#endif
