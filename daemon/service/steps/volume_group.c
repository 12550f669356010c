/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The record GROUP.vg holds the UUID of an active group. See volume_group.h. */
#include <argz.h>
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "daemon/lib/sys/block.h"
#include "daemon/lib/sys/clock.h"
#include "daemon/lib/sys/sysfs.h"
#include "daemon/lib/sys/text.h"
#include "volume_group.h"

/* LVM gives each map the UUID "LVM-", the UUID of its group without hyphens, and a suffix. */
#define GROUP_UUID_BYTES 33u
#define MAP_LIST_BYTES 200u
#define group_record(volume, group) rf_record_path(STEP_DEVICES_DIR "/%s/%s.vg", volume, group)

enum rf_step_result step_group_check_host(char text[RF_STEP_TEXT_BYTES])
{
	return step_need_programs(STEP_ARGV("vgs", "vgchange", "dmsetup"), text);
}

/*
 * Tries to remove each map of a group, and lists the others in `left`. Returns true if any was
 * removed. vgchange is not used, because it has to read the disks.
 */
static bool remove_unused_maps(const char *uuid, char left[MAP_LIST_BYTES])
{
	struct rf_block_iter maps;
	bool has_removed = false;
	struct step_output out;
	char name[128];

	*left = 0;
	rf_block_iter_begin_disks(&maps, "/sys", "dm-");
	while (rf_block_iter_next(&maps)) {
		if (!rf_block_matches(&maps.block, "dm/uuid",
				      rf_record_path("LVM-%s*", uuid)) ||
		    !rf_block_read(&maps.block, "dm/name", name, sizeof(name)))
			continue;
		if (rf_dm_count_openers(rf_block_number(&maps.block)) <= 0 &&
		    !step_run(STEP_ARGV("dmsetup", "remove", name), 0, &out))
			has_removed = true;
		else
			rf_append(left, MAP_LIST_BYTES, " %s", name);
	}
	if (rf_block_iter_end(&maps))
		rf_append(left, MAP_LIST_BYTES, " (sysfs is unreadable)");
	return has_removed;
}

/* A pool can be removed only after its logical volumes. Returns true if no map is left. */
static bool remove_group_maps(const char *uuid, char left[MAP_LIST_BYTES])
{
	while (remove_unused_maps(uuid, left))
		;
	return !*left;
}

/* Returns the fenced devices as the argument of --devices, or NULL. The caller frees it. */
static char *list_fenced_devices(const char *volume)
{
	glob_t links = {0};
	char *list = NULL;
	size_t bytes = 0;

	glob(rf_record_path(STEP_LINKS_DIR "/%s/*", volume), 0, NULL, &links);
	for (size_t i = 0; i < links.gl_pathc; i++) {
		char node[PATH_MAX];

		if (realpath(links.gl_pathv[i], node))
			argz_add(&list, &bytes, node);
	}
	globfree(&links);
	argz_stringify(list, bytes, ',');
	return list;
}

/* Stores the UUID of a group. Returns false if the output of vgs is not "UUID:FLAG". */
static bool parse_group_facts(const char *facts, char uuid[GROUP_UUID_BYTES])
{
	size_t used = 0;

	for (; *facts && *facts != ':' && used < GROUP_UUID_BYTES - 1; facts++)
		if (*facts != '-')
			uuid[used++] = *facts;
	uuid[used] = 0;
	return *facts == ':' && used == GROUP_UUID_BYTES - 1;
}

/* Removes the maps of an autoactivation at boot. They use the LUNs, and vgchange keeps them. */
static enum rf_step_result claim_group(const char *volume, const char *group,
				       const char *devices, char *text)
{
	const long long until_ms = rf_boot_ms() + STEP_SOON_MS;
	char uuid[GROUP_UUID_BYTES], left[MAP_LIST_BYTES];
	struct step_output out;

	if (step_run(STEP_ARGV("vgs", "--devices", devices, "--noheadings", "--binary",
			       "--separator", ":", "-o", "vg_uuid,vg_autoactivation", group),
		     0, &out) ||
	    !parse_group_facts(out.output, uuid))
		return step_fail(text,
				 "LVM failed to read volume group %s on " STEP_LINKS_DIR
				 "/%s/*. See ringfence-services(7). %s",
				 group, volume, out.errors);
	while (!remove_group_maps(uuid, left))
		if (!step_pause(until_ms))
			return step_fail(text,
					 "Volume group %s was activated outside ringfence, and "
					 "these devices are in use:%s",
					 group, left);
	if (strcmp(strchr(out.output, ':'), ":0") &&
	    step_run(STEP_ARGV("vgchange", "--devices", devices, "--setautoactivation", "n",
			       group),
		     0, &out))
		return step_fail(text,
				 "Failed to disable the autoactivation of volume group %s: %s",
				 group, out.errors);
	return step_check_record(rf_record_write(group_record(volume, group), "%s\n", uuid),
				 volume, text);
}

/* Services that share a group start at once, and a second claim would remove the new maps. */
static enum rf_step_result claim_group_once(const char *volume, const char *group,
					    const char *devices, char *text)
{
	const int lock = open(step_volume_record(volume, ""), O_RDONLY | O_CLOEXEC);
	enum rf_step_result result =
		step_check_record(lock < 0 || flock(lock, LOCK_EX) ? -errno : 0, volume, text);

	if (!result && !step_exists(group_record(volume, group)))
		result = claim_group(volume, group, devices, text);
	if (lock >= 0)
		close(lock);
	return result;
}

enum rf_step_result step_group_activate(const char *volume, const char *group,
					char text[RF_STEP_TEXT_BYTES])
{
	char *devices = list_fenced_devices(volume);
	enum rf_step_result result =
		devices ? step_group_check_host(text)
			: step_fail(text,
				    "Volume group %s cannot be activated, because %s has no "
				    "open device.",
				    group, volume);
	struct step_output out;

	result = result ?: claim_group_once(volume, group, devices, text);
	if (!result && step_run(STEP_ARGV("vgchange", "--devices", devices, "--activate", "y",
					  "--activationmode", "complete", group),
				0, &out))
		result = step_fail(text,
				   "Failed to activate volume group %s. Check that all of its "
				   "physical volumes are devices of %s. %s",
				   group, volume, out.errors);
	free(devices);
	return result;
}

static enum rf_step_result deactivate_group(const char *volume, const char *record, char *text)
{
	const char *file = strrchr(record, '/') + 1;
	char uuid[GROUP_UUID_BYTES + 1], left[MAP_LIST_BYTES];

	if (!rf_sysfs_read_line(uuid, sizeof(uuid), "%s", record))
		return step_check_record(-errno, volume, text);
	if (strlen(uuid) != GROUP_UUID_BYTES - 1)
		return step_check_record(-EBADMSG, volume, text);
	if (!remove_group_maps(uuid, left))
		return step_report(
			text, RF_STEP_BUSY,
			"Failed to deactivate volume group %.*s, because these devices "
			"are in use:%s",
			(int)(strlen(file) - strlen(".vg")), file, left);
	unlink(record);
	return RF_STEP_OK;
}

enum rf_step_result rf_groups_deactivate(const char *volume, char text[RF_STEP_TEXT_BYTES])
{
	enum rf_step_result result = RF_STEP_OK;
	glob_t records = {0};

	glob(group_record(volume, "*"), GLOB_PERIOD, NULL, &records);
	for (size_t i = 0; i < records.gl_pathc; i++)
		result = deactivate_group(volume, records.gl_pathv[i], text) ?: result;
	globfree(&records);
	return result;
}

/* The unit of a group has its UUID in its runtime directory. Its name has "_" for "+". */
bool step_group_adopt(const char *volume, const char *group)
{
	char uuid[GROUP_UUID_BYTES + 1], *name = strdupa(group);

	for (char *plus; (plus = strchr(name, '+'));)
		*plus = '_';
	return rf_sysfs_read_line(uuid, sizeof(uuid), "/run/ringfence-%s-vg-%s/uuid", volume,
				  name) &&
	       !rf_record_write(group_record(volume, group), "%s\n", uuid);
}
