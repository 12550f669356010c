/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Lists unusable quorum disks and corrupt records as rows for the control socket. */
#include <stdio.h>

#include "daemon/node/daemon.h"
#include "reopen.h"
#include "scrub.h"

static struct rf_ctl_damage row_of(const struct member *p, uint32_t disk, const char *device)
{
	struct rf_ctl_damage r = {.h.kind = RF_CTL_ROW_DAMAGE,
				  .area = p->index,
				  .disk = disk,
				  .offset_bytes = UINT64_MAX};

	snprintf(r.device, sizeof(r.device), "%s", device);
	return r;
}

static bool disk_rows(const struct member *p, rf_control_row row, void *client)
{
	for (uint32_t path = 0; path < p->area.super.disk_count; path++) {
		const char *text = rf_reopen_trouble(p, path);
		struct rf_ctl_damage r;

		if (!text)
			continue;
		r = row_of(p, RF_CTL_UNKNOWN, p->area.disks.disk[path]);
		for (uint32_t d = 0; d < p->area.super.disk_count; d++)
			if (p->area.path[d] == path)
				r.disk = d;
		snprintf(r.text, sizeof(r.text), "%s", text);
		if (!row(client, &r, sizeof(r)))
			return false;
	}
	return true;
}

static bool record_rows(const struct member *p, rf_control_row row, void *client)
{
	for (uint32_t i = 0; i < p->scrub->found; i++) {
		const struct rf_scrub_found *f = &p->scrub->list[i];
		struct rf_ctl_damage r = row_of(p, f->disk, rf_scrub_device(p, f->disk));

		if (!rf_scrub_sure(f))
			continue;
		r.offset_bytes = p->area.offset[f->disk] + f->record.offset_bytes;
		record_name(r.record, &f->record);
		rf_scrub_text(f, r.text, sizeof(r.text));
		if (!row(client, &r, sizeof(r)))
			return false;
	}
	return true;
}

void rf_damage_rows(void *world, rf_control_row row, void *client)
{
	const struct daemon *d = world;

	for (uint32_t i = 0; i < d->members; i++)
		if (!disk_rows(d->member[i], row, client) ||
		    !record_rows(d->member[i], row, client))
			return;
}
