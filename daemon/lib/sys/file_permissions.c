/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Checks which users can modify a trusted file. See file_permissions.h. */
#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "errmsg.h"
#include "ringfence/error.h"
#include "file_permissions.h"

/*
 * Besides root, only the user that started the daemon is a trusted file owner. The user that
 * the [hooks] section sets for running hooks is not trusted.
 */
static uid_t startup_uid;

__attribute__((constructor)) static void save_startup_uid(void)
{
	startup_uid = geteuid();
}

static enum rf_writers check_path_writers(const char *path, bool is_parent, char *why,
					  size_t bytes)
{
	struct stat st;
	mode_t sticky;

	if (stat(path, &st) < 0)
		return rf_errmsg(why, bytes, RF_WRITERS_WORLD,
				 "%s: Failed to check the permissions: %s", path,
				 rf_error_text(errno));
	/* In a sticky directory, other users cannot replace a file that root owns. */
	sticky = is_parent && S_ISDIR(st.st_mode) ? st.st_mode & S_ISVTX : 0;
	if (st.st_mode & S_IWOTH && !sticky)
		return rf_errmsg(why, bytes, RF_WRITERS_WORLD,
				 "%s is world-writable (mode %04o). Run `chmod o-w` on it",
				 path, (unsigned)st.st_mode & 07777);
	if (st.st_uid != 0 && st.st_uid != startup_uid)
		return rf_errmsg(why, bytes, RF_WRITERS_NON_ROOT,
				 "%s is owned by uid %u, but must be owned by root", path,
				 (unsigned)st.st_uid);
	if (st.st_mode & S_IWGRP && (!is_parent || (!sticky && st.st_gid != 0)))
		return rf_errmsg(why, bytes, RF_WRITERS_NON_ROOT,
				 "%s is group-writable (mode %04o). Run `chmod g-w` on it",
				 path, (unsigned)st.st_mode & 07777);
	return RF_WRITERS_ROOT;
}

enum rf_writers rf_check_file_writers(const char *path, char *why, size_t bytes)
{
	char real[PATH_MAX], other[PATH_MAX + 80];
	enum rf_writers widest, writers;

	if (!realpath(path, real))
		return rf_errmsg(why, bytes, RF_WRITERS_WORLD,
				 "%s: Failed to resolve the path: %s", path,
				 rf_error_text(errno));
	widest = check_path_writers(real, false, why, bytes);
	while (real[1]) {
		char *slash = strrchr(real, '/');

		slash[slash == real] = 0;
		writers = check_path_writers(real, true, other, sizeof(other));
		if (writers > widest)
			widest = rf_errmsg(why, bytes, writers, "%s", other);
	}
	return widest;
}

int rf_restrict_readers(const char *path)
{
	struct stat st;

	if (stat(path, &st))
		return -errno;
	return st.st_mode & S_IROTH && chmod(path, st.st_mode & 07722) ? -errno : 0;
}
