/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Opens and tracks the devices that a command inspects. The daemon's code (daemon/lib/area)
 * decides which of them are usable quorum disks. Unlike the daemon, a command also keeps
 * images, duplicates and replaced disks open, and it can work without a majority of the disks.
 */
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#include "daemon/lib/area/redirect.h"
#include "disk.h"
#include "tools/common/tool.h"

bool disk_has_change_record(const char *path)
{
	struct rf_redirect r;
	bool has = rf_redirect_find(&r, &path, 1, RF_REDIRECT_LOCAL);

	rf_redirect_close(&r);
	return has;
}

const char *const *disk_resolve_paths(const char *const *paths, unsigned *count)
{
	static struct found_paths {
		/*
		 * Links to the result of the previous call. Results are never freed, because
		 * open disks refer to their path strings until the program exits.
		 */
		struct found_paths *before;
		struct rf_redirect route;
		const char *path[RF_DISKS_MAX];
	} *last;
	struct found_paths *now = check_alloc(calloc(1, sizeof(*now)));
	const struct rf_area *area;
	unsigned n = 0;

	now->before = last;
	last = now;
	rf_redirect_find(&now->route, paths, *count, 0);
	area = rf_redirect_current_area(&now->route, 0);
	rf_for_each_disk (&area->store, area->present, d)
		now->path[n++] = area->location.path[d];
	rf_redirect_close(&now->route);
	*count = n ? n : *count;
	return n ? now->path : paths;
}

int disk_set_check_no_change(const struct disk_set *set)
{
	const char *paths[RF_DISKS_MAX] = {NULL};
	struct rf_redirect r;
	bool steady;

	for (unsigned i = 0; i < set->count; i++)
		paths[i] = set->disk[i].path;
	steady = !rf_redirect_find(&r, paths, set->count, RF_REDIRECT_LOCAL) ||
		 (rf_uuid_equal(rf_redirect_current_area(&r, 0)->location.area,
				set->area.super.id.area) &&
		  (r.record.stage != RF_STAGE_DECIDED || r.progress == RF_PROGRESS_COMPLETE));
	rf_redirect_close(&r);
	return steady ? 0
		      : fail(RF_EXIT_AGAIN,
			     "%s: The quorum area is being changed. Run this command again "
			     "after `ringfence change --finish` has returned.",
			     paths[0]);
}

/*
 * Checks that a write to the quorum area, such as a stop request, cannot be lost because
 * `ringfence change` is moving the area. `ringfence change` writes a change record to a
 * majority of the disks before it copies the area. If that record is still absent after the
 * caller's write, the copy has not started and will include the write.
 */
int disk_set_check_not_copied(const struct disk_set *set)
{
	struct rf_change_record n;
	uint32_t readable = rf_redirect_read_record(&set->area, &n);

	if (readable != set->area.present && !rf_store_is_majority(&set->area.store, readable))
		return fail(RF_EXIT_IO,
			    "%s: Failed to read the change record from a majority of the "
			    "quorum disks, so it is unknown whether `ringfence change` is "
			    "moving the quorum area. If it is, the update that you requested "
			    "may be lost. Fix the disks, then repeat your command.",
			    set->disk[0].path);
	if (!n.seq ||
	    (n.stage == RF_STAGE_DONE && rf_uuid_equal(n.to.area, set->area.super.id.area)))
		return 0;
	if (n.stage == RF_STAGE_DECIDED && rf_uuid_equal(n.to.area, set->area.super.id.area))
		return disk_set_check_no_change(set);
	return fail(RF_EXIT_AGAIN,
		    "%s: The quorum area is being changed, so the update that you requested "
		    "may be lost. Wait until `ringfence change --finish` has returned, then "
		    "repeat your command.",
		    set->disk[0].path);
}

int disk_locate(struct disk *d, enum rf_locate_effort effort)
{
	const struct rf_locate_hints hints = {.effort = effort};
	const struct rf_blockdev dev = disk_blockdev(d);
	struct rf_location loc;
	int rc = rf_locate_area(&dev, &hints, &loc);

	if (rc)
		return disk_fail_io(
			d, rc, "Failed to read the device while searching for the quorum area");
	d->area_moved = !rf_redirect_follow_on_device(&dev, d->path, &loc);
	d->is_unsupported = loc.status == RF_LOCATE_UNSUPPORTED;
	d->found = d->is_unsupported ? FOUND_DAMAGED : (enum locate_result)loc.status;
	d->super = loc.super;
	d->base_bytes = loc.offset;
	d->verdict = loc.verdict;
	d->verdict_at_bytes = loc.verdict_offset;
	return 0;
}

static struct rf_area_candidate make_candidate(const struct disk *d)
{
	const struct rf_area_disk disk = {.fd = fcntl(d->fd, F_DUPFD_CLOEXEC, 0),
					  .path = RF_AREA_NO_PATH,
					  .is_read_only = (fcntl(d->fd, F_GETFL) & O_ACCMODE) ==
							  O_RDONLY,
					  .is_buffered = !d->is_direct_io,
					  .offset = d->base_bytes,
					  .super = d->super};

	/*
	 * Duplicating the descriptor fails only if the process has reached its limit on open
	 * files.
	 */
	if (disk.fd < 0)
		exit(fail(RF_EXIT_IO, "%s: Failed to duplicate the file descriptor: %m",
			  d->path));
	return (struct rf_area_candidate){.disk = disk, .name = d->path};
}

void disk_set_assemble(struct disk_set *set, struct rf_area *area)
{
	struct rf_area_candidate list[RF_DISKS_MAX];

	for (unsigned i = 0; i < set->count; i++)
		list[i] = make_candidate(&set->disk[i]);
	rf_area_close(area);
	rf_area_assemble(area, list, set->count);
	for (unsigned i = 0; i < set->count; i++) {
		set->disk[i].role = list[i].role;
		set->disk[i].duplicate_of = list[i].duplicate_of;
	}
}

bool disk_set_add(struct disk_set *set)
{
	struct disk *d = &set->disk[set->count];

	if (set->count && rf_area_compare(&set->area.super, &d->super) == RF_AREA_OTHER) {
		d->role = DISK_FOREIGN;
		return false;
	}
	set->count++;
	disk_set_assemble(set, &set->area);
	return true;
}

const struct disk *disk_set_find_duplicate(const struct disk_set *set)
{
	for (const struct disk *d = set->disk; d < set->disk + set->count; d++)
		if (d->role == DISK_DUPLICATE)
			return d;
	return NULL;
}

const char *disk_role_text(enum disk_role role)
{
	switch (role) {
	case DISK_MEMBER:
		return "the device is one of the cluster's quorum disks";
	case DISK_FOREIGN:
		return "the disk belongs to a different quorum area";
	case DISK_DIFFERENT:
		return "the disk's superblock differs from that of the other quorum disks";
	case DISK_DUPLICATE:
		return "the same disk was given twice";
	case DISK_REPLACED:
		return "the disk was replaced by another quorum disk and the nodes no longer "
		       "read it";
	case DISK_UNUSED:
		break;
	}
	return "the device was not recognized as a disk of the quorum area";
}

int disk_check_usable(const struct disk *d)
{
	if (d->found == FOUND_NOTHING)
		return fail(RF_EXIT_BAD_VALUE,
			    "%s: No ringfence quorum area was found at the start or end of the "
			    "device. Check the device path.",
			    d->path);
	if (d->area_moved)
		return fail(RF_EXIT_BAD_VALUE,
			    "%s: The device is no longer a quorum disk, because the area has "
			    "moved. Run `ringfence change %s` to show the new disks.",
			    d->path, d->path);
	if (d->is_unsupported)
		return fail(RF_EXIT_BAD_DATA,
			    "%s: The quorum area has features that this release does not "
			    "support. Use a newer ringfence.",
			    d->path);
	if (d->found == FOUND_DAMAGED)
		return fail(RF_EXIT_BAD_DATA,
			    "%s: The superblock at byte %llu is invalid (%s), and no valid "
			    "backup was found. Run `ringfence verify` for details.",
			    d->path, (unsigned long long)d->verdict_at_bytes,
			    record_verdict_text(d->verdict));
	return 0;
}

static int accept_set_disk(struct disk_set *set, const struct disk *d)
{
	int rc = set->allow_moved && d->area_moved ? 0 : disk_check_usable(d);

	if (rc || disk_set_add(set))
		return rc;
	return fail(RF_EXIT_BAD_DATA,
		    "%s and %s hold different areas (clusters '%s' and '%s'). Specify only the "
		    "disks of one quorum area.",
		    set->disk[0].path, d->path, set->area.super.cluster_name,
		    d->super.cluster_name);
}

/* Opens a device and adds it to the set. Prints any error and returns an exit code. */
static int add_disk_to_set(struct disk_set *set, const char *path)
{
	struct disk *d = &set->disk[set->count];
	int rc = disk_open(d, path, O_RDONLY);

	if (rc)
		return rc;
	rc = disk_locate(d, RF_LOCATE_INSPECT);
	if (!rc)
		rc = accept_set_disk(set, d);
	if (rc)
		disk_close(d);
	return rc;
}

static int open_all_disks(struct disk_set *set, int argc, char **argv, bool any)
{
	int i, rc = 0;

	*set = (struct disk_set){.allow_moved = any};
	for (i = 0; i < argc && !rc; i++)
		rc = add_disk_to_set(set, argv[i]);
	if (rc)
		disk_set_close(set);
	return rc;
}

int disk_set_open(struct disk_set *set, int argc, char **argv)
{
	return open_all_disks(set, argc, argv, false);
}

int disk_set_open_any(struct disk_set *set, int argc, char **argv)
{
	return open_all_disks(set, argc, argv, true);
}

/*
 * With less than a majority of the quorum disks, the output may be stale. A write completes
 * once a majority has it, so all of the available disks may have missed it.
 */
static void disk_set_warn_minority(const struct disk_set *set)
{
	if (set->count && !rf_area_has_majority(&set->area))
		note("The quorum area has %u disks, but only %u can be used here. The output "
		     "may be stale, because newer records may exist on the other disks.",
		     set->area.super.disk_count, disk_set_count_members(set));
}

int disk_set_open_available(struct disk_set *set, int argc, char **argv)
{
	int i, rc, first = 0;

	*set = (struct disk_set){.count = 0};
	for (i = 0; i < argc; i++) {
		rc = add_disk_to_set(set, argv[i]);
		first = first ? first : rc;
		/*
		 * A disk of a different quorum area indicates a wrong argument, so the command
		 * stops instead of skipping the disk.
		 */
		if (rc == RF_EXIT_BAD_DATA && set->disk[set->count].found != FOUND_DAMAGED) {
			disk_set_close(set);
			return rc;
		}
	}
	if (!set->count)
		return first;
	if (first)
		note("Continuing with %u of the %d specified disks.", set->count, argc);
	disk_set_warn_minority(set);
	return 0;
}

void disk_set_drop_nonmembers(struct disk_set *set)
{
	unsigned kept = 0;

	for (struct disk *d = set->disk; d < set->disk + set->count; d++) {
		if (d->role == DISK_MEMBER) {
			set->disk[kept++] = *d;
			continue;
		}
		note("%s: ignoring this quorum disk, because %s", d->path,
		     disk_role_text(d->role));
		disk_close(d);
	}
	set->count = kept;
}

void disk_set_close(struct disk_set *set)
{
	rf_area_close(&set->area);
	while (set->count)
		disk_close(&set->disk[--set->count]);
}

int disk_set_open_configured(struct disk_set *set, const struct rf_config_area *area)
{
	char *paths[RF_DISKS_MAX] = {NULL};

	for (uint32_t i = 0; i < area->disks; i++)
		paths[i] = (char *)area->disk[i];
	return disk_set_open_available(set, (int)area->disks, paths);
}
