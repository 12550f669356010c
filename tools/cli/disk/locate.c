/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The devices that a command inspects. The search for the area is in daemon/lib/area. A set
 * here keeps the order of the command line, and may hold disks that a node would reject:
 * images, duplicates, replaced disks and a minority.
 */
#include <fcntl.h>

#include "daemon/lib/area/area.h"
#include "disk.h"
#include "tools/common/tool.h"

int disk_locate(struct disk *d, bool deep)
{
	const struct rf_locate_hints hints = {.effort = deep ? RF_LOCATE_INSPECT
							     : RF_LOCATE_QUICK};
	struct rf_location loc;
	struct rf_blockdev dev;
	int rc = rf_blockdev_init(&dev, d->fd);

	if (!rc)
		rc = rf_locate_area(&dev, &hints, &loc);
	if (rc)
		return disk_failed(d, rc, "read error while looking for the quorum area");
	if (rf_location_is_valid(&loc) && loc.super.incompat)
		d->left = !disk_follow(d, &dev, &loc);
	d->found = loc.status == RF_LOCATE_UNSUPPORTED ? FOUND_DAMAGED : (enum found)loc.status;
	d->super = loc.super;
	d->base_bytes = loc.offset;
	d->verdict = loc.verdict;
	d->verdict_at_bytes = loc.verdict_offset;
	return 0;
}

/* ---- sets ---- */

bool disk_same_area(const struct disk_set *set, const struct disk *d)
{
	return rf_area_compare(&set->super, &d->super) != RF_AREA_OTHER;
}

int disk_unfit(const struct disk *d)
{
	if (d->found == FOUND_NOTHING)
		return fail(RF_EXIT_BAD_VALUE,
			    "%s: not ours: no ringfence area at its start or end", d->path);
	if (d->left)
		return fail(RF_EXIT_BAD_VALUE,
			    "%s: no quorum disk any more: its area has moved, `ringfence "
			    "change %s` says where",
			    d->path, d->path);
	if (d->found == FOUND_DAMAGED)
		return fail(
			RF_EXIT_BAD_DATA,
			"%s: superblock at byte %llu is %s, and no readable copy was found: "
			"`ringfence verify` says more",
			d->path, (unsigned long long)d->verdict_at_bytes,
			record_verdict_words(d->verdict));
	return 0;
}

static int set_judge(struct disk_set *set, const struct disk *d)
{
	int rc = set->any && d->left ? 0 : disk_unfit(d);

	if (rc)
		return rc;
	if (d == set->disk)
		set->super = d->super;
	if (!disk_same_area(set, d))
		return fail(RF_EXIT_BAD_DATA,
			    "%s and %s hold different areas (clusters '%s' and '%s'): "
			    "look at one at a time",
			    set->disk[0].path, d->path, set->super.cluster_name,
			    d->super.cluster_name);
	return 0;
}

/* One more disk. Exit code; it said why. */
static int set_add(struct disk_set *set, const char *path)
{
	struct disk *d = &set->disk[set->count];
	int rc = disk_open(d, path, O_RDONLY);

	if (rc)
		return rc;
	rc = disk_locate(d, true);
	if (!rc)
		rc = set_judge(set, d);
	if (rc)
		disk_close(d);
	else
		set->count++;
	return rc;
}

static int open_all(struct disk_set *set, int argc, char **argv, bool any)
{
	int i, rc = 0;

	*set = (struct disk_set){.any = any};
	for (i = 0; i < argc && !rc; i++)
		rc = set_add(set, argv[i]);
	if (rc)
		disk_set_close(set);
	return rc;
}

int disk_set_open(struct disk_set *set, int argc, char **argv)
{
	return open_all(set, argc, argv, false);
}

int disk_set_open_any(struct disk_set *set, int argc, char **argv)
{
	return open_all(set, argc, argv, true);
}

/* What counted is on a majority of the disks: fewer may all have missed it. */
void disk_set_note(const struct disk_set *set)
{
	unsigned disks = set->super.disk_count;

	if (set->count && set->count < disks / 2 + 1)
		note("the area has %u disks and this is %u of them: the newest may lie on the "
		     "others",
		     disks, set->count);
}

int disk_set_open_some(struct disk_set *set, int argc, char **argv)
{
	int i, rc, first = 0;

	*set = (struct disk_set){.count = 0};
	for (i = 0; i < argc; i++) {
		rc = set_add(set, argv[i]);
		first = first ? first : rc;
		/* one of another area is not missing: it was not meant */
		if (rc == RF_EXIT_BAD_DATA && set->disk[set->count].found != FOUND_DAMAGED) {
			disk_set_close(set);
			return rc;
		}
	}
	if (!set->count)
		return first;
	if (first)
		note("going on without it: %u of the %d disks given", set->count, argc);
	disk_set_note(set);
	return 0;
}

void disk_set_close(struct disk_set *set)
{
	while (set->count)
		disk_close(&set->disk[--set->count]);
}
