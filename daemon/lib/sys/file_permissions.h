/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Checks which users can modify a file that the daemon trusts, such as its configuration or a
 * hook. The commands in these files run as root.
 */
#ifndef RF_DAEMON_LIB_SYS_FILE_PERMISSIONS_H
#define RF_DAEMON_LIB_SYS_FILE_PERMISSIONS_H

#include <stddef.h>

enum rf_writers {
	/* Only root, or the user that started the daemon, can modify the checked file. */
	RF_WRITERS_ROOT,
	/*
	 * A group, or a user other than root and the daemon's user, can modify the checked
	 * file.
	 */
	RF_WRITERS_NON_ROOT,
	/* Any user can modify the checked file, or its permissions cannot be determined. */
	RF_WRITERS_WORLD,
};

/*
 * Returns which users can modify or replace a file: only root, some other users, or all users.
 * The permissions of the file and of all its parent directories are checked, and the most
 * permissive ones decide. If users other than root can write, `why` receives a message that
 * names the offending path and its owner or mode.
 */
enum rf_writers rf_check_file_writers(const char *path, char *why, size_t bytes);

/*
 * Takes the read access away from the group and from other users, if every user can read a
 * file. The write bits stay, so that an unsafe file is still rejected. Returns 0 or -errno.
 */
int rf_restrict_readers(const char *path);

#endif
