/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Recognizes late paths, which may appear only while a service starts. A standby cannot check
 * them, and a leader must not, because its storage may be stalled.
 */
#ifndef RF_DAEMON_SERVICE_SERVICE_PATHS_H
#define RF_DAEMON_SERVICE_SERVICE_PATHS_H

#include <stddef.h>

struct late_paths {
	char *directories; /* An argz(3) vector, which the caller frees. */
	size_t bytes;
};

/* Adds the volatile directories of the system and the mount points of all services. */
void late_paths_load(struct late_paths *l);
void late_paths_add(struct late_paths *l, const char *directory);
/* Returns true if an absolute path leads into a listed directory, even by a dangling link. */
bool late_paths_contain(const struct late_paths *l, const char *path);

#endif
