/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Finds the users of a LUN that remain from an older epoch. Another host may have written
 * since, and a new registration would admit their writes.
 *
 * The kernel counts every opener of a device-mapper device, so such a device is unused only if
 * each opener is known to be harmless. Other devices have no count, and rely on the search.
 */
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "daemon/lib/cache/page_cache.h"
#include "daemon/lib/cache/users.h"
#include "daemon/lib/sys/clock.h"
#include "host_activity.h"
#include "ringfence/error.h"
#include "ringfence/gate.h"
#include "ringfence/limits.h"

#define SHARED_MS 1000

struct user_search {
	char user[RF_USER_TEXT_BYTES]; /* The first user that was found, or "". */
};

/*
 * A search reads the descriptors of all processes, so the LUNs of a volume share one. Each LUN
 * uses its result once, and only within SHARED_MS. A user of one LUN thus stops the takeover
 * before it has preempted on another.
 */
static struct {
	pthread_mutex_t lock;
	char *devices; /* An argz(3) vector. */
	size_t bytes;
	bool has_result[RF_DEVICES_MAX]; /* The index is the position in `devices`. */
	struct user_search search;
	int result;
	int64_t expires_ms;
} volume = {.lock = PTHREAD_MUTEX_INITIALIZER};

/*
 * Return true if the device exists without any lock. This applies to a partition map of
 * kpartx(8), and to the volume that LVM activates before it starts a lockspace.
 */
static bool needs_no_lock(const struct rf_stack_device *device)
{
	return rf_stack_is_partition(device) ||
	       rf_block_matches(device->block, "dm/name", "*[!-]-lvmlock");
}

static bool is_gate(const struct rf_stack_device *device)
{
	return device->link == RF_STACK_HOLDER &&
	       rf_block_matches(device->block, "dm/uuid", RF_GATE_UUID_PREFIX "*");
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

static int visit_users(const char *devices, size_t bytes, enum rf_pr_users scope,
		       struct user_search *search)
{
	const unsigned ignored = scope < RF_PR_USERS_MAPPED ? RF_USER_DEVICE : 0;

	return rf_users_visit(&(struct rf_user_search){
		.devices = devices,
		.devices_bytes = bytes,
		.kinds = RF_USER_ANY & ~ignored,
		.includes_paths = true,
		.includes_sockets = true,
		.is_excluded = scope == RF_PR_USERS_OUTSIDE_GATE ? is_gate : NULL,
		.visit = note_user,
		.ctx = search});
}

void rf_pr_share_search(const char *device)
{
	/* A LUN that is not listed is searched alone. */
	if (argz_count(volume.devices, volume.bytes) < RF_DEVICES_MAX)
		(void)argz_add(&volume.devices, &volume.bytes, device);
}

/* Search outside the gates of all LUNs of the volume. */
static int visit_volume_users(const char *device, struct user_search *search)
{
	size_t index = 0;
	int rc;

	rf_each_path (volume.devices, volume.bytes, listed) {
		if (!strcmp(listed, device))
			break;
		index++;
	}
	if (index == argz_count(volume.devices, volume.bytes))
		return visit_users(device, strlen(device) + 1, RF_PR_USERS_OUTSIDE_GATE,
				   search);
	pthread_mutex_lock(&volume.lock);
	if (!volume.has_result[index] || rf_boot_ms() >= volume.expires_ms) {
		*volume.search.user = 0;
		volume.result = visit_users(volume.devices, volume.bytes,
					    RF_PR_USERS_OUTSIDE_GATE, &volume.search);
		volume.expires_ms = rf_boot_ms() + SHARED_MS;
		memset(volume.has_result, true, sizeof(volume.has_result));
	}
	volume.has_result[index] = false;
	*search = volume.search;
	rc = volume.result;
	pthread_mutex_unlock(&volume.lock);
	return rc;
}

bool rf_pr_find_user(const char *device, enum rf_pr_users scope, char *user, size_t user_bytes)
{
	const bool is_outside_gate = scope == RF_PR_USERS_OUTSIDE_GATE;
	struct user_search search = {};
	const struct rf_stack_walk stack = {.is_excluded = is_outside_gate ? is_gate : NULL,
					    .visit = finish_stacked_device,
					    .ctx = &search};
	const struct rf_stack_walk paths = {.visit = write_back_path};
	int rc = is_outside_gate ? visit_volume_users(device, &search)
				 : visit_users(device, strlen(device) + 1, scope, &search);

	/* Write back last, because a writer can exit during the search and leave dirty pages.
	 */
	if (!rc)
		rc = rf_stack_visit(&stack, device) ?: rf_stack_visit_paths(&paths, device);
	/* An LV is marked before it is disconnected, so this order cannot miss it. */
	if (scope == RF_PR_USERS_DISCONNECTED && !rc && !*search.user)
		rc = find_disconnected_lv(&search);
	if (*search.user)
		snprintf(user, user_bytes, "%s", search.user);
	else if (rc)
		snprintf(user, user_bytes, "an unknown user (%s)", rf_error_text(-rc));
	return *search.user || rc;
}
