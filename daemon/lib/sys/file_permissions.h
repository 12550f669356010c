/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Who may write a file that this daemon obeys: its configuration, its hooks. What they name
 * runs as root.
 */
#ifndef RF_DAEMON_LIB_SYS_FILE_PERMISSIONS_H
#define RF_DAEMON_LIB_SYS_FILE_PERMISSIONS_H

#include <stddef.h>

enum rf_writers {
	RF_WRITERS_ROOT,     /* or the user that the daemon was started as */
	RF_WRITERS_NON_ROOT, /* another user, or a group */
	RF_WRITERS_WORLD,    /* or it cannot be told */
};

/* Of the file and of every directory above it. why: which one, and what lets them. */
enum rf_writers rf_check_file_writers(const char *path, char *why, size_t bytes);

#endif
