/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Flushes the caches and queues of a LUN and the devices above it. See lun_cache.h. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "lun_cache.h"
#include "page_cache.h"

#define POLL_US 1000u
/* A device that completes no request for this time does not count as working. */
#define STALL_MS 1000u

struct write_counts {
	uint64_t completed; /* Reads count too, because a queued read counts as pending. */
	uint64_t merged, pending;
	bool has_reads;
};

/* Returns the kernel name of a block device, or "". `target` must be zeroed. */
static const char *get_kernel_name(const char *path, char target[PATH_MAX])
{
	char link[64];
	struct stat st;

	if (stat(path, &st) || !S_ISBLK(st.st_mode))
		return "";
	snprintf(link, sizeof(link), "/sys/dev/block/%u:%u", major(st.st_rdev),
		 minor(st.st_rdev));
	return readlink(link, target, PATH_MAX - 1) < 0 ? "" : basename(target);
}

static int visit_open_devices(const struct rf_stack_scan *scan, const char *path,
			      rf_stack_visitor *visit, void *ctx)
{
	return rf_stack_visit(
		&(struct rf_stack_walk){
			.scan = scan, .access = RF_STACK_OPEN, .visit = visit, .ctx = ctx},
		path);
}

static int read_counters(const char *name, const char *file, uint64_t *value, int count)
{
	char path[PATH_MAX];
	FILE *f;

	snprintf(path, sizeof(path), "/sys/class/block/%s/%s", name, file);
	f = fopen(path, "re");
	if (!f)
		return -errno;
	while (count && fscanf(f, "%" SCNu64, value++) == 1)
		count--;
	fclose(f);
	return count ? -EIO : 0;
}

/*
 * The fields are in Documentation/block/stat.rst. Only `stat` counts the requests that the
 * driver has not started; see fence/fencer/reservation/host_activity.c.
 */
static int count_writes(const char *name, struct write_counts *w)
{
	uint64_t total[12] = {0}, started[2] = {0};
	int rc = read_counters(name, "stat", total, 12)
			 ?: read_counters(name, "inflight", started, 2);

	*w = (struct write_counts){total[0] + total[4] + total[11], total[5],
				   MAX(total[8], started[0] + started[1]) - started[0],
				   started[0] > 0};
	return rc;
}

/* A mounted ext4 keeps its metadata in the device's cache. No other host may use that device.
 */
static bool is_mounted_ext4(const char *name)
{
	char mount[PATH_MAX];

	snprintf(mount, sizeof(mount), "/sys/fs/ext4/%s", name);
	return *name && !access(mount, F_OK);
}

/*
 * BLKFLSBUF is not used, because it also syncs a mounted filesystem (blkdev_flushbuf() in
 * block/ioctl.c). The forced invalidation makes udev probe the device, and waits for the dirty
 * pages of other locks. It therefore runs only if clean pages remain. It is impossible on a
 * read-only device.
 */
static int drop_cached_pages(const struct rf_stack_device *d, void *has_loops)
{
	struct rf_page_counts pages;
	int rc;

	*(bool *)has_loops |= d->loops > 0;
	if (is_mounted_ext4(d->name))
		return 0;
	rc = -posix_fadvise(d->fd, 0, 0, POSIX_FADV_DONTNEED);
	if (rc || rf_page_cache_count(d->path, &pages) ||
	    pages.cached <= MAX(pages.dirty, pages.in_writeback))
		return rc;
	rc = rf_page_cache_invalidate(d->path);
	return rc == -EPERM || rc == -EROFS || rc == -EACCES ? 0 : rc;
}

/*
 * A loop device reads through the cache below it. The readahead of another holder can therefore
 * refill it with stale data until that cache has been dropped too.
 */
int rf_lun_cache_drop(const struct rf_stack_scan *scan, const char *path)
{
	bool has_loops = false;
	const int rc = visit_open_devices(scan, path, drop_cached_pages, &has_loops);

	return rc || !has_loops ? rc
				: visit_open_devices(scan, path, drop_cached_pages, &has_loops);
}

/*
 * A write through io_uring outlives its process (io_ring_exit_work() in io_uring/io_uring.c),
 * and no counter names its origin. This function therefore waits for a moment without any
 * write. If other holders leave no such moment, the device must complete as many requests as
 * were pending, and must keep working for the time that remains in `release`.
 */
static int settle_device(const struct rf_stack_device *d, void *release)
{
	const char *name = d->name;
	struct rf_lun_release *r = release;
	int rc = r->is_buffered && !is_mounted_ext4(name) ? rf_page_cache_write_fd(d->fd) : 0;
	struct write_counts first, now;
	uint64_t completed = 0;

	if (rc && r->on_write_error)
		r->on_write_error(r->arg);
	rc = rc ?: count_writes(name, &first);
	for (uint32_t idle_ms = 0; !rc && !(rc = count_writes(name, &now)) && now.pending;
	     usleep(POLL_US)) {
		if (!r->inflight_ms && now.completed - first.completed >= first.pending)
			break;
		idle_ms = now.completed == completed ? idle_ms + 1 : 0;
		completed = now.completed;
		if (r->inflight_ms && idle_ms < STALL_MS)
			r->inflight_ms--;
	}
	return rc;
}

int rf_lun_settle(const struct rf_stack_scan *scan, const char *path,
		  struct rf_lun_release release)
{
	char target[PATH_MAX] = "";
	uint64_t has_counters = 1;

	read_counters(get_kernel_name(path, target), "queue/iostats", &has_counters, 1);
	/*
	 * A queue that holds writes back without counting them also holds back this read.
	 * Without the read or the counters, only the in-flight time limits the writes.
	 */
	if (release.inflight_ms && *target && !(rf_read_through_queues(path) && has_counters))
		for (; release.inflight_ms; release.inflight_ms--)
			usleep(POLL_US);
	return visit_open_devices(scan, path, settle_device, &release);
}

/* In Linux 6.1, each bio-based map of device-mapper reports that its statistics are off. */
static uint64_t count_lower_requests(const char *name)
{
	const struct dirent *entry;
	uint64_t sum = UINT64_MAX;
	char path[PATH_MAX];
	DIR *list;

	snprintf(path, sizeof(path), "/sys/class/block/%s/slaves", name);
	list = opendir(path);
	while (list && (entry = readdir(list))) {
		const uint64_t count = *entry->d_name == '.'
					       ? UINT64_MAX
					       : rf_lun_count_requests(entry->d_name);

		if (count != UINT64_MAX)
			sum = sum == UINT64_MAX ? count : sum + count;
	}
	if (list)
		closedir(list);
	return sum;
}

uint64_t rf_lun_count_requests(const char *name)
{
	struct write_counts w;
	uint64_t has_counters = 1;

	if (!*name)
		return 0;
	read_counters(name, "queue/iostats", &has_counters, 1);
	if (!has_counters)
		return count_lower_requests(name);
	return count_writes(name, &w) ? 0 : w.completed;
}

uint64_t rf_lun_get_progress(const char *path)
{
	char target[PATH_MAX] = "";
	struct write_counts w;

	return count_writes(get_kernel_name(path, target), &w) || !(w.pending || w.has_reads)
		       ? 0
		       : w.completed + 1;
}

/* Until a write completes, a new write increases this sum and nothing reduces it. */
static int add_to_mark(const struct rf_stack_device *d, void *mark)
{
	struct rf_page_counts pages = {0};
	struct write_counts w;
	int rc = count_writes(d->name, &w) ?: rf_page_cache_count(d->path, &pages);

	*(uint64_t *)mark +=
		(w.completed << 32) + w.merged + w.pending + pages.dirty + pages.in_writeback;
	return rc;
}

uint64_t rf_lun_get_stall_mark(const struct rf_stack_scan *scan, const char *path)
{
	uint64_t mark = 0;

	return !rf_lun_get_progress(path) || visit_open_devices(scan, path, add_to_mark, &mark)
		       ? 0
		       : mark;
}
