/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Lists unusable quorum disks and corrupt records for the status. */
#include <stdio.h>

#include "daemon/control/status.h"
#include "daemon/node/daemon.h"
#include "daemon/lib/area/open.h"
#include "reopen.h"
#include "scrub.h"

static struct rf_damage make_damage(const struct area_state *p, uint32_t disk,
				    const char *device)
{
	struct rf_damage r = {.area = p->index, .disk = disk, .offset_bytes = UINT64_MAX};

	snprintf(r.device, sizeof(r.device), "%s", device);
	return r;
}

static void send_disk_errors(struct rf_value_writer *w, const struct area_state *p)
{
	for (uint32_t path = 0; path < p->area.super.disk_count; path++) {
		const char *text = rf_reopen_disk_error(p, path);
		struct rf_damage r;

		r = make_damage(p, RF_NO_DISK, p->area.disks.disk[path]);
		for (uint32_t d = 0; d < p->area.super.disk_count; d++)
			if (p->area.path[d] == path)
				r.disk = d;
		if (text)
			snprintf(r.text, sizeof(r.text), "%s", text);
		else if (r.disk != RF_NO_DISK && rf_is_disk_overwritten(p, r.disk))
			rf_area_describe_blank(r.text, sizeof(r.text), p->area.disks.disk[path],
					       p->area.super.disk_count > 1);
		else
			continue;
		rf_status_send_damage(w, &r);
	}
}

static void send_bad_records(struct rf_value_writer *w, const struct area_state *p)
{
	for (uint32_t i = 0; i < p->scrub->findings; i++) {
		const struct rf_scrub_finding *f = &p->scrub->finding[i];
		struct rf_damage r = make_damage(p, f->disk, rf_scrub_device_path(p, f->disk));

		if (!rf_scrub_is_confirmed(f))
			continue;
		r.offset_bytes = p->area.offset[f->disk] + f->record.offset_bytes;
		record_name(r.record, &f->record);
		rf_scrub_describe(f, r.text, sizeof(r.text));
		rf_status_send_damage(w, &r);
	}
}

void rf_scrub_send_damage(struct rf_value_writer *w, const struct area_state *p)
{
	send_disk_errors(w, p);
	send_bad_records(w, p);
}
