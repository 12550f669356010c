/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Following notices, see redirect.h. */
#include "redirect.h"
#include "grown_device.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define DEVICES_MAX 48u
#define FORMER_READS 4096u

struct search {
	struct rf_notice *newest; /* sequence 0: none yet */
	unsigned flags, devices;
	struct {
		int fd;
		char path[RF_NOTICE_PATH_BYTES];
	} device[DEVICES_MAX];
};

/* ---- the notice of one device ---- */

static bool read_at(int fd, void *buf, uint64_t at)
{
	return pread(fd, buf, RF_STRIDE_MIN, (off_t)at) == RF_STRIDE_MIN;
}

static uint64_t end_of_area(const void *record, uint64_t at)
{
	struct rf_super s;

	if (rf_super_decode(record, &s) != RF_RECORD_OK || s.place != RF_PLACE_END ||
	    (at != s.area_offset_bytes && at != s.area_offset_bytes + rf_geo_copy(&s)))
		return 0;
	return s.area_offset_bytes + rf_geo_copy(&s) + s.id.stride_bytes;
}

/* In the end of the device, or where that was before it grew. */
static bool read_last_anchor(int fd, void *buf)
{
	off_t size = lseek(fd, 0, SEEK_END);
	struct rf_super s;
	uint64_t at;
	int error;

	for (off_t stride = RF_STRIDE_MIN; stride <= RF_STRIDE_MAX && stride < size;
	     stride *= 2) {
		at = (uint64_t)(size / stride * stride - stride);
		if (read_at(fd, buf, at) && end_of_area(buf, at))
			return true;
	}
	return size > 0 &&
	       rf_former_area(fd, (uint64_t)size, FORMER_READS, end_of_area, buf, &at,
			      &error) &&
	       rf_super_decode(buf, &s) == RF_RECORD_OK &&
	       read_at(fd, buf, s.area_offset_bytes + rf_geo_copy(&s));
}

/* Only `format` puts an area into an end, so no notice leads there. */
static bool read_notice(int fd, bool given, struct rf_notice *n)
{
	struct rf_disk_anchor *a = rf_store_buffer(sizeof(*a));
	bool found = false;

	if (a && read_at(fd, a, 0))
		found = rf_notice_decode(a, n) ||
			(given && rf_get32(a->super.h.magic) != RF_DISK_MAGIC &&
			 read_last_anchor(fd, a) && rf_notice_decode(a, n));
	free(a);
	return found;
}

/* ---- from device to device ---- */

static void visit(struct search *s, const char *path, bool given)
{
	struct rf_notice n;
	int fd;

	for (unsigned i = 0; i < s->devices; i++)
		if (!strcmp(s->device[i].path, path))
			return;
	fd = s->devices < DEVICES_MAX ? rf_site_open(path, false) : -1;
	if (fd < 0)
		return;
	s->device[s->devices].fd = fd;
	snprintf(s->device[s->devices++].path, RF_NOTICE_PATH_BYTES, "%s", path);
	if (read_notice(fd, given, &n) && n.seq > s->newest->seq &&
	    (!s->newest->seq || rf_uuid_same(n.id.area, s->newest->id.area)))
		*s->newest = n;
}

/* Those that are at hand are not looked for: a copy of a disk must not lead to the original. */
static uint32_t at_hand(const struct search *s, const struct rf_notice_site *site)
{
	struct rf_super super;
	uint32_t disks = 0;
	uint64_t base;

	for (unsigned i = 0; i < s->devices; i++)
		if (rf_site_locate(s->device[i].fd, site, &super, &base))
			disks |= 1u << super.disk_index;
	return disks;
}

static void visit_hints(struct search *s, const struct rf_notice_site *site)
{
	char link[sizeof(RF_DISK_LINKS) + RF_NOTICE_PATH_BYTES];
	uint32_t have = at_hand(s, site);

	for (uint32_t d = 0; d < RF_DISKS_MAX; d++) {
		if (have >> d & 1 || site->path[d][0] != '/')
			continue;
		snprintf(link, sizeof(link), RF_DISK_LINKS "%s", strrchr(site->path[d], '/'));
		visit(s, access(link, F_OK) == 0 ? link : site->path[d], false);
	}
}

static void follow(struct search *s)
{
	struct rf_notice n = {.seq = 0};

	while (n.seq != s->newest->seq) {
		n = *s->newest;
		visit_hints(s, &n.to);
		if (n.stage != RF_STAGE_DONE)
			visit_hints(s, &n.from);
	}
}

/* Nothing is opened for writing before it has shown the area. */
static void gather(const struct search *s, const struct rf_notice_site *where,
		   struct rf_site *site)
{
	struct rf_super super;
	uint64_t base;

	site->where = *where;
	for (unsigned i = 0; i < s->devices; i++) {
		int fd = s->device[i].fd;

		if (!rf_site_locate(fd, where, &super, &base))
			continue;
		if (s->flags & RF_ROUTE_WRITE)
			fd = rf_site_open(s->device[i].path, true);
		rf_site_add(site, fd, s->device[i].path, &super, base);
		if (s->flags & RF_ROUTE_WRITE && fd >= 0)
			close(fd);
	}
	rf_site_drop_replaced(site);
}

bool rf_route_find(struct rf_route *r, const char *const *paths, unsigned count, unsigned flags)
{
	struct search s = {.newest = &r->notice, .flags = flags};

	memset(r, 0, sizeof(*r));
	for (unsigned i = 0; i < count; i++)
		visit(&s, paths[i], true);
	if (!(flags & RF_ROUTE_LOCAL))
		follow(&s);
	if (r->notice.seq) {
		gather(&s, &r->notice.to, &r->to);
		r->progress = RF_PROGRESS_SETTLED;
	}
	if (r->notice.seq && r->notice.stage != RF_STAGE_DONE) {
		gather(&s, &r->notice.from, &r->from);
		r->progress = r->to.disks ? rf_store_progress(&r->to.store) : RF_PROGRESS_COPY;
	}
	while (s.devices)
		close(s.device[--s.devices].fd);
	return r->notice.seq != 0;
}

void rf_route_close(struct rf_route *r)
{
	rf_site_close(&r->from);
	rf_site_close(&r->to);
}
