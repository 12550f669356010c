/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Opening the quorum disks of an area, see open.h. */
#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "open.h"
#include "daemon/lib/format/timing.h"
#include "device_id.h"
#include "daemon/lib/log/log.h"
#include "multipath.h"
#include "ringfence/error.h"
#include "superblock.h"

/* ---- one disk ---- */

static uint32_t sector_bytes(int fd)
{
	int bytes = 0;

	return ioctl(fd, BLKSSZGET, &bytes) == 0 && bytes >= 512 ? (uint32_t)bytes : 512;
}

/* What lies beyond the end of a device cannot be written, and was there once. */
static int check_size(const char *path, int fd, const struct rf_super *s, uint64_t base,
		      struct rf_area_message *m)
{
	uint64_t end = base + s->area_strides * s->id.stride_bytes, size = rf_device_bytes(fd);

	if (size >= end)
		return 0;
	return rf_area_refuse(
		m, -ENOSPC,
		"%s: has %llu bytes, its area needs %llu: the device shrank, or is a part "
		"of the one it was made on; give it its size back",
		path, (unsigned long long)size, (unsigned long long)end);
}

static int check_disk(const struct rf_config *c, const char *path, int fd,
		      const struct rf_super *s, uint64_t base, struct rf_area_message *m)
{
	char id[RF_DEVICE_ID_BYTES];

	if (strcmp(s->cluster_name, c->cluster) != 0)
		return rf_area_refuse(
			m, -EMEDIUMTYPE,
			"%s: belongs to cluster '%s', the configuration says '%s': wrong "
			"device, or a LUN of another cluster",
			path, s->cluster_name, c->cluster);
	/* a quorum export shows a changed area alone, wherever that lies */
	if (base != s->area_offset_bytes &&
	    !(s->changes && !base &&
	      rf_device_bytes(fd) == s->area_strides * s->id.stride_bytes))
		return rf_area_refuse(
			m, -EMEDIUMTYPE,
			"%s: the area was made for offset %llu of its device and lies at "
			"%llu: a copy, or the device was resized",
			path, (unsigned long long)s->area_offset_bytes,
			(unsigned long long)base);
	if (sector_bytes(fd) > s->sector_bytes)
		return rf_area_refuse(
			m, -EINVAL,
			"%s: sectors of %u bytes, the area was made for %u: format it anew",
			path, sector_bytes(fd), s->sector_bytes);
	rf_device_id(id, fd);
	if (!rf_device_is(fd, id, s->device_id))
		return rf_area_refuse(
			m, -EMEDIUMTYPE,
			"%s: is device '%s', the area was made on '%s': a snapshot, a clone "
			"or a wrong LUN. If it has taken the place of that one: `ringfence "
			"repair --accept-identity`",
			path, id, s->device_id);
	return check_size(path, fd, s, base, m);
}

/* Disks of one area agree on everything but their index. */
static int same_area(const char *path, const struct rf_super *a, const struct rf_super *b,
		     struct rf_area_message *m)
{
	struct rf_super x = *a, y = *b;

	x.disk_index = y.disk_index = 0;
	x.area_offset_bytes = y.area_offset_bytes = 0;
	x.place = y.place = 0;
	x.seq = y.seq = 0;
	x.incompat |= RF_INCOMPAT_MOVED;
	y.incompat |= RF_INCOMPAT_MOVED;
	memset(x.device_id, 0, sizeof(x.device_id));
	memset(y.device_id, 0, sizeof(y.device_id));
	if (memcmp(x.id.area, y.id.area, RF_UUID_BYTES) != 0)
		return rf_area_refuse(m, -EMEDIUMTYPE, "%s: a quorum disk of another area",
				      path);
	if (memcmp(&x, &y, sizeof(x)) != 0)
		return rf_area_refuse(
			m, -EMEDIUMTYPE,
			"%s: its superblock differs from that of the other quorum disks: "
			"compare with `ringfence dump --record superblock`",
			path);
	return 0;
}

/* What was found under a path. */
struct found {
	int fd;
	bool changed; /* it has a superblock with an incompat bit */
	struct rf_super super;
	uint64_t base;
	uint64_t seq; /* the higher one of its two superblocks */
};

/*
 * `ringfence repair --replace` gives the superblocks of all other disks a new sequence: first
 * their copies, then themselves. So a disk of which neither has it, while another shows it, was
 * replaced. What it has missed since is not like a missed write: others count with the new one.
 */
static int check_replaced(const struct found *f, const char *path, uint64_t newest,
			  struct rf_area_message *m)
{
	if (f->seq >= newest)
		return 0;
	return rf_area_refuse(
		m, -ESTALE,
		"%s: was quorum disk %u of '%s' until it was replaced: not used any more", path,
		f->super.disk_index + 1u, f->super.cluster_name);
}

static void read_copy(struct found *f)
{
	uint8_t *buffer = aligned_alloc(RF_STRIDE_MIN, RF_STRIDE_MIN);
	struct rf_super copy;
	int error;

	f->seq = f->super.seq;
	if (buffer &&
	    rf_super_try(f->fd, buffer, f->base + rf_geo_copy(&f->super), &copy, &error) ==
		    RF_RECORD_OK &&
	    copy.seq > f->seq && !memcmp(copy.id.area, f->super.id.area, RF_UUID_BYTES))
		f->seq = copy.seq;
	free(buffer);
}

/* nbd without a server, loop without a file: the device is there before its bytes are. */
static bool no_medium(int fd)
{
	struct stat st;

	return fstat(fd, &st) == 0 && S_ISBLK(st.st_mode) && !rf_device_bytes(fd);
}

/* What is found first on a changed disk may be an earlier area. */
static int find_changed(const struct rf_area *a, const char *path, const struct rf_super *known,
			struct found *f, struct rf_area_message *m)
{
	const uint8_t *wanted = known ? known->id.area : a->routed ? a->where.area : NULL;

	if ((wanted && rf_uuid_same(wanted, f->super.id.area)) ||
	    (a->routed && rf_site_locate(f->fd, &a->where, &f->super, &f->base)) ||
	    (!f->super.incompat && !a->routed))
		return 0;
	if (a->routed)
		return rf_area_refuse(
			m, -ESTALE,
			"%s: no quorum disk of this area any more: see `ringfence change %s`",
			path, path);
	if (!known && rf_site_stands_alone(f->fd, &f->super, f->base))
		return 0;
	return rf_area_refuse(m, -EBADMSG,
			      "%s: its area was changed, and the notice of that is lost: name "
			      "the disks that it has now in `area`",
			      path);
}

/* Opens a quorum disk, or its multipath map if `path` is a single path. Both are the same LUN,
 * and all I/O is direct, so the daemon can use either. Returns a descriptor, or -1 with errno.
 */
static int open_disk(const char *path, int flags)
{
	dev_t device = rf_block_device_number(path);
	struct rf_dm_device map;
	char node[sizeof("/dev/") + sizeof(map.node)];
	int fd = -1;

	flags |= O_DIRECT | O_CLOEXEC;
	if (device && rf_multipath_find_map("/sys", device, &map)) {
		snprintf(node, sizeof(node), "/dev/%s", map.node);
		fd = open(node, flags);
	}
	return fd >= 0 ? fd : open(path, flags);
}

/* known: the superblock of a disk of the same area, or NULL. was: see rf_super_find(). flags:
 * to open it with. */
static int find_disk(const struct rf_area *a, const struct rf_config *c, const char *path,
		     int flags, const struct rf_super *known, uint64_t was, struct found *f,
		     struct rf_area_message *m)
{
	int rc;

	f->changed = false;
	f->fd = open_disk(path, flags);
	if (f->fd < 0)
		return rf_area_refuse(m, -errno, "%s: cannot be opened: %s", path,
				      rf_error_text(errno));
	rc = no_medium(f->fd) ? rf_area_refuse(m, -ENXIO, "%s: has no medium (0 bytes)", path)
			      : rf_super_find(f->fd, path, known, was, &f->super, &f->base, m);
	f->changed = !rc && f->super.incompat;
	if (!rc)
		rc = find_changed(a, path, known, f, m);
	if (!rc)
		rc = check_disk(c, path, f->fd, &f->super, f->base, m);
	if (!rc && known)
		rc = same_area(path, known, &f->super, m);
	if (rc)
		close(f->fd);
	else
		read_copy(f);
	return rc;
}

static int take_disk(struct rf_area *a, const struct rf_config *c, uint32_t path,
		     uint32_t *good, struct found *f, struct rf_area_message *m)
{
	const char *name = a->disks.disk[path];
	uint32_t disk;
	int rc;

	rc = find_disk(a, c, name, O_RDWR, *good ? &a->super : NULL, 0, f, m);
	if (rc)
		return rc;
	disk = f->super.disk_index;
	if (a->fd[disk] >= 0) {
		close(f->fd);
		return rf_area_refuse(m, -EMEDIUMTYPE, "%s: quorum disk %u is given twice",
				      name, disk);
	}
	if (!*good)
		a->super = f->super;
	a->fd[disk] = f->fd;
	a->offset[disk] = f->base;
	a->path[disk] = path;
	(*good)++;
	return 0;
}

/* Once all are known: those that were replaced are none. */
static void drop_replaced(struct rf_area *a, const struct found *found, uint32_t *good,
			  struct rf_area_message *m)
{
	uint64_t newest = 0;

	for (uint32_t d = 0; d < RF_DISKS_MAX; d++)
		if (a->fd[d] >= 0 && found[a->path[d]].super.seq > newest)
			newest = found[a->path[d]].super.seq;
	for (uint32_t d = 0; d < RF_DISKS_MAX; d++) {
		if (a->fd[d] < 0 ||
		    !check_replaced(&found[a->path[d]], a->disks.disk[a->path[d]], newest, m))
			continue;
		rf_log(RF_LOG_WARNING, "disk-missing: %s", m->text);
		close(a->fd[d]);
		a->fd[d] = -1;
		a->path[d] = UINT32_MAX;
		(*good)--;
	}
}

/* Where the area on this path began, as it was used; 0 = at the start, or never used. */
static uint64_t was_at(const struct rf_area *a, uint32_t path)
{
	for (uint32_t d = 0; d < a->super.disk_count; d++)
		if (a->path[d] == path)
			return a->offset[d];
	return 0;
}

int rf_area_find(const struct rf_area *a, const struct rf_config *c, uint32_t path,
		 uint64_t newest, struct rf_area_disk *disk, char *err, size_t err_bytes)
{
	struct rf_area_message m = {err, err_bytes};
	const char *name = a->disks.disk[path];
	struct found f;
	int rc;

	/* udev takes every end of writing for a change, and probes the device */
	rc = find_disk(a, c, name, disk->use ? O_RDWR : O_RDONLY, &a->super, was_at(a, path),
		       &f, &m);
	if (rc)
		return rc;
	rc = check_replaced(&f, name, newest, &m);
	disk->fd = f.fd;
	disk->disk = f.super.disk_index;
	disk->offset = f.base;
	disk->seq = f.super.seq;
	if (rc || !disk->use) {
		close(f.fd);
		disk->fd = -1;
	}
	return rc;
}

/* ---- the area ---- */

static int check_area(const struct rf_area *a, const struct rf_config *c, uint32_t index,
		      struct rf_area_message *m)
{
	const struct rf_super *s = &a->super;

	if (a->disks.disks != s->disk_count)
		return rf_area_refuse(
			m, -EINVAL,
			"%s: the area has %u quorum disks, the configuration names %u",
			a->disks.disk[0], s->disk_count, a->disks.disks);
	if (c->node > s->id.nodes)
		return rf_area_refuse(m, -EINVAL,
				      "node-id %u: the area on %s was made for nodes 1 to %u",
				      c->node, a->disks.disk[0], s->id.nodes);
	return rf_config_compare(c, index, s, m->text, m->bytes);
}

bool rf_area_may_come(int rc)
{
	switch (rc) {
	case 0:
	case -EBADMSG:     /* damaged */
	case -ENOMEDIUM:   /* blank */
	case -EMEDIUMTYPE: /* somebody else's */
	case -EINVAL:      /* the configuration */
	case -ESRCH:
	case -ENOSPC:
	case -ESTALE:
	case -EACCES:
	case -EPERM:
	case -EROFS:
	case -ENOMEM:
		return false;
	default:
		return true;
	}
}

/* Of the disks that are not there: why each may come later; else why one never does. */
struct missing {
	int rc; /* 0 = none */
	char text[400];
};

static void note_missing(struct missing *x, int rc, const char *text)
{
	bool late = rf_area_may_come(rc), before = rf_area_may_come(x->rc);
	size_t used = late && before ? strlen(x->text) : 0;

	rf_log(RF_LOG_WARNING, "disk-missing: %s", text);
	if (before && !late)
		return;
	snprintf(x->text + used, sizeof(x->text) - used, "%s%s", used ? "; " : "", text);
	x->rc = rc;
}

/* -EXDEV: it was changed, and notices have not been followed yet. */
static int open_disks(struct rf_area *a, const struct rf_config *c, uint32_t index,
		      bool followed, char *err, size_t err_bytes)
{
	struct rf_area_message m = {err, err_bytes};
	struct found found[RF_DISKS_MAX];
	struct missing missing = {.rc = 0};
	uint32_t good = 0;
	int rc = 0;

	for (uint32_t d = 0; d < RF_DISKS_MAX; d++) {
		a->fd[d] = -1;
		a->path[d] = UINT32_MAX;
	}
	for (uint32_t d = 0; d < a->disks.disks && !rc; d++) {
		rc = take_disk(a, c, d, &good, &found[d], &m);
		if (found[d].changed && !followed) {
			rf_area_close(a);
			return -EXDEV;
		}
		/* a disk that is missing is tolerated in a set, a wrong one is not */
		if (rc && rc != -EMEDIUMTYPE && a->disks.disks > 1) {
			note_missing(&missing, rc, err);
			rc = 0;
		}
	}
	if (!rc)
		drop_replaced(a, found, &good, &m);
	if (!rc && good < a->disks.disks / 2 + 1)
		rc = missing.rc ? rf_area_refuse(&m, missing.rc, "%s", missing.text) : -ESTALE;
	if (!rc)
		rc = check_area(a, c, index, &m);
	if (!rc)
		rc = rf_area_find_volumes(a, c, index, &m);
	if (rc)
		rf_area_close(a);
	return rc == -ENOMEDIUM ? -EBADMSG : rc;
}

int rf_area_open_successor(struct rf_area *a, const struct rf_config *c, uint32_t index,
			   uint64_t successor, char *err, size_t err_bytes)
{
	int rc;

	memset(a, 0, sizeof(*a));
	a->disks = c->area[index];
	rc = successor ? -EXDEV : open_disks(a, c, index, false, err, err_bytes);
	if (rc != -EXDEV)
		return rc;
	rc = rf_area_follow(a, successor, err, err_bytes);
	return rc ? rc : open_disks(a, c, index, true, err, err_bytes);
}

int rf_area_open(struct rf_area *a, const struct rf_config *c, uint32_t index, char *err,
		 size_t err_bytes)
{
	return rf_area_open_successor(a, c, index, 0, err, err_bytes);
}

void rf_area_close(struct rf_area *a)
{
	for (uint32_t d = 0; d < RF_DISKS_MAX; d++) {
		if (a->fd[d] >= 0)
			close(a->fd[d]);
		a->fd[d] = -1;
	}
}
