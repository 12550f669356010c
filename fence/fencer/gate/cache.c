/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Empties the page cache of a gate (the dm device that blocks a non-leader's writes) before
 * writes are enabled, so that a new leader uses no stale data. See cache.h.
 */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#include "fence/fencer/cache/openers.h"
#include "cache.h"
#include "daemon/lib/sys/block.h"
#include "fence/fencer/driver.h"
#include "daemon/lib/cache/page_cache.h"

#define POLL_US 2000u
#define RETRY_MS 20u
#define HAS_OWN_CACHE "is mounted or held by another device, so its cache may be stale"

static bool should_stop_waiting(uint64_t until_ms)
{
	return rf_fencer_now_ms() >= until_ms || rf_fencer_has_urgent_request();
}

bool rf_gate_wait_unused(const char *name, uint64_t until_ms)
{
	char err[RF_FENCE_TEXT_BYTES];
	struct rf_dm_status s;

	while (!rf_dm_get_status(name, &s, err, sizeof(err))) {
		if (s.open_count <= 0)
			return true;
		if (should_stop_waiting(until_ms))
			break;
		usleep(POLL_US);
	}
	return false;
}

/*
 * Drop every cached page of a device, even a mapped or locked page. Returns 0 or -errno.
 *
 * Dirty pages are discarded, because the closed gate fails their writeback and the kernel then
 * marks them clean.
 *
 * The invalidation runs twice. The first run can miss a page without reporting an error, if a
 * program dirties the page at that moment. The second run drops that page or returns an error.
 */
static int drop_all_pages(const char *path)
{
	int r = rf_page_cache_drop(path);

	r = r ? r : rf_page_cache_invalidate(path);
	return r ? r : rf_page_cache_invalidate(path);
}

static const char *try_to_empty_cache(const struct rf_dm_status *s,
				      const struct rf_block *block);

/*
 * Empty the page cache of the stacked device `holder`, such as a partition or logical
 * volume. Returns NULL on success, or the reason for the failure.
 */
static const char *try_to_empty_holder(const struct rf_block *holder)
{
	char name[NAME_MAX], err[RF_FENCE_TEXT_BYTES];
	struct rf_dm_status s;

	if (!rf_block_read(holder, "dm/name", name, sizeof(name)) ||
	    !rf_dm_is_stateless(name) || rf_dm_get_status(name, &s, err, sizeof(err)))
		return HAS_OWN_CACHE;
	return s.open_count > 0 ? try_to_empty_cache(&s, holder) : NULL;
}

/*
 * Try once to empty the page cache of a dm device and of the dm devices stacked on it, such as
 * partitions and logical volumes. Returns NULL on success, or the reason for the failure.
 *
 * The attempt fails if a filesystem or a device other than dm uses the device, because their
 * caches cannot be emptied from here. An exclusive open detects such a user. Loop devices do
 * not open exclusively and are checked separately. The test is skipped if a dm device is
 * stacked on the device, because that dm device is then the only exclusive user.
 */
static const char *try_to_empty_cache(const struct rf_dm_status *s,
				      const struct rf_block *block)
{
	const char *obstacle = NULL;
	struct rf_block_iter holders;
	bool has_holders;
	char path[64];
	int fd;

	if (rf_has_loop_device(makedev(s->major, s->minor)))
		return HAS_OWN_CACHE;
	rf_block_iter_begin(&holders, block, RF_BLOCK_HOLDERS);
	while (!obstacle && rf_block_iter_next(&holders))
		obstacle = try_to_empty_holder(&holders.block);
	/* If the list is incomplete, the exclusive open detects the holders that it omits. */
	has_holders = !rf_block_iter_end(&holders) && holders.count;
	if (obstacle)
		return obstacle;
	snprintf(path, sizeof(path), "/dev/dm-%u", s->minor);
	fd = open(path, O_RDONLY | O_CLOEXEC | (has_holders ? 0 : O_EXCL));
	if (fd < 0)
		return errno == EBUSY ? HAS_OWN_CACHE
				      : "rejects writes: Failed to access the device's stale "
					"page cache";
	if (drop_all_pages(path))
		obstacle = "rejects writes: Failed to drop the device's stale page cache";
	close(fd);
	return obstacle;
}

const char *rf_gate_empty_cache(const char *name, const struct rf_dm_status *s,
				uint64_t until_ms)
{
	const char *obstacle = NULL;
	struct rf_block gate;

	if (s->open_count <= 0)
		return NULL;
	rf_block_find(&gate, "/sys", makedev(s->major, s->minor));
	do {
		if (rf_gate_wait_unused(name, rf_fencer_now_ms() + RETRY_MS))
			return NULL;
		obstacle = try_to_empty_cache(s, &gate);
	} while (obstacle && !should_stop_waiting(until_ms));
	return obstacle;
}
