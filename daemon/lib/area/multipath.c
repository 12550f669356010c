/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Detection of single paths of a multipath map, see multipath.h. */
#include <stdio.h>
#include <sys/stat.h>

#include "daemon/lib/sys/block.h"
#include "multipath.h"
#include "ringfence/gate.h"

/* Finds a holder of `block` whose device-mapper UUID matches the fnmatch(3) pattern `uuid`. */
static bool find_holder(const struct rf_block *block, const char *uuid,
			struct rf_dm_device *holder)
{
	struct rf_block_iter holders;
	bool is_found = false;

	rf_block_iter_begin(&holders, block, RF_BLOCK_HOLDERS);
	while (!is_found && rf_block_iter_next(&holders)) {
		snprintf(holder->node, sizeof(holder->node), "%.31s",
			 rf_block_name(&holders.block));
		is_found = rf_block_matches(&holders.block, "dm/uuid", uuid) &&
			   rf_block_read(&holders.block, "dm/name", holder->name,
					 sizeof(holder->name));
	}
	rf_block_iter_end(&holders);
	return is_found;
}

/*
 * Finds the multipath map that uses the device as a path. For a partition, finds the map of its
 * whole disk and sets `partition` to the partition number. Otherwise sets `partition` to "".
 */
static bool find_whole_map(const char *sys, dev_t device, char partition[8],
			   struct rf_dm_device *map)
{
	struct rf_block block;

	/* A map is not a path, and its holders can be thousands of LVs. */
	if (rf_block_find(&block, sys, device) || rf_block_is_multipath(&block))
		return false;
	if (!rf_block_read(&block, "partition", partition, 8))
		partition[0] = 0;
	else
		rf_block_to_whole_disk(&block);
	return find_holder(&block, RF_MULTIPATH_UUID_PREFIX "*", map);
}

bool rf_multipath_find_map(const char *sys, dev_t device, struct rf_dm_device *map)
{
	char partition[8], uuid[32];
	struct rf_block whole;

	if (!find_whole_map(sys, device, partition, map))
		return false;
	if (!partition[0])
		return true;
	snprintf(uuid, sizeof(uuid), "part%s-" RF_MULTIPATH_UUID_PREFIX "*", partition);
	return !rf_block_find_by_name(&whole, sys, map->node) && find_holder(&whole, uuid, map);
}

/*
 * Finds a ringfence gate (a device-mapper device that fences writes) that is stacked on a
 * single path of this multipath map instead of on the map. That happens if the gate was created
 * before the map existed.
 */
static bool find_gate_on_path(const char *sys, dev_t map, struct rf_dm_device *gate)
{
	struct rf_block_iter paths;
	struct rf_block block;
	bool is_found = false;

	if (rf_block_find(&block, sys, map) || !rf_block_is_multipath(&block))
		return false;
	rf_block_iter_begin(&paths, &block, RF_BLOCK_SLAVES);
	while (!is_found && rf_block_iter_next(&paths))
		is_found = find_holder(&paths.block, RF_GATE_UUID_PREFIX "*", gate);
	rf_block_iter_end(&paths);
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
