/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Writes back or drops the page cache of a LUN and the devices above it. See lun_cache.h. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "lun_cache.h"
#include "page_cache.h"

/*
 * Unlike fsync(2), this call sends no command if no page is dirty. It also returns an earlier
 * write error that no process has received yet (errseq_sample() in lib/errseq.c).
 */
static int write_dirty_pages(int fd)
{
	const unsigned flags = SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE |
			       SYNC_FILE_RANGE_WAIT_AFTER;

	return sync_file_range(fd, 0, 0, flags) ? -errno : 0;
}

/*
 * BLKFLSBUF is not used, because it also syncs a mounted filesystem (blkdev_flushbuf() in
 * block/ioctl.c). The forced invalidation makes udev probe the device, so it runs only if the
 * kernel reports remaining pages. It is impossible on a read-only device.
 */
static int drop_cached_pages(int fd, const char *path)
{
	int rc = -posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);

	if (rc || rf_page_cache_count(path) <= 0)
		return rc;
	rc = rf_page_cache_invalidate(path);
	return rc == -EPERM || rc == -EROFS || rc == -EACCES ? 0 : rc;
}

static int flush_device(const char *path, const char *name, enum rf_lun_cache_action action)
{
	char mount[PATH_MAX];
	int fd, rc;

	/* A mounted ext4 keeps its metadata in this cache. No other host may use that device.
	 */
	snprintf(mount, sizeof(mount), "/sys/fs/ext4/%s", name);
	if (*name && !access(mount, F_OK))
		return 0;
	fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd < 0) /* A device that has been removed has no cache. */
		return errno == ENOENT || errno == ENXIO || errno == ENODEV ? 0 : -errno;
	rc = action == RF_LUN_CACHE_DROP ? drop_cached_pages(fd, path) : write_dirty_pages(fd);
	close(fd);
	return rc;
}

static int flush_stack(const char *path, const char *name, enum rf_lun_cache_action action);

/* Flushes the devices in a sysfs directory of the device `name` whose names have a prefix. */
static int flush_upper_devices(const char *name, const char *directory, const char *prefix,
			       enum rf_lun_cache_action action)
{
	const struct dirent *entry;
	char path[PATH_MAX];
	int first = 0;
	DIR *list;

	snprintf(path, sizeof(path), "/sys/class/block/%s/%s", name, directory);
	list = opendir(path);
	if (!list)
		return errno == ENOENT ? 0 : -errno;
	while ((entry = readdir(list))) {
		int rc;

		if (*entry->d_name == '.' || strncmp(entry->d_name, prefix, strlen(prefix)))
			continue;
		snprintf(path, sizeof(path), "/dev/%s", entry->d_name);
		rc = flush_stack(path, entry->d_name, action);
		first = first ?: rc;
	}
	closedir(list);
	return first;
}

/* A partition is a subdirectory whose name starts with the name of its disk. */
static int flush_stack(const char *path, const char *name, enum rf_lun_cache_action action)
{
	int holders = flush_upper_devices(name, "holders", "", action);
	int partitions = flush_upper_devices(name, ".", name, action);
	int rc = flush_device(path, name, action);

	return holders ?: partitions ?: rc;
}

int rf_lun_cache_flush(const char *path, enum rf_lun_cache_action action)
{
	char link[64], target[PATH_MAX] = "";
	struct stat st;

	if (stat(path, &st))
		return errno == ENOENT ? 0 : -errno;
	snprintf(link, sizeof(link), "/sys/dev/block/%u:%u", major(st.st_rdev),
		 minor(st.st_rdev));
	if (!S_ISBLK(st.st_mode) || readlink(link, target, sizeof(target) - 1) < 0)
		return flush_device(path, "", action);
	return flush_stack(path, basename(target), action);
}
