/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Finds the users of a pool's LUN that remain from an older epoch. Their locks may belong to
 * other hosts by now, and a new registration would admit their writes.
 */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "daemon/lib/sys/block.h"
#include "fence/fencer/cache/openers.h"
#include "fence/fencer/cache/stack.h"
#include "daemon/lib/cache/page_cache.h"
#include "host_activity.h"
#include "ringfence/error.h"

struct user_search {
	const char *lun;
	char user[160]; /* The first user that was found, after a space, or "". */
};

/*
 * Return true if the device exists without any lock. This applies to a partition, to a
 * partition map of kpartx(8), and to the volume that LVM activates before it starts a
 * lockspace.
 */
static bool needs_no_lock(const struct rf_stack_device *device)
{
	return rf_block_has(device->block, "partition") ||
	       rf_block_matches(device->block, "dm/uuid", "part[0-9]*") ||
	       rf_block_matches(device->block, "dm/name", "*[!-]-lvmlock");
}

static int check_stacked_device(const struct rf_stack_device *device, void *ctx)
{
	struct user_search *search = ctx;
	char name[128];

	if (*search->user)
		return 0;
	if (!rf_block_read(device->block, "dm/name", name, sizeof(name)))
		snprintf(name, sizeof(name), "%s", device->name);
	if (strcmp(device->path, search->lun) != 0 && !needs_no_lock(device))
		snprintf(search->user, sizeof(search->user), " device %s", name);
	else if (rf_stack_is_mounted(device))
		snprintf(search->user, sizeof(search->user), " a mount of %s", name);
	else
		rf_describe_writers(device->number, search->user, sizeof(search->user));
	return *search->user ? 0 : rf_page_cache_write_back(device->path);
}

/*
 * Find a logical volume that was deactivated by force and is still open. `lvchange --refresh`
 * would restore its table without taking a lock. Its error table no longer identifies a LUN, so
 * it counts for every pool (rule PR_POOL_USERS). Returns 0 or -errno.
 */
static int find_disconnected_lv(struct user_search *search)
{
	char uuid[160], name[128];
	struct rf_block_iter maps;
	int rc = 0, list_rc;

	rf_block_iter_begin_disks(&maps, "/sys", "dm-");
	while (!rc && rf_block_iter_next(&maps))
		if (rf_block_read(&maps.block, "dm/uuid", uuid, sizeof(uuid)) &&
		    rf_block_read(&maps.block, "dm/name", name, sizeof(name)))
			rc = strncmp(uuid, "LVM-", 4) ? 0 : rf_dm_query_deferred_removal(name);
		else if (errno != ENOENT)
			rc = -errno; /* An unreadable device may be such an LV, so the join is
					retried. */
	list_rc = rf_block_iter_end(&maps);
	if (rc <= 0)
		return rc ?: list_rc;
	snprintf(search->user, sizeof(search->user), " the open LV %s", name);
	return 0;
}

bool rf_pr_find_user(const char *device, bool is_joining, char *user, size_t user_bytes)
{
	struct user_search search = {.lun = device};
	int rc = rf_stack_walk_all(device, check_stacked_device, &search);

	/* An LV is marked before it is disconnected, so this order cannot miss it. */
	if (is_joining && !rc && !*search.user)
		rc = find_disconnected_lv(&search);
	if (*search.user)
		snprintf(user, user_bytes, "%s", search.user + 1);
	else if (rc)
		snprintf(user, user_bytes, "an unknown user (%s)", rf_error_text(-rc));
	return *search.user || rc;
}
