/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Emptying the page cache of a closed gate; see cache.h. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "cache.h"
#include "fence/driver.h"
#include "fence/page_cache.h"

#define POLL_US 2000u
#define RETRY_MS 20u

static bool is_time_up(uint64_t until_ms)
{
	return rf_fencer_now_ms() >= until_ms || rf_fencer_urgent();
}

bool rf_gate_wait_unused(const char *name, uint64_t until_ms)
{
	char err[RF_FENCE_TEXT_BYTES];
	struct rf_dm_status s;

	while (!rf_dm_status(name, &s, err, sizeof(err))) {
		if (s.open_count <= 0)
			return true;
		if (is_time_up(until_ms))
			break;
		usleep(POLL_US);
	}
	return false;
}

/*
 * Drop every page, even a mapped or locked one. Returns 0 or -errno.
 *
 * The closed gate refuses the writeback of dirty pages, which makes them clean. An invalidation
 * silently keeps a page that a concurrent writer dirties during the call. The second one either
 * drops that page or fails because its writeback is refused.
 */
static int drop_all_pages(const char *path)
{
	int r = rf_page_cache_drop(path);

	r = r ? r : rf_page_cache_invalidate(path);
	return r ? r : rf_page_cache_invalidate(path);
}

/*
 * Make one attempt to empty the cache. Returns NULL or the obstacle.
 *
 * The caches of a filesystem or of a stacked device cannot be emptied from below. Except for
 * loop devices, such users claim the gate exclusively.
 */
static const char *try_to_empty(const char *path, const struct rf_dm_status *s)
{
	static const char claimed[] = "is mounted or held by a device";
	int fd, r;

	if (rf_dm_has_loop_device(s))
		return claimed;
	fd = open(path, O_RDONLY | O_EXCL | O_CLOEXEC);
	if (fd < 0)
		return errno == EBUSY ? claimed : "may have cached pages";
	r = drop_all_pages(path);
	close(fd);
	return r ? "may have dirty pages" : NULL;
}

const char *rf_gate_empty_cache(const char *name, const struct rf_dm_status *s,
				uint64_t until_ms)
{
	const char *obstacle = NULL;
	char path[160];

	if (s->open_count <= 0)
		return NULL;
	snprintf(path, sizeof(path), "/dev/mapper/%s", name);
	do {
		if (rf_gate_wait_unused(name, rf_fencer_now_ms() + RETRY_MS))
			return NULL;
		obstacle = try_to_empty(path, s);
	} while (obstacle && !is_time_up(until_ms));
	return obstacle;
}
