/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Keeps devices open, so that they report each write error. See watch.h. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "page_cache.h"
#include "watch.h"

static int discard_device_error(const struct rf_stack_device *device, void *)
{
	rf_page_cache_take_error(device->fd);
	return 0;
}

/* After a failure the error remains, and the next writeback reports it. */
void rf_stack_discard_errors(const struct rf_stack_scan *scan, const char *path)
{
	rf_stack_visit(&(struct rf_stack_walk){.scan = scan,
					       .access = RF_STACK_OPEN,
					       .visit = discard_device_error},
		       path);
}

void rf_watch_expire(struct rf_write_watch *watch)
{
	rf_each_watched_device (watch, d)
		d->is_expired = true;
}

int rf_watch_open_device(const struct rf_write_watch *watch, const char *path)
{
	int fd = open(path, O_RDONLY | O_CLOEXEC);

	rf_each_watched_device (watch, d)
		if (fd < 0 && errno == ENOENT && !strcmp(d->path, path))
			fd = fcntl(d->fd, F_DUPFD_CLOEXEC, 0);
	return fd < 0 ? -errno : fd;
}

static int keep_descriptor(struct rf_write_watch *watch, int fd, const char *path)
{
	struct rf_watched_device *added;
	struct stat st;

	if (fstat(fd, &st))
		return -errno;
	rf_each_watched_device (watch, d)
		if (d->filesystem == st.st_dev && d->inode == st.st_ino &&
		    d->number == st.st_rdev) {
			d->is_expired = false;
			return 0;
		}
	added = reallocarray(watch->device, watch->devices + 1, sizeof(*added));
	if (!added)
		return -ENOMEM;
	watch->device = added;
	added += watch->devices;
	*added = (struct rf_watched_device){.fd = fcntl(fd, F_DUPFD_CLOEXEC, 0),
					    .filesystem = st.st_dev,
					    .number = st.st_rdev,
					    .inode = st.st_ino};
	if (added->fd < 0)
		return -errno;
	snprintf(added->path, sizeof(added->path), "%s", path);
	watch->devices++;
	return 0;
}

static int keep_partition(const struct rf_stack_device *device, void *watch)
{
	return rf_stack_is_partition(device) ? keep_descriptor(watch, device->fd, device->path)
					     : 0;
}

int rf_watch_add(struct rf_write_watch *watch, int fd, const char *path)
{
	const struct rf_stack_walk walk = {
		.access = RF_STACK_OPEN, .visit = keep_partition, .ctx = watch};
	const int rc = keep_descriptor(watch, fd, path);
	char link[32];

	snprintf(link, sizeof(link), "/proc/self/fd/%d", fd);
	return rc || !watch->includes_partitions ? rc : rf_stack_visit(&walk, link);
}

void rf_watch_remove(struct rf_write_watch *watch, struct rf_watched_device *device)
{
	close(device->fd);
	*device = watch->device[--watch->devices];
}

static int watch_path(struct rf_write_watch *watch, const char *path)
{
	const int fd = rf_watch_open_device(watch, path);
	int rc;

	if (fd < 0)
		return fd == -ENOENT || fd == -ENXIO || fd == -ENODEV ? 0 : fd;
	rc = rf_watch_add(watch, fd, path);
	close(fd);
	return rc;
}

/*
 * Discards the older errors of the devices from the index `first` on. An LV or MD device can
 * also lie on a device that was watched before. Its errors then belong to the epoch, so only
 * the first call covers more than the devices themselves.
 */
static int discard_older_errors(struct rf_write_watch *watch, size_t first)
{
	[[gnu::cleanup(rf_stack_scan_free)]] struct rf_stack_scan scan = {};
	const int rc = first ? 0 : rf_stack_scan_devices(&scan);

	for (size_t i = first; i < watch->devices; i++) {
		rf_page_cache_take_error(watch->device[i].fd);
		if (!first)
			rf_stack_discard_errors(&scan, watch->device[i].path);
	}
	return rc;
}

int rf_watch_begin(struct rf_write_watch *watch, const char *devices, size_t devices_bytes)
{
	const size_t known = watch->devices;
	int first = 0;

	rf_watch_expire(watch);
	rf_each_path (devices, devices_bytes, path) {
		const int rc = watch_path(watch, path);

		first = first ?: rc;
	}
	if (!watch->keeps_older_errors && watch->devices > known)
		first = discard_older_errors(watch, known) ?: first;
	rf_watch_collect(watch);
	/* After a failure, an expired device may still be in the list. */
	for (size_t i = watch->devices; !first && i-- > 0;)
		if (watch->device[i].is_expired)
			rf_watch_remove(watch, &watch->device[i]);
	return first;
}

void rf_watch_collect(struct rf_write_watch *watch)
{
	rf_each_watched_device (watch, d)
		rf_sync_note_error(watch->error, d->path, rf_page_cache_take_error(d->fd));
}

void rf_watch_end(struct rf_write_watch *watch)
{
	rf_sync_workers_free(&watch->keepers);
	while (watch->devices)
		rf_watch_remove(watch, watch->device);
	free(watch->device);
	watch->device = NULL;
	*watch->error = 0;
}
