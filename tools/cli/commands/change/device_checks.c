/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Checks whether this host can add or remove a data LUN. See config_steps.h. */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "config_steps.h"
#include "daemon/lib/area/multipath.h"
#include "daemon/lib/format/fence_caps.h"
#include "daemon/service/definition.h"
#include "daemon/service/steps/support.h"
#include "tools/cli/lib/cluster/join_data.h"
#include "tools/cli/lib/disk/default_disks.h"
#include "tools/cli/lib/disk/luns.h"
#include "tools/common/control_client.h"

#define LVM_LABEL_BYTES 2048u /* LVM puts its label in one of the first four sectors. */

int devices_find_section(const struct device_request *r,
			 const struct rf_config_volume **section)
{
	const int rc = disk_require_config();
	const struct rf_config *c = disk_config();
	uint32_t index = 0, pools = 0;

	if (rc)
		return rc;
	for (uint32_t i = 0; i < c->volumes; i++)
		if (c->volume[i].is_pool && !pools++)
			index = i;
	if (r->section)
		index = rf_config_find_volume(c, r->section);
	else if (pools != 1 && c->volumes > 1)
		return fail(
			RF_EXIT_USAGE,
			"%s defines several volumes or pools, such as %s and %s. Specify one.",
			c->file[0], c->volume[0].name, c->volume[1].name);
	if (index == c->volumes)
		return fail(
			RF_EXIT_NO_SUCH,
			"%s defines no volume or pool named %s. Specify one that `ringfence "
			"status` lists.",
			c->file[0], r->section);
	*section = &c->volume[index];
	if (c->volume[index].is_pool && r->add && r->remove)
		return fail(RF_EXIT_USAGE,
			    "The LUNs of a pool have no numbers. Run --device-add "
			    "and --device-remove as separate commands.");
	return 0;
}

uint32_t devices_find_lun(const struct rf_config_volume *v, const char *path)
{
	const dev_t device = rf_block_device_number(path);
	uint32_t i = 0;

	for (; i < v->devices; i++) {
		const char *listed = rf_config_device(disk_config(), v, i);

		if (!strcmp(listed, path) ||
		    (device && rf_block_device_number(listed) == device))
			break;
	}
	return i;
}

bool devices_change_ends_epoch(const struct rf_config_volume *v, bool renumbers)
{
	return !v->is_pool &&
	       (renumbers || rf_config_find_fence(v, RF_CAP_MAPS_DEVICE | RF_CAP_USES_SERVER));
}

/*
 * An inactive LV on the LUN would be unprotected after the removal. libblkid is unsuitable
 * here, because it reads through the page cache, and another host may have written the label.
 */
int devices_check_not_physical_volume(const char *path)
{
	struct disk d;
	char *start;
	int rc = disk_open(&d, path, O_RDONLY);

	if (rc)
		return rc;
	start = disk_alloc_buffer(RF_STRIDE_MIN);
	rc = disk_read(&d, start, RF_STRIDE_MIN, 0);
	if (rc)
		rc = disk_fail_io(&d, rc, "Failed to read the first sectors");
	else if (memmem(start, LVM_LABEL_BYTES, "LABELONE", strlen("LABELONE")))
		rc = fail(
			RF_EXIT_UNSAFE,
			"%s is an LVM physical volume. Run vgreduce and pvremove on it first.",
			path);
	free(start);
	disk_close(&d);
	return rc;
}

static int check_not_foreign(const struct rf_config_volume *v, const char *path)
{
	const struct rf_config_volume *user = disk_find_user(disk_config(), path);

	if (!user || devices_find_lun(v, path) < v->devices)
		return 0;
	return fail(RF_EXIT_UNSAFE,
		    "%s belongs to %s %s, but is not a data LUN of %s %s. Specify another LUN.",
		    path, rf_config_section(user), user->name, rf_config_section(v), v->name);
}

static int check_addition(const struct device_request *r, const struct rf_config_volume *v)
{
	const bool is_listed = devices_find_lun(v, r->add) < v->devices;

	if (!v->is_pool && !v->devices)
		return fail(
			RF_EXIT_CONFIG,
			"Volume %s has no key `device`, so the LUN would become device 1. Set "
			"that key to the first device on all hosts.",
			v->name);
	if (!is_listed && !r->remove && v->devices == RF_DEVICES_MAX)
		return fail(RF_EXIT_BAD_VALUE,
			    "The %s %s has the maximum of %u LUNs. Enlarge one with `ringfence "
			    "grow`.",
			    rf_config_section(v), v->name, RF_DEVICES_MAX);
	if (r->remove && is_listed == (devices_find_lun(v, r->remove) < v->devices))
		return fail(RF_EXIT_BAD_VALUE,
			    "Volume %s lists %s %s %s %s. Specify a listed device for "
			    "--device-remove, and a new one for --device-add.",
			    v->name, is_listed ? "both" : "neither", r->remove,
			    is_listed ? "and" : "nor", r->add);
	/* Only the NBD server opens the devices of such a volume. */
	if (rf_config_find_fence(v, RF_CAP_USES_SERVER))
		return 0;
	if (access(r->add, F_OK))
		return fail(RF_EXIT_IO,
			    "%s: Failed to find the LUN: %m. Map it to this host on the array, "
			    "and rescan.",
			    r->add);
	return is_listed ? 0 : lun_check_multipath(r->add) ?: lun_check_unused(r->add);
}

/* The area can record the identity and the extent of a volume's first device. */
static int check_first_device_free(const struct rf_config_volume *v)
{
	struct rf_volume_desc desc;
	struct disk_set set;
	uint32_t number;
	int rc = cluster_open_area(&set, disk_config(), v->area);

	if (rc)
		return rc;
	if (!disk_set_find_configured(&set, disk_config(), v, &desc, &number) ||
	    *desc.device_id || desc.data_offset_bytes || desc.data_bytes ||
	    !strcmp(disk_config()->area[v->area].disk[0], v->device))
		rc = fail(RF_EXIT_UNSAFE,
			  "%s cannot be removed, because volume %s was formatted on it. To use "
			  "another LUN, create a new volume and copy the data.",
			  v->device, v->name);
	disk_set_close(&set);
	return rc;
}

/* Fails if a service mounts one of the numbers from `first` to `last`. */
static int check_numbers_unmounted(const struct rf_config_volume *v, uint32_t first,
				   uint32_t last)
{
	char error[RF_SERVICE_ERROR_BYTES];
	struct rf_service_list list;
	int rc = 0;

	if (rf_service_load_all(&list, 0, error))
		return fail(RF_EXIT_IO, "%s", error);
	for (const struct rf_service_entry *e = list.entry; !rc && e < list.entry + list.count;
	     e++) {
		const struct rf_service *s = &e->service;

		if (!e->is_usable)
			rc = fail(RF_EXIT_CONFIG, "%s", e->problem);
		for (unsigned i = 0;
		     !rc && !*s->vg && !strcmp(s->volume, v->name) && i < s->mounts; i++)
			if (s->mount[i].device >= first && s->mount[i].device <= last)
				rc = fail(
					RF_EXIT_UNSAFE,
					"Service %s mounts device %u of volume %s on %s, and "
					"that "
					"number would no longer mean the same LUN. Remove the "
					"mount from the service first.",
					s->name, s->mount[i].device, v->name, s->mount[i].path);
	}
	rf_service_list_free(&list);
	return rc;
}

static int check_numbers_free(const struct device_request *r, const struct rf_config_volume *v,
			      uint32_t number)
{
	const bool shifts = !r->add && number < v->devices;

	if (shifts && rf_config_find_fence(v, RF_CAP_USES_SERVER))
		return fail(
			RF_EXIT_UNSAFE,
			"%s is device %u of volume %s, whose NBD server assigns the numbers. "
			"Remove the last device instead.",
			r->remove, number, v->name);
	if (shifts && !r->renumbers)
		return fail(
			RF_EXIT_UNSAFE,
			"%s is device %u of volume %s, so its removal would lower the numbers "
			"of the devices that follow. If no hook or program selects those by "
			"number, add --renumber.",
			r->remove, number, v->name);
	return check_numbers_unmounted(v, number, shifts ? v->devices : number)
		       ?: number == 1 ? check_first_device_free(v)
				      : 0;
}

/* A service or a gate claims the LUN itself, so the device above it shows whether it is used.
 */
static int check_device_unused(const struct rf_config_volume *v, uint32_t index)
{
	const char *lun = rf_config_device(disk_config(), v, index);
	char path[RF_CONFIG_PATH_BYTES], gate[RF_CONFIG_GATE_BYTES];

	snprintf(path, sizeof(path), STEP_LINKS_DIR "/%s/%u", v->name, index + 1);
	if (!v->is_pool && !access(path, F_OK))
		return lun_check_unused(path)
			       ?: v->missing_devices ? 0
						     : devices_check_not_physical_volume(path);
	if (rf_config_find_fence(v, RF_CAP_USES_SERVER))
		return 0;
	if (rf_config_find_fence(v, RF_CAP_MAPS_DEVICE)) {
		snprintf(path, sizeof(path), "/dev/mapper/%s",
			 rf_config_gate(v, index, gate, sizeof(gate)));
		if (!access(path, F_OK))
			return lun_check_unused(path);
	}
	return access(lun, F_OK) ? 0 : lun_check_unused(lun);
}

static int check_removal(const struct device_request *r, const struct rf_config_volume *v)
{
	const uint32_t index = devices_find_lun(v, r->remove);

	if (index == v->devices)
		return 0;
	if (!r->add && v->devices == 1)
		return fail(RF_EXIT_UNSAFE,
			    "%s is the only LUN of %s %s. Add another LUN first.", r->remove,
			    rf_config_section(v), v->name);
	if (!r->add && 2 * v->missing_devices >= v->devices - 1)
		return fail(
			RF_EXIT_UNSAFE,
			"Volume %s would have too few devices for missing-devices = %u. Lower "
			"that key on all hosts first, or replace the device.",
			v->name, v->missing_devices);
	return (v->is_pool ? 0 : check_numbers_free(r, v, index + 1))
		       ?: check_device_unused(v, index);
}

int devices_check_change(const struct device_request *r, const struct rf_config_volume *v)
{
	return (r->add ? check_not_foreign(v, r->add) ?: check_addition(r, v) : 0)
		       ?: r->remove ? check_not_foreign(v, r->remove) ?: check_removal(r, v)
				    : 0;
}
