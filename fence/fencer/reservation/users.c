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
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "daemon/lib/sys/block.h"
#include "fence/fencer/cache/stack.h"
#include "daemon/lib/cache/page_cache.h"
#include "fence/fencer/cache/writers.h"
#include "host_activity.h"
#include "ringfence/error.h"

struct user_search {
	const char *lun;
	char user[160]; /* The first user that was found, or "". */
	struct rf_writer_search open;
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

static int add_device(struct rf_writer_search *s, mode_t type, dev_t number)
{
	if (s->devices == RF_WRITER_DEVICES_MAX)
		return -E2BIG;
	s->device[s->devices++] = (struct rf_searched_device){type, number};
	return 0;
}

/* Add a block device to the search, with the character devices that pass commands to it. */
static int add_device_nodes(struct rf_writer_search *s, const struct rf_block *block)
{
	char nvme[64], text[32];
	const char *const attributes[] = {"device/scsi_generic/*/dev", "device/bsg/*/dev",
					  nvme};
	int rc = add_device(s, S_IFBLK, rf_block_number(block));
	unsigned major, minor;

	snprintf(nvme, sizeof(nvme), "../ng%.32s/dev",
		 rf_block_name(block) + strcspn(rf_block_name(block), "0123456789"));
	for (unsigned i = 0; !rc && i < sizeof(attributes) / sizeof(*attributes); i++)
		if (rf_block_read(block, attributes[i], text, sizeof(text)) &&
		    sscanf(text, "%u:%u", &major, &minor) == 2)
			rc = add_device(s, S_IFCHR, makedev(major, minor));
	return rc;
}

static void set_user(struct user_search *search, const char *kind, const struct rf_block *block)
{
	char name[128];

	if (!rf_block_read(block, "dm/name", name, sizeof(name)))
		snprintf(name, sizeof(name), "%.64s", rf_block_name(block));
	if (!*search->user)
		snprintf(search->user, sizeof(search->user), "%s %s", kind, name);
}

static int check_stacked_device(const struct rf_stack_device *device, void *ctx)
{
	struct user_search *search = ctx;
	bool is_lun = !strcmp(device->path, search->lun);

	if (!is_lun && !needs_no_lock(device))
		set_user(search, "device", device->block);
	else if (rf_stack_is_mounted(device))
		set_user(search, "a mount of", device->block);
	search->open.suspects_sockets |= is_lun && !rf_block_has(device->block, "dm");
	return add_device_nodes(&search->open, device->block);
}

static int add_path(const struct rf_stack_device *device, void *ctx)
{
	return add_device_nodes(&((struct user_search *)ctx)->open, device->block);
}

/* A path keeps its dirty pages while the map has it open. A failed path cannot be opened. */
static int write_back_path(const struct rf_stack_device *device, void *ctx)
{
	(void)ctx;
	rf_page_cache_write_back(device->path);
	return 0;
}

/* Return 1 if the kernel knows a user that the search has not explained, 0 if not, or -errno.
 */
static int has_hidden_user(const struct user_search *search,
			   const struct rf_stack_device *device)
{
	int fd, count;

	if (rf_block_has(device->block, "dm")) {
		count = rf_dm_count_openers(device->number);
		return count < 0 ? count
				 : (unsigned)count >
					   device->holders + rf_count_readers(&search->open,
									      device->number);
	}
	/* Filesystems, swap and storage targets claim a device exclusively, as holders do. */
	if (device->holders || device->has_partitions)
		return 0;
	fd = open(device->path, O_RDONLY | O_EXCL | O_CLOEXEC);
	return fd >= 0 ? close(fd) : errno == EBUSY ? 1 : -errno;
}

static int finish_stacked_device(const struct rf_stack_device *device, void *ctx)
{
	int rc = has_hidden_user(ctx, device);

	if (rc <= 0)
		return rc ?: rf_page_cache_write_back(device->path);
	set_user(ctx, "a hidden user of", device->block);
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
	struct user_search search = {.lun = device};
	int rc = rf_stack_walk_all(device, check_stacked_device, &search);

	rc = rc ?: rf_stack_walk_paths(device, add_path, &search);
	if (!rc && !*search.user) {
		rf_find_writer(&search.open);
		strcpy(search.user, search.open.writer);
	}
	/* Write back last, because a writer can exit during the search and leave dirty pages.
	 */
	if (!rc && !*search.user)
		rc = rf_stack_walk_all(device, finish_stacked_device, &search)
			     ?: rf_stack_walk_paths(device, write_back_path, NULL);
	/* An LV is marked before it is disconnected, so this order cannot miss it. */
	if (is_joining && !rc && !*search.user)
		rc = find_disconnected_lv(&search);
	if (*search.user)
		snprintf(user, user_bytes, "%s", search.user);
	else if (rc)
		snprintf(user, user_bytes, "an unknown user (%s)", rf_error_text(-rc));
	return *search.user || rc;
}
