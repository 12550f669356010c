/* SPDX-License-Identifier: GPL-2.0-or-later */
/* One area on its devices, see redirect.h. */
#include "daemon/lib/sys/clock.h"
#include "redirect.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>

int rf_site_open(const char *path, bool write)
{
	int flags = (write ? O_RDWR : O_RDONLY) | O_CLOEXEC, fd;
	struct stat st;

	if (stat(path, &st) != 0 ||
	    !(S_ISBLK(st.st_mode) || (S_ISREG(st.st_mode) && st.st_size > RF_STRIDE_MIN)))
		return -1;
	fd = open(path, flags | O_DIRECT);
	if (fd >= 0)
		return fd;
	return errno == EINVAL && S_ISREG(st.st_mode) ? open(path, flags) : -1;
}

static bool site_read(struct rf_store *store, uint32_t disk, uint64_t at, void *buf,
		      size_t bytes)
{
	const struct rf_site *s = (struct rf_site *)store;

	return s->disks >> disk & 1 &&
	       pread(s->fd[disk], buf, bytes, (off_t)(s->where.offset_bytes[disk] + at)) ==
		       (ssize_t)bytes;
}

static bool site_write(struct rf_store *store, uint32_t disk, uint64_t at, const void *buf,
		       size_t bytes)
{
	const struct rf_site *s = (struct rf_site *)store;
	const struct iovec io = {(void *)buf, bytes};

	return s->disks >> disk & 1 && (!s->until_ns || rf_boot_ns() < s->until_ns) &&
	       pwritev2(s->fd[disk], &io, 1, (off_t)(s->where.offset_bytes[disk] + at),
			RWF_DSYNC) == (ssize_t)bytes;
}

bool rf_site_add(struct rf_site *site, int fd, const char *path, const struct rf_super *super,
		 uint64_t base)
{
	uint32_t d = super->disk_index;

	if (site->disks >> d & 1 ||
	    (site->disks && !rf_uuid_same(site->where.area, super->id.area)))
		return false;
	site->fd[d] = fcntl(fd, F_DUPFD_CLOEXEC, 0);
	if (site->fd[d] < 0)
		return false;
	if (!site->disks)
		site->store = (struct rf_store){*super, site_read, site_write};
	site->disks |= 1u << d;
	site->place[d] = super->place;
	site->seq[d] = super->seq;
	memcpy(site->where.area, super->id.area, RF_UUID_BYTES);
	site->where.copy_bytes = rf_geo_copy(super);
	site->where.offset_bytes[d] = base;
	snprintf(site->where.path[d], RF_NOTICE_PATH_BYTES, "%s", path);
	return true;
}

void rf_site_close(struct rf_site *site)
{
	for (uint32_t d = 0; d < RF_DISKS_MAX; d++)
		if (site->disks >> d & 1)
			close(site->fd[d]);
	site->disks = 0;
}

static bool super_at(int fd, uint64_t at, const uint8_t *area, struct rf_super *super)
{
	void *buf = rf_store_buffer(RF_STRIDE_MIN);
	bool found = buf && pread(fd, buf, RF_STRIDE_MIN, (off_t)at) == RF_STRIDE_MIN &&
		     rf_super_decode(buf, super) == RF_RECORD_OK &&
		     rf_uuid_same(super->id.area, area);

	free(buf);
	return found;
}

/* `repair --replace` moves the sequence of the others on, first in their copies. */
void rf_site_drop_replaced(struct rf_site *site)
{
	const struct rf_notice_site *w = &site->where;
	struct rf_super copy;
	uint64_t newest = 0;

	rf_each_disk (&site->store, site->disks, d)
		newest = site->seq[d] > newest ? site->seq[d] : newest;
	rf_each_disk (&site->store, site->disks, d) {
		if (site->seq[d] == newest ||
		    (super_at(site->fd[d], w->offset_bytes[d] + w->copy_bytes, w->area,
			      &copy) &&
		     copy.seq >= newest))
			continue;
		close(site->fd[d]);
		site->disks &= ~(1u << d);
	}
}

/* The start comes last: `repair --replace` puts it there. */
bool rf_site_locate(int fd, const struct rf_notice_site *where, struct rf_super *super,
		    uint64_t *base)
{
	struct rf_super s;

	for (uint32_t d = 0; d <= RF_DISKS_MAX; d++) {
		uint64_t at = d < RF_DISKS_MAX ? where->offset_bytes[d] : 0;

		if (!at && d < RF_DISKS_MAX)
			continue;
		if ((super_at(fd, at, where->area, &s) ||
		     super_at(fd, at + where->copy_bytes, where->area, &s)) &&
		    s.area_offset_bytes == at) {
			*super = s;
			*base = at;
			return true;
		}
	}
	return false;
}

bool rf_site_stands_alone(int fd, const struct rf_super *super, uint64_t base)
{
	struct rf_site site = {.disks = 0};
	bool settled = super->incompat == RF_INCOMPAT_CHANGED &&
		       rf_site_add(&site, fd, "", super, base) &&
		       rf_store_progress(&site.store) == RF_PROGRESS_SETTLED;

	rf_site_close(&site);
	return settled;
}
