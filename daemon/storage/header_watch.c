/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Notices that another program has overwritten the start of a disk. See header_watch.h. */
#include <errno.h>

#include "daemon/lib/format/signature.h"
#include "daemon/lib/format/timing.h"
#include "daemon/node/daemon.h"
#include "header_watch.h"

static void report_header(struct area_state *p, uint32_t disk, bool is_overwritten)
{
	struct rf_header_watch *w = p->header_watch;

	if (p->halted || (w->overwritten_disks >> disk & 1) == is_overwritten)
		return;
	w->overwritten_disks ^= (uint8_t)(1u << disk);
	rf_area_dispatch(p, &(struct rf_event){.kind = RF_EV_ADMIN,
					       .admin.verb = RF_ADMIN_HEADERS_OVERWRITTEN,
					       .admin.node = w->overwritten_disks});
}

static void on_header_read(void *owner, uint32_t, uint32_t disk, int status, bool,
			   const uint8_t *data, size_t, bool late)
{
	struct area_state *p = owner;

	if (status != -ETIME || late)
		p->header_watch->busy_disks &= (uint8_t)~(1u << disk);
	if (!status && !late)
		report_header(p, disk, rf_device_header_is_overwritten(data, &p->area.super));
}

static void on_header_timer(struct rf_timer *t, uint64_t now_ns)
{
	struct area_state *p = t->owner;
	struct rf_header_watch *w = p->header_watch;
	const struct rf_super *super = &p->area.super;
	struct rf_disk_request q = {
		.done = on_header_read,
		.read_len = RF_HEAD_STRIDES * super->id.stride_bytes,
		.reads_device_header = true,
		.deadline_ns = now_ns + super->timing.lease_ms * RF_MS_NS,
	};

	for (q.disk = 0; q.disk < super->disk_count && !p->halted; q.disk++) {
		uint64_t offset;

		if (rf_disks_device(p->disks, q.disk, &offset) < 0 ||
		    w->busy_disks >> q.disk & 1)
			continue;
		if (!offset) /* The core reads this header, for example on a replaced disk. */
			report_header(p, q.disk, false);
		else if (rf_disks_submit(p->disks, &q) == 0)
			w->busy_disks |= (uint8_t)(1u << q.disk);
	}
	if (!p->halted)
		rf_loop_set_timer(p->daemon->loop, t,
				  now_ns + super->timing.heartbeat_ms * RF_MS_NS);
}

/* Only an area without changes can be at the end of a device, behind the user's data. */
void rf_header_watch_start(struct area_state *p)
{
	if (!p->area.super.changes)
		return;
	p->header_watch->timer = (struct rf_timer){.fire = on_header_timer, .owner = p};
	rf_loop_set_timer(p->daemon->loop, &p->header_watch->timer, rf_loop_clock_ns());
}
