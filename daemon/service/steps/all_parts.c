/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Adopts, prepares and rehearses all parts of a service. See steps.h. */
#include "daemon/service/stop/addresses.h"
#include "addresses.h"
#include "devices.h"
#include "filesystems.h"
#include "mount_point.h"
#include "volume_group.h"

void rf_steps_adopt(const struct rf_service *s)
{
	if (!step_devices_adopt(s->volume))
		return;
	step_filesystems_adopt(s);
	step_addresses_adopt(s);
}

/* Passes each mount point on a local filesystem to `visit`, and stops at a failure. */
static enum rf_step_result visit_mount_points(const struct rf_service *s,
					      typeof(step_mount_point_create) *visit,
					      char *text)
{
	for (unsigned i = 0; i < s->mounts + s->binds; i++) {
		const char *path =
			i < s->mounts ? s->mount[i].path : s->bind[i - s->mounts].path;

		if (step_is_local_directory(s, path) && visit(path, text))
			return RF_STEP_FAILED;
	}
	return RF_STEP_OK;
}

static void load_filesystem_module(const char *type)
{
	struct step_output out;

	if (!step_exists(rf_record_path("/sys/fs/%s", type)))
		step_run(STEP_ARGV("modprobe", "--quiet", "--use-blacklist",
				   rf_record_path("fs-%s", type)),
			 0, &out);
}

/* A standby does not know the type of the filesystem. The rehearsal reports any failure. */
void rf_steps_prepare(const struct rf_service *s)
{
	char text[RF_STEP_TEXT_BYTES];

	step_devices_prepare(s->volume);
	if (s->addresses)
		rf_addresses_prepare_drop();
	if (!s->mounts)
		return;
	load_filesystem_module("ext4");
	load_filesystem_module("xfs");
	visit_mount_points(s, step_mount_point_create, text);
}

enum rf_step_result rf_steps_rehearse(const struct rf_service *s, char text[RF_STEP_TEXT_BYTES])
{
	/* A mounted filesystem hides its mount point, and may stall or fail. */
	const bool is_mounted = step_exists(rf_service_record(s->volume, s->name, "mounts"));

	if (step_devices_rehearse(s->volume, text) || (*s->vg && step_group_check_host(text)) ||
	    (!is_mounted && visit_mount_points(s, step_mount_point_rehearse, text)))
		return RF_STEP_FAILED;
	return step_addresses_rehearse(s, text);
}
