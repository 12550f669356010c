/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Where the successor goes. On a new disk: to its start. On one that the area has or had:
 * behind the anchor, or, where the area is in the way, behind that. So two places are used in
 * turn.
 */
#include "change.h"
#include "daemon/lib/area/device_id.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* Links stay: their names are the ones that other hosts have, too. */
int place_absolute(char to[RF_NOTICE_PATH_BYTES], const char *path)
{
	char *here = *path == '/' ? NULL : get_current_dir_name();
	int n = snprintf(to, RF_NOTICE_PATH_BYTES, "%s%s%s", here ? here : "", here ? "/" : "",
			 path);

	free(here);
	return *path && n < (int)RF_NOTICE_PATH_BYTES
		       ? 0
		       : fail(RF_EXIT_BAD_VALUE, "'%s': wants a path of 1 to %u bytes", path,
			      RF_NOTICE_PATH_BYTES - 1);
}

/* ---- which disks ---- */

static int take_paths(struct change *c)
{
	const struct rf_area *from = &c->route.from;
	char *list, *rest;
	unsigned n = 0;
	int rc = 0;

	if (!c->wish->disks) {
		memcpy(c->path, from->where.path, sizeof(c->path));
		return __builtin_popcount(from->present) == change_old(c)->disk_count
			       ? 0
			       : fail(RF_EXIT_IO,
				      "not all %u quorum disks are here: name them all, or "
				      "with --disks those that it is to have",
				      change_old(c)->disk_count);
	}
	rest = list = need(strdup(c->wish->disks));
	while (rest && n < RF_DISKS_MAX && !rc) {
		const char *one = strsep(&rest, ",");

		rc = place_absolute(c->path[n++], one + strspn(one, " "));
	}
	if (!rc && (rest || n % 2 == 0))
		rc = fail(RF_EXIT_USAGE, "--disks %s: wants 1, 3 or 5 devices", c->wish->disks);
	free(list);
	c->plan.super.disk_count = (uint8_t)n;
	return rc;
}

static bool has_id(const struct disk *d, const char *id)
{
	return d->device_id[0] && id[0] && rf_device_is(d->fd, d->device_id, id);
}

static bool same_device(const struct disk *a, const struct disk *b)
{
	struct stat x, y;

	if (has_id(a, b->device_id) || fstat(a->fd, &x) || fstat(b->fd, &y))
		return true;
	return a->block && b->block ? x.st_rdev == y.st_rdev
				    : x.st_dev == y.st_dev && x.st_ino == y.st_ino;
}

static bool is_ours(const struct change *c, const struct disk *d)
{
	return (d->found == FOUND_GOOD || d->found == FOUND_COPY) &&
	       rf_uuid_same(rf_super_origin(&d->super), c->plan.super.origin);
}

static int judge_ours(const struct disk *d)
{
	if (d->super.place == RF_PLACE_END)
		return fail(RF_EXIT_UNSAFE,
			    "%s: there is no room beside an area in the end of a volume: move "
			    "it to other devices with --disks",
			    d->path);
	return 0;
}

/* A clone among them would be sealed in the place of the disk that the nodes use. */
static int judge_identity(const struct rf_area *from)
{
	char id[RF_DEVICE_ID_BYTES];
	struct rf_super s;
	uint64_t base;

	rf_each_disk (&from->store, from->present, d) {
		rf_device_id(id, from->fd[d]);
		if (rf_locate_confirm_area(from->fd[d], &from->where, &s, &base) &&
		    !rf_device_is(from->fd[d], id, s.device_id))
			return fail(RF_EXIT_UNSAFE,
				    "%s: is not the device that the area was made on. If it "
				    "has taken its place: `ringfence repair --accept-identity`",
				    from->where.path[d]);
	}
	return 0;
}

static int judge_new(struct change *c, const struct disk *d, bool *in_use)
{
	int rc;

	for (uint32_t v = 0; v < change_old(c)->volumes; v++)
		if (has_id(d, c->was[v].device_id))
			return fail(RF_EXIT_UNSAFE, "%s: holds the data of volume '%s'",
				    d->path, c->was[v].name);
	rc = format_refuse(d, c->wish->force, in_use);
	return rc ? rc : format_alive(d);
}

static int examine(struct change *c, unsigned i)
{
	struct disk *d = &c->plan.disk[i];
	int rc = disk_open(d, c->path[i], O_RDONLY);

	if (rc)
		return rc;
	c->plan.disks++;
	if (d->logical_bytes > RF_STRIDE_MIN)
		return fail(RF_EXIT_BAD_VALUE, "%s: a notice needs sectors of at most %u bytes",
			    d->path, RF_STRIDE_MIN);
	for (const struct disk *other = c->plan.disk; other < d; other++)
		if (same_device(d, other))
			return fail(RF_EXIT_BAD_VALUE, "%s and %s are the same device",
				    other->path, d->path);
	rc = disk_locate(d, true);
	return rc ? rc : is_ours(c, d) ? judge_ours(d) : judge_new(c, d, &c->plan.in_use[i]);
}

/* ---- where on them ---- */

static int place_on(struct change *c, unsigned i)
{
	const struct disk *d = &c->plan.disk[i];
	const uint64_t stride = c->plan.super.id.stride_bytes,
		       bytes = change_bytes(&c->plan.super);
	uint64_t first = is_ours(c, d) ? stride : 0, end = d->size_bytes, used, behind, before,
		 after;
	struct rf_super there;

	c->place[i] = is_ours(c, d) ? d->super.place : RF_PLACE_WHOLE;
	if (c->place[i] == RF_PLACE_START && c->was[0].data_offset_bytes < end)
		end = c->was[0].data_offset_bytes;
	used = behind = end = end / stride * stride;
	if (rf_locate_confirm_area(d->fd, &c->route.from.where, &there, &used))
		behind = (used + change_bytes(&there) + stride - 1) / stride * stride;
	before = used > first ? used - first : 0;
	after = end > behind ? end - behind : 0;
	if (bytes > before && bytes > after)
		return fail(RF_EXIT_BAD_VALUE,
			    "%s: no room: the new area needs %" PRIu64 " KiB, and %" PRIu64
			    " are free. Each entry less of --history saves %" PRIu64
			    " KiB; or name other --disks",
			    d->path, bytes >> 10, (before > after ? before : after) >> 10,
			    stride * c->plan.super.volumes >> 10);
	c->plan.offset_bytes[i] = bytes <= before                 ? first
				  : c->place[i] == RF_PLACE_START ? end - bytes
								  : behind;
	return 0;
}

int place_find(struct change *c)
{
	uint32_t state = rf_blob_user_max(rf_geo_payload_bytes(change_old(c)));
	int rc = judge_identity(&c->route.from);

	rc = rc ? rc : take_paths(c);

	for (unsigned i = 0; i < c->plan.super.disk_count && !rc; i++)
		rc = examine(c, i);
	rc = rc ? rc
		: format_shape(&c->plan, c->wish->has_state ? c->wish->state_bytes : state);
	if (!rc && !c->wish->offline &&
	    rf_blob_user_max(rf_geo_payload_bytes(&c->plan.super)) < state)
		return fail(RF_EXIT_UNSAFE,
			    "a leader could commit a state that no longer fits: stop all "
			    "daemons, and make --state-bytes smaller with --offline");
	for (unsigned i = 0; i < c->plan.disks && !rc; i++)
		rc = place_on(c, i);
	rc = rc ? rc : consent_no_straggler(c);
	return rc ? rc : format_timing(&c->plan);
}
