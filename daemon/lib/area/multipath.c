/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Detection of single paths of a multipath map, see multipath.h.
 *
 * Device-mapper lists a map in holders/ of each device in its table, and those devices in
 * slaves/ of the map (bd_link_disk_holder() in the kernel's block/holder.c). multipath-tools
 * gives a map the UUID "mpath-WWID", and kpartx gives its partitions "partN-mpath-WWID".
 */
#include <dirent.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "daemon/lib/sys/sysfs.h"
#include "multipath.h"
#include "ringfence/gate.h"

#define MAP_UUID_PREFIX "mpath-"
#define DIRECTORY_BYTES 256u
#define PATH_BYTES (DIRECTORY_BYTES + 64u)

static bool has_uuid_prefix(const char *directory, const char *prefix)
{
	char uuid[160];

	return rf_sysfs_read_line(uuid, sizeof(uuid), "%s/dm/uuid", directory) &&
	       !strncmp(uuid, prefix, strlen(prefix));
}

/*
 * Finds a device-mapper device whose UUID starts with `prefix` among the holders of the block
 * device with the sysfs path `directory`.
 */
static bool find_holder(const char *sys, const char *directory, const char *prefix,
			struct rf_dm_device *holder)
{
	char path[PATH_BYTES];
	const struct dirent *entry;
	bool is_found = false;
	DIR *holders;

	snprintf(path, sizeof(path), "%s/holders", directory);
	holders = opendir(path);
	if (!holders)
		return false;
	while (!is_found && (entry = readdir(holders))) {
		snprintf(holder->node, sizeof(holder->node), "%.31s", entry->d_name);
		snprintf(path, sizeof(path), "%s/class/block/%s", sys, holder->node);
		is_found = has_uuid_prefix(path, prefix) &&
			   rf_sysfs_read_line(holder->name, sizeof(holder->name), "%s/dm/name",
					      path);
	}
	closedir(holders);
	return is_found;
}

/*
 * Finds the multipath map that uses the device as a path. For a partition, finds the map of its
 * whole disk and sets `partition` to the partition number. Otherwise sets `partition` to "".
 */
static bool find_whole_map(const char *sys, dev_t device, char partition[8],
			   struct rf_dm_device *map)
{
	char directory[DIRECTORY_BYTES];

	if (!rf_sysfs_read_line(partition, 8, "%s/dev/block/%u:%u/partition", sys,
				major(device), minor(device)))
		partition[0] = 0;
	snprintf(directory, sizeof(directory), "%s/dev/block/%u:%u%s", sys, major(device),
		 minor(device), partition[0] ? "/.." : "");
	return find_holder(sys, directory, MAP_UUID_PREFIX, map);
}

bool rf_multipath_find_map(const char *sys, dev_t device, struct rf_dm_device *map)
{
	char partition[8], directory[DIRECTORY_BYTES], prefix[32];

	if (!find_whole_map(sys, device, partition, map))
		return false;
	if (!partition[0])
		return true;
	snprintf(directory, sizeof(directory), "%s/class/block/%s", sys, map->node);
	snprintf(prefix, sizeof(prefix), "part%s-" MAP_UUID_PREFIX, partition);
	return find_holder(sys, directory, prefix, map);
}

/*
 * Finds a ringfence gate (a device-mapper device that fences writes) that is stacked on a
 * single path of this multipath map instead of on the map. That happens if the gate was created
 * before the map existed.
 */
static bool find_gate_on_path(const char *sys, dev_t map, struct rf_dm_device *gate)
{
	char directory[DIRECTORY_BYTES], path[PATH_BYTES];
	const struct dirent *entry;
	bool is_found = false;
	DIR *paths;

	snprintf(directory, sizeof(directory), "%s/dev/block/%u:%u", sys, major(map),
		 minor(map));
	snprintf(path, sizeof(path), "%s/slaves", directory);
	paths = has_uuid_prefix(directory, MAP_UUID_PREFIX) ? opendir(path) : NULL;
	if (!paths)
		return false;
	while (!is_found && (entry = readdir(paths))) {
		snprintf(directory, sizeof(directory), "%s/class/block/%.64s", sys,
			 entry->d_name);
		is_found = find_holder(sys, directory, RF_GATE_UUID_PREFIX, gate);
	}
	closedir(paths);
	return is_found;
}

bool rf_multipath_is_bypassed(const char *sys, dev_t device, const char *name, char *text,
			      size_t text_bytes)
{
	struct rf_dm_device other;
	char partition[8];

	if (rf_multipath_find_map(sys, device, &other))
		snprintf(text, text_bytes,
			 "%s is one path of a multipath device, so losing that path causes an "
			 "outage. Configure /dev/mapper/%s instead and restart ringfenced",
			 name, other.name);
	else if (find_whole_map(sys, device, partition, &other))
		snprintf(text, text_bytes,
			 "%s is a partition on one path of a multipath device, so losing that "
			 "path causes an outage. Run `kpartx -a /dev/mapper/%s`, then "
			 "configure partition %s of that multipath device instead",
			 name, other.name, partition);
	else if (find_gate_on_path(sys, device, &other))
		snprintf(text, text_bytes,
			 "The gate %s uses one path of %s, so losing that path causes an "
			 "outage. The gate is the device-mapper device that blocks stale "
			 "writes. To rebuild it on all paths, hand the volume over to another "
			 "node and back",
			 other.name, name);
	else
		return false;
	return true;
}

dev_t rf_block_device_number(const char *name)
{
	struct stat st;

	return !stat(name, &st) && S_ISBLK(st.st_mode) ? st.st_rdev : 0;
}
