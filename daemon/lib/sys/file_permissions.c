/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Who may write what is obeyed, see file_permissions.h. */
#include <errno.h>
#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "errmsg.h"
#include "ringfence/error.h"
#include "file_permissions.h"

/* Scripts run as the user that [hooks] names, who is not obeyed for that. */
static uid_t started_as;

__attribute__((constructor)) static void note_user(void)
{
	started_as = geteuid();
}

static enum rf_writers of_one(const char *path, bool is_parent, char *why, size_t bytes)
{
	struct stat st;
	mode_t sticky;

	if (stat(path, &st) < 0)
		return rf_because(why, bytes, RF_WRITERS_EVERYBODY, "%s: %s", path,
				  rf_error_text(errno));
	/* In a sticky directory nobody can replace what root owns there. */
	sticky = is_parent && S_ISDIR(st.st_mode) ? st.st_mode & S_ISVTX : 0;
	if (st.st_mode & S_IWOTH && !sticky)
		return rf_because(why, bytes, RF_WRITERS_EVERYBODY,
				  "%s: writable by everybody (mode %04o, bit 0002)", path,
				  (unsigned)st.st_mode & 07777);
	if (st.st_uid != 0 && st.st_uid != started_as)
		return rf_because(why, bytes, RF_WRITERS_SOME,
				  "%s: owned by uid %u: must be owned by root", path,
				  (unsigned)st.st_uid);
	if (st.st_mode & S_IWGRP && (!is_parent || (!sticky && st.st_gid != 0)))
		return rf_because(why, bytes, RF_WRITERS_SOME,
				  "%s: writable by its group (mode %04o, bit 0020)", path,
				  (unsigned)st.st_mode & 07777);
	return RF_WRITERS_ROOT;
}

enum rf_writers rf_writers(const char *path, char *why, size_t bytes)
{
	char real[PATH_MAX], other[PATH_MAX + 80];
	enum rf_writers most, who;

	if (!realpath(path, real))
		return rf_because(why, bytes, RF_WRITERS_EVERYBODY, "%s: %s", path,
				  rf_error_text(errno));
	most = of_one(real, false, why, bytes);
	while (real[1]) {
		char *slash = strrchr(real, '/');

		slash[slash == real] = 0;
		who = of_one(real, true, other, sizeof(other));
		if (who > most)
			most = rf_because(why, bytes, who, "%s", other);
	}
	return most;
}
