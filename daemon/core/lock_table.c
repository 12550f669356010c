/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Keeps this node's lock records in memory that outlives the daemon, and writes them to the
 * quorum disks. A record is written only when it changes, so the I/O does not depend on the
 * number of held locks.
 */
#include <string.h>

#include "state.h"

/* Number of heartbeats between two checks of a record. */
#define SCRUB_HEARTBEATS 4u

/*
 * The layout of rf_core_config.lock_table, which must not change between releases. An update
 * builds the new record in the unused copy and then selects it with a one-byte store. The
 * table is therefore valid whenever the daemon is killed.
 */
struct saved_locks {
	uint64_t epoch;                       /* Epoch of the lease that the records are for. */
	uint8_t current[RF_LOCK_BUCKETS_MAX]; /* 1 or 2 selects a copy; 0 = no record. */
	uint8_t record[][2][RF_LOCK_RECORD_BYTES];
};

size_t rf_core_lock_table_bytes(const struct rf_super *super)
{
	if (!rf_super_is_pool(super))
		return 0;
	return sizeof(struct saved_locks) + 2ul * super->lock_buckets * RF_LOCK_RECORD_BYTES;
}

static struct saved_locks *get_saved_locks(const struct rf_core *c)
{
	rf_assert(c->cfg.lock_table);
	return c->cfg.lock_table;
}

static uint8_t *get_lock_record(const struct rf_core *c, uint32_t bucket)
{
	struct saved_locks *s = get_saved_locks(c);

	rf_assert(bucket < c->super.lock_buckets && s->current[bucket] <= 2);
	return s->current[bucket] ? s->record[bucket][s->current[bucket] - 1] : NULL;
}

const void *rf_core_lock_record(const struct rf_core *c, uint32_t bucket)
{
	return rf_own_lease_epoch(c) ? get_lock_record(c, bucket) : NULL;
}

void rf_lock_table_init(struct rf_core *c, struct lock_bucket *buckets)
{
	rf_assert(c->volumes == c->nodes);
	c->lock_table.bucket = buckets;
}

void rf_lock_table_begin(struct rf_core *c, uint64_t epoch)
{
	struct saved_locks *s = get_saved_locks(c);

	rf_assert(epoch);
	memset(s->current, 0, sizeof(s->current));
	s->epoch = epoch;
	c->lock_table.is_clearing = false;
	for (uint32_t b = 0; b < c->super.lock_buckets; b++)
		c->lock_table.bucket[b].witness_seq = 0;
}

static void select_copy(struct rf_core *c, uint32_t bucket, uint8_t copy)
{
	rf_assert(copy == 1 || copy == 2);
	__atomic_store_n(&get_saved_locks(c)->current[bucket], copy, __ATOMIC_RELEASE);
	c->lock_table.bucket[bucket].version++;
	c->lock_table.is_dirty = true;
}

/* Create the next version of a record. Returns false if `entry` (or NULL) does not fit. */
static bool update_record(struct rf_core *c, uint32_t bucket, const struct rf_lock_entry *entry)
{
	struct saved_locks *s = get_saved_locks(c);
	uint8_t spare;

	rf_assert(s->epoch);
	if (!get_lock_record(c, bucket)) {
		rf_lock_record_init(s->record[bucket][0], &c->super.id, bucket, c->me,
				    s->epoch);
		select_copy(c, bucket, 1);
	}
	spare = s->current[bucket] == 1 ? 2 : 1;
	if (!rf_lock_record_update(s->record[bucket][spare - 1], get_lock_record(c, bucket),
				   entry))
		return false;
	select_copy(c, bucket, spare);
	return true;
}

/* Make the record of the partner bucket name the current version (rule LOCK_WITNESS). */
static void update_witness(struct rf_core *c, uint32_t bucket)
{
	c->lock_table.bucket[bucket].witness_seq =
		rf_lock_record_head(get_lock_record(c, bucket)).seq;
	update_record(c, rf_lock_partner(&c->super, bucket), NULL);
}

void rf_lock_table_announce(struct rf_core *c, uint32_t bucket)
{
	struct lock_bucket *b = &c->lock_table.bucket[bucket];

	if (RF_RULE(LOCK_NOTICE, true))
		b->notice_version = b->version;
}

void rf_lock_table_rewrite(struct rf_core *c, uint32_t bucket)
{
	update_record(c, bucket, NULL);
	update_witness(c, bucket);
	rf_lock_table_announce(c, bucket);
}

bool rf_lock_table_set(struct rf_core *c, const struct rf_lock_entry *entry)
{
	const uint32_t bucket = rf_lock_bucket(&c->super, entry->name);

	if (!update_record(c, bucket, entry))
		return false;
	if (entry->wanted > entry->held)
		update_witness(c, bucket);
	return true;
}

/* Withdraw the incomplete requests of a record, and also its held locks if `releases` is set.
 */
static void withdraw_entries(struct rf_core *c, uint32_t bucket, bool releases)
{
	struct rf_lock_entry entry;
	uint32_t cursor = 0;

	while (rf_lock_record_next(get_lock_record(c, bucket), &cursor, &entry))
		if (releases || entry.wanted != entry.held) {
			entry.wanted = entry.held = releases ? RF_MODE_NONE : entry.held;
			rf_lock_table_set(c, &entry);
			rf_lock_table_announce(c, bucket);
			cursor = 0;
		}
}

/* Validate a saved record. A record of the preceding quorum area is moved to this one. */
static bool adopt_record(struct rf_core *c, uint32_t bucket)
{
	struct saved_locks *s = get_saved_locks(c);
	const uint8_t spare = s->current[bucket] == 1 ? 2 : 1;
	const uint8_t *record = get_lock_record(c, bucket);
	struct rf_area_id old = c->super.id;

	rf_assert(record);
	memcpy(old.area, c->super.predecessor, RF_UUID_BYTES);
	if (rf_lock_record_check(record, &old, bucket, c->me) == RF_RECORD_OK) {
		record = memcpy(s->record[bucket][spare - 1], record, RF_LOCK_RECORD_BYTES);
		rf_lock_record_move(s->record[bucket][spare - 1], &c->super.id);
		select_copy(c, bucket, spare);
	}
	return rf_lock_record_check(record, &c->super.id, bucket, c->me) == RF_RECORD_OK;
}

bool rf_lock_table_resume(struct rf_core *c, uint64_t epoch)
{
	struct saved_locks *s = get_saved_locks(c);

	if (!RF_RULE(RESUME_LOCKS, true))
		rf_lock_table_begin(c, epoch);
	if (s->epoch != epoch)
		return false;
	for (uint32_t b = 0; b < c->super.lock_buckets; b++)
		if (s->current[b] > 2 || (s->current[b] && !adopt_record(c, b))) {
			s->epoch = 0;
			return false;
		}
	for (uint32_t b = 0; b < c->super.lock_buckets; b++)
		if (get_lock_record(c, b)) {
			/* Withdraw the requests that the previous daemon did not complete. */
			withdraw_entries(c, b, false);
			rf_lock_table_rewrite(c, b);
		}
	return true;
}

bool rf_lock_table_clear(struct rf_core *c, uint64_t epoch)
{
	struct lock_table *t = &c->lock_table;
	bool is_durable = true;

	if (get_saved_locks(c)->epoch != epoch)
		return true;
	for (uint32_t b = 0; b < c->super.lock_buckets; b++) {
		if (!get_lock_record(c, b))
			continue;
		withdraw_entries(c, b, true);
		is_durable &=
			rf_is_majority(c, rf_lock_table_disks(c, b, t->bucket[b].version));
	}
	t->is_clearing = !is_durable;
	return is_durable;
}

uint8_t rf_lock_table_disks(const struct rf_core *c, uint32_t bucket, uint64_t version)
{
	const struct lock_bucket *b = &c->lock_table.bucket[bucket];
	uint8_t disks = 0;

	rf_assert(version <= b->version);
	for (uint32_t d = 0; d < c->disks; d++)
		if (b->durable[d] >= version && rf_rollback_is_disk_usable(c, d))
			disks |= DISK_BIT(d);
	return disks;
}

bool rf_lock_table_is_stored(const struct rf_core *c)
{
	rf_assert(get_saved_locks(c)->epoch);
	for (uint32_t b = 0; b < c->super.lock_buckets; b++)
		if (get_lock_record(c, b) && !rf_is_majority(c, rf_lock_table_disks(c, b, 1)))
			return false;
	return true;
}

bool rf_core_is_lock_io_hung(const struct rf_core *c)
{
	uint8_t hung = rf_resume_lock_disks(c);

	rf_assert(rf_super_is_pool(&c->super));
	/* A failed write stays allocated until `busy_until_ns`, but it has ended. */
	for (const struct disk_op *op = c->io.op; op < c->io.op + c->io.op_count; op++)
		if ((op->purpose == OP_LOCK_WRITE || op->purpose == OP_LOCK_READ) &&
		    op->timed_out && !op->busy_until_ns)
			hung |= DISK_BIT(op->disk);
	return !rf_is_majority(c, (uint8_t)((DISK_BIT(c->disks) - 1) & ~hung));
}

void rf_lock_table_on_written(struct rf_core *c, struct volume *v, const struct disk_op *op,
			      const uint8_t *read)
{
	struct lock_bucket *b = &c->lock_table.bucket[op->index];

	rf_assert(!v && !read && op->tag <= b->version);
	if (op->wrote)
		b->durable[op->disk] = rf_max_u64(b->durable[op->disk], op->tag);
	else
		c->lock_table.retry_ns[op->disk] = c->now + c->hb_ns / 2;
	if (b->notice_version &&
	    rf_is_majority(c, rf_lock_table_disks(c, op->index, b->notice_version))) {
		const struct rf_msg m = {
			.kind = RF_WIRE_LOCK_QUERY,
			.lock_query = {(uint16_t)op->index, (uint8_t)c->me, true}};

		b->notice_version = 0;
		rf_emit_send(c, 0, &m);
	}
}

void rf_lock_table_check(struct rf_core *c, uint32_t bucket)
{
	const struct lock_bucket *b = &c->lock_table.bucket[bucket];
	const struct disk_request io = {.purpose = OP_LOCK_CHECK,
					.volume = RF_NO_VOLUME,
					.index = bucket,
					.tag = b->version};

	for (uint32_t d = 0; d < c->disks; d++)
		if (rf_core_lock_record(c, bucket) && b->durable[d] == b->version)
			rf_op_start(c, d, &io);
}

void rf_lock_table_on_checked(struct rf_core *c, struct volume *v, const struct disk_op *op,
			      const uint8_t *record)
{
	const void *own = rf_core_lock_record(c, op->index);

	if (!record || !own || op->tag != c->lock_table.bucket[op->index].version ||
	    rf_lock_record_check(record, &c->super.id, op->index, c->me) != RF_RECORD_OK)
		return;
	if (RF_RULE(LOCK_SCRUB, rf_lock_head_is_newer(rf_lock_record_head(own),
						      rf_lock_record_head(record)))) {
		rf_emit_own_decision(c, v, RF_DECISION_RECORD_REPAIRED, op->disk,
				     RF_KIND_LOCKS);
		rf_lock_table_rewrite(c, op->index);
	}
}

void rf_lock_table_tick(struct rf_core *c)
{
	uint32_t *bucket = &c->lock_table.scrubbed;

	for (uint32_t i = 0;
	     i < c->super.lock_buckets && !(c->heartbeat.count % SCRUB_HEARTBEATS); i++) {
		*bucket = (*bucket + 1) % c->super.lock_buckets;
		if (rf_core_lock_record(c, *bucket)) {
			rf_lock_table_check(c, *bucket);
			return;
		}
	}
}

/* Append the trailer to a record. Returns the number of bytes to write. */
static uint32_t append_trailer(struct rf_core *c, uint32_t bucket)
{
	const uint32_t partner = rf_lock_partner(&c->super, bucket);
	const void *witnessed = get_lock_record(c, partner);
	struct rf_lock_trailer t = {.witness_seq = c->lock_table.bucket[partner].witness_seq,
				    .witness_names = rf_lock_record_names(witnessed)};

	rf_lock_queue_fill_trailer(c, bucket, &t);
	return rf_lock_trailer_encode(get_lock_record(c, bucket), &t);
}

static bool is_write_due(const struct rf_core *c, uint32_t bucket, uint32_t disk)
{
	const struct lock_bucket *b = &c->lock_table.bucket[bucket];

	return b->durable[disk] != b->version && get_lock_record(c, bucket);
}

/* Write the changed records to one disk. Returns true if the disk has all of them. */
static bool push_to_disk(struct rf_core *c, uint32_t disk)
{
	bool is_complete = true;

	for (uint32_t i = 0; i < c->super.lock_buckets; i++) {
		const uint32_t partner = rf_lock_partner(&c->super, i);
		struct lock_bucket *b = &c->lock_table.bucket[i];
		struct disk_request io = {
			.purpose = OP_LOCK_WRITE, .volume = RF_NO_VOLUME, .index = i};

		if (!is_write_due(c, i, disk))
			continue;
		is_complete = false;
		/* Only one write of a pair may be in flight (rule LOCK_PAIR), so alternate. */
		if (partner > i && b->written_last & DISK_BIT(disk) &&
		    is_write_due(c, partner, disk))
			continue;
		if (c->now < c->lock_table.retry_ns[disk] ||
		    c->io.lock_writes[disk] >= RF_CORE_LOCK_IO_MAX)
			return false;
		io.tag = b->version;
		io.data = get_lock_record(c, i);
		io.data_len = append_trailer(c, i);
		if (!rf_op_start(c, disk, &io))
			continue;
		c->lock_table.bucket[partner].written_last &= (uint8_t)~DISK_BIT(disk);
		b->written_last |= DISK_BIT(disk);
	}
	return is_complete;
}

void rf_lock_table_push(struct rf_core *c)
{
	if (!c->lock_table.is_dirty || !(rf_own_lease_epoch(c) || c->lock_table.is_clearing))
		return;
	rf_assert(get_saved_locks(c)->epoch == rf_own_lease_epoch(c) ||
		  c->lock_table.is_clearing);
	c->lock_table.is_dirty = false;
	for (uint32_t d = 0; d < c->disks; d++)
		c->lock_table.is_dirty |= !push_to_disk(c, d);
}
