/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A daemon starts in an area whose predecessor still matters, see migrate.h. */
#include "migrate.h"
#include "switch.h"
#include "daemon/lib/sys/clock.h"
#include "daemon/lib/format/timing.h"
#include "daemon/lib/log/log.h"
#include "daemon/restart/checkpoint.h"

#include <stdio.h>
#include <string.h>

/* Where the predecessor cannot be read, anybody may have had a lease. */
static void note_leases(struct member *p, struct rf_route *r)
{
	uint32_t sealed =
		r->from.present ? rf_legacy_sealed(&r->from.store, p->area.super.id.area) : 0;

	memset(p->old.open, 0xff, sizeof(p->old.open));
	p->old.expiry_ms = p->old.settle_ms = r->notice.settle_ms;
	if (sealed)
		rf_legacy_leases(&r->from.store, sealed, &p->old);
}

static const char *arrive(struct member *p, struct rf_route *r)
{
	const struct daemon *d = p->daemon;

	if (!rf_uuid_same(r->notice.to.area, p->area.super.id.area) || !r->to.present)
		return "the notice of the change is not what it was a moment ago";
	if (r->progress == RF_PROGRESS_SETTLED)
		return p->crosses ? "the change is over" : NULL;
	note_leases(p, r);
	if (!p->crosses)
		return r->progress == RF_PROGRESS_COPY ? "it has no incarnation to bring"
						       : NULL;
	if (!r->from.present)
		return "the old area cannot be read";
	/* rule DOUBT: who joins under this id, or takes this place, waits for longer */
	r->to.write_deadline_ns = rf_boot_ns() + p->old.settle_ms * RF_MS_NS;
	return rf_cross(&r->from.store, &r->to.store, d->config.node,
			rf_kept_life(d->restart->kept, p->index), rf_boot_ns());
}

static void warn_of_paths(const struct member *p)
{
	char list[RF_DISKS_MAX * (RF_CONFIG_PATH_BYTES + 2)] = "", *at = list;

	for (uint32_t i = 0; i < p->area.disks.disks; i++)
		at = stpcpy(stpcpy(at, i ? ", " : ""), p->area.disks.disk[i]);
	rf_log(RF_LOG_WARNING,
	       "change: the area of %s has moved: write `area = %s` into %s before an old disk "
	       "is taken away",
	       p->daemon->config.area[p->index].disk[0], list, rf_scout_config);
}

void rf_change_arrive(struct daemon *d, const char *config_path)
{
	rf_scout_config = config_path;
	for (uint32_t i = 0; i < d->members; i++) {
		struct member *p = d->member[i];
		struct rf_route r;
		const char *why;

		if (p->area.is_relocated)
			warn_of_paths(p);
		if (!p->area.is_migrating)
			continue;
		/* as configured: what this host calls the old disks */
		rf_route_find_listed(&r, &d->config.area[i], p->crosses ? RF_ROUTE_WRITE : 0);
		why = arrive(p, &r);
		rf_route_close(&r);
		if (why) {
			rf_log(RF_LOG_ERR,
			       "change: this node does not cross, and joins anew: %s", why);
			rf_restart_in_place(d, 0);
		} else if (p->crosses) {
			rf_log(RF_LOG_INFO, "change: crossed to the new area on %s",
			       p->area.disks.disk[0]);
		}
	}
}
