/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * `ringfence repair --replace`: a blank device becomes the quorum disk that is missing. Why
 * that is safe while nodes run stands in resync.c; the steps are in its order.
 */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "daemon/lib/area/device_id.h"
#include "daemon/lib/sys/clock.h"
#include "tools/cli/format/format.h"
#include "daemon/lib/format/timing.h"
#include "tools/cli/output.h"
#include "resync.h"
#include "repair.h"
#include "tools/common/tool.h"

#define POLL_MS 50
#define RELEASE_TIMEOUT_MS                                                                    \
	60000u /* nodes look for blank disks several times a minute (daemon/storage/reopen.c) \
		*/
#define ADOPT_TIMEOUT_MS 30000u

struct disk_replacement {
	const struct disk_set *set; /* the others */
	struct disk disk;           /* the new one */
	struct rf_super super;      /* that it gets */
	struct merge_reader merge;
	uint64_t seq[RF_NODES_MAX + 1]; /* of each slot, as first seen; 0 = unreadable */
	bool is_alive[RF_NODES_MAX + 1];
	char host[RF_NODES_MAX + 1][RF_HOST_BYTES];
};

/* ---- is it the right device, and one that may be written? ---- */

/* Newer than those of all others: that is how a disk that was replaced is known
 * (daemon/lib/area/area.c). */
static uint64_t next_superblock_seq(const struct disk_set *set)
{
	return rf_area_newest_seq(&set->area) + 1;
}

/* Every given disk receives the new sequence, which would make a replaced disk valid again. */
static int reject_nonmembers(const struct disk_set *set)
{
	for (const struct disk *d = set->disk; d < set->disk + set->count; d++)
		if (d->role != DISK_MEMBER)
			return fail(RF_EXIT_BAD_VALUE,
				    "%s: cannot be used as a source, because %s. Name only the "
				    "remaining quorum disks",
				    d->path, disk_role_text(d->role));
	return 0;
}

static int choose_missing_disk_index(struct disk_replacement *j)
{
	unsigned i = 0;

	while (rf_area_has_disk(&j->set->area, i))
		i++;
	if (i >= j->set->area.super.disk_count)
		return fail(RF_EXIT_BAD_VALUE,
			    "no quorum disk of '%s' is missing: all %u were "
			    "given",
			    j->set->area.super.cluster_name, j->set->area.super.disk_count);
	if (!rf_area_has_majority(&j->set->area))
		return fail(RF_EXIT_BAD_VALUE,
			    "the area has %u quorum disks: give all that are left, a majority "
			    "at least",
			    j->set->area.super.disk_count);
	j->super = j->set->area.super;
	j->super.disk_index = (uint8_t)i;
	j->super.seq = next_superblock_seq(j->set);
	return 0;
}

static int check_replacement_contents(const struct disk_replacement *j)
{
	const struct disk *d = &j->disk;
	bool in_use;

	if ((d->found == FOUND_GOOD || d->found == FOUND_COPY) &&
	    rf_area_compare(&j->set->area.super, &d->super) != RF_AREA_OTHER) {
		if (d->super.disk_index != j->super.disk_index)
			return fail(RF_EXIT_BAD_VALUE, "%s: is disk %u of the area itself",
				    d->path, d->super.disk_index + 1);
		if (d->super.seq + 1 >= j->super.seq)
			return fail(RF_EXIT_BAD_VALUE,
				    "%s: is disk %u of the area, and was not replaced: nodes "
				    "use it again by themselves; `ringfence repair` mends "
				    "single records",
				    d->path, d->super.disk_index + 1);
		return 0; /* it was, and comes back */
	}
	return format_check_device(d, false, &in_use);
}

static int check_replacement_geometry(struct disk_replacement *j)
{
	const struct disk *d = &j->disk;
	uint32_t stride = j->super.id.stride_bytes;
	uint64_t strides = d->size_bytes / stride;

	if (d->logical_bytes > j->super.sector_bytes || d->physical_bytes > stride)
		return fail(RF_EXIT_BAD_VALUE,
			    "%s: has larger sectors than the area was made for", d->path);
	if (strides < j->super.area_strides)
		return fail(RF_EXIT_BAD_VALUE,
			    "%s: too small: %" PRIu64 " bytes, the area needs %" PRIu64,
			    d->path, d->size_bytes, j->super.area_strides * stride);
	j->super.area_offset_bytes =
		j->super.place == RF_PLACE_END ? (strides - j->super.area_strides) * stride : 0;
	memcpy(j->super.device_id, d->device_id, sizeof(j->super.device_id));
	for (unsigned i = 0; i < j->set->count; i++)
		if (!strcmp(d->path, j->set->disk[i].path) ||
		    (d->device_id[0] && j->set->disk[i].device_id[0] &&
		     rf_device_has_id(d->fd, d->device_id, j->set->disk[i].device_id)))
			return fail(RF_EXIT_BAD_VALUE, "%s and %s are the same device",
				    j->set->disk[i].path, d->path);
	return 0;
}

static int open_replacement_disk(struct disk_replacement *j, const char *path)
{
	int rc = disk_open(&j->disk, path, O_RDONLY);

	if (rc)
		return rc;
	rc = disk_locate(&j->disk, true);
	if (!rc)
		rc = check_replacement_contents(j);
	return rc ? rc : check_replacement_geometry(j);
}

/* ---- who lives, and does anybody still use that device? ---- */

static void poll_node_liveness(struct disk_replacement *j, bool first)
{
	const struct rf_super *s = &j->set->area.super;
	struct rf_slot slot;
	struct merged_record m;

	for (uint32_t i = 1; i <= s->id.nodes; i++) {
		if (!merge_read_slot(&j->merge, j->set, i, &m, &slot))
			continue;
		j->is_alive[i] |= !first && j->seq[i] != slot.seq;
		j->seq[i] = slot.seq;
		memcpy(j->host[i], slot.host, RF_HOST_BYTES);
	}
}

/* The slot of a node on the new device, as far as there is one; its sequence, or 0. */
static uint64_t read_replacement_slot_seq(const struct disk_replacement *j, uint32_t node,
					  void *buf)
{
	struct rf_slot slot;

	if (disk_read(&j->disk, buf, RF_RECORD_BYTES,
		      j->super.area_offset_bytes + rf_geo_slot(&j->super, node)) ||
	    rf_slot_decode(buf, &j->super.id, node, &slot) != RF_RECORD_OK)
		return 0;
	return slot.seq;
}

static uint32_t find_writing_node(const struct disk_replacement *j,
				  uint64_t seen[RF_NODES_MAX + 1], void *buf)
{
	uint32_t node_id = 0;

	for (uint32_t i = 1; i <= j->super.id.nodes; i++) {
		uint64_t seq = read_replacement_slot_seq(j, i, buf);

		if (seq != seen[i])
			node_id = i;
		seen[i] = seq;
	}
	return node_id;
}

static int wait_until_unused(struct disk_replacement *j)
{
	uint64_t wait = resync_idle_time_ms(&j->super.timing), begin = (uint64_t)rf_boot_ms();
	uint64_t idle_since = begin, now = begin, seen[RF_NODES_MAX + 1] = {0};
	void *buf = disk_alloc_buffer(RF_STRIDE_MIN);
	uint32_t node_id, last = 0;

	note("%s: waiting until no node has used it for %" PRIu64 " ms", j->disk.path, wait);
	poll_node_liveness(j, true);
	find_writing_node(j, seen, buf);
	while (now - idle_since < wait && now - begin < wait + RELEASE_TIMEOUT_MS) {
		tool_sleep_ms(POLL_MS);
		poll_node_liveness(j, false);
		node_id = find_writing_node(j, seen, buf);
		now = (uint64_t)rf_boot_ms();
		if (node_id) {
			last = node_id;
			idle_since = now;
		}
	}
	free(buf);
	if (now - idle_since >= wait)
		return 0;
	return fail(
		RF_EXIT_UNSAFE,
		"%s: node %u (%s) goes on using it as a quorum disk: restart ringfenced there",
		j->disk.path, last, j->host[last]);
}

/* ---- the others: who comes back with the old disk finds that it is older than they ---- */

static int write_and_verify_record(const struct disk *d, const void *raw, uint32_t stride,
				   uint64_t at)
{
	void *buf = disk_alloc_buffer(stride);
	int rc;

	memcpy(buf, raw, RF_RECORD_BYTES);
	rc = disk_write(d, buf, stride, at);
	if (!rc)
		rc = disk_read(d, buf, RF_RECORD_BYTES, at);
	if (!rc && memcmp(buf, raw, RF_RECORD_BYTES))
		rc = -EIO;
	free(buf);
	return rc ? disk_fail_io(d, rc, "byte %" PRIu64 ": cannot be written", at) : 0;
}

static int write_replacement_super(const struct disk *d, const struct rf_super *s,
				   uint32_t part)
{
	uint8_t raw[RF_RECORD_BYTES];

	rf_super_encode(raw, s, part);
	return write_and_verify_record(d, raw, s->id.stride_bytes,
				       s->area_offset_bytes +
					       (part ? rf_geo_backup_super(s) : 0));
}

/* All copies first: cut off between two disks, each that belongs to the area shows the new
 * sequence in one of its superblocks before any shows it in the first (daemon/lib/area/area.c).
 */
static int bump_remaining_superblocks(struct disk_replacement *j)
{
	int rc = 0;

	for (uint32_t part = 2; part-- > 0 && !rc;)
		for (unsigned i = 0; i < j->set->count && !rc; i++) {
			struct disk w = j->set->disk[i];
			struct rf_super s = w.super;

			s.seq = j->super.seq;
			rc = disk_open(&w, w.path, O_RDWR);
			if (rc)
				return rc;
			rc = write_replacement_super(&w, &s, part);
			disk_close(&w);
		}
	return rc;
}

/* ---- filling ---- */

/* A state with its payload, as one that counts has it; NULL: torn on this disk. */
static void *read_state_half(const struct disk_replacement *j, const struct disk *d,
			     const struct record *r)
{
	void *half = disk_alloc_buffer((size_t)r->capacity_bytes);
	struct rf_state s;

	for (unsigned tries = 0; tries < 20; tries++) { /* its leader may be writing it */
		if (!disk_read(d, half, (size_t)r->capacity_bytes,
			       d->base_bytes + r->offset_bytes) &&
		    !rf_state_decode(half, &j->super.id, r->volume, r->index, r->part, &s) &&
		    rf_state_payload_is_valid(half, (size_t)r->capacity_bytes, &s))
			return half;
		tool_sleep_ms(POLL_MS);
	}
	free(half);
	return NULL;
}

static int resync_state_record(struct disk_replacement *j, const struct record *r)
{
	void *half[RF_DISKS_MAX] = {0};
	const void *best;
	int rc = 0;

	for (unsigned i = 0; i < j->set->count; i++)
		half[i] = read_state_half(j, &j->set->disk[i], r);
	best = resync_choose_copy(&j->super, r, (const void *const *)half, j->set->count,
				  false);
	if (best)
		rc = disk_write(&j->disk, best, (size_t)r->capacity_bytes,
				j->super.area_offset_bytes + r->offset_bytes);
	for (unsigned i = 0; i < j->set->count; i++)
		free(half[i]);
	return rc;
}

static const void *choose_record_copy(struct disk_replacement *j, const struct record *r)
{
	const void *copy[RF_DISKS_MAX];
	struct merged_record m;

	merge_read(&j->merge, j->set, r, &m);
	for (unsigned i = 0; i < j->set->count; i++)
		copy[i] = m.error[i] ? NULL : j->merge.buf[i];
	return resync_choose_copy(&j->super, r, copy, j->set->count,
				  r->index <= RF_NODES_MAX && j->is_alive[r->index]);
}

/* All of the area, in large pieces; superblocks stay blank. */
static int resync_records(struct disk_replacement *j)
{
	const struct rf_super *s = &j->super;
	uint64_t end = s->area_strides * s->id.stride_bytes, n = 0;
	char *chunk = disk_alloc_buffer(DISK_READ_MAX);
	int rc = 0;

	merge_set_readahead(&j->merge, 0, rf_geo_state(s, 0, 1, 0));
	for (uint64_t from = 0; from < end && !rc; from += DISK_READ_MAX) {
		size_t bytes = end - from < DISK_READ_MAX ? end - from : DISK_READ_MAX;

		memset(chunk, 0, bytes);
		for (; n < record_count(s) && record_at(s, n).offset_bytes < from + bytes;
		     n++) {
			struct record r = record_at(s, n);
			const void *raw =
				r.kind == RF_KIND_STATE ? NULL : choose_record_copy(j, &r);

			if (raw)
				memcpy(chunk + (r.offset_bytes - from), raw, RF_RECORD_BYTES);
		}
		rc = disk_write(&j->disk, chunk, bytes, s->area_offset_bytes + from);
	}
	free(chunk);
	for (n = 0; n < record_count(s) && !rc; n++) {
		struct record r = record_at(s, n);

		if (r.kind == RF_KIND_STATE)
			rc = resync_state_record(j, &r);
	}
	return rc ? disk_fail_io(&j->disk, rc, "cannot be written") : 0;
}

/* Who began to run meanwhile writes its own, too. */
static int clear_started_node_records(struct disk_replacement *j)
{
	const struct rf_super *s = &j->super;
	void *zeros = disk_alloc_buffer(s->id.stride_bytes);
	bool was_alive[RF_NODES_MAX + 1];
	int rc = 0;

	memcpy(was_alive, j->is_alive, sizeof(was_alive));
	for (unsigned i = 0; i < 8 * s->timing.heartbeat_ms / POLL_MS; i++) {
		tool_sleep_ms(POLL_MS);
		poll_node_liveness(j, false);
	}
	for (uint64_t n = 0; n < record_count(s) && !rc; n++) {
		struct record r = record_at(s, n);

		if ((r.kind == RF_KIND_SLOT || r.kind == RF_KIND_BALLOT) &&
		    j->is_alive[r.index] && !was_alive[r.index])
			rc = disk_write(&j->disk, zeros, s->id.stride_bytes,
					s->area_offset_bytes + r.offset_bytes);
	}
	free(zeros);
	return rc ? disk_fail_io(&j->disk, rc, "cannot be written") : 0;
}

/* ---- does everybody take it? ---- */

static unsigned count_nodes_not_using_disk(const struct disk_replacement *j, void *buf)
{
	unsigned n = 0;

	for (uint32_t i = 1; i <= j->super.id.nodes; i++)
		n += j->is_alive[i] && !read_replacement_slot_seq(j, i, buf);
	return n;
}

static void await_disk_adoption(const struct disk_replacement *j)
{
	void *buf = disk_alloc_buffer(RF_STRIDE_MIN);
	uint64_t begin = (uint64_t)rf_boot_ms();

	while (count_nodes_not_using_disk(j, buf) &&
	       (uint64_t)rf_boot_ms() - begin < ADOPT_TIMEOUT_MS)
		tool_sleep_ms(POLL_MS);
	for (uint32_t i = 1; i <= j->super.id.nodes; i++)
		if (j->is_alive[i] && !read_replacement_slot_seq(j, i, buf))
			note("node %u (%s) does not use %s yet: until it does, the disk does "
			     "not count. Does its configuration name another device? Change "
			     "it there, and restart ringfenced",
			     i, j->host[i], j->disk.path);
	free(buf);
}

/* ---- all ---- */

static void print_replace_result(const struct disk_replacement *j, bool dry_run)
{
	struct json_object *doc;

	if (!tool.json) {
		printf("%s %s disk %u of cluster '%s'\n", j->disk.path,
		       dry_run ? "would become" : "is", j->super.disk_index + 1u,
		       j->super.cluster_name);
		return;
	}
	doc = out_doc();
	out_text(doc, "cluster", j->super.cluster_name);
	out_bool(doc, "dry_run", dry_run);
	out_text(doc, "device", j->disk.path);
	out_int(doc, "disk", j->super.disk_index);
	out_print(doc);
}

static int resync_replacement_disk(struct disk_replacement *j)
{
	int rc = disk_reopen_writable(&j->disk, true);

	if (!rc)
		rc = bump_remaining_superblocks(j);
	if (!rc)
		rc = wait_until_unused(j);
	if (!rc)
		rc = resync_records(j);
	if (!rc)
		rc = clear_started_node_records(j);
	if (!rc)
		rc = write_replacement_super(&j->disk, &j->super, 1);
	return rc ? rc : write_replacement_super(&j->disk, &j->super, 0);
}

int repair_replace_disk(const struct disk_set *set, const char *path, bool dry_run)
{
	struct disk_replacement *j = check_alloc(calloc(1, sizeof(*j)));
	int rc;

	j->set = set;
	j->disk.fd = -1;
	merge_init(&j->merge, set);
	rc = reject_nonmembers(set);
	if (!rc)
		rc = choose_missing_disk_index(j);
	if (!rc)
		rc = open_replacement_disk(j, path);
	if (!rc && !dry_run)
		rc = resync_replacement_disk(j);
	if (!rc)
		print_replace_result(j, dry_run);
	if (!rc && !dry_run)
		await_disk_adoption(j);
	disk_close(&j->disk);
	merge_free(&j->merge);
	free(j);
	return rc;
}
