/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reads all records on the quorum disks in the background to detect corruption. See scrub.h. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "daemon/lib/format/state_half.h"
#include "daemon/lib/format/signature.h"
#include "daemon/lib/format/timing.h"
#include "daemon/lib/log/log.h"
#include "daemon/node/daemon.h"
#include "ringfence/error.h"
#include "scrub.h"

#define SCRUB_INTERVAL_NS 15000000000ull
#define SCRUB_IO_TIMEOUT_NS 10000000000ull
#define LOGGED_FINDINGS_MAX 8u
/*
 * After the scrub finds a corrupt superblock or volume descriptor, this many rereads of it
 * follow quickly, one per heartbeat interval.
 */
#define FAST_RETRIES 16u
/*
 * A record is reported only after this many consecutive bad reads, because a read can overlap a
 * write.
 */
#define READS_TO_CONFIRM 3u

bool rf_is_disk_overwritten(const struct area_state *p, uint32_t disk)
{
	struct rf_core_self self;

	rf_core_self(rf_node_core(p->node), &self);
	return self.disks_overwritten >> disk & 1;
}

const char *rf_scrub_device_path(const struct area_state *p, uint32_t disk)
{
	uint32_t path = p->area.path[disk];

	return path == UINT32_MAX ? "" : p->area.disks.disk[path];
}

/*
 * Returns true for superblocks and volume descriptors. No node rewrites these records in normal
 * operation.
 */
static bool is_constant_record(const struct record *r)
{
	return r->kind == RF_KIND_SUPERBLOCK || r->kind == RF_KIND_VOLUME;
}

static uint64_t heartbeat_interval_ns(const struct area_state *p)
{
	return p->area.super.timing.heartbeat_ms * RF_MS_NS;
}

static struct rf_scrub_finding *lookup_finding(struct rf_scrub *s, uint64_t n, uint32_t disk)
{
	for (uint32_t i = 0; i < s->findings; i++)
		if (s->finding[i].disk == disk && s->finding[i].record_index == n)
			return &s->finding[i];
	return NULL;
}

void rf_scrub_describe(const struct rf_scrub_finding *f, char *text, size_t bytes)
{
	char name[RECORD_NAME_BYTES];
	const char *problem =
		f->verdict == RF_SCRUB_UNREADABLE ? "unreadable (I/O error)"
		: f->verdict == RF_SCRUB_TORN
			? "corrupt (torn payload: the data does not match its checksum)"
			: record_verdict_text(f->verdict);

	record_name(name, &f->record);
	if (f->out_of_range)
		snprintf(text, bytes,
			 "The record '%s' is corrupt: it has an out-of-range %s counter. Stop "
			 "ringfenced on all nodes, then run `ringfence repair --all-stopped`.",
			 name, f->out_of_range);
	else
		snprintf(text, bytes, "The record '%s' is %s. %s.", name, problem,
			 record_repair_advice(&f->record));
}

bool rf_scrub_is_confirmed(const struct rf_scrub_finding *f)
{
	return f->bad_reads == READS_TO_CONFIRM;
}

/*
 * Logs a corrupt record. The number of log lines per disk is limited, because a disk may have
 * lost almost all of its records.
 */
static void report_finding(const struct area_state *p, const struct rf_scrub_finding *f)
{
	struct rf_ctl_event ev = {.event = RF_CTL_EV_DECISION, .node = p->daemon->config.node};
	uint32_t count = rf_scrub_damaged_count(p, f->disk);
	char text[400];

	if (count == LOGGED_FINDINGS_MAX)
		rf_log(RF_LOG_WARNING,
		       "damaged disk=%u device=%s msg=\"This quorum disk has more corrupt "
		       "records, which are not logged. Run `ringfence verify` to list them.\"",
		       f->disk, rf_scrub_device_path(p, f->disk));
	if (count >= LOGGED_FINDINGS_MAX)
		return;
	rf_scrub_describe(f, text, sizeof(text));
	rf_log(RF_LOG_WARNING, "damaged disk=%u record=%s device=%s msg=\"%s\"", f->disk,
	       record_kind_name(f->record.kind), rf_scrub_device_path(p, f->disk), text);
	snprintf(ev.text, sizeof(ev.text), "damaged disk=%u record=%s", f->disk,
		 record_kind_name(f->record.kind));
	rf_control_broadcast_event(p->daemon->control, &ev);
}

static void clear_finding(struct area_state *p, uint64_t n, uint32_t disk)
{
	struct rf_scrub *s = p->scrub;
	struct rf_scrub_finding *f = lookup_finding(s, n, disk);
	char name[RECORD_NAME_BYTES];

	if (!f)
		return;
	record_name(name, &f->record);
	if (rf_scrub_is_confirmed(f) && rf_scrub_damaged_count(p, disk) < LOGGED_FINDINGS_MAX)
		rf_log(RF_LOG_INFO, "quorum disk %u: %s: The record '%s' is valid again.", disk,
		       rf_scrub_device_path(p, disk), name);
	*f = s->finding[--s->findings];
}

static void record_finding(struct area_state *p, const struct rf_scrub_finding *now)
{
	struct rf_scrub *s = p->scrub;
	struct rf_scrub_finding *f = lookup_finding(s, now->record_index, now->disk);

	if (!f && s->findings == RF_SCRUB_FINDINGS_MAX)
		return;
	if (!f) {
		f = &s->finding[s->findings++];
		*f = *now;
		rf_loop_set_timer(p->daemon->loop, &s->timer,
				  rf_loop_clock_ns() + heartbeat_interval_ns(p));
	}
	f->verdict = now->verdict;
	f->out_of_range = now->out_of_range;
	if (f->bad_reads < READS_TO_CONFIRM && ++f->bad_reads == READS_TO_CONFIRM)
		report_finding(p, f);
}

uint32_t rf_scrub_damaged_count(const struct area_state *p, uint32_t disk)
{
	uint32_t n = 0;

	for (uint32_t i = 0; i < p->scrub->findings; i++)
		n += p->scrub->finding[i].disk == disk &&
		     rf_scrub_is_confirmed(&p->scrub->finding[i]);
	return n;
}

static void on_repair_written(void *owner, uint32_t op, uint32_t disk, int status, bool wrote,
			      const uint8_t *data, size_t len, bool late)
{
	(void)op, (void)data, (void)len, (void)late;
	if (status && !wrote)
		rf_log(RF_LOG_WARNING,
		       "quorum disk %u: %s: Failed to rewrite a corrupt record: %s", disk,
		       rf_scrub_device_path(owner, disk), rf_error_text(-status));
}

/*
 * Repairs a corrupt superblock or volume descriptor by writing the valid copy that the daemon
 * keeps in memory. The write also covers the padding after the record, because an unreadable
 * physical sector can only be overwritten as a whole.
 */
static void rewrite_constant_record(struct area_state *p, const struct rf_scrub_finding *f)
{
	const struct rf_super *super = &p->area.super;
	uint8_t raw[RF_STRIDE_MIN] = {0};
	struct rf_disk_request q = {
		.done = on_repair_written,
		.disk = f->disk,
		.write_offset = f->record.offset_bytes,
		.write_len = super->id.stride_bytes,
		.data_len = sizeof(raw),
		.data = raw,
		.deadline_ns = rf_loop_clock_ns() + SCRUB_IO_TIMEOUT_NS,
	};

	if (f->record.kind == RF_KIND_SUPERBLOCK && !p->scrub->super[f->disk].seq)
		return; /* No valid superblock has been read from this disk yet. */
	if (f->record.kind == RF_KIND_SUPERBLOCK)
		rf_super_encode(raw, &p->scrub->super[f->disk], f->record.part);
	else
		memcpy(raw, p->scrub->descriptors + f->record.volume * RF_RECORD_BYTES,
		       RF_RECORD_BYTES);
	if (!f->record_index && !p->area.offset[f->disk])
		rf_guard_add(raw);
	if (record_check(raw, super, &f->record) == RF_RECORD_OK)
		rf_disks_submit(p->disks, &q);
}

/*
 * Repairs the corrupt superblocks and volume descriptors on one disk, except records that
 * belong to another cluster. Call this only directly after reading a valid record of this
 * quorum area from the disk. That read proves that the disk has not been reused for something
 * else.
 */
static void repair_constant_records(struct area_state *p, uint32_t disk)
{
	for (uint32_t i = 0; i < p->scrub->findings; i++) {
		const struct rf_scrub_finding *f = &p->scrub->finding[i];

		if (f->disk == disk && rf_scrub_is_confirmed(f) &&
		    is_constant_record(&f->record) && f->verdict != RF_RECORD_FOREIGN)
			rewrite_constant_record(p, f);
	}
}

static void cache_constant_record(struct area_state *p, const struct record *r, uint32_t disk,
				  const uint8_t *raw)
{
	/* The superblock with the higher sequence number is the current one. */
	if (r->kind == RF_KIND_SUPERBLOCK) {
		if (record_seq(raw) >= p->scrub->super[disk].seq)
			rf_super_decode(raw, &p->scrub->super[disk]);
	} else if (r->kind == RF_KIND_VOLUME)
		memcpy(p->scrub->descriptors + r->volume * RF_RECORD_BYTES, raw,
		       RF_RECORD_BYTES);
}

static bool is_state_torn(const struct rf_super *super, const struct record *r,
			  const uint8_t *half, size_t bytes)
{
	struct rf_state s;

	return r->kind == RF_KIND_STATE && bytes >= r->capacity_bytes &&
	       rf_state_decode(half, &super->id, r->volume, r->index, r->part, &s) ==
		       RF_RECORD_OK &&
	       !rf_state_payload_is_valid(half, r->capacity_bytes, &s);
}

/*
 * Validates record number `n` and updates the findings. `raw` is NULL if the read failed.
 * Returns true if the record is a valid superblock, volume descriptor or mailbox, which proves
 * that the disk still belongs to this area.
 */
static bool check_scrubbed_record(struct area_state *p, uint64_t n, uint32_t disk,
				  const uint8_t *raw, size_t bytes)
{
	const struct record record = record_at(&p->area.super, n), *r = &record;
	struct rf_scrub_finding f = {
		.record_index = n, .record = record, .disk = (uint8_t)disk};

	f.verdict = !raw ? (uint8_t)RF_SCRUB_UNREADABLE
			 : (uint8_t)record_check(raw, &p->area.super, r);
	if (!f.verdict && is_state_torn(&p->area.super, r, raw, bytes))
		f.verdict = RF_SCRUB_TORN;
	if (!f.verdict && !is_constant_record(r))
		f.out_of_range = record_find_out_of_range(raw, r, NULL);
	if (f.verdict || f.out_of_range) {
		record_finding(p, &f);
		return false;
	}
	clear_finding(p, n, disk);
	cache_constant_record(p, r, disk, raw);
	return is_constant_record(r) || r->kind == RF_KIND_MAILBOX;
}

static void on_scrub_read(void *owner, uint32_t op, uint32_t disk, int status, bool wrote,
			  const uint8_t *data, size_t len, bool late)
{
	struct area_state *p = owner;
	struct rf_scrub *s = p->scrub;
	uint64_t base = record_at(&p->area.super, s->from).offset_bytes;
	bool is_own_area = false;

	(void)wrote;
	if (status != -ETIME || late)
		s->busy_disks &= (uint8_t)~(1u << disk);
	/*
	 * A read error may only mean that the disk is unreachable. A record is therefore marked
	 * as unreadable only if a read of that single record fails with EIO.
	 */
	if (op != s->read_id || late || (status && (status != -EIO || s->count > 1)))
		return;
	/* The advice for single records and their repair do not apply to an overwritten disk.
	 */
	if (rf_is_disk_overwritten(p, disk)) {
		rf_scrub_forget_disk(p, disk);
		return;
	}
	for (uint64_t n = s->from; n < s->from + s->count; n++) {
		uint64_t at = record_at(&p->area.super, n).offset_bytes - base;

		is_own_area |= check_scrubbed_record(p, n, disk, status ? NULL : data + at,
						     status ? 0 : len - at);
	}
	if (is_own_area)
		repair_constant_records(p, disk);
	if (!s->from && lookup_finding(s, 0, disk))
		rf_area_dispatch(p, &(struct rf_event){.kind = RF_EV_ADMIN,
						       .admin.verb = RF_ADMIN_CHECK_AREA});
}

static uint64_t record_read_bytes(const struct rf_super *super, const struct record *r)
{
	/*
	 * A volume's application state is stored in two copies that are written alternately. If
	 * a copy is larger than the read buffer of this background corruption check, only the
	 * copy's header is checked.
	 */
	return r->capacity_bytes <= rf_geo_region_bytes(super) ? r->capacity_bytes
							       : super->id.stride_bytes;
}

/* Selects as many records as fit in one read, starting at record number `from`. */
static void select_read_range(struct rf_scrub *s, const struct rf_super *super, uint64_t from,
			      uint64_t max_records)
{
	struct record first = record_at(super, from);
	uint64_t end = first.offset_bytes;

	s->from = from;
	for (s->count = 0; s->count < max_records && from + s->count < record_count(super);
	     s->count++) {
		struct record r = record_at(super, from + s->count);

		if (r.offset_bytes + record_read_bytes(super, &r) - first.offset_bytes >
		    rf_geo_region_bytes(super))
			break;
		end = r.offset_bytes + record_read_bytes(super, &r);
	}
	s->bytes = (uint32_t)(end - first.offset_bytes);
}

static void submit_scrub_reads(struct area_state *p, uint32_t disks)
{
	struct rf_scrub *s = p->scrub;
	struct rf_disk_request q = {
		.done = on_scrub_read,
		.op = ++s->read_id,
		.read_offset = record_at(&p->area.super, s->from).offset_bytes,
		.read_len = s->bytes,
		.deadline_ns = rf_loop_clock_ns() + SCRUB_IO_TIMEOUT_NS,
	};

	for (q.disk = 0; q.disk < p->area.super.disk_count; q.disk++)
		if ((disks & ~(uint32_t)s->busy_disks & 1u << q.disk) &&
		    rf_disks_submit(p->disks, &q) == 0)
			s->busy_disks |= (uint8_t)(1u << q.disk);
}

static void scrub_next_range(struct area_state *p)
{
	struct rf_scrub *s = p->scrub;

	select_read_range(s, &p->area.super, s->next, UINT64_MAX);
	s->next += s->count;
	if (s->next == record_count(&p->area.super)) {
		s->next = 0;
		s->first_pass_done = true;
	}
	submit_scrub_reads(p, UINT32_MAX);
}

/*
 * Rereads one of the records that the scrub found corrupt. A superblock or volume descriptor
 * may be repaired only if the disk still belongs to this quorum area. To verify that, every
 * second call for such a record reads the start of the area or the backup superblock instead.
 */
static void recheck_finding(struct area_state *p)
{
	struct rf_scrub *s = p->scrub;
	struct rf_scrub_finding *f = &s->finding[++s->recheck % s->findings];
	bool head = f->recheck_step % 2 && rf_scrub_is_confirmed(f) &&
		    is_constant_record(&f->record);

	if (head && f->recheck_step % 4 == 1 && !f->record_index)
		select_read_range(s, &p->area.super, record_count(&p->area.super) - 1, 1);
	else
		select_read_range(s, &p->area.super, head ? 0 : f->record_index, head ? 3 : 1);
	f->recheck_step = f->recheck_step < FAST_RETRIES + 3 ? (uint8_t)(f->recheck_step + 1)
							     : (uint8_t)FAST_RETRIES;
	submit_scrub_reads(p, 1u << f->disk);
}

/*
 * Returns true if a record that the scrub found corrupt must be read again to confirm the
 * corruption, or if this node may be able to repair the record.
 */
static bool needs_fast_scrub(const struct rf_scrub *s)
{
	for (uint32_t i = 0; i < s->findings; i++) {
		const struct rf_scrub_finding *f = &s->finding[i];

		if (f->bad_reads < READS_TO_CONFIRM ||
		    (is_constant_record(&f->record) && f->recheck_step < FAST_RETRIES))
			return true;
	}
	return false;
}

static void on_scrub_timer(struct rf_timer *t, uint64_t now_ns)
{
	struct area_state *p = t->owner;
	struct rf_scrub *s = p->scrub;

	if (p->halted)
		return;
	if (s->findings == RF_SCRUB_FINDINGS_MAX || (s->findings && s->read_id % 2))
		recheck_finding(p);
	else
		scrub_next_range(p);
	rf_loop_set_timer(p->daemon->loop, t,
			  now_ns + (s->first_pass_done && !needs_fast_scrub(s)
					    ? SCRUB_INTERVAL_NS
					    : heartbeat_interval_ns(p)));
}

/* Forget the corrupt records of this disk, because a different device will take its place. */
void rf_scrub_forget_disk(struct area_state *p, uint32_t disk)
{
	struct rf_scrub *s = p->scrub;

	for (uint32_t i = s->findings; i-- > 0;)
		if (s->finding[i].disk == disk)
			s->finding[i] = s->finding[--s->findings];
	s->super[disk].seq = 0;
}

int rf_scrub_open(struct area_state *p)
{
	p->scrub->timer = (struct rf_timer){.fire = on_scrub_timer, .owner = p};
	p->scrub->descriptors = calloc(p->area.super.volumes, RF_RECORD_BYTES);
	return p->scrub->descriptors ? 0 : -ENOMEM;
}

void rf_scrub_restart(struct area_state *p)
{
	p->scrub->first_pass_done = false;
	p->scrub->next = 0;
	rf_loop_set_timer(p->daemon->loop, &p->scrub->timer, rf_loop_clock_ns());
}
