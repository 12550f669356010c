/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Writes a new quorum area. The command erases both superblocks, writes all other records, and
 * measures the latency of durable writes. It then writes the backup superblock and, last, the
 * primary superblock, so an interrupted format never leaves a partial area that looks valid.
 * Finally, it reads the area back and compares it.
 */
#include <errno.h>
#include <inttypes.h>
#include <linux/fs.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/param.h>
#include <unistd.h>

#include "daemon/lib/format/signature.h"
#include "daemon/lib/sys/clock.h"
#include "format.h"
#include "tools/common/tool.h"

#define MEASURE_WRITES 16u

static struct rf_super make_disk_superblock(const struct format_plan *p, unsigned disk)
{
	struct rf_super s = p->super;

	s.disk_index = (uint8_t)disk;
	s.area_offset_bytes = p->offset_bytes[disk];
	memcpy(s.device_id, p->disk[disk].device_id, sizeof(s.device_id));
	return s;
}

static void encode_initial_volume(void *raw, const struct format_plan *p, uint32_t v)
{
	struct rf_volume_desc d = {.seq = 1};

	memcpy(d.name, p->names[v], sizeof(d.name));
	memcpy(d.uuid, p->uuids[v], sizeof(d.uuid));
	if (!v && p->super.place != RF_PLACE_WHOLE) {
		memcpy(d.device_id, p->disk[0].device_id, sizeof(d.device_id));
		d.data_offset_bytes = p->data_offset_bytes;
		d.data_bytes = p->data_bytes;
	}
	rf_volume_encode(raw, &p->super.id, v, &d);
}

static void encode_initial_record(void *raw, const struct format_plan *p, unsigned disk,
				  const struct record *r)
{
	const struct rf_area_id *id = &p->super.id;
	struct rf_super super;

	switch (r->kind) {
	case RF_KIND_SUPERBLOCK:
		super = make_disk_superblock(p, disk);
		rf_super_encode(raw, &super, r->part);
		if (!r->part && !super.area_offset_bytes)
			rf_guard_add(raw);
		break;
	case RF_KIND_SLOT:
		rf_slot_encode(raw, id, r->index,
			       &(struct rf_slot){.seq = 1, .state = RF_SLOT_FREE});
		break;
	case RF_KIND_MAILBOX:
		rf_mailbox_encode(raw, id, r->index,
				  &(struct rf_mailbox){.seq = 1, .order = RF_ORDER_NONE});
		break;
	case RF_KIND_VOLUME:
		encode_initial_volume(raw, p, r->volume);
		break;
	case RF_KIND_EPOCH:
		rf_epoch_encode(raw, id, r->volume,
				&(struct rf_epoch){.seq = 1, .state = RF_EPOCH_NONE});
		break;
	case RF_KIND_BALLOT:
		rf_ballot_encode(raw, id, r->volume, r->index, &(struct rf_ballot){.seq = 1});
		break;
	case RF_KIND_STATE:
		rf_state_encode(raw, id, r->volume, r->index, r->part,
				&(struct rf_state){.seq = 1});
		break;
	case RF_KIND_HISTORY:
		rf_history_encode(raw, id, r->volume, r->index, &(struct rf_history){.seq = 1});
		break;
	case RF_KIND_LOCKS:
		rf_lock_record_init(raw, id, r->volume, r->index, 0);
		break;
	}
}

struct chunk_iterator {
	const struct format_plan *plan;
	unsigned disk;
	bool with_superblocks; /* If false, the superblocks are left as zeros. */
	uint64_t next;         /* The index of the next record to encode. */
	/*
	 * The offset, from the start of the new quorum area, of the next part of the area to
	 * generate.
	 */
	uint64_t at_bytes;
	/*
	 * The length of `chunk`, the part of the new quorum area that is being written or
	 * verified.
	 */
	size_t bytes;
	char *chunk;
};

static void init_chunk_iterator(struct chunk_iterator *w, const struct format_plan *p,
				unsigned disk, bool supers)
{
	*w = (struct chunk_iterator){.plan = p, .disk = disk, .with_superblocks = supers};
	w->chunk = disk_alloc_buffer(DISK_READ_MAX);
}

/* Fills w->chunk with the next part of the new area. Returns false at the end of the area. */
static bool next_area_chunk(struct chunk_iterator *w)
{
	const struct rf_super *s = &w->plan->super;
	uint64_t from = w->at_bytes, end = s->area_strides * s->id.stride_bytes;

	if (from == end)
		return false;
	w->bytes = end - from < DISK_READ_MAX ? end - from : DISK_READ_MAX;
	w->at_bytes += w->bytes;
	memset(w->chunk, 0, w->bytes);
	for (; w->next < record_count(s); w->next++) {
		struct record r = record_at(s, w->next);

		if (r.offset_bytes >= w->at_bytes)
			break;
		if (w->with_superblocks || r.kind != RF_KIND_SUPERBLOCK)
			encode_initial_record(w->chunk + (r.offset_bytes - from), w->plan,
					      w->disk, &r);
	}
	return true;
}

static uint64_t chunk_disk_offset(const struct chunk_iterator *w)
{
	return w->plan->offset_bytes[w->disk] + w->at_bytes - w->bytes;
}

static int fail_format_io(const struct format_plan *p, unsigned disk, const char *what,
			  uint64_t at, int rc)
{
	int code = disk_fail_io(&p->disk[disk], rc, "%s at byte %" PRIu64, what, at);

	return fail(code,
		    "%s: The device has no usable quorum area. Fix the device and run "
		    "`ringfence format` again.",
		    p->disk[disk].path);
}

/*
 * Writes the primary (part 0) or backup (part 1) superblock of the new area, or zeros if
 * `blank` is set.
 */
static int write_initial_superblock(const struct format_plan *p, unsigned disk, uint32_t part,
				    bool blank)
{
	struct record r = {.kind = RF_KIND_SUPERBLOCK, .part = part};
	void *buf = disk_alloc_buffer(p->super.id.stride_bytes);
	uint64_t at = p->offset_bytes[disk];
	int rc;

	r.offset_bytes = part ? rf_geo_backup_super(&p->super) : 0;
	if (!blank)
		encode_initial_record(buf, p, disk, &r);
	at += r.offset_bytes;
	rc = disk_write(&p->disk[disk], buf, p->super.id.stride_bytes, at);
	free(buf);
	return rc ? fail_format_io(p, disk, "Failed to write a superblock", at, rc) : 0;
}

/*
 * Erases the superblocks of the existing quorum area when --force formats over it. The new area
 * may not overwrite them, and a later search of the device could then find the old area.
 */
static int erase_old_superblocks(const struct format_plan *p, unsigned disk)
{
	const struct disk *d = &p->disk[disk];
	uint32_t stride = d->super.id.stride_bytes;
	void *buf;
	int rc;

	if (d->found != FOUND_GOOD && d->found != FOUND_COPY)
		return 0;
	buf = disk_alloc_buffer(stride);
	rc = disk_write(d, buf, stride, d->base_bytes);
	if (!rc && d->base_bytes + rf_geo_backup_super(&d->super) + stride <= d->size_bytes)
		rc = disk_write(d, buf, stride, d->base_bytes + rf_geo_backup_super(&d->super));
	/*
	 * An area that `ringfence change` created also has a header at byte 0 of the device
	 * that points to it. Erase that header too.
	 */
	if (!rc && d->super.changes)
		rc = disk_write(d, buf, stride, 0);
	free(buf);
	return rc ? fail_format_io(p, disk, "Failed to erase the old superblock", d->base_bytes,
				   rc)
		  : 0;
}

static int write_initial_records(const struct format_plan *p, unsigned disk)
{
	struct chunk_iterator w;
	int rc = 0;

	init_chunk_iterator(&w, p, disk, false);
	while (!rc && next_area_chunk(&w)) {
		rc = disk_write(&p->disk[disk], w.chunk, w.bytes, chunk_disk_offset(&w));
		if (rc)
			rc = fail_format_io(p, disk, "Failed to write the quorum area",
					    chunk_disk_offset(&w), rc);
	}
	free(w.chunk);
	return rc;
}

/*
 * Measures the write latency by rewriting the slot of node 1 repeatedly, as a running node
 * does.
 */
static int measure_format_writes(const struct format_plan *p, unsigned disk, uint32_t *worst_us)
{
	struct record r = {.kind = RF_KIND_SLOT, .index = 1};
	void *buf = disk_alloc_buffer(p->super.id.stride_bytes);
	uint64_t at = p->offset_bytes[disk] + rf_geo_slot(&p->super, 1);
	unsigned i;
	int rc = 0;

	*worst_us = 0;
	encode_initial_record(buf, p, disk, &r);
	for (i = 0; i < MEASURE_WRITES && !rc; i++) {
		uint64_t begin = rf_boot_ns() / 1000, took;

		rc = disk_write(&p->disk[disk], buf, p->super.sector_bytes, at);
		took = rf_boot_ns() / 1000 - begin;
		if (took > *worst_us)
			*worst_us = took > UINT32_MAX ? UINT32_MAX : (uint32_t)took;
	}
	free(buf);
	return rc ? fail_format_io(p, disk, "Failed to write the quorum area", at, rc) : 0;
}

/*
 * Checks the timings against the write latency. The best of three measurements is used, because
 * a single delay on a busy host does not mean that the disk is slow.
 */
static int check_write_latency(struct format_plan *p, unsigned disk)
{
	uint32_t best = UINT32_MAX, us;
	unsigned i;
	int rc;

	for (i = 0; i < 3; i++) {
		rc = measure_format_writes(p, disk, &us);
		if (rc)
			return rc;
		best = MIN(best, us);
		if (format_is_latency_acceptable(p, best))
			break;
	}
	p->write_us = MAX(p->write_us, best);
	format_choose_default_timing(p);
	rc = format_validate_timing(&p->super.timing, best);
	if (rc)
		note("%s: Synchronous writes to this device are too slow for the chosen "
		     "timings. Formatting has stopped, and the device has no quorum area. Run "
		     "`ringfence format` again with longer timings or a faster device.",
		     p->disk[disk].path);
	return rc;
}

static int verify_formatted_disk(const struct format_plan *p, unsigned disk)
{
	char *buf = disk_alloc_buffer(DISK_READ_MAX);
	struct chunk_iterator w;
	int rc = 0;

	if (p->disk[disk].is_block_device)
		ioctl(p->disk[disk].fd, BLKFLSBUF, 0);
	init_chunk_iterator(&w, p, disk, true);
	while (!rc && next_area_chunk(&w)) {
		rc = disk_read(&p->disk[disk], buf, w.bytes, chunk_disk_offset(&w));
		if (rc)
			rc = fail_format_io(p, disk, "Failed to read back the quorum area",
					    chunk_disk_offset(&w), rc);
		else if (memcmp(buf, w.chunk, w.bytes))
			rc = fail(RF_EXIT_IO,
				  "%s: The data read back from byte %" PRIu64
				  " differs from the data written. Check whether another host "
				  "is writing to this device, and whether the device stores "
				  "data correctly.",
				  p->disk[disk].path, chunk_disk_offset(&w));
	}
	free(w.chunk);
	free(buf);
	return rc;
}

static int format_disk_records(struct format_plan *p, unsigned disk)
{
	int rc = erase_old_superblocks(p, disk);

	if (!rc)
		rc = write_initial_superblock(p, disk, 0, true);
	if (!rc)
		rc = write_initial_superblock(p, disk, 1, true);
	if (!rc)
		rc = write_initial_records(p, disk);
	if (!rc)
		rc = check_write_latency(p, disk);
	return rc;
}

static int sync_formatted_disk(const struct format_plan *p, unsigned disk)
{
	if (fsync(p->disk[disk].fd))
		return fail_format_io(p, disk, "Failed to flush the quorum area",
				      p->offset_bytes[disk], -errno);
	return 0;
}

int format_write_area(struct format_plan *p)
{
	unsigned i;
	int rc = 0;

	for (i = 0; i < p->disks && !rc; i++)
		rc = format_disk_records(p, i);
	for (i = 0; i < p->disks && !rc; i++)
		rc = sync_formatted_disk(p, i);
	for (i = 0; i < p->disks && !rc; i++) {
		rc = write_initial_superblock(p, i, 1, false);
		if (!rc)
			rc = write_initial_superblock(p, i, 0, false);
		if (!rc)
			rc = sync_formatted_disk(p, i);
	}
	for (i = 0; i < p->disks && !rc; i++)
		rc = verify_formatted_disk(p, i);
	return rc;
}
