/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Implements `ringfence-fencer --hold-new reservation`, which the udev helper await-key runs.
 */
#include <errno.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "fence/fencer/params.h"
#include "hold.h"
#include "hold_command.h"
#include "paths.h"
#include "ringfence/error.h"

int rf_pr_hold_new_command(char *const *params, struct rf_fence_reply *reply)
{
	struct rf_pr_blockdev path[RF_PR_PATHS_MAX];
	const char *device = "";
	struct rf_param table[] = {{.key = "device", .path = &device, .required = true},
				   {.key = NULL}};
	struct stat st;
	int rc = rf_params_parse("reservation", table, NULL, params, reply->text,
				 sizeof(reply->text));

	if (rc)
		return rc;
	rc = stat(device, &st) ? -errno : S_ISBLK(st.st_mode) ? 0 : -ENOTBLK;
	rc = rc
		     ?: rf_pr_find_blockdevs("/sys", major(st.st_rdev), minor(st.st_rdev), path,
					     reply->text, sizeof(reply->text));
	if (rc > 0)
		rc = rf_pr_hold_new_path(path);
	if (rc < 0 && !*reply->text)
		snprintf(reply->text, sizeof(reply->text),
			 "%s: Failed to hold the new path: %s", device, rf_error_text(-rc));
	return rc < 0 ? rc : rc ? 0 : -EBUSY;
}
