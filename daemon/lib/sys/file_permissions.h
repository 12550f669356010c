/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Checks which users can modify a file that the daemon trusts, such as its configuration or a
 * hook. The commands in these files run as root.
 */
#ifndef RF_DAEMON_LIB_SYS_FILE_PERMISSIONS_H
#define RF_DAEMON_LIB_SYS_FILE_PERMISSIONS_H

#include <stddef.h>

enum rf_writers {
	RF_WRITERS_ROOT,     /* Only root, or the user that started the daemon, can write. */
	RF_WRITERS_NON_ROOT, /* Another user or a group can write. */
	RF_WRITERS_WORLD,    /* Any user can write, or the permissions cannot be determined. */
};

/*
 * Checks the permissions of a file and of all its parent directories, and returns the least
 * restrictive result. If users other than root can write, `why` receives a message that names
 * the offending path and its owner or mode.
 */
enum rf_writers rf_check_file_writers(const char *path, char *why, size_t bytes);

#endif
