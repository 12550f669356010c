/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "pending.h"

#include <errno.h>
#include <limits.h>
#include <ringfence/error.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "report.h"

bool lvm_pending_add(const char *pool, const char *vg)
{
	char path[PATH_MAX];

	snprintf(path, sizeof(path), LVM_PENDING_DIRECTORY "/%s@%s", pool, vg);
	if ((!mkdir(LVM_PENDING_DIRECTORY, 0700) || errno == EEXIST) &&
	    (!mknod(path, S_IFREG | 0600, 0) || errno == EEXIST))
		return true;
	return report_error(false,
			    "Failed to create %s: %s. Run `vgchange --lockstart %s` when this "
			    "host has joined the pool.",
			    path, rf_error_text(errno), vg);
}

bool lvm_pending_contains(const char *pool, const char *vg)
{
	char path[PATH_MAX];

	snprintf(path, sizeof(path), LVM_PENDING_DIRECTORY "/%s@%s", pool, vg);
	return !access(path, F_OK);
}
