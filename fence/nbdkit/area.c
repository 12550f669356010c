/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Disks, geometry and bytes of the quorum area (area.h). */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <linux/fs.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>

#include "area.h"
#include "sync.h"
#include "ringfence/error.h"
#include "superblock.h"
#include "daemon/lib/format/assert.h"

#define DIRECT_ALIGN 4096u
#define BAD_SECTORS_MAX 4u /* in one read: each may take as long as a time-out of the disk */

__attribute__((format(printf, 4, 5))) static int refuse(char *err, size_t err_bytes, int error,
							const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(err, err_bytes, fmt, ap);
	va_end(ap);
	return error;
}

/* Of the codec, in programs that have no way of their own to say it. */
__attribute__((weak)) void rf_assert_failed(const char *what, const char *file, int line)
{
	fprintf(stderr, "ringfence: assertion failed: %s (%s:%d)\n", what, file, line);
	abort();
}

/* ---- bytes ---- */

void *rf_area_buffer(size_t bytes)
{
	size_t whole = (bytes + DIRECT_ALIGN - 1) / DIRECT_ALIGN * DIRECT_ALIGN;
	void *p = aligned_alloc(DIRECT_ALIGN, whole ? whole : DIRECT_ALIGN);

	if (p)
		memset(p, 0, whole);
	return p;
}

static int read_all(int fd, void *buf, size_t bytes, uint64_t offset)
{
	size_t done = 0;

	while (done < bytes) {
		ssize_t n = pread(fd, (char *)buf + done, bytes - done, (off_t)(offset + done));

		if (n < 0 && errno == EINTR)
			continue;
		if (n < 0)
			return -errno;
		if (n == 0)
			return -ENXIO; /* beyond its end */
		done += (size_t)n;
	}
	return 0;
}

int rf_area_read(const struct rf_area_disk *d, void *buf, size_t bytes, uint64_t offset_bytes)
{
	return read_all(d->fd, buf, bytes, d->offset_bytes + offset_bytes);
}

/* What Linux says of a sector that cannot be read (blk_errors of block/blk-core.c):
 * "I/O", "critical medium", "protection". */
bool rf_area_bad_sector(int rc)
{
	return rc == -EIO || rc == -ENODATA || rc == -EILSEQ;
}

int rf_area_read_records(const struct rf_area *a, const struct rf_area_disk *d, void *buf,
			 size_t bytes, uint64_t offset_bytes)
{
	int rc = rf_area_read(d, buf, bytes, offset_bytes), one;
	unsigned bad = 0;
	size_t at;

	if (!rf_area_bad_sector(rc))
		return rc;
	for (at = 0; at < bytes; at += a->id.stride_bytes) {
		char *record = (char *)buf + at;

		one = rf_area_read(d, record, a->sector_bytes, offset_bytes + at);
		if (one && (!rf_area_bad_sector(one) || ++bad > BAD_SECTORS_MAX))
			return one;
		if (one)
			memset(record, 0, a->sector_bytes);
		else
			rc = 0;
	}
	return rc;
}

int rf_area_write(const struct rf_area_disk *d, const void *buf, size_t bytes,
		  uint64_t offset_bytes)
{
	return rf_write_all(d->fd, buf, bytes, d->offset_bytes + offset_bytes, RWF_DSYNC);
}

/* ---- geometry ---- */

uint64_t rf_area_slot(const struct rf_area *a, uint32_t node)
{
	return (1 + 2 * (uint64_t)(node - 1)) * a->id.stride_bytes;
}

uint64_t rf_area_volume(const struct rf_area *a, uint32_t volume)
{
	return (1 + 2 * (uint64_t)a->id.nodes + volume) * a->id.stride_bytes;
}

uint64_t rf_area_region(const struct rf_area *a, uint32_t volume)
{
	return rf_area_volume(a, a->volumes) + volume * rf_claim_region_bytes(&a->id);
}

static struct rf_area_place locate_state(const struct rf_area *a, struct rf_area_place p,
					 uint64_t s, uint64_t first)
{
	uint64_t half = s / a->state_strides;

	p.kind = RF_KIND_STATE;
	p.volume = (uint32_t)(half / 2 / a->id.nodes);
	p.index = (uint32_t)(half / 2 % a->id.nodes) + 1;
	p.part = (uint32_t)(half % 2);
	p.base_bytes = (first + half * a->state_strides) * a->id.stride_bytes;
	p.room_bytes = (uint64_t)a->state_strides * a->id.stride_bytes;
	return p;
}

/* The map at the head of format.h, read backwards. */
struct rf_area_place rf_area_locate(const struct rf_area *a, uint64_t offset_bytes)
{
	uint64_t s = offset_bytes / a->id.stride_bytes, first = s, n = a->id.nodes;
	struct rf_area_place p = {.base_bytes = s * a->id.stride_bytes,
				  .room_bytes = a->id.stride_bytes};

	if (s >= a->strides)
		return p;
	p.kind = RF_KIND_SUPERBLOCK;
	if (s == 0 || s == a->strides - 1)
		return p;
	s -= 1;
	if (s < 2 * n) {
		p.kind = s % 2 ? RF_KIND_MAILBOX : RF_KIND_SLOT;
		p.index = (uint32_t)(s / 2) + 1;
		return p;
	}
	s -= 2 * n;
	if (s < a->volumes) {
		p.kind = RF_KIND_VOLUME;
		p.volume = (uint32_t)s;
		return p;
	}
	s -= a->volumes;
	if (s < a->volumes * (n + 1)) {
		p.volume = (uint32_t)(s / (n + 1));
		p.index = (uint32_t)(s % (n + 1));
		p.kind = p.index ? RF_KIND_BALLOT : RF_KIND_EPOCH;
		return p;
	}
	s -= a->volumes * (n + 1);
	if (s < (uint64_t)a->volumes * a->history) {
		p.kind = RF_KIND_HISTORY;
		p.volume = (uint32_t)(s / a->history);
		p.index = (uint32_t)(s % a->history);
		return p;
	}
	s -= (uint64_t)a->volumes * a->history;
	return locate_state(a, p, s, first - s);
}

static bool geometry_same(const struct rf_area *a, const struct rf_area *b)
{
	return !memcmp(a->id.cluster, b->id.cluster, RF_UUID_BYTES) &&
	       !memcmp(a->id.area, b->id.area, RF_UUID_BYTES) && a->id.nodes == b->id.nodes &&
	       a->id.stride_bytes == b->id.stride_bytes && a->sector_bytes == b->sector_bytes &&
	       a->volumes == b->volumes && a->history == b->history &&
	       a->state_strides == b->state_strides && a->disk_count == b->disk_count &&
	       a->strides == b->strides;
}

/* ---- disks ---- */

static int open_direct(struct rf_area_disk *d)
{
	int fd = open(d->path, O_RDWR | O_DIRECT | O_CLOEXEC);
	struct stat st;

	d->read_only = d->cached = false;
	if (fd < 0 && (errno == EROFS || errno == EACCES || errno == EPERM)) {
		d->read_only = true;
		fd = open(d->path, O_RDONLY | O_DIRECT | O_CLOEXEC);
	}
	/* A file system without direct I/O: its page cache is the one truth of
	 * this host, and writes are O_DSYNC. Never so for a device. */
	if (fd < 0 && errno == EINVAL && !stat(d->path, &st) && S_ISREG(st.st_mode)) {
		fd = open(d->path, O_RDWR | O_CLOEXEC);
		d->cached = true;
	}
	return fd < 0 ? -errno : fd;
}

static int adopt(struct rf_area *a, struct rf_area_disk *d, int fd,
		 const struct rf_disk_superblock *sb, char *err, size_t err_bytes)
{
	struct rf_area g;

	if (rf_get64(sb->incompat) & ~RF_INCOMPAT_KNOWN)
		return refuse(
			err, err_bytes, -EOPNOTSUPP,
			"area %s: features 0x%llx are unknown here; use a newer ringfence",
			d->path, (unsigned long long)rf_get64(sb->incompat));
	rf_superblock_geometry(sb, &g);
	if (a->known && !geometry_same(a, &g))
		return refuse(err, err_bytes, -EINVAL,
			      "area %s: not a disk of the same area as the first one", d->path);
	if (sb->disk_index >= g.disk_count)
		return refuse(err, err_bytes, -EINVAL, "area %s: says disk %u of %u", d->path,
			      sb->disk_index, g.disk_count);
	if (!a->known) {
		g.disks = a->disks;
		g.way = a->way;
		memcpy(g.disk, a->disk, sizeof(g.disk));
		*a = g;
		a->known = true;
	}
	d->offset_bytes = rf_get64(sb->area_offset_bytes);
	d->index = sb->disk_index;
	if (rf_get64(sb->ro_compat))
		d->read_only = true;
	d->fd = fd;
	return 0;
}

static int refuse_content(const struct rf_area_disk *d, uint64_t bytes, uint64_t needs,
			  char *err, size_t err_bytes)
{
	if (needs > bytes)
		return refuse(err, err_bytes, -ENODATA,
			      "area %s: the device has %" PRIu64
			      " bytes, its area needs %" PRIu64
			      ": it was cut, or copied to a smaller one; give it its size back",
			      d->path, bytes, needs);
	return refuse(err, err_bytes, -ENODATA,
		      "area %s: no readable superblock at its head or tail; see `ringfence "
		      "verify`",
		      d->path);
}

static bool locate(const struct rf_area *a, int fd, struct rf_disk_superblock *sb)
{
	struct rf_super s;
	uint64_t base;

	if (!rf_site_locate(fd, &a->way.where, &s, &base))
		return false;
	rf_super_encode(sb, &s, 0);
	return true;
}

static bool needs_notice(const struct rf_area *a, int fd, const struct rf_disk_superblock *sb)
{
	struct rf_super s;

	return rf_super_decode(sb, &s) == RF_RECORD_OK && s.incompat &&
	       (!a->way.followed || !rf_site_stands_alone(fd, &s, s.area_offset_bytes));
}

static int open_disk(struct rf_area *a, struct rf_area_disk *d, char *err, size_t err_bytes)
{
	struct rf_disk_superblock *sb;
	int fd = open_direct(d), rc;
	uint64_t bytes, needs;

	if (fd < 0)
		return refuse(err, err_bytes, fd, "area %s: cannot open: %s", d->path,
			      rf_error_text(-fd));
	sb = rf_area_buffer(DIRECT_ALIGN);
	if (!sb)
		rc = refuse(err, err_bytes, -ENOMEM, "out of memory");
	else if (a->way.routed && !locate(a, fd, sb))
		rc = refuse(err, err_bytes, -ENODATA,
			    "area %s: does not hold the area that has moved there", d->path);
	else if (!a->way.routed && rf_superblock_find(fd, &bytes, sb, &needs))
		rc = refuse_content(d, bytes, needs, err, err_bytes);
	else if (!a->way.routed && needs_notice(a, fd, sb))
		rc = refuse(err, err_bytes, -EXDEV,
			    "area %s: was changed, and the notice of that is lost", d->path);
	else
		rc = adopt(a, d, fd, sb, err, err_bytes);
	free(sb);
	if (rc)
		close(fd);
	return rc;
}

int rf_area_add(struct rf_area *a, const char *path, char *err, size_t err_bytes)
{
	struct rf_area_disk *d = &a->disk[a->disks];

	if (a->disks == RF_DISKS_MAX)
		return refuse(err, err_bytes, -EINVAL, "area: more than %u disks",
			      RF_DISKS_MAX);
	memset(d, 0, sizeof(*d));
	d->path = path;
	d->fd = -1;
	pthread_mutex_init(&d->open_lock, NULL);
	a->disks++;
	return 0;
}

unsigned rf_area_majority(const struct rf_area *a)
{
	return a->disk_count / 2 + 1;
}

static bool duplicate_disk(const struct rf_area *a, unsigned i)
{
	unsigned k;

	for (k = 0; k < i; k++)
		if (a->disk[k].fd >= 0 && a->disk[k].index == a->disk[i].index)
			return true;
	return false;
}

static int open_disks(struct rf_area *a, char *err, size_t err_bytes)
{
	unsigned i, have = 0;

	err[0] = 0;
	for (i = 0; i < a->disks; i++) {
		int rc = open_disk(a, &a->disk[i], err, err_bytes);

		if (rc == -EXDEV && !a->way.followed)
			return rc;
		if (rc)
			continue;
		if (duplicate_disk(a, i))
			return refuse(err, err_bytes, -EINVAL,
				      "area %s: disk %u of the area is listed twice",
				      a->disk[i].path, a->disk[i].index);
		have++;
	}
	if (!a->known)
		return err[0] ? -ENODATA : refuse(err, err_bytes, -EINVAL, "no area= given");
	if (a->disks > a->disk_count)
		return refuse(err, err_bytes, -EINVAL, "area: %u disks listed, it has %u",
			      a->disks, a->disk_count);
	if (have < rf_area_majority(a) && !err[0])
		return refuse(err, err_bytes, -ENODATA,
			      "area: %u of its %u disks listed, a majority (%u) is needed",
			      have, a->disk_count, rf_area_majority(a));
	return have < rf_area_majority(a) ? -ENODATA : 0;
}

/* Takes the disks that the notices lead to. False: no majority of them was found. */
static bool follow(struct rf_area *a, const char *const *paths, unsigned count, unsigned flags)
{
	const struct rf_site *site;
	struct rf_route r;
	char err[64];
	bool most;

	rf_area_close(a);
	a->known = false;
	a->way.followed = true;
	a->way.routed = rf_route_find(&r, paths, count, flags);
	site = rf_route_site(&r, a->way.successor);
	a->way.where = site->where;
	if (a->way.routed)
		count = site->disks ? site->store.super.disk_count : 1;
	for (unsigned i = 0; i < count; i++)
		if (!(flags & RF_ROUTE_LOCAL) || site->disks >> i & 1)
			rf_area_add(a, a->way.routed ? a->way.where.path[i] : paths[i], err,
				    sizeof(err));
	most = rf_store_most(&site->store, site->disks);
	rf_route_close(&r);
	return most;
}

int rf_area_open(struct rf_area *a, char *err, size_t err_bytes)
{
	int rc = a->way.successor ? -EXDEV : open_disks(a, err, err_bytes);
	const char *paths[RF_DISKS_MAX] = {NULL};
	unsigned count = a->disks;

	if (rc != -EXDEV)
		return rc;
	for (unsigned i = 0; i < count; i++)
		paths[i] = a->disk[i].path;
	if (!a->way.local || !follow(a, paths, count, RF_ROUTE_LOCAL))
		follow(a, paths, count, 0);
	return open_disks(a, err, err_bytes);
}

void rf_area_close(struct rf_area *a)
{
	unsigned i;

	for (i = 0; i < a->disks; i++)
		if (a->disk[i].fd >= 0)
			close(a->disk[i].fd);
	a->disks = 0;
}

void rf_area_forked(struct rf_area *a)
{
	unsigned i;

	for (i = 0; i < a->disks; i++) {
		pthread_mutex_init(&a->disk[i].open_lock, NULL);
		atomic_store(&a->disk[i].reading, 0);
	}
}

bool rf_area_disk_ready(struct rf_area *a, struct rf_area_disk *d)
{
	char err[256];
	bool ready;

	pthread_mutex_lock(&d->open_lock);
	ready = d->fd >= 0 || !open_disk(a, d, err, sizeof(err));
	if (ready && duplicate_disk(a, (unsigned)(d - a->disk))) {
		close(d->fd);
		d->fd = -1;
		ready = false;
	}
	pthread_mutex_unlock(&d->open_lock);
	return ready;
}

struct rf_area_disk *rf_area_disk_by_index(struct rf_area *a, uint32_t index)
{
	unsigned i;

	for (i = 0; i < a->disks; i++)
		if (rf_area_disk_ready(a, &a->disk[i]) && a->disk[i].index == index)
			return &a->disk[i];
	return NULL;
}
