/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Finds the users of a pool's LUN that remain from an older epoch. Their locks may belong to
 * other hosts by now, and a new registration would admit their writes.
 *
 * The kernel counts every opener of a device-mapper device, so such a device is unused only if
 * each opener is known to be harmless. Other devices have no count, and rely on the search.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "daemon/lib/cache/page_cache.h"
#include "daemon/lib/cache/users.h"
#include "host_activity.h"
#include "ringfence/error.h"

struct user_search {
	char user[RF_USER_TEXT_BYTES]; /* The first user that was found, or "". */
};

/*
 * Return true if the device exists without any lock. This applies to a partition map of
 * kpartx(8), and to the volume that LVM activates before it starts a lockspace.
 */
static bool needs_no_lock(const struct rf_stack_device *device)
{
	return rf_stack_is_partition(device) ||
	       rf_block_matches(device->block, "dm/name", "*[!-]-lvmlock");
}

static int note_user(const struct rf_user *user, void *ctx)
{
	struct user_search *search = ctx;

	if (user->id.kind == RF_USER_DEVICE && needs_no_lock(user->device))
		return 0;
	strcpy(search->user, user->text);
	return 1;
}

/* A path keeps its dirty pages while the map has it open. A failed path cannot be opened. */
static int write_back_path(const struct rf_stack_device *device, void *)
{
	rf_page_cache_write_back(device->path);
	return 0;
}

/*
 * Return 1 if a device without a count of openers has an exclusive user, 0 if not, or -errno.
 * Filesystems, swap and storage targets claim a device exclusively, as holders do.
 */
static int has_hidden_claim(const struct rf_stack_device *device)
{
	int fd;

	if (rf_block_has(device->block, "dm") || device->holders || device->has_partitions)
		return 0;
	fd = open(device->path, O_RDONLY | O_EXCL | O_CLOEXEC);
	return fd >= 0 ? close(fd) : errno == EBUSY ? 1 : -errno;
}

static int finish_stacked_device(const struct rf_stack_device *device, void *ctx)
{
	struct user_search *search = ctx;
	int rc;

	if (device->block->is_missing)
		return 0;
	rc = has_hidden_claim(device);
	if (rc <= 0)
		return rc ?: rf_page_cache_write_back(device->path);
	if (!*search->user)
		snprintf(search->user, sizeof(search->user), "a hidden user of %s",
			 device->name);
	return 0;
}

/*
 * Find a logical volume that was deactivated by force and is still open. `lvchange --refresh`
 * would restore its table without taking a lock. Its error table no longer identifies a LUN, so
 * it counts for every pool (rule PR_DRAIN). Returns 0 or -errno.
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
	snprintf(search->user, sizeof(search->user), "the open LV %s", name);
	return 0;
}

bool rf_pr_find_user(const char *device, bool is_joining, char *user, size_t user_bytes)
{
	struct user_search search = {};
	const struct rf_stack_walk stack = {.visit = finish_stacked_device, .ctx = &search};
	const struct rf_stack_walk paths = {.visit = write_back_path};
	int rc = rf_users_visit(&(struct rf_user_search){.devices = device,
							 .devices_bytes = strlen(device) + 1,
							 .kinds = RF_USER_ANY,
							 .includes_paths = true,
							 .includes_sockets = true,
							 .visit = note_user,
							 .ctx = &search});

	/* Write back last, because a writer can exit during the search and leave dirty pages.
	 */
	if (!rc)
		rc = rf_stack_visit(&stack, device) ?: rf_stack_visit_paths(&paths, device);
	/* An LV is marked before it is disconnected, so this order cannot miss it. */
	if (is_joining && !rc && !*search.user)
		rc = find_disconnected_lv(&search);
	if (*search.user)
		snprintf(user, user_bytes, "%s", search.user);
	else if (rc)
		snprintf(user, user_bytes, "an unknown user (%s)", rf_error_text(-rc));
	return *search.user || rc;
}
