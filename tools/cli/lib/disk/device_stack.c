/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Inspects the layers below a block device, using sysfs and the device-mapper tables. */
#include <stdio.h>
#include <string.h>
#include <sys/sysmacros.h>

#include "device_stack.h"
#include "ringfence/error.h"

static const char reason_mirrored[] = "Hosts may read different data from the mirror copies";
static const char reason_cached[] =
	"Written data may stay in a cache that other hosts cannot read";
static const char reason_exclusive[] =
	"A software RAID (md) array must not be assembled on several hosts at once";
static const char reason_remapped[] =
	"Only this host knows where the device stores each block on the shared disk";

/*
 * Lists the device-mapper targets that are unsafe below a quorum disk. Other targets (linear,
 * striped, multipath, crypt) pass each block to a fixed location. See
 * Documentation/admin-guide/device-mapper in the kernel source.
 */
static const struct {
	const char *type, *why;
} unsafe_dm_targets[] = {
	{"raid", reason_mirrored},           {"mirror", reason_mirrored},
	{"thin", reason_remapped},           {"thin-pool", reason_remapped},
	{"snapshot", reason_remapped},       {"snapshot-origin", reason_remapped},
	{"snapshot-merge", reason_remapped}, {"vdo", reason_remapped},
	{"clone", reason_remapped},          {"cache", reason_cached},
	{"writecache", reason_cached},       {"era", reason_remapped},
	{"integrity", reason_cached},
};

/*
 * Lists the block drivers that are unsafe below a quorum disk. A driver is recognized by the
 * prefix of the device name.
 */
static const struct {
	const char *name, *what, *why;
} unsafe_drivers[] = {
	{"drbd", "DRBD", reason_mirrored},
	{"bcache", "bcache", reason_cached},
	{"zd", "a ZFS volume", reason_remapped},
};

const struct device_stack host_device_stack = {"/sys", rf_dm_visit_targets};

struct layer_search {
	char *text;
	size_t bytes;
	/* Holds the kernel name of the block device that is being checked, such as "dm-3". */
	const char *device;
	bool is_lower_layer, matched;
};

static void record_unsafe_layer(struct layer_search *f, const char *what, const char *why)
{
	if (!f->matched && f->is_lower_layer)
		snprintf(f->text, f->bytes,
			 "The device is stacked on %s, which is %s on this host. %s.",
			 f->device, what, why);
	else if (!f->matched)
		snprintf(f->text, f->bytes,
			 "The device is %s on this host. %s, so the device is unsafe as a "
			 "quorum disk.",
			 what, why);
	f->matched = true;
}

static int check_dm_target(void *arg, const char *type, const char *params)
{
	char what[160];

	for (size_t i = 0; i < sizeof(unsafe_dm_targets) / sizeof(unsafe_dm_targets[0]); i++) {
		if (strcmp(type, unsafe_dm_targets[i].type) ||
		    (!strcmp(type, "raid") && !strncmp(params, "raid0 ", 6)))
			continue;
		snprintf(what, sizeof(what), "a device-mapper %s device", type);
		/* The first parameter of a dm-raid table line is the RAID level. */
		if (!strcmp(type, "raid"))
			snprintf(what, sizeof(what), "a device-mapper %.*s device",
				 (int)strcspn(params, " "), params);
		record_unsafe_layer(arg, what, unsafe_dm_targets[i].why);
	}
	return 0;
}

static void check_layer_sharing(const struct device_stack *s, const struct rf_block *device,
				struct layer_search *f)
{
	char name[128], what[160];

	if (rf_block_read(device, "md/level", name, sizeof(name))) {
		snprintf(what, sizeof(what), "a software RAID array (%s)", name);
		record_unsafe_layer(f, what,
				    strcmp(name, "raid0") && strcmp(name, "linear")
					    ? reason_mirrored
					    : reason_exclusive);
	}
	/* A multipath map has no other target. */
	if (!rf_block_is_multipath(device) &&
	    rf_block_read(device, "dm/name", name, sizeof(name)) &&
	    s->targets(rf_block_number(device), RF_DM_TABLE, check_dm_target, f) && !f->matched)
		snprintf(f->text, f->bytes, "Failed to read the device-mapper table of %s.",
			 name);
	for (size_t i = 0; i < sizeof(unsafe_drivers) / sizeof(unsafe_drivers[0]); i++)
		if (!strncmp(f->device, unsafe_drivers[i].name, strlen(unsafe_drivers[i].name)))
			record_unsafe_layer(f, unsafe_drivers[i].what, unsafe_drivers[i].why);
}

/*
 * Checks a block device and, recursively, the devices on which it is stacked, until a problem
 * is found. `f` receives the result. A partition is first replaced with
 * its whole disk.
 */
static void walk_device_layers(const struct device_stack *s, struct rf_block *device,
			       struct layer_search *f)
{
	struct rf_block_iter slaves;
	int rc;

	rf_block_to_whole_disk(device);
	f->device = rf_block_name(device);
	check_layer_sharing(s, device, f);
	f->is_lower_layer = true;
	rf_block_iter_begin(&slaves, device, RF_BLOCK_SLAVES);
	while (!f->matched && rf_block_iter_next(&slaves))
		walk_device_layers(s, &slaves.block, f);
	rc = rf_block_iter_end(&slaves);
	if (rc && !f->matched)
		snprintf(f->text, f->bytes, "Failed to list the devices below %s: %s.",
			 rf_block_name(device), rf_error_text(-rc));
}

bool device_stack_is_unsafe(const struct device_stack *s, unsigned major, unsigned minor,
			    char *text, size_t bytes)
{
	struct layer_search f = {.text = text, .bytes = bytes};
	struct rf_block device;

	*text = 0;
	if (!rf_block_find(&device, s->sys, makedev(major, minor)))
		walk_device_layers(s, &device, &f);
	return f.matched;
}
