/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Implements copy_marker.h. */
#include <limits.h>
#include <string.h>
#include <sys/stat.h>

#include "copy_marker.h"
#include "text_file.h"

/* The mount point follows, with % for /. */
#define MARKER_PREFIX "/var/lib/ringfence/copying"

enum rf_copy_state rf_copy_get_state(const char *directory)
{
	char marker[PATH_MAX], *name = strdupa(directory);
	struct stat st;

	for (char *slash = name; (slash = strchr(slash, '/'));)
		*slash = '%';
	if (stat(rf_service_path(marker, MARKER_PREFIX "%s", name), &st))
		return RF_COPY_NONE;
	return st.st_size ? RF_COPY_PENDING : RF_COPY_MARKED;
}
