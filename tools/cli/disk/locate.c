/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Finding the area, and making one set of several disks.
 *
 * At the start its superblock is in stride 0; at the end the copy is the last
 * stride of the device, whatever the stride (4 KiB to 64 KiB). When neither is
 * readable, places are tried where a device that grew may have ended before, and both
 * ends are searched for any superblock: the copy of an area in the head lies where only
 * the lost superblock could tell.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>

#include "daemon/lib/area/superblock.h"
#include "disk.h"
#include "tools/common/tool.h"

#define SEARCH_BYTES (64ull << 20) /* at each end of the device */
#define BAD_READS_MAX 4u
#define FORMER_READS 256u /* of each device that a host has: udev asks */
#define FORMER_READS_DEEP 16384u

static void damaged(struct disk *d, enum rf_record_verdict v, uint64_t at)
{
	if (d->found != FOUND_NOTHING)
		return;
	d->found = FOUND_DAMAGED;
	d->verdict = v;
	d->verdict_at_bytes = at;
}

static bool looks_like_super(const void *raw)
{
	const struct rf_disk_header *h = raw;

	return rf_get32(h->magic) == RF_DISK_MAGIC && rf_get16(h->kind) == RF_KIND_SUPERBLOCK;
}

/* A readable superblock at `at` tells where stride 0 is. Reading what it says
 * about its part and geometry only; the device may have grown or been copied. */
static bool accept_super(struct disk *d, const void *raw, uint64_t at)
{
	uint32_t part = rf_get32(((const struct rf_disk_header *)raw)->part);
	struct rf_super s;
	enum rf_record_verdict v;

	if (!looks_like_super(raw))
		return false;
	v = rf_super_decode(raw, &s);
	if (v == RF_RECORD_OK && part && rf_geo_copy(&s) > at)
		v = RF_RECORD_MISPLACED;
	if (v != RF_RECORD_OK) {
		damaged(d, v, at);
		return false;
	}
	d->super = s;
	d->base_bytes = part ? at - rf_geo_copy(&s) : at;
	d->found = part ? FOUND_COPY : FOUND_GOOD;
	return true;
}

/* A place that cannot be read says nothing of the others: the first such error is kept, and
 * counts only when there is no area anywhere else. */
static void unread(int *error, int rc)
{
	if (!*error)
		*error = rc;
}

static bool try_at(struct disk *d, void *buf, uint64_t at, int *error)
{
	int rc;

	if (at + RF_RECORD_BYTES > d->size_bytes)
		return false;
	rc = disk_read(d, buf, RF_RECORD_BYTES, at);
	if (!rc)
		return accept_super(d, buf, at);
	unread(error, rc);
	return false;
}

static bool try_end(struct disk *d, void *buf, int *error)
{
	uint32_t stride;

	for (stride = RF_STRIDE_MIN; stride <= RF_STRIDE_MAX; stride *= 2)
		if (d->size_bytes >= 2 * stride &&
		    try_at(d, buf, d->size_bytes / stride * stride - stride, error))
			return true;
	return false;
}

static bool search_chunk(struct disk *d, const char *chunk, size_t bytes, uint64_t at)
{
	size_t i;

	for (i = 0; i + RF_RECORD_BYTES <= bytes; i += RF_STRIDE_MIN)
		if (accept_super(d, chunk + i, at + i))
			return true;
	return false;
}

/* A chunk with a bad sector in it, stride by stride. Each may take as long as a time-out of
 * the device: after some of them it is the device, not a sector. */
static bool search_singly(struct disk *d, char *buf, size_t bytes, uint64_t at, int *error,
			  unsigned *bad)
{
	for (size_t i = 0; i < bytes && *bad < BAD_READS_MAX; i += RF_STRIDE_MIN) {
		int rc = disk_read(d, buf, RF_RECORD_BYTES, at + i);

		if (!rc && accept_super(d, buf, at + i))
			return true;
		if (rc)
			unread(error, rc);
		*bad += rc != 0;
	}
	return false;
}

static bool search(struct disk *d, uint64_t from, uint64_t to, int *error)
{
	char *chunk = disk_buffer(DISK_READ_MAX);
	unsigned bad = 0;
	uint64_t at;
	bool found = false;

	for (at = from; at < to && !found && bad < BAD_READS_MAX; at += DISK_READ_MAX) {
		size_t bytes = to - at < DISK_READ_MAX ? to - at : DISK_READ_MAX;

		bytes -= bytes % RF_RECORD_BYTES;
		if (!bytes)
			break;
		found = disk_read(d, chunk, bytes, at)
				? search_singly(d, chunk, bytes, at, error, &bad)
				: search_chunk(d, chunk, bytes, at);
	}
	free(chunk);
	return found;
}

static bool search_ends(struct disk *d, int *error)
{
	uint64_t size = d->size_bytes, tail = 0;

	if (search(d, 0, size < SEARCH_BYTES ? size : SEARCH_BYTES, error))
		return true;
	if (size <= SEARCH_BYTES)
		return false;
	if (size > 2 * SEARCH_BYTES)
		tail = size - SEARCH_BYTES;
	else
		tail = SEARCH_BYTES;
	return search(d, tail / RF_STRIDE_MAX * RF_STRIDE_MAX, size, error);
}

/* The device grew, and the area lies where it ended before. */
static bool search_former(struct disk *d, unsigned reads, int *error)
{
	int one = 0;

	if (!rf_super_former(d->fd, reads, &d->super, &d->base_bytes, &one)) {
		if (one)
			unread(error, -one);
		return false;
	}
	d->found = FOUND_COPY;
	return true;
}

/* Only the copy was found at first: is the superblock itself good too? */
static void confirm_start(struct disk *d, void *buf)
{
	struct rf_super s;

	if (d->found != FOUND_COPY || disk_read(d, buf, RF_RECORD_BYTES, d->base_bytes) ||
	    !looks_like_super(buf) || rf_super_decode(buf, &s) != RF_RECORD_OK ||
	    memcmp(s.id.area, d->super.id.area, RF_UUID_BYTES))
		return;
	d->super = s;
	d->found = FOUND_GOOD;
}

int disk_locate(struct disk *d, bool deep)
{
	void *buf = disk_buffer(RF_STRIDE_MIN);
	int error = 0;
	bool found = try_at(d, buf, 0, &error) || try_end(d, buf, &error) ||
		     search_former(d, deep ? FORMER_READS_DEEP : FORMER_READS, &error) ||
		     (deep && search_ends(d, &error));

	if (found && d->super.incompat)
		disk_follow(d);
	if (found)
		confirm_start(d, buf);
	free(buf);
	return found || !error
		       ? 0
		       : disk_failed(d, error, "read error while looking for the quorum area");
}

/* ---- sets ---- */

bool disk_same_area(const struct disk_set *set, const struct disk *d)
{
	const struct rf_super *a = &set->super, *b = &d->super;

	return !memcmp(a->id.cluster, b->id.cluster, RF_UUID_BYTES) &&
	       !memcmp(a->id.area, b->id.area, RF_UUID_BYTES) && a->id.nodes == b->id.nodes &&
	       a->id.stride_bytes == b->id.stride_bytes && a->volumes == b->volumes &&
	       a->history == b->history && a->state_strides == b->state_strides;
}

int disk_unfit(const struct disk *d)
{
	if (d->found == FOUND_NOTHING)
		return fail(RF_EXIT_BAD_VALUE,
			    "%s: not ours: no ringfence area at its start or end", d->path);
	if (d->left)
		return fail(RF_EXIT_BAD_VALUE,
			    "%s: no quorum disk any more: its area has moved, `ringfence "
			    "change %s` says where",
			    d->path, d->path);
	if (d->found == FOUND_DAMAGED)
		return fail(
			RF_EXIT_BAD_DATA,
			"%s: superblock at byte %llu is %s, and no readable copy was found: "
			"`ringfence verify` says more",
			d->path, (unsigned long long)d->verdict_at_bytes,
			record_verdict_words(d->verdict));
	return 0;
}

static int set_judge(struct disk_set *set, const struct disk *d)
{
	int rc = set->any && d->left ? 0 : disk_unfit(d);

	if (rc)
		return rc;
	if (d == set->disk)
		set->super = d->super;
	if (!disk_same_area(set, d))
		return fail(RF_EXIT_BAD_DATA,
			    "%s and %s hold different areas (clusters '%s' and '%s'): "
			    "look at one at a time",
			    set->disk[0].path, d->path, set->super.cluster_name,
			    d->super.cluster_name);
	return 0;
}

/* One more disk. Exit code; it said why. */
static int set_add(struct disk_set *set, const char *path)
{
	struct disk *d = &set->disk[set->count];
	int rc = disk_open(d, path, O_RDONLY);

	if (rc)
		return rc;
	rc = disk_locate(d, true);
	if (!rc)
		rc = set_judge(set, d);
	if (rc)
		disk_close(d);
	else
		set->count++;
	return rc;
}

static int open_all(struct disk_set *set, int argc, char **argv, bool any)
{
	int i, rc = 0;

	*set = (struct disk_set){.any = any};
	for (i = 0; i < argc && !rc; i++)
		rc = set_add(set, argv[i]);
	if (rc)
		disk_set_close(set);
	return rc;
}

int disk_set_open(struct disk_set *set, int argc, char **argv)
{
	return open_all(set, argc, argv, false);
}

int disk_set_open_any(struct disk_set *set, int argc, char **argv)
{
	return open_all(set, argc, argv, true);
}

/* What counted is on a majority of the disks: fewer may all have missed it. */
void disk_set_note(const struct disk_set *set)
{
	unsigned disks = set->super.disk_count;

	if (set->count && set->count < disks / 2 + 1)
		note("the area has %u disks and this is %u of them: the newest may lie on the "
		     "others",
		     disks, set->count);
}

int disk_set_open_some(struct disk_set *set, int argc, char **argv)
{
	int i, rc, first = 0;

	*set = (struct disk_set){.count = 0};
	for (i = 0; i < argc; i++) {
		rc = set_add(set, argv[i]);
		first = first ? first : rc;
		/* one of another area is not missing: it was not meant */
		if (rc == RF_EXIT_BAD_DATA && set->disk[set->count].found != FOUND_DAMAGED) {
			disk_set_close(set);
			return rc;
		}
	}
	if (!set->count)
		return first;
	if (first)
		note("going on without it: %u of the %d disks given", set->count, argc);
	disk_set_note(set);
	return 0;
}

void disk_set_close(struct disk_set *set)
{
	while (set->count)
		disk_close(&set->disk[--set->count]);
}
