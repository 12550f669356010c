/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Finds the current disks of a quorum area that `ringfence change` has moved, by reading the
 * pointer to the new location that the command leaves on each disk.
 */
#include "redirect.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "members.h"

#define DEVICES_MAX 48u

struct redirect_search {
	/* The newest change record so far. Its sequence number is 0 until a record is found. */
	struct rf_change_record *newest;
	unsigned flags, devices;
	struct {
		int fd;
		char path[RF_NOTICE_PATH_BYTES];
	} device[DEVICES_MAX];
};

/*
 * Open a device path that was read from a change record, and return a descriptor or a negative
 * number. These paths have no checksum, so a corrupt path could name any file. The size check
 * rejects files in /proc and /sys, whose reads can block or have side effects.
 */
static int open_named_device(const char *path, int flags)
{
	bool is_buffered;
	struct stat st;

	if (stat(rf_blockdev_full_path(path), &st) != 0 ||
	    (S_ISREG(st.st_mode) && st.st_size <= RF_STRIDE_MIN))
		return -1;
	return rf_blockdev_open(path, flags, &is_buffered);
}

/* Return the device offset of the superblock that the change record follows. */
static uint64_t header_offset(const struct rf_super *super, uint8_t place, uint64_t area_offset)
{
	return place == RF_PLACE_END ? area_offset + rf_geo_backup_super(super) : 0;
}

static bool read_device_header(const struct rf_blockdev *dev, struct rf_disk_anchor *header,
			       uint64_t at)
{
	return rf_blockdev_read(dev, header, sizeof(*header), at) == sizeof(*header);
}

/*
 * Read a device's change record, which `ringfence change` writes to point to the new quorum
 * area. The record follows the superblock at the start of the device. If the area is at the end
 * of the device, the record follows the backup superblock instead.
 *
 * The end is checked only if the caller listed the device (`is_given`). Any other device was
 * found through a change record, and `ringfence change` never puts a new area at the end of a
 * device.
 */
static bool read_change_record(int fd, bool is_given, struct rf_change_record *n)
{
	const struct rf_locate_hints hints = {.effort = RF_LOCATE_NO_SCAN};
	struct rf_disk_anchor header;
	struct rf_blockdev dev;
	struct rf_location loc;

	if (rf_blockdev_init(&dev, fd) != 0)
		return false;
	if (read_device_header(&dev, &header, 0)) {
		if (rf_change_record_decode(&header, n))
			return true;
		if (rf_get32(header.super.h.magic) == RF_DISK_MAGIC)
			return false;
	}
	return is_given && rf_locate_area(&dev, &hints, &loc) == 0 &&
	       rf_location_is_valid(&loc) && loc.super.place == RF_PLACE_END &&
	       loc.offset == loc.super.area_offset_bytes &&
	       read_device_header(&dev, &header,
				  header_offset(&loc.super, RF_PLACE_END, loc.offset)) &&
	       rf_change_record_decode(&header, n);
}

static void visit_device(struct redirect_search *s, const char *path, bool is_given)
{
	struct rf_change_record n;
	int fd;

	for (unsigned i = 0; i < s->devices; i++)
		if (!strcmp(s->device[i].path, path))
			return;
	fd = s->devices < DEVICES_MAX ? open_named_device(path, O_RDONLY) : -1;
	if (fd < 0)
		return;
	s->device[s->devices].fd = fd;
	snprintf(s->device[s->devices++].path, RF_NOTICE_PATH_BYTES, "%s", path);
	if (read_change_record(fd, is_given, &n) && n.seq > s->newest->seq &&
	    (!s->newest->seq || rf_uuid_equal(n.id.area, s->newest->id.area)))
		*s->newest = n;
}

/*
 * Return a mask of the area's quorum disks that this search has already opened. The caller does
 * not open these disks again by the paths that are stored on disk. A command that was given an
 * image or clone would otherwise open the original disk.
 */
static uint32_t find_visited_disks(const struct redirect_search *s,
				   const struct rf_change_location *where)
{
	struct rf_super super;
	uint32_t disks = 0;
	uint64_t base;

	for (unsigned i = 0; i < s->devices; i++)
		if (rf_locate_confirm_area(s->device[i].fd, where, &super, &base))
			disks |= 1u << super.disk_index;
	return disks;
}

static void visit_named_paths(struct redirect_search *s, const struct rf_change_location *where)
{
	char link[sizeof(RF_DISK_LINKS) + RF_NOTICE_PATH_BYTES];
	uint32_t have = find_visited_disks(s, where);

	for (uint32_t d = 0; d < RF_DISKS_MAX; d++) {
		if (have >> d & 1 || where->path[d][0] != '/')
			continue;
		snprintf(link, sizeof(link), RF_DISK_LINKS "%s", strrchr(where->path[d], '/'));
		visit_device(s, access(link, F_OK) == 0 ? link : where->path[d], false);
	}
}

static void follow_change_records(struct redirect_search *s)
{
	struct rf_change_record n = {.seq = 0};

	while (n.seq != s->newest->seq) {
		n = *s->newest;
		visit_named_paths(s, &n.to);
		if (n.stage != RF_STAGE_DONE)
			visit_named_paths(s, &n.from);
	}
}

/* Open a device for writing only after a read-only check has found the quorum area on it. */
static void collect_area_disks(const struct redirect_search *s,
			       const struct rf_change_location *where, struct rf_area *area)
{
	struct rf_area_candidate list[DEVICES_MAX];
	unsigned count = 0;

	area->location = *where;
	for (unsigned i = 0; i < s->devices; i++) {
		struct rf_area_disk disk = {.path = RF_AREA_NO_PATH};
		const char *path = s->device[i].path;

		if (!rf_locate_confirm_area(s->device[i].fd, where, &disk.super, &disk.offset))
			continue;
		disk.fd = s->flags & RF_REDIRECT_WRITE
				  ? open_named_device(path, O_RDWR)
				  : fcntl(s->device[i].fd, F_DUPFD_CLOEXEC, 0);
		list[count++] = (struct rf_area_candidate){.disk = disk, .name = path};
	}
	rf_area_assemble(area, list, count);
}

bool rf_redirect_find(struct rf_redirect *r, const char *const *paths, unsigned count,
		      unsigned flags)
{
	struct redirect_search s = {.newest = &r->record, .flags = flags};

	memset(r, 0, sizeof(*r));
	for (unsigned i = 0; i < count; i++)
		visit_device(&s, paths[i], true);
	if (!(flags & RF_REDIRECT_LOCAL))
		follow_change_records(&s);
	if (r->record.seq) {
		collect_area_disks(&s, &r->record.to, &r->new_area);
		r->progress = RF_PROGRESS_COMPLETE;
	}
	if (r->record.seq && r->record.stage != RF_STAGE_DONE) {
		collect_area_disks(&s, &r->record.from, &r->old_area);
		r->progress = r->new_area.present ? rf_store_progress(&r->new_area.store)
						  : RF_PROGRESS_COPIED;
	}
	while (s.devices)
		close(s.device[--s.devices].fd);
	return r->record.seq != 0;
}

bool rf_redirect_find_listed(struct rf_redirect *r, const struct rf_config_area *paths,
			     unsigned flags)
{
	const char *list[RF_DISKS_MAX] = {NULL};

	for (uint32_t i = 0; i < paths->disks; i++)
		list[i] = paths->disk[i];
	return rf_redirect_find(r, list, paths->disks, flags);
}

void rf_redirect_close(struct rf_redirect *r)
{
	rf_area_close(&r->old_area);
	rf_area_close(&r->new_area);
}

static bool relocate_to_area(const struct rf_blockdev *dev, const struct rf_area *area,
			     struct rf_location *loc)
{
	struct rf_location found;

	if (rf_locate_named_area(dev, &area->location, &found) != 0 ||
	    !rf_location_is_valid(&found))
		return false;
	*loc = found;
	return true;
}

bool rf_redirect_follow_on_device(const struct rf_blockdev *dev, const char *path,
				  struct rf_location *loc)
{
	struct rf_redirect r;
	bool is_here;

	if (!rf_location_is_valid(loc) || !rf_super_has_migrated(&loc->super))
		return true;
	if (!rf_redirect_find(&r, &path, 1, RF_REDIRECT_LOCAL))
		return !(loc->super.incompat & RF_INCOMPAT_MOVED);
	is_here = relocate_to_area(dev, rf_redirect_current_area(&r, 0), loc) ||
		  relocate_to_area(dev, &r.new_area, loc);
	rf_redirect_close(&r);
	return is_here;
}

uint32_t rf_redirect_read_record(const struct rf_area *area, struct rf_change_record *newest)
{
	uint32_t readable = 0;

	newest->seq = 0;
	rf_for_each_disk (&area->store, area->present, d) {
		const uint64_t at =
			header_offset(&area->super, area->place[d], area->offset[d]);
		struct rf_disk_anchor header;
		struct rf_change_record n;
		struct rf_blockdev dev;

		if (rf_blockdev_init(&dev, area->fd[d]) != 0 ||
		    !read_device_header(&dev, &header, at))
			continue;
		readable |= 1u << d;
		if (rf_change_record_decode(&header, &n) && n.seq > newest->seq)
			*newest = n;
	}
	return readable;
}
