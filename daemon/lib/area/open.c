/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Opens a quorum area, validates each of its disks, and requires a majority of the disks. If
 * `ringfence change` has moved the area, it is opened at the new location that is recorded on
 * the old disks.
 */
#include "open.h"
#include "write_error.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "daemon/lib/sys/errmsg.h"
#include "members.h"
#include "redirect.h"
#include "ringfence/error.h"

static_assert(RF_CONFIG_PATH_BYTES == RF_NOTICE_PATH_BYTES,
	      "configuration and change record must use the same path size");

/*
 * This internal error code means that `ringfence change` has flagged the disk's superblock, so
 * the quorum area may have moved. The caller must first read the change records, which point to
 * the current area.
 */
#define NEEDS_REDIRECT (-EXDEV)

enum open_stage {
	/*
	 * The disks are opened by the paths that the caller gave. Whether `ringfence change`
	 * has moved the quorum area has not been checked yet.
	 */
	STAGE_GIVEN_PATHS,
	/*
	 * The disks are opened by the device file names of the quorum area's current location.
	 * Any move of the area by `ringfence change` has already been taken into account.
	 */
	STAGE_RESOLVED_PATHS,
	/*
	 * The quorum area is already open, and one of its disks is being opened and checked
	 * again.
	 */
	STAGE_AREA_OPEN,
};

struct open_context {
	const struct rf_area *area;
	const struct rf_area_options *options;
	enum open_stage stage;
	char *err;
	size_t err_bytes;
	enum rf_locate_effort effort;
	/* The superblock of another disk, which shows where to find the area, or NULL. */
	const struct rf_super *known;
};

#define open_error(ctx, rc, ...) rf_errmsg((ctx)->err, (ctx)->err_bytes, rc, __VA_ARGS__)

int rf_area_append_path(struct rf_config_area *paths, const char *path, char *err,
			size_t err_bytes)
{
	if (paths->disks == RF_DISKS_MAX)
		return rf_errmsg(err, err_bytes, -EINVAL,
				 "Invalid `area`: at most %u quorum disks can be listed",
				 RF_DISKS_MAX);
	if (strlen(path) >= RF_CONFIG_PATH_BYTES)
		return rf_errmsg(err, err_bytes, -EINVAL,
				 "Invalid `area`: the path %.60s... is longer than %u bytes. "
				 "Use a shorter path or a symbolic link",
				 path, RF_CONFIG_PATH_BYTES - 1);
	strcpy(paths->disk[paths->disks++], path);
	return 0;
}

int rf_area_append_long_path(struct rf_config_area *paths, const char *path, char *err,
			     size_t err_bytes)
{
	char name[RF_CONFIG_PATH_BYTES];

	if (strlen(path) < sizeof(name))
		return rf_area_append_path(paths, path, err, err_bytes);
	if (rf_blockdev_abbreviate(name, sizeof(name), path))
		return rf_errmsg(err, err_bytes, -ENOMEM, "Out of memory");
	return rf_area_append_path(paths, name, err, err_bytes);
}

bool rf_area_error_is_transient(int rc)
{
	switch (rc) {
	case 0:
	case -EBADMSG:
	case -ENOMEDIUM:
	case -EMEDIUMTYPE:
	case -EINVAL:
	case -ESRCH:
	case -ENOSPC:
	case -ESTALE:
	case -EACCES:
	case -EPERM:
	case -EROFS:
	case -ENOMEM:
		return false;
	default:
		return true;
	}
}

static int open_disk_device(const struct open_context *ctx, const char *path,
			    struct rf_area_disk *disk)
{
	const struct rf_area_options *o = ctx->options;
	int (*open_device)(const char *, int, bool *) =
		o->open_device ? o->open_device : rf_blockdev_open;
	bool *is_buffered = o->flags & RF_AREA_ANY_ACCESS ? &disk->is_buffered : NULL;
	int fd;

	disk->is_read_only = o->flags & RF_AREA_READ_ONLY;
	fd = open_device(path, disk->is_read_only ? O_RDONLY : O_RDWR, is_buffered);
	if (o->flags & RF_AREA_ANY_ACCESS && (fd == -EROFS || fd == -EACCES || fd == -EPERM)) {
		disk->is_read_only = true;
		fd = open_device(path, O_RDONLY, is_buffered);
	}
	if (fd == -EBUSY)
		return open_error(ctx, fd, "%s: Failed to open the quorum disk: %s. %s", path,
				  rf_error_text(EBUSY), rf_write_error_advice(EBUSY));
	if (fd < 0)
		return open_error(ctx, fd == -ENOTBLK ? -EINVAL : fd,
				  "%s: Failed to open the quorum disk: %s", path,
				  rf_error_text(-fd));
	disk->fd = fd;
	return 0;
}

static int report_read_error(const struct open_context *ctx, const char *path, int rc)
{
	return open_error(ctx, rc, "%s: Failed to read the quorum disk: %s", path,
			  rf_error_text(-rc));
}

static int report_no_superblock(const struct open_context *ctx, const char *path,
				enum rf_locate_status status)
{
	char text[768];

	if (status == RF_LOCATE_UNSUPPORTED)
		return open_error(ctx, -EBADMSG,
				  "%s: The quorum area has features that this release does not "
				  "support. Use a newer ringfence",
				  path);
	if (status == RF_LOCATE_CORRUPT)
		return open_error(ctx, -EBADMSG,
				  "%s: The superblock of the quorum area is corrupt. Run "
				  "`ringfence verify %s` for details",
				  path, path);
	if (!ctx->known)
		return open_error(ctx, -ENOMEDIUM,
				  "%s: No quorum area found. The device is the wrong one or is "
				  "not formatted. Check it with `ringfence verify %s`",
				  path, path);
	rf_area_describe_blank(text, sizeof(text), path, ctx->known->disk_count > 1);
	return open_error(ctx, -ENOMEDIUM, "%s", text);
}

void rf_area_describe_blank(char *text, size_t bytes, const char *path, bool is_replaceable)
{
	if (is_replaceable)
		snprintf(text, bytes,
			 "%s: The disk is blank or was overwritten. If a majority of the "
			 "quorum disks is intact, run `ringfence repair --replace %s DISK...`, "
			 "where DISK... are the other quorum disks",
			 path, path);
	else
		snprintf(text, bytes,
			 "%s: The disk is blank or was overwritten, so the quorum area is "
			 "lost. See RECOVER AN OVERWRITTEN AREA in ringfence-guide(7)",
			 path);
}

/*
 * Return the byte offset of the quorum area when this disk path was last opened, or 0 if it was
 * never opened.
 */
static uint64_t last_offset_of_path(const struct rf_area *area, uint32_t path)
{
	for (uint32_t d = 0; d < area->super.disk_count; d++)
		if (area->path[d] == path)
			return area->offset[d];
	return 0;
}

/*
 * Find the quorum area on one disk. After `ringfence change`, the disk can also contain
 * obsolete areas, so the offset from the change record is tried first.
 */
static int locate_on_disk(const struct open_context *ctx, const char *path,
			  const struct rf_blockdev *dev, struct rf_area_disk *disk)
{
	const struct rf_area *area = ctx->area;
	const struct rf_locate_hints hints = {.effort = ctx->effort,
					      .known = ctx->known,
					      .last_offset =
						      last_offset_of_path(area, disk->path)};
	struct rf_location loc = {.status = RF_LOCATE_NONE};
	int rc = area->is_redirected ? rf_locate_named_area(dev, &area->location, &loc) : 0;

	if (!rc && !rf_location_is_valid(&loc))
		rc = rf_locate_area(dev, &hints, &loc);
	if (rc)
		return report_read_error(ctx, path, rc);
	if (!rf_location_is_valid(&loc))
		return report_no_superblock(ctx, path, loc.status);
	disk->super = loc.super;
	disk->offset = loc.offset;
	return 0;
}

/*
 * Check that a disk belongs to the current quorum area. Fail if `ringfence change` has moved
 * the cluster to another area, or if such a move cannot be ruled out.
 */
static int check_area_is_current(const struct open_context *ctx, const char *path,
				 const struct rf_area_disk *disk)
{
	const struct rf_super *super = &disk->super, *known = ctx->known;

	if (ctx->area->is_redirected)
		return rf_uuid_equal(super->id.area, ctx->area->location.area)
			       ? 0
			       : open_error(ctx, -ESTALE,
					    "%s: This device is no longer a quorum disk of the "
					    "area. Run `ringfence change %s` to list the "
					    "current disks",
					    path, path);
	if (!rf_super_has_migrated(super))
		return 0;
	if (ctx->stage == STAGE_GIVEN_PATHS)
		return NEEDS_REDIRECT;
	/*
	 * Accept the disk if it belongs to the quorum area that this program already has open,
	 * even while `ringfence change` is replacing that area. The program needs the old area
	 * until it switches to the new one.
	 */
	if (known && rf_uuid_equal(known->id.area, super->id.area) &&
	    (ctx->stage == STAGE_AREA_OPEN || !(super->incompat & RF_INCOMPAT_MOVED)))
		return 0;
	if (!known && rf_area_is_standalone(disk->fd, super, disk->offset))
		return 0;
	return open_error(ctx, -EBADMSG,
			  "%s: The quorum area was changed with `ringfence change`, but the "
			  "record of its new location is lost. Set `area` in the configuration "
			  "to the current quorum disks",
			  path);
}

static int check_device_fits(const struct open_context *ctx, const char *path,
			     const struct rf_blockdev *dev, const struct rf_area_disk *disk)
{
	const struct rf_super *super = &disk->super;
	const uint64_t area_bytes = super->area_strides * super->id.stride_bytes;
	const unsigned misfits = rf_locate_find_misfits(dev, super, disk->offset);

	if (misfits & RF_MISFIT_OFFSET)
		return open_error(ctx, -EMEDIUMTYPE,
				  "%s: The quorum area was formatted at offset %" PRIu64
				  " but was found at offset %" PRIu64
				  ". The device is a copy or was resized. Check that the path "
				  "refers to the original device",
				  path, super->area_offset_bytes, disk->offset);
	if (misfits & RF_MISFIT_SECTOR)
		return open_error(ctx, -EINVAL,
				  "%s: The device has %u-byte sectors, but the quorum area was "
				  "formatted for %u-byte sectors. Use the original device, or "
				  "format the area again",
				  path, dev->sector_bytes, super->sector_bytes);
	if (misfits & RF_MISFIT_SIZE)
		return open_error(ctx, -ENOSPC,
				  "%s: The device has %" PRIu64
				  " bytes, but its quorum area needs %" PRIu64
				  ". The device has shrunk, or is only part of the formatted "
				  "device. Restore its size or correct the path",
				  path, dev->size_bytes, disk->offset + area_bytes);
	return 0;
}

static int report_other_area(const struct open_context *ctx, const char *path)
{
	return open_error(ctx, -EMEDIUMTYPE,
			  "%s: This quorum disk belongs to another area. Check the paths in "
			  "`area`",
			  path);
}

static int report_other_settings(const struct open_context *ctx, const char *path)
{
	return open_error(ctx, -EMEDIUMTYPE,
			  "%s: The superblock differs from that of the other quorum disks. "
			  "Compare the disks with `ringfence dump --record superblock`",
			  path);
}

static int check_same_area(const struct open_context *ctx, const char *path,
			   const struct rf_super *super)
{
	const enum rf_area_match match =
		ctx->known ? rf_area_compare(ctx->known, super) : RF_AREA_SAME;

	if (match == RF_AREA_OTHER)
		return report_other_area(ctx, path);
	return match == RF_AREA_DIFFERENT ? report_other_settings(ctx, path) : 0;
}

static int check_write_features(const struct open_context *ctx, const char *path,
				const struct rf_super *super)
{
	if (!super->ro_compat || ctx->options->flags & RF_AREA_ANY_ACCESS)
		return 0;
	return open_error(ctx, -EROFS,
			  "%s: The quorum area uses format features (flags %#" PRIx64
			  ") that this release can only read, not write. Use a newer ringfence",
			  path, super->ro_compat);
}

static int validate_disk(const struct open_context *ctx, const char *path,
			 struct rf_area_disk *disk)
{
	const struct rf_area_options *o = ctx->options;
	struct rf_blockdev dev;
	int rc = rf_blockdev_init(&dev, disk->fd);

	if (rc)
		return report_read_error(ctx, path, rc);
	/* An nbd or loop device exists before it is connected. */
	if (!dev.is_file && !dev.size_bytes)
		return open_error(ctx, -ENXIO,
				  "%s: The quorum disk has no medium (its size is 0 bytes)",
				  path);
	rc = locate_on_disk(ctx, path, &dev, disk);
	if (!rc)
		rc = check_area_is_current(ctx, path, disk);
	if (!rc && o->check_disk)
		rc = o->check_disk(o->ctx, path, disk, ctx->err, ctx->err_bytes);
	disk->is_read_only |= disk->super.ro_compat != 0;
	return rc ? rc : check_device_fits(ctx, path, &dev, disk);
}

static void discard_disk(struct rf_area_disk *disk)
{
	if (disk->fd >= 0)
		close(disk->fd);
	disk->fd = -1;
}

static int open_valid_disk(const struct open_context *ctx, uint32_t path,
			   struct rf_area_disk *disk)
{
	const char *name = ctx->area->disks.disk[path];
	int rc;

	*disk = (struct rf_area_disk){.fd = -1, .path = path};
	if (ctx->stage == STAGE_GIVEN_PATHS && ctx->options->silent_paths >> path & 1)
		return report_read_error(ctx, name, -ETIMEDOUT);
	rc = open_disk_device(ctx, name, disk);
	if (!rc)
		rc = validate_disk(ctx, name, disk);
	if (rc)
		discard_disk(disk);
	return rc;
}

static int report_replaced(const struct open_context *ctx, const char *path, uint32_t disk)
{
	return open_error(ctx, -ESTALE,
			  "%s: This device was quorum disk %u of cluster '%s', but it has been "
			  "replaced and is no longer used",
			  path, disk + 1, ctx->area->super.cluster_name);
}

int rf_area_probe_disk(const struct rf_area *area, uint32_t path, uint64_t newest_seq,
		       const struct rf_area_options *options, struct rf_area_disk *disk,
		       char *err, size_t err_bytes)
{
	const struct open_context ctx = {.area = area,
					 .options = options,
					 .stage = STAGE_AREA_OPEN,
					 .err = err,
					 .err_bytes = err_bytes,
					 .known = area->super.disk_count ? &area->super : NULL};
	const char *name = area->disks.disk[path];
	int rc = open_valid_disk(&ctx, path, disk);

	if (!rc)
		rc = check_same_area(&ctx, name, &disk->super);
	if (!rc)
		rc = check_write_features(&ctx, name, &disk->super);
	if (!rc && rf_area_disk_is_replaced(disk, newest_seq))
		rc = report_replaced(&ctx, name, disk->super.disk_index);
	if (rc)
		discard_disk(disk);
	return rc;
}

/*
 * Collects the reasons why quorum disks could not be opened. `text` lists all temporary errors,
 * such as a device that does not exist yet. If there are none, `text` contains the last
 * permanent error.
 */
struct missing_disks {
	int rc; /* The negative errno to report, or 0 if no disk is missing. */
	char text[400];
};

static void record_missing_disk(const struct open_context *ctx, struct missing_disks *missing,
				int rc)
{
	const bool is_transient = rf_area_error_is_transient(rc);
	const bool has_transient = rf_area_error_is_transient(missing->rc);
	const size_t used = is_transient && has_transient ? strlen(missing->text) : 0;

	if (ctx->options->on_missing_disk && ctx->area->disks.disks > 1)
		ctx->options->on_missing_disk(ctx->err);
	if (has_transient && !is_transient)
		return;
	snprintf(missing->text + used, sizeof(missing->text) - used, "%s%s", used ? "; " : "",
		 ctx->err);
	missing->rc = rc;
}

/*
 * Counts a disk as missing because `ringfence repair --replace` has replaced it. If another
 * disk has already failed with a permanent error, that error code is kept and this disk's
 * message is appended.
 */
static void record_replaced_disk(const struct open_context *ctx, struct missing_disks *missing,
				 uint32_t disk)
{
	const int rc = report_replaced(ctx, ctx->area->location.path[disk], disk);
	const size_t used = strlen(missing->text);

	if (!missing->rc || rf_area_error_is_transient(missing->rc)) {
		record_missing_disk(ctx, missing, rc);
		return;
	}
	if (ctx->options->on_missing_disk)
		ctx->options->on_missing_disk(ctx->err);
	snprintf(missing->text + used, sizeof(missing->text) - used, "; %s", ctx->err);
}

/*
 * Return true if the error from one disk is fatal, so that opening the whole quorum area must
 * fail.
 */
static bool is_fatal_for_area(const struct open_context *ctx, int rc)
{
	return rc == NEEDS_REDIRECT || (rc && ctx->area->disks.disks == 1) ||
	       (rc == -EMEDIUMTYPE && ctx->options->flags & RF_AREA_EXACT);
}

/* The result of opening each path of an area. */
struct path_search {
	struct rf_area_disk disk[RF_DISKS_MAX];
	uint32_t found; /* The paths whose entry in `disk` is open. */
	/* The last error of each path that is not open. */
	struct {
		int rc;
		char text[768];
	} error[RF_DISKS_MAX];
};

/*
 * Try each path that is not open yet. Without a known superblock, stop at the first disk that
 * opens, because its superblock spares the other disks a scan. Return 0 or a fatal error.
 */
static int try_closed_paths(struct path_search *s, struct open_context ctx)
{
	char *const err = ctx.err;
	const size_t err_bytes = ctx.err_bytes;

	for (uint32_t path = 0; path < ctx.area->disks.disks && (ctx.known || !s->found);
	     path++) {
		int rc;

		if (s->found >> path & 1)
			continue;
		ctx.err = s->error[path].text;
		ctx.err_bytes = sizeof(s->error[path].text);
		rc = s->error[path].rc = open_valid_disk(&ctx, path, &s->disk[path]);
		if (is_fatal_for_area(&ctx, rc))
			return rf_errmsg(err, err_bytes, rc, "%s", ctx.err);
		s->found |= (uint32_t)!rc << path;
	}
	return 0;
}

/* Return the open paths whose superblock matches `super`. */
static uint32_t find_matching_paths(const struct path_search *s, const struct rf_super *super)
{
	uint32_t paths = 0;

	for (uint32_t path = 0; path < RF_DISKS_MAX; path++)
		if (s->found >> path & 1 &&
		    rf_area_compare(super, &s->disk[path].super) == RF_AREA_SAME)
			paths |= 1u << path;
	return paths;
}

/*
 * Open every path that leads to a valid superblock. The first superblock is the hint for the
 * other disks. It may belong to a wrong disk, so until a majority agrees, each differing
 * superblock serves as the hint in turn. Return 0 or a fatal error.
 */
static int open_listed_paths(struct path_search *s, const struct open_context *ctx)
{
	struct open_context attempt = *ctx;
	uint32_t used_as_hint = 0;
	int rc = 0;

	attempt.effort = RF_LOCATE_NO_SCAN;
	if (ctx->area->disks.disks > 1)
		rc = try_closed_paths(s, attempt);
	attempt.effort = RF_LOCATE_NORMAL;
	if (!rc)
		rc = try_closed_paths(s, attempt);
	while (!rc && s->found & ~used_as_hint) {
		uint32_t matching;

		attempt.known = &s->disk[__builtin_ctz(s->found & ~used_as_hint)].super;
		rc = try_closed_paths(s, attempt);
		matching = find_matching_paths(s, attempt.known);
		if (2 * __builtin_popcount(matching) > attempt.known->disk_count)
			break;
		used_as_hint |= matching;
	}
	return rc;
}

/* Return 0 for a member or a replaced disk, and otherwise the reason to reject the disk. */
static int check_role(const struct open_context *ctx, const struct rf_area_candidate *c)
{
	if (c->role == DISK_DUPLICATE)
		return open_error(
			ctx, -EMEDIUMTYPE,
			"%s: Quorum disk %u is listed twice. Check the paths in `area`",
			c->name, c->disk.super.disk_index);
	if (c->role == DISK_FOREIGN)
		return report_other_area(ctx, c->name);
	return c->role == DISK_DIFFERENT ? report_other_settings(ctx, c->name) : 0;
}

/* Record why each path is not a quorum disk of the area. Return 0 or a fatal error. */
static int record_unused_paths(const struct open_context *ctx, const struct path_search *s,
			       const struct rf_area_candidate *list,
			       struct missing_disks *missing)
{
	const struct rf_area_candidate *next = list;

	for (uint32_t path = 0; path < ctx->area->disks.disks; path++) {
		const struct rf_area_candidate *c = s->found >> path & 1 ? next++ : NULL;
		const int rc =
			c ? check_role(ctx, c)
			  : open_error(ctx, s->error[path].rc, "%s", s->error[path].text);

		if (is_fatal_for_area(ctx, rc) || (c && c->role == DISK_DUPLICATE))
			return rc;
		if (rc)
			record_missing_disk(ctx, missing, rc);
	}
	for (const struct rf_area_candidate *c = list; c < next; c++)
		if (c->role == DISK_REPLACED)
			record_replaced_disk(ctx, missing, c->disk.super.disk_index);
	return 0;
}

static int add_listed_disks(struct rf_area *area, const struct open_context *ctx,
			    struct missing_disks *missing)
{
	struct rf_area_candidate list[RF_DISKS_MAX];
	struct path_search s = {.found = 0};
	const int rc = open_listed_paths(&s, ctx);
	unsigned count = 0;

	for (uint32_t path = 0; path < area->disks.disks; path++)
		if (s.found >> path & 1)
			list[count++] = (struct rf_area_candidate){
				.disk = s.disk[path], .name = area->disks.disk[path]};
	if (rc) {
		while (count)
			discard_disk(&list[--count].disk);
		return rc;
	}
	rf_area_assemble(area, list, count);
	return record_unused_paths(ctx, &s, list, missing);
}

static int check_path_count(const struct open_context *ctx)
{
	const struct rf_area *area = ctx->area;
	const uint32_t listed = area->disks.disks, count = area->super.disk_count;
	const uint32_t needed =
		ctx->options->flags & RF_AREA_EXACT ? count : rf_area_majority(area);

	if (listed >= needed && listed <= count)
		return 0;
	return open_error(ctx, -EINVAL,
			  "%s: The quorum area has %u disks, but the configuration lists %u. "
			  "List all quorum disks in `area`",
			  area->disks.disk[0], count, listed);
}

static int assemble_area(struct rf_area *area, const struct open_context *ctx)
{
	struct missing_disks missing = {.rc = 0};
	int rc = add_listed_disks(area, ctx, &missing);

	if (!rc && area->present)
		rc = check_write_features(
			ctx, area->location.path[__builtin_ctz(area->present)], &area->super);
	if (!rc && area->present)
		rc = check_path_count(ctx);
	if (!rc)
		rc = open_error(ctx, rf_area_has_majority(area) ? 0 : missing.rc, "%s",
				missing.text);
	if (rc)
		rf_area_close(area);
	return rc;
}

/*
 * Return true if `paths` contains every disk that was found, and has as many entries as the
 * area has disks.
 */
static bool paths_name_area(const struct rf_config_area *paths, const struct rf_area *found)
{
	uint32_t named = 0;

	rf_for_each_disk (&found->store, found->present, d)
		for (uint32_t i = 0; i < paths->disks; i++)
			named |= (uint32_t)!strcmp(paths->disk[i], found->location.path[d])
				 << d;
	return named == found->present && paths->disks == found->super.disk_count;
}

static bool location_has_path(const struct rf_change_location *where, const char *path)
{
	for (uint32_t d = 0; d < RF_DISKS_MAX; d++)
		if (!strcmp(where->path[d], path))
			return true;
	return false;
}

/*
 * Decide which paths to use for the quorum disks that could not be opened. Return true for the
 * paths that `ringfence change` stored on disk (the change record), and false for the caller's
 * `paths`. A caller's path that the record does not list is normally kept, because this host
 * may know the missing disk by that name.
 */
static bool needs_record_paths(const struct rf_config_area *paths, const struct rf_redirect *r,
			       const struct rf_area *found, unsigned flags)
{
	const bool is_new = found == &r->new_area;
	const struct rf_change_location *own = is_new ? &r->record.to : &r->record.from;
	const struct rf_change_location *other = is_new ? &r->record.from : &r->record.to;

	for (uint32_t i = 0; i < paths->disks; i++) {
		const char *path = paths->disk[i];

		if (location_has_path(&found->location, path) || location_has_path(own, path))
			continue;
		if (flags & RF_AREA_PREFER_RECORD || location_has_path(other, path))
			return true;
	}
	return false;
}

static void adopt_paths(struct rf_area *area, const struct rf_area *found, uint32_t disks)
{
	area->is_relocated = true;
	area->disks = (struct rf_config_area){.disks = 0};
	rf_for_each_disk (&found->store, disks, d)
		memcpy(area->disks.disk[area->disks.disks++], found->location.path[d],
		       RF_CONFIG_PATH_BYTES);
}

int rf_area_resolve_paths(struct rf_area *area, const struct rf_area_options *options,
			  char *err, size_t err_bytes)
{
	struct rf_redirect route = {.progress = RF_PROGRESS_COPIED};
	const bool given_suffice =
		options->flags & RF_AREA_PREFER_GIVEN &&
		rf_redirect_find_listed(&route, &area->disks, RF_REDIRECT_LOCAL) &&
		rf_area_has_majority(rf_redirect_current_area(&route, options->new_area));
	const struct rf_area *found;
	int rc = 0;

	if (!given_suffice) {
		rf_redirect_close(&route);
		if (!rf_redirect_find_listed(&route, &area->disks, 0))
			return 0;
	}
	found = rf_redirect_current_area(&route, options->new_area);
	area->is_redirected = true;
	area->location = found->location;
	area->is_migrating = found == &route.new_area && route.progress != RF_PROGRESS_COMPLETE;
	area->settle_ms = route.record.settle_ms;
	if (!found->present)
		rc = rf_errmsg(err, err_bytes, -ENOENT,
			       "%s: The quorum area has moved. Attach the new disks, or set "
			       "`area` to their paths. This host cannot find %s",
			       area->disks.disk[0], found->location.path[0]);
	else if (!paths_name_area(&area->disks, found) ||
		 needs_record_paths(&area->disks, &route, found, options->flags))
		adopt_paths(area, found, given_suffice ? found->present : RF_ALL_DISKS);
	rf_redirect_close(&route);
	return rc;
}

int rf_area_open(struct rf_area *area, const struct rf_config_area *paths,
		 const struct rf_area_options *options, char *err, size_t err_bytes)
{
	struct open_context ctx = {.area = area,
				   .options = options,
				   .stage = STAGE_GIVEN_PATHS,
				   .err = err,
				   .err_bytes = err_bytes};
	/* The copy is needed because `paths` may point into `area`. */
	const struct rf_config_area given = *paths;
	int rc;

	*area = (struct rf_area){.disks = given};
	if (!given.disks)
		return open_error(
			&ctx, -EINVAL,
			"No quorum disk was specified. Set area= to the quorum disks");
	rc = options->new_area ? NEEDS_REDIRECT : assemble_area(area, &ctx);
	if (rc != NEEDS_REDIRECT)
		return rc;
	*area = (struct rf_area){.disks = given};
	ctx.stage = STAGE_RESOLVED_PATHS;
	rc = rf_area_resolve_paths(area, options, err, err_bytes);
	return rc ? rc : assemble_area(area, &ctx);
}
