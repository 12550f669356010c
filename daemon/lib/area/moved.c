/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The disks of an area that was changed since its configuration was written, see open.h. */
#include "daemon/lib/sys/errmsg.h"
#include "open.h"

#include <errno.h>
#include <string.h>

_Static_assert(RF_CONFIG_PATH_BYTES == RF_NOTICE_PATH_BYTES, "paths are copied");

bool rf_area_route(struct rf_route *r, const struct rf_config_area *disks, unsigned flags)
{
	const char *paths[RF_DISKS_MAX] = {NULL};

	for (uint32_t i = 0; i < disks->disks; i++)
		paths[i] = disks->disk[i];
	return rf_route_find(r, paths, disks->disks, flags);
}

/* Then it knows best what those are called that are missing now. */
static bool names_all(const struct rf_config_area *c, const struct rf_site *site)
{
	uint32_t named = 0;

	rf_each_disk (&site->store, site->disks, d)
		for (uint32_t i = 0; i < c->disks; i++)
			named |= (uint32_t)!strcmp(c->disk[i], site->where.path[d]) << d;
	return named == site->disks && c->disks == site->store.super.disk_count;
}

int rf_area_follow(struct rf_area *a, uint64_t successor, char *err, size_t err_bytes)
{
	const struct rf_site *site;
	struct rf_route r;
	int rc = 0;

	if (!rf_area_route(&r, &a->disks, 0))
		return 0;
	site = rf_route_site(&r, successor);
	a->routed = true;
	a->where = site->where;
	a->arriving = site == &r.to && r.progress != RF_PROGRESS_SETTLED;
	if (!site->disks) {
		rc = rf_because(
			err, err_bytes, -ENOENT,
			"%s: its area has moved to %s, where this host does not find it: "
			"name the disks that it has now in `area`",
			a->disks.disk[0], site->where.path[0]);
	} else if (!names_all(&a->disks, site)) {
		a->elsewhere = true;
		a->disks.disks = site->store.super.disk_count;
		memcpy(a->disks.disk, site->where.path, sizeof(a->disks.disk));
	}
	rf_route_close(&r);
	return rc;
}
