/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Following change records (ringfence/notice.h) from any present or former disk of an area to
 * its current disks. This is needed once a superblock has an incompatible feature bit.
 */
#ifndef RF_DAEMON_LIB_AREA_REDIRECT_H
#define RF_DAEMON_LIB_AREA_REDIRECT_H

#include "area.h"

/* On this host, a link in this directory replaces a path in a change record that has the same
 * last component. */
#define RF_DISK_LINKS "/etc/ringfence/disks"

struct rf_redirect {
	struct rf_change_record record; /* the newest change record */
	struct rf_area old_area,
		new_area; /* the old and the new area, with the disks that were found */
	enum rf_migrate_progress progress; /* of the new area */
};

#define RF_REDIRECT_WRITE 0x1u /* open the disks for writing */
#define RF_REDIRECT_LOCAL 0x2u /* open only the given paths */

/* Return false if none of the paths has a change record. Call rf_redirect_close() in either
 * case.
 */
bool rf_redirect_find(struct rf_redirect *r, const char *const *paths, unsigned count,
		      unsigned flags);
bool rf_redirect_find_listed(struct rf_redirect *r, const struct rf_config_area *paths,
			     unsigned flags);
void rf_redirect_close(struct rf_redirect *r);

/* Return the area to use. The new area is selected once it is populated, or if its
 * rf_uuid_short() equals `new_area`. */
static inline struct rf_area *rf_redirect_current_area(struct rf_redirect *r, uint64_t new_area)
{
	return r->progress != RF_PROGRESS_COPIED || new_area == rf_uuid_short(r->record.to.area)
		       ? &r->new_area
		       : &r->old_area;
}

#endif
