/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Areas that were changed, for all commands but `change`. */
#include "daemon/lib/area/redirect.h"
#include "disk.h"
#include "tools/common/tool.h"

#include <stdlib.h>
#include <string.h>

static bool locate_redirected(const struct rf_blockdev *dev, const struct rf_area *area,
			      struct rf_location *loc)
{
	struct rf_location found;

	if (rf_locate_named_area(dev, &area->where, &found) != 0 ||
	    !rf_location_is_valid(&found))
		return false;
	*loc = found;
	return true;
}

/* Only this device is read, because an image must not lead to the disks that are in use. */
bool disk_follow(const struct disk *d, const struct rf_blockdev *dev, struct rf_location *loc)
{
	struct rf_route r;
	bool is_here;

	if (!rf_route_find(&r, &d->path, 1, RF_ROUTE_LOCAL))
		return !(loc->super.incompat & RF_INCOMPAT_MOVED);
	is_here = locate_redirected(dev, rf_route_site(&r, 0), loc) ||
		  locate_redirected(dev, &r.to, loc);
	rf_route_close(&r);
	return is_here;
}

bool disk_has_notice(const char *path)
{
	struct rf_route r;
	bool has = rf_route_find(&r, &path, 1, RF_ROUTE_LOCAL);

	rf_route_close(&r);
	return has;
}

const char *const *disk_paths_now(const char *const *paths, unsigned *count)
{
	static struct found_paths {
		struct found_paths *before; /* disks point into them until the program ends */
		struct rf_route route;
		const char *path[RF_DISKS_MAX];
	} * last;
	struct found_paths *now = need(calloc(1, sizeof(*now)));
	const struct rf_area *area;
	unsigned n = 0;

	now->before = last;
	last = now;
	rf_route_find(&now->route, paths, *count, 0);
	area = rf_route_site(&now->route, 0);
	rf_each_disk (&area->store, area->present, d)
		now->path[n++] = area->where.path[d];
	rf_route_close(&now->route);
	*count = n ? n : *count;
	return n ? now->path : paths;
}

int disk_set_steady(const struct disk_set *set)
{
	const char *paths[RF_DISKS_MAX] = {NULL};
	struct rf_route r;
	bool steady;

	for (unsigned i = 0; i < set->count; i++)
		paths[i] = set->disk[i].path;
	steady = !rf_route_find(&r, paths, set->count, RF_ROUTE_LOCAL) ||
		 (rf_uuid_same(rf_route_site(&r, 0)->where.area, set->super.id.area) &&
		  (r.notice.stage != RF_STAGE_DECIDED || r.progress == RF_PROGRESS_SETTLED));
	rf_route_close(&r);
	return steady ? 0
		      : fail(RF_EXIT_AGAIN,
			     "%s: its area is being changed: try again when `ringfence change "
			     "--finish` has returned",
			     paths[0]);
}

/* Reads the newest notice of the set; its sequence is 0 if there is none. Returns the number of
 * disks that could be read. */
static unsigned read_newest_notice(const struct disk_set *set, struct rf_notice *newest)
{
	void *anchor = disk_buffer(RF_STRIDE_MIN);
	unsigned readable = 0;
	struct rf_notice n;

	newest->seq = 0;
	for (const struct disk *d = set->disk; d < set->disk + set->count; d++) {
		uint64_t at = d->super.place == RF_PLACE_END
				      ? d->base_bytes + rf_geo_copy(&d->super)
				      : 0;

		if (disk_read(d, anchor, RF_STRIDE_MIN, at))
			continue;
		readable++;
		if (rf_notice_decode(anchor, &n) && n.seq > newest->seq)
			*newest = n;
	}
	free(anchor);
	return readable;
}

/*
 * `change` writes its notice to a majority of the disks before it copies the area. So if a
 * majority shows no such notice after a write has completed, every later copy contains that
 * write.
 */
int disk_set_check_not_copied(const struct disk_set *set)
{
	struct rf_notice n;
	unsigned readable = read_newest_notice(set, &n);

	if (readable < set->count && readable <= set->super.disk_count / 2u)
		return fail(RF_EXIT_IO,
			    "%s: failed to read the change record from a majority of the "
			    "quorum disks, "
			    "so a concurrent `ringfence change` could undo this command. Fix "
			    "the disks "
			    "and run the command again",
			    set->disk[0].path);
	if (!n.seq || (n.stage == RF_STAGE_DONE && rf_uuid_same(n.to.area, set->super.id.area)))
		return 0;
	if (n.stage == RF_STAGE_DECIDED && rf_uuid_same(n.to.area, set->super.id.area))
		return disk_set_steady(set);
	return fail(RF_EXIT_AGAIN,
		    "%s: the quorum area is being changed, and the change can undo this "
		    "command. Run "
		    "the command again after `ringfence change --finish` has returned",
		    set->disk[0].path);
}
