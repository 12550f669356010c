/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Checks a mounted filesystem without depending on a reply from its storage. */
#ifndef RF_DAEMON_SERVICE_SERVICE_MOUNT_H
#define RF_DAEMON_SERVICE_SERVICE_MOUNT_H

/* Returns true if a list that is separated by commas, spaces or quotes contains `option`. */
bool service_mount_has_option(const char *list, const char *option);
/*
 * Checks that the device `number` (MAJOR:MINOR) is mounted on `directory` and is usable.
 * Returns a phrase such as "is not mounted", or NULL if no fault was found within half a
 * second.
 */
const char *service_mount_find_fault(const char *number, const char *directory,
				     bool allows_read_only);
/* Returns true if the same filesystem is known to have almost no free blocks or inodes. */
bool service_mount_is_full(const char *number, const char *directory);

#endif
