/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Areas that were changed, for all commands but `change`. */
#include "daemon/common/route.h"
#include "disk.h"
#include "tools/tool.h"

#include <stdlib.h>
#include <string.h>

/* By this device alone: the notice on an image must not lead to the disks that are in use. */
void disk_follow(struct disk *d)
{
	struct rf_route r;

	if (!rf_route_find(&r, &d->path, 1, RF_ROUTE_LOCAL)) {
		d->left = d->super.incompat & RF_INCOMPAT_MOVED;
		return;
	}
	d->left = !rf_site_locate(d->fd, &rf_route_site(&r, 0)->where, &d->super,
				  &d->base_bytes) &&
		  !rf_site_locate(d->fd, &r.to.where, &d->super, &d->base_bytes);
	d->found = FOUND_COPY; /* until the superblock itself is confirmed */
	rf_route_close(&r);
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
	const struct rf_site *site;
	unsigned n = 0;

	now->before = last;
	last = now;
	rf_route_find(&now->route, paths, *count, 0);
	site = rf_route_site(&now->route, 0);
	rf_each_disk (&site->store, site->disks, d)
		now->path[n++] = site->where.path[d];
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
