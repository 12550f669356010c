/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Lists unusable quorum disks and corrupt records as rows for the control socket. */
#include <stdio.h>

#include "daemon/node/daemon.h"
#include "daemon/lib/area/open.h"
#include "reopen.h"
#include "scrub.h"

static struct rf_ctl_damage make_damage_row(const struct area_state *p, uint32_t disk,
					    const char *device)
{
	struct rf_ctl_damage r = {.h.kind = RF_CTL_ROW_DAMAGE,
				  .area = p->index,
				  .disk = disk,
				  .offset_bytes = UINT64_MAX};

	snprintf(r.device, sizeof(r.device), "%s", device);
	return r;
}

static bool send_disk_error_rows(const struct area_state *p, rf_control_row_fn row,
				 void *client)
{
	for (uint32_t path = 0; path < p->area.super.disk_count; path++) {
		const char *text = rf_reopen_disk_error(p, path);
		struct rf_ctl_damage r;

		r = make_damage_row(p, RF_CTL_UNKNOWN, p->area.disks.disk[path]);
		for (uint32_t d = 0; d < p->area.super.disk_count; d++)
			if (p->area.path[d] == path)
				r.disk = d;
		if (text)
			snprintf(r.text, sizeof(r.text), "%s", text);
		else if (r.disk != RF_CTL_UNKNOWN && rf_is_disk_overwritten(p, r.disk))
			rf_area_describe_blank(r.text, sizeof(r.text), p->area.disks.disk[path],
					       p->area.super.disk_count > 1);
		else
			continue;
		if (!row(client, &r, sizeof(r)))
			return false;
	}
	return true;
}

static bool send_bad_record_rows(const struct area_state *p, rf_control_row_fn row,
				 void *client)
{
	for (uint32_t i = 0; i < p->scrub->findings; i++) {
		const struct rf_scrub_finding *f = &p->scrub->finding[i];
		struct rf_ctl_damage r =
			make_damage_row(p, f->disk, rf_scrub_device_path(p, f->disk));

		if (!rf_scrub_is_confirmed(f))
			continue;
		r.offset_bytes = p->area.offset[f->disk] + f->record.offset_bytes;
		record_name(r.record, &f->record);
		rf_scrub_describe(f, r.text, sizeof(r.text));
		if (!row(client, &r, sizeof(r)))
			return false;
	}
	return true;
}

void rf_scrub_send_damage_rows(void *ctx, rf_control_row_fn row, void *client)
{
	const struct daemon *d = ctx;

	for (uint32_t i = 0; i < d->areas; i++)
		if (!send_disk_error_rows(d->area_state[i], row, client) ||
		    !send_bad_record_rows(d->area_state[i], row, client))
			return;
}
