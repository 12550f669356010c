/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Emptying the page cache of a closed gate; see cache.h. */
#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "cache.h"
#include "daemon/common/sysfs.h"
#include "fence/driver.h"
#include "fence/page_cache.h"

#define POLL_US 2000u
#define RETRY_MS 20u
#define WINDOW_PAGES 16384u /* examined by one call of mincore() */

#ifndef SYS_cachestat
#define SYS_cachestat 451 /* Linux 6.5 */
#endif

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

/* Return 1 if a page of the range is cached, 0 if none is, or -errno. */
static int probe_window(int fd, uint64_t offset, size_t pages, size_t page_bytes)
{
	static unsigned char resident[WINDOW_PAGES];
	void *map = mmap(NULL, pages * page_bytes, PROT_NONE, MAP_SHARED, fd, (off_t)offset);
	int r;

	if (map == MAP_FAILED)
		return -errno;
	r = mincore(map, pages * page_bytes, resident) ? -errno : 0;
	munmap(map, pages * page_bytes);
	for (size_t i = 0; i < pages && !r; i++)
		r = resident[i] & 1;
	return r;
}

/* Return 1 if the device has a cached page, 0 if it has none, or -errno. Without cachestat(2)
 * the time needed grows with the size of the device, and -ETIME is returned at `until_ms`. */
static int probe_cache(int fd, uint64_t until_ms)
{
	const size_t page_bytes = (size_t)sysconf(_SC_PAGESIZE);
	uint64_t whole_file[2] = {0, 0}, counts[5], bytes; /* counts[0] is nr_cache */
	int r = 0;

	if (!syscall(SYS_cachestat, fd, whole_file, counts, 0))
		return counts[0] != 0;
	if (ioctl(fd, BLKGETSIZE64, &bytes))
		return -errno;
	for (uint64_t at = 0; at < bytes && !r; at += WINDOW_PAGES * page_bytes) {
		if (at && is_time_up(until_ms))
			return -ETIME;
		r = probe_window(fd, at, WINDOW_PAGES, page_bytes);
	}
	return r;
}

static bool has_reads_in_flight(const struct rf_dm_status *s)
{
	char counts[64];

	return !rf_sysfs_line(counts, sizeof(counts), "/sys/dev/block/%u:%u/inflight", s->major,
			      s->minor) ||
	       strtoul(counts, NULL, 10);
}

/*
 * Make one attempt to empty the cache. Returns NULL or the obstacle.
 *
 * BLKFLSBUF skips pages that are mapped, pinned or locked by a read (mm/truncate.c,
 * invalidate_mapping_pages), so its success proves nothing. It also cannot reach the caches of
 * a filesystem or of a stacked device. Except for loop devices, those claim the gate
 * exclusively.
 */
static const char *try_to_empty(const char *path, const struct rf_dm_status *s,
				uint64_t until_ms)
{
	static const char claimed[] = "is mounted or held by a device";
	int fd, r;

	if (rf_dm_has_loop_device(s))
		return claimed;
	if (has_reads_in_flight(s))
		return "has reads in flight";
	fd = open(path, O_RDONLY | O_EXCL | O_CLOEXEC);
	if (fd < 0)
		return errno == EBUSY ? claimed : "cannot be opened to drop its cache";
	r = rf_page_cache_drop(path);
	r = r ? r : probe_cache(fd, until_ms);
	close(fd);
	if (r < 0)
		return "may have cached pages";
	return r ? "has mapped or busy pages" : NULL;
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
		obstacle = try_to_empty(path, s, until_ms);
	} while (obstacle && !is_time_up(until_ms));
	return obstacle;
}
