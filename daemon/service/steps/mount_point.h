/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Checks, creates and labels the directories on which a service mounts. */
#ifndef RF_DAEMON_SERVICE_STEPS_MOUNT_POINT_H
#define RF_DAEMON_SERVICE_STEPS_MOUNT_POINT_H

#include "support.h"

/* Returns true unless one of the service's own filesystems provides the directory. */
bool step_is_local_directory(const struct rf_service *s, const char *path);
/* Fails unless the directory exists or could be created, and has the right SELinux label. */
enum rf_step_result step_mount_point_rehearse(const char *path, char text[RF_STEP_TEXT_BYTES]);
enum rf_step_result step_mount_point_create(const char *path, char text[RF_STEP_TEXT_BYTES]);
/* Gives an empty filesystem its SELinux labels, without which no confined service can use it.
 */
void step_label_new_filesystem(const char *path);

#endif
