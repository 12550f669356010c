/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements `ringfence repair --replace`, which turns a blank device into the missing quorum
 * disk. resync.c explains why these steps are safe while nodes are running.
 */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "daemon/lib/format/state_half.h"
#include "daemon/lib/format/signature.h"
#include "daemon/lib/sys/clock.h"
#include "tools/cli/lib/format/format.h"
#include "tools/cli/lib/disk/luns.h"
#include "tools/cli/output.h"
#include "resync.h"
#include "repair.h"
#include "tools/common/tool.h"

#define POLL_MS 50
/*
 * The maximum time to wait for nodes that still write to the replacement device, because they
 * had it open as a quorum disk before it was blanked. Nodes check for blank disks several times
 * a minute (daemon/storage/reopen.c).
 */
#define RELEASE_TIMEOUT_MS 60000u
#define ADOPT_TIMEOUT_MS 30000u

struct disk_replacement {
	/*
	 * The quorum disks that are not being replaced. Their records are copied to the
	 * replacement device.
	 */
	const struct disk_set *set;
	struct disk disk; /* The replacement device. */
	/* The superblock that will be written to the replacement device. */
	struct rf_super super;
	struct merge_reader merge;
	/*
	 * The last sequence number that was read from each node's slot, or 0 if the slot is
	 * unreadable.
	 */
	uint64_t seq[RF_NODES_MAX + 1];
	bool is_alive[RF_NODES_MAX + 1];
	char host[RF_NODES_MAX + 1][RF_HOST_BYTES];
};

/*
 * Returns a superblock sequence number that is higher than that of any current quorum disk. The
 * disk being replaced keeps its lower number, so nodes reject it if it returns
 * (daemon/lib/area/area.c).
 */
static uint64_t next_superblock_seq(const struct disk_set *set)
{
	return rf_area_newest_seq(&set->area) + 1;
}

/*
 * Checks that every disk from which a replacement quorum disk is filled is a current quorum
 * disk. Returns an exit code. Nodes recognize a retired disk by the old sequence number in its
 * superblock. A replacement raises that number on every source disk, so a retired source disk
 * would wrongly become valid again.
 */
static int reject_nonmembers(const struct disk_set *set)
{
	for (const struct disk *d = set->disk; d < set->disk + set->count; d++)
		if (d->role != DISK_MEMBER)
			return fail(RF_EXIT_BAD_VALUE,
				    "%s: The disk cannot be used as a source, because %s. "
				    "Specify only the remaining quorum disks.",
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
			    "No quorum disk of cluster '%s' is missing, because all %u were "
			    "given. Omit the disk that you want to replace.",
			    j->set->area.super.cluster_name, j->set->area.super.disk_count);
	if (!rf_area_has_majority(&j->set->area))
		return fail(RF_EXIT_BAD_VALUE,
			    "The quorum area has %u disks, and the replacement disk must be "
			    "copied from a majority of them. Specify all quorum disks except "
			    "the one that you are replacing.",
			    j->set->area.super.disk_count);
	j->super = j->set->area.super;
	j->super.disk_index = (uint8_t)i;
	j->super.seq = next_superblock_seq(j->set);
	return 0;
}

/* check_replacement_geometry() rejects a device that is too small. */
static void place_replacement_area(struct disk_replacement *j)
{
	const uint64_t stride = j->super.id.stride_bytes, strides = j->disk.size_bytes / stride;
	const bool is_at_end =
		j->super.place == RF_PLACE_END && strides > j->super.area_strides;

	j->super.area_offset_bytes = is_at_end ? (strides - j->super.area_strides) * stride : 0;
}

static int check_replacement_contents(const struct disk_replacement *j)
{
	const struct disk *d = &j->disk;
	const struct rf_super *s = &j->super;
	const struct lun_area area = {s->area_offset_bytes,
				      s->area_strides * s->id.stride_bytes, false};
	bool in_use;
	int rc = 0;

	if ((d->found == FOUND_GOOD || d->found == FOUND_COPY) &&
	    rf_area_compare(&j->set->area.super, &d->super) != RF_AREA_OTHER) {
		if (d->super.disk_index != j->super.disk_index)
			return fail(RF_EXIT_BAD_VALUE,
				    "%s: The device is already disk %u of this quorum area. "
				    "Use a blank device as the replacement.",
				    d->path, d->super.disk_index + 1);
		if (d->super.seq + 1 >= j->super.seq)
			return fail(
				RF_EXIT_BAD_VALUE,
				"%s: The device is still the valid disk %u of this quorum "
				"area, and nodes resume using it automatically. To fix corrupt "
				"records on it, run `ringfence repair` without --replace.",
				d->path, d->super.disk_index + 1);
		/*
		 * The device is a quorum disk that was replaced earlier, so it may be reused.
		 */
		return 0;
	}
	/* Data need not have a signature. Only the first disk can hold data beside the area. */
	if (s->disk_index || s->place == RF_PLACE_WHOLE)
		rc = lun_check_blank(d, s->id.area, area.bytes);
	else if (area.bytes <= d->size_bytes)
		rc = lun_check_area_blank(d, &area, "`blkdiscard -z` on that space");
	return rc ?: format_check_device(d, (struct format_overrides){0}, &in_use);
}

static int check_replacement_geometry(struct disk_replacement *j)
{
	const struct disk *d = &j->disk;
	uint32_t stride = j->super.id.stride_bytes;
	uint64_t strides = d->size_bytes / stride;

	if (d->logical_bytes > j->super.sector_bytes || d->physical_bytes > stride)
		return fail(RF_EXIT_BAD_VALUE,
			    "%s: The device has larger sectors than the quorum area was "
			    "formatted for. Use a device with the same sector size as the "
			    "other quorum disks.",
			    d->path);
	if (strides < j->super.area_strides)
		return fail(RF_EXIT_BAD_VALUE,
			    "%s: The device is too small. It has %" PRIu64
			    " bytes, but the quorum area needs %" PRIu64 " bytes.",
			    d->path, d->size_bytes, j->super.area_strides * stride);
	memcpy(j->super.device_id, d->device_id, sizeof(j->super.device_id));
	for (unsigned i = 0; i < j->set->count; i++)
		if (disk_is_same(d, &j->set->disk[i]))
			return fail(RF_EXIT_BAD_VALUE,
				    "%s and %s are the same device. Use a separate device as "
				    "the replacement.",
				    j->set->disk[i].path, d->path);
	return 0;
}

static int open_replacement_disk(struct disk_replacement *j, const char *path)
{
	int rc = disk_open(&j->disk, path, O_RDONLY);

	if (rc)
		return rc;
	rc = disk_locate(&j->disk, RF_LOCATE_INSPECT);
	place_replacement_area(j);
	return rc ?: check_replacement_contents(j) ?: check_replacement_geometry(j);
}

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

/*
 * Returns the sequence number of a node's slot on the replacement device, or 0 if the device
 * has no valid slot for that node.
 */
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

	note("%s: Checking that no node uses this device. The repair continues when no node "
	     "has written to the device for %" PRIu64 " ms.",
	     j->disk.path, wait);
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
	return fail(RF_EXIT_UNSAFE,
		    "%s: Node %u (%s) is still using the device as a quorum disk. Restart "
		    "ringfenced on that host, and run the command again.",
		    j->disk.path, last, j->host[last]);
}

static int write_and_verify_record(const struct disk *d, const void *raw, uint32_t stride,
				   uint64_t at)
{
	void *buf = disk_alloc_buffer(stride);
	int rc;

	memcpy(buf, raw, RF_RECORD_BYTES);
	if (!at)
		rf_guard_add(buf);
	rc = disk_write(d, buf, stride, at);
	if (!rc)
		rc = disk_read(d, buf, RF_RECORD_BYTES, at);
	if (!rc && memcmp(buf, raw, RF_RECORD_BYTES))
		rc = -EIO;
	free(buf);
	return rc ? disk_fail_io(d, rc, "Failed to write the superblock at byte %" PRIu64, at)
		  : 0;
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

/*
 * Raises the superblock sequence number on the remaining quorum disks, so that nodes reject the
 * replaced disk if it returns. Returns an exit code. Updates the backup superblocks on all
 * disks before any primary. This order prevents nodes from rejecting a good disk if the command
 * is interrupted (daemon/lib/area/area.c).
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

/*
 * Reads a state record with its payload from one disk. Returns a buffer that the caller frees,
 * or NULL if the state is torn or unreadable.
 */
static void *read_state_half(const struct disk_replacement *j, const struct disk *d,
			     const struct record *r)
{
	void *half = disk_alloc_buffer((size_t)r->capacity_bytes);
	struct rf_state s;

	/* Retry, because the leader may be writing the state during the read. */
	for (unsigned tries = 0; tries < 20; tries++) {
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

	merge_read_ahead_from(&j->merge, &j->super, r);
	merge_read(&j->merge, j->set, r, &m);
	for (unsigned i = 0; i < j->set->count; i++)
		copy[i] = m.error[i] ? NULL : j->merge.buf[i];
	return resync_choose_copy(&j->super, r, copy, j->set->count,
				  r->index <= RF_NODES_MAX && j->is_alive[r->index]);
}

/*
 * Writes the whole area to the replacement device in large chunks, leaving the superblocks
 * blank. Returns an exit code.
 */
static int resync_records(struct disk_replacement *j)
{
	const struct rf_super *s = &j->super;
	uint64_t end = s->area_strides * s->id.stride_bytes, n = 0;
	char *chunk = disk_alloc_buffer(DISK_READ_MAX);
	int rc = 0;

	for (uint64_t from = 0; from < end && !rc; from += DISK_READ_MAX) {
		size_t bytes = end - from < DISK_READ_MAX ? end - from : DISK_READ_MAX;

		memset(chunk, 0, bytes);
		for (; n < record_count(s) && record_at(s, n).offset_bytes < from + bytes;
		     n++) {
			struct record r = record_at(s, n);
			const void *raw =
				r.kind == RF_KIND_STATE ? NULL : choose_record_copy(j, &r);

			if (raw)
				memcpy(chunk + (r.offset_bytes - from), raw,
				       record_max_bytes(&r));
		}
		rc = disk_write(&j->disk, chunk, bytes, s->area_offset_bytes + from);
	}
	free(chunk);
	for (n = 0; n < record_count(s) && !rc; n++) {
		struct record r = record_at(s, n);

		if (r.kind == RF_KIND_STATE)
			rc = resync_state_record(j, &r);
	}
	return rc ? disk_fail_io(&j->disk, rc,
				 "Failed to copy the records to the replacement disk")
		  : 0;
}

/*
 * Handles nodes that started while the records were being copied to the replacement disk. Their
 * slots and Paxos ballot records are erased from that disk, because a running node must write
 * these itself. Returns an exit code.
 */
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
	return rc ? disk_fail_io(&j->disk, rc,
				 "Failed to erase the outdated copies of a running node's "
				 "heartbeat and election records from the replacement disk")
		  : 0;
}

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
			note("Node %u (%s) does not use %s yet, so the disk does not count "
			     "toward the quorum. Check that the node's configuration lists "
			     "this device. If you change the configuration, restart ringfenced "
			     "on that host.",
			     i, j->host[i], j->disk.path);
	free(buf);
}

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
	out_note_change(true);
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

int repair_replace_disk(const struct disk_set *set, const char *path, bool dry_run, bool yes)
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
		rc = prompt_for_confirmation(yes, "Overwrite %s with disk %u of cluster '%s'?",
					     path, j->super.disk_index + 1u,
					     j->super.cluster_name)
			     ?: resync_replacement_disk(j);
	if (!rc)
		print_replace_result(j, dry_run);
	if (!rc && !dry_run)
		await_disk_adoption(j);
	disk_close(&j->disk);
	merge_free(&j->merge);
	free(j);
	return rc;
}
