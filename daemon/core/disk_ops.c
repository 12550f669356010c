/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Starts operations on the quorum disks and dispatches their completions.
 *
 * At most one write per record and disk is in flight (rule BUSY). After a write has timed out,
 * the record is not written again until the kernel completes that write. The old write could
 * otherwise overwrite a newer one.
 *
 * Each kind of read has the same limit, so that a hung disk cannot exhaust the pool of
 * operations.
 */
#include <errno.h>
#include <string.h>

#include "daemon/lib/format/signature.h"
#include "state.h"

void rf_op_init(struct rf_core *c, struct disk_op *ops, uint32_t count)
{
	c->io.op = ops;
	c->io.op_count = count;
	c->io.slot.purpose = OP_SLOT;
	rf_each_volume (c, v) {
		v->io.ballot =
			(struct pushed_record){.purpose = OP_BALLOT, .volume = v->number};
		v->io.sector = (struct pushed_record){.purpose = OP_EPOCH, .volume = v->number};
		v->io.history =
			(struct pushed_record){.purpose = OP_HISTORY, .volume = v->number};
	}
}

/* Return a pointer to the bitmap of the disks that have a pending operation of this kind. */
static uint8_t *get_busy_mask(struct rf_core *c, enum op_purpose purpose, uint32_t volume,
			      uint32_t index)
{
	rf_assert(purpose > OP_NONE && purpose <= OP_LAST);
	if (purpose == OP_PEER_SLOT)
		return &c->io.peer_busy[index];
	/* A path failure repeats writes in flight, so a record and its witness take turns. */
	if (purpose == OP_LOCK_WRITE)
		return &c->io.lock_write_busy[RF_RULE(LOCK_PAIR, true) ? index & ~1u : index];
	if (purpose == OP_LOCK_READ)
		return &c->io.lock_read_busy[index];
	if (purpose == OP_SLOT || volume == RF_NO_VOLUME)
		return &c->io.busy[purpose];
	rf_assert(volume < c->volumes);
	return &c->volume[volume].io.busy[purpose];
}

uint8_t rf_op_pending_writes(const struct volume *v)
{
	return v->io.busy[OP_BALLOT] | v->io.busy[OP_EPOCH] | v->io.busy[OP_HISTORY] |
	       v->io.busy[OP_COMMIT];
}

uint8_t rf_op_lock_write_disks(const struct rf_core *c)
{
	uint8_t disks = 0;

	for (uint32_t d = 0; d < c->disks; d++)
		disks |= c->io.lock_writes[d] ? DISK_BIT(d) : 0;
	return disks;
}

/* Return the offset of the record that an operation writes, or 0 if it only reads. */
static uint64_t get_write_offset(const struct rf_core *c, const struct disk_request *io)
{
	const struct rf_super *s = &c->super;

	switch (io->purpose) {
	case OP_SLOT:
		return rf_geo_slot(s, c->me);
	case OP_BALLOT:
		return rf_geo_ballot(s, io->volume, c->me);
	case OP_COMMIT:
		return rf_geo_state(s, io->volume, c->me, io->index);
	case OP_EPOCH:
		return rf_geo_region(s, io->volume);
	case OP_HISTORY:
		return rf_geo_history(s, io->volume, io->index);
	case OP_LOCK_WRITE:
		return rf_geo_locks(s, io->index, c->me);
	default:
		return 0;
	}
}

/*
 * Compute the byte range that a disk operation reads from its type (`io->purpose`).
 * The read follows any write (rule WRITE_THEN_READ). By default, an operation for a volume
 * reads that volume's election records (the epoch sector and all ballots).
 */
static void set_read_range(const struct rf_core *c, const struct disk_request *io,
			   struct rf_effect *e)
{
	const struct rf_super *s = &c->super;
	bool on_volume = io->volume != RF_NO_VOLUME;
	uint64_t read = on_volume ? rf_geo_region(s, io->volume) : 0;
	uint64_t length = on_volume ? rf_geo_region_bytes(s) : 0;
	uint32_t bucket;

	switch (io->purpose) {
	case OP_EPOCH:
	case OP_HISTORY:
		length = 0;
		break;
	case OP_LOCK_READ:
		bucket = io->index == RF_LOCK_QUEUE_READ ? c->lock_queue.read.bucket
							 : c->locks.request[io->index].bucket;
		read = rf_geo_locks(s, bucket & ~1u, 1);
		length = (1ull + (rf_lock_partner(s, bucket) != bucket)) * c->nodes *
			 s->id.stride_bytes;
		break;
	case OP_LOCK_CHECK:
		read = rf_geo_locks(s, io->index, c->me);
		length = s->id.stride_bytes;
		break;
	/* The same read also returns the mailbox, which is stored directly after the slot. */
	case OP_OWN_SLOT:
		read = rf_geo_slot(s, c->me);
		length = 2 * s->id.stride_bytes;
		break;
	case OP_OWN_BALLOT:
		/*
		 * Read this node's ballot together with the next record on the disk. If only
		 * the ballot is unreadable, the cause is a bad sector and not a failed disk.
		 */
		read = rf_geo_ballot(s, io->volume, c->me);
		length = 2 * s->id.stride_bytes;
		break;
	case OP_PEER_SLOT:
		read = rf_geo_slot(s, io->index);
		length = rf_super_is_pool(s) ? 2 * s->id.stride_bytes : s->sector_bytes;
		break;
	case OP_LEADER_BALLOT:
		read = rf_geo_ballot(s, io->volume, io->index);
		length = s->sector_bytes;
		break;
	case OP_RENEW_RECORDS:
		read += (uint64_t)io->index * s->id.stride_bytes;
		length = (io->records - 1ull) * s->id.stride_bytes + s->sector_bytes;
		break;
	case OP_SLOTS:
	case OP_VACANCY:
		read = rf_geo_slot(s, 1);
		length = rf_geo_slots_bytes(s);
		break;
	case OP_HEAD:
		length = RF_HEAD_STRIDES * s->id.stride_bytes;
		break;
	case OP_STATES:
		read = rf_geo_state(s, io->volume, 1, 0);
		length = 2 * rf_geo_half_bytes(s) * c->nodes;
		break;
	default: /* All other operation types read the volume's election records, if any. */
		break;
	}
	e->io.read_offset = read;
	e->io.read_len = (uint32_t)length;
}

static void set_io_offsets(const struct rf_core *c, const struct disk_request *io,
			   struct rf_effect *e)
{
	const struct rf_super *s = &c->super;
	const uint64_t write = get_write_offset(c, io);

	set_read_range(c, io, e);
	e->io.write_offset = write;
	e->io.write_len =
		(io->data_len + s->sector_bytes - 1) / s->sector_bytes * s->sector_bytes;
	e->io.data = io->data;
	e->io.data_len = io->data_len;
	/*
	 * The core never writes the superblock, and every operation writes or reads at least
	 * one record.
	 */
	rf_assert(!io->data_len || write >= rf_geo_slot(s, 1));
	rf_assert((write != 0) == (io->data_len != 0) && (write || e->io.read_len));
}

/*
 * Return a free disk operation. This cannot fail, because the pool has one entry for each
 * record and each kind of read (see count_ops()).
 */
static struct disk_op *alloc_op(struct rf_core *c)
{
	uint32_t i, n = 0;

	do {
		rf_assert(n < c->io.op_count);
		i = (c->io.next_op + n++) % c->io.op_count;
	} while (c->io.op[i].purpose != OP_NONE);
	c->io.next_op = i + 1;
	return &c->io.op[i];
}

bool rf_op_start(struct rf_core *c, uint32_t disk, const struct disk_request *io)
{
	uint8_t *busy = get_busy_mask(c, io->purpose, io->volume, io->index);
	struct rf_effect *e;
	struct disk_op *op;

	rf_assert(disk < c->disks);
	if (RF_RULE(VERIFY_AFTER_STALL, c->slot.verify_since_ns && io->data_len))
		return false;
	if (RF_RULE(FREE_LAST, io->data_len && io->purpose != OP_SLOT &&
				       c->slot.record.state == RF_SLOT_FREE))
		return false;
	if (io->data_len && rf_overwrite_blocks_writes(c, disk))
		return false;
	if (RF_RULE(BUSY, *busy & DISK_BIT(disk)))
		return false;
	if (!rf_rollback_is_disk_usable(c, disk) || rf_resume_blocks_io(c, disk, io))
		return false;
	op = alloc_op(c);
	*busy |= DISK_BIT(disk);
	c->io.lock_writes[disk] += io->purpose == OP_LOCK_WRITE;
	c->io.lock_reads[disk] += io->purpose == OP_LOCK_READ;
	e = rf_emit(c, RF_DO_IO);
	set_io_offsets(c, io, e);
	*op = (struct disk_op){
		.purpose = (uint8_t)io->purpose,
		.disk = (uint8_t)disk,
		.writes = io->data_len != 0,
		.generation = (uint16_t)(op->generation + 1),
		.volume = io->volume,
		.index = io->index,
		.read_len = e->io.read_len,
		.push = io->push,
		/*
		 * A lease counts from the submission of the renewal write and not from its
		 * completion (rule TIME_BEFORE).
		 */
		.submitted_ns = c->now,
		.lease_start_ns = io->lease_start_ns ? io->lease_start_ns : c->now,
		.tag = io->tag,
	};
	rf_assert(op->lease_start_ns <= c->now);
	e->io.op = (uint32_t)op->generation << 16 | (uint32_t)(op - c->io.op + 1);
	e->io.disk = disk;
	/*
	 * A disk operation times out after one lease time. A renewal that takes longer is
	 * useless, because the new lease has already expired when it completes.
	 */
	e->io.deadline_ns = c->now + c->lease_ns;
	return true;
}

void rf_op_read(struct rf_core *c, enum op_purpose purpose, uint32_t volume, uint32_t index,
		uint8_t done)
{
	struct disk_request io = {.purpose = purpose, .volume = volume, .index = index};

	if (volume != RF_NO_VOLUME)
		io.tag = c->volume[volume].leadership.epoch;
	for (uint32_t d = 0; d < c->disks; d++)
		if (!(done & DISK_BIT(d)))
			rf_op_start(c, d, &io);
}

void rf_op_back_off_reads(const struct rf_core *c, struct volume *v)
{
	v->io.read_retry_ns = c->now + c->hb_ns / 2;
}

void rf_op_reset_read_backoff(struct volume *v)
{
	v->io.read_retry_ns = 0;
}

/*
 * Return the pending disk operation with this ID, or NULL. The ID consists of a pool index and
 * a reuse counter, so a duplicate completion does not match a reused entry. The counter may
 * safely wrap around, because an entry is reused only after its I/O has completed.
 */
static struct disk_op *find_op(struct rf_core *c, uint32_t id)
{
	uint32_t index = id & 0xffff;
	struct disk_op *op = index && index <= c->io.op_count ? &c->io.op[index - 1] : NULL;

	return op && op->purpose != OP_NONE && op->generation == id >> 16 ? op : NULL;
}

/* The slow-disk flag stays set for this long, so that an administrator can notice it. */
#define SLOW_FLAG_HOLD_NS (60 * 1000 * RF_MS_NS)

static void record_latency(struct rf_core *c, const struct disk_op *op)
{
	uint64_t latency_ns = c->now - op->submitted_ns;

	*(op->writes ? &c->io.write_us : &c->io.read_us) = rf_ns_to_us(latency_ns);
	c->io.worst_us = (uint32_t)rf_max_u64(c->io.worst_us, rf_ns_to_us(latency_ns));
	if (latency_ns > c->lease_ns / 3) {
		c->io.health |= RF_HEALTH_SLOW_DISK;
		c->io.slow_ns = c->now;
	} else if (c->now - c->io.slow_ns >= SLOW_FLAG_HOLD_NS)
		c->io.health &= ~RF_HEALTH_SLOW_DISK;
}

/*
 * Update the health flags from the result of a disk operation. Log once when a disk starts
 * failing and once when it recovers.
 */
static void record_io_status(struct rf_core *c, const struct disk_op *op, int status)
{
	bool failing = c->io.failing & DISK_BIT(op->disk);

	if (op->writes)
		c->io.write_error[op->disk] = op->wrote ? 0 : -status;
	if (status == 0) {
		if (op->writes)
			c->io.health &= ~RF_HEALTH_WRITE_FAILING;
		c->io.health &= ~RF_HEALTH_READ_FAILING;
		/*
		 * Report recovery only after two heartbeats without errors, so that one bad
		 * sector does not log a failure and a recovery at every heartbeat.
		 */
		if (failing && (op->writes || !(c->io.health & RF_HEALTH_WRITE_FAILING)) &&
		    c->now - c->io.failed_ns[op->disk] >= 2 * c->hb_ns) {
			c->io.failing &= (uint8_t)~DISK_BIT(op->disk);
			rf_emit_decision(c, NULL, RF_DECISION_DISK_RECOVERED, 0, 0, op->disk,
					 0);
		}
		return;
	}
	c->io.failing |= DISK_BIT(op->disk);
	c->io.failed_ns[op->disk] = c->now;
	c->io.health |=
		op->writes && !op->wrote ? RF_HEALTH_WRITE_FAILING : RF_HEALTH_READ_FAILING;
	if (!failing && status == -ETIME)
		rf_emit_decision(c, NULL, RF_DECISION_DISK_SLOW, 0, 0, op->disk,
				 c->now - op->submitted_ns);
	else if (!failing)
		rf_emit_decision(c, NULL, RF_DECISION_DISK_ERROR, 0, 0, op->disk,
				 (uint64_t)-status);
}

static void record_push_result(const struct rf_core *c, struct pushed_record *p, uint32_t disk,
			       uint64_t version, bool wrote)
{
	rf_assert(version <= p->version);
	if (wrote && version > p->durable[disk]) {
		p->durable[disk] = version;
		p->durable_ns[disk] = c->now;
	} else if (!wrote)
		p->retry |= DISK_BIT(disk);
}

static void on_slots_read(struct rf_core *c, struct volume *v, const struct disk_op *op,
			  const uint8_t *slots)
{
	if (v)
		rf_exclusion_on_slots(c, v, op, slots);
	else if (slots)
		rf_join_on_slots(c, op->disk, slots);
}

static void on_peer_slot_read(struct rf_core *c, struct volume *v, const struct disk_op *op,
			      const uint8_t *record)
{
	(void)v;
	rf_sharing_on_slot(c, op->index, op, record);
	rf_peer_on_slot(c, op->index, op->disk, record);
}

static void dispatch_completion(struct rf_core *c, const struct disk_op *op,
				const uint8_t *read)
{
	static void (*const handlers[OP_LAST + 1])(
		struct rf_core *c, struct volume *v, const struct disk_op *op,
		const uint8_t *read) = {[OP_OWN_SLOT] = rf_slot_on_read,
					[OP_PEER_SLOT] = on_peer_slot_read,
					[OP_LEADER_BALLOT] = rf_declaration_on_ballot,
					[OP_OWN_BALLOT] = rf_self_repair_on_ballot_read,
					[OP_REGION] = rf_claim_on_read,
					[OP_RENEW] = rf_lease_on_renewal,
					[OP_SLOT] = rf_slot_on_written,
					[OP_SLOTS] = on_slots_read,
					[OP_VACANCY] = rf_vacancy_on_slots,
					[OP_RENEW_RECORDS] = rf_vacancy_on_records,
					[OP_FRESH_REGION] = rf_exclusion_on_region,
					[OP_BALLOT] = rf_ballot_on_written,
					[OP_HEAD] = rf_overwrite_on_head,
					[OP_STATES] = rf_commit_on_read,
					[OP_COMMIT] = rf_commit_on_written,
					[OP_LOCK_WRITE] = rf_lock_table_on_written,
					[OP_LOCK_CHECK] = rf_lock_table_on_checked,
					[OP_LOCK_READ] = rf_locks_on_read};
	struct volume *v = op->volume != RF_NO_VOLUME ? &c->volume[op->volume] : NULL;
	/* If an operation that only reads has failed, its completion handler is not called. */
	bool only_reads = op->purpose <= OP_RENEW;

	/*
	 * A node's slot record contains data about all volumes, so a completed slot read or
	 * write may affect any volume.
	 */
	if (op->purpose != OP_SLOT && op->purpose != OP_SLOTS)
		rf_step_set_scope(c, v);
	if (op->push)
		record_push_result(c, op->push, op->disk, op->tag, op->wrote);
	if (read)
		rf_overwrite_inspect_read(c, op, read);
	if (handlers[op->purpose] && (read || !only_reads))
		handlers[op->purpose](c, v, op, read);
}

/*
 * Return true if the error proves that a write never left the host.
 *
 * ENXIO qualifies. io/disk.c returns it for a disk that is not open, and the block layer never
 * does (block/blk-core.c, blk_errors).
 *
 * ENODEV does not qualify. A SCSI command that was already sent and then requeued fails with
 * ENODEV while its device is being deleted (drivers/scsi/scsi_lib.c, scsi_queue_rq).
 */
static bool was_never_submitted(int status)
{
	return status == -EBUSY || status == -EAGAIN || status == -EBADF || status == -EROFS ||
	       status == -EPERM || status == -EINVAL || status == -ECANCELED ||
	       status == -ENXIO;
}

static void free_op(struct rf_core *c, struct disk_op *op)
{
	uint8_t *busy = get_busy_mask(c, op->purpose, op->volume, op->index);

	rf_assert(*busy & DISK_BIT(op->disk) || !RF_RULE(BUSY, true));
	*busy &= (uint8_t)~DISK_BIT(op->disk);
	c->io.lock_writes[op->disk] -= op->purpose == OP_LOCK_WRITE;
	c->io.lock_reads[op->disk] -= op->purpose == OP_LOCK_READ;
	op->purpose = OP_NONE;
}

/*
 * Free a completed disk operation, unless it is a failed write. A failed path may still deliver
 * that write within the grace period (assumption A4). The operation therefore stays allocated
 * for that time and blocks further writes to the same on-disk record, which the stale write
 * could otherwise overwrite.
 */
static void release_op(struct rf_core *c, struct disk_op *op, int status)
{
	bool unknown = op->writes && !op->wrote && !was_never_submitted(status);

	if (RF_RULE(FAILED_WRITE_BUSY, unknown)) {
		op->timed_out = true;
		op->busy_until_ns = c->now + c->grace_ns;
	} else {
		free_op(c, op);
	}
}

void rf_op_on_event(struct rf_core *c, const struct rf_event *e)
{
	struct disk_op *op = find_op(c, e->io.op), completed;
	int status = e->io.status;

	if (!op)
		return;
	rf_assert(status <= 0);
	op->wrote = op->writes && (status == 0 || e->io.wrote);
	if (status == 0 && e->io.len < op->read_len)
		status = -EIO; /* A short read counts as a failed read. */
	if (status == 0)
		rf_detector_on_input(c);
	completed = *op;
	/*
	 * This disk operation has completed after its timeout was reported, so ignore the
	 * result and only release the operation.
	 */
	if (op->timed_out) {
		release_op(c, op, status);
		return;
	}
	record_latency(c, op);
	record_io_status(c, op, status);
	if (status == -ETIME)
		op->timed_out = true;
	else
		release_op(c, op, status);
	/* Discard the result if a rollback of the disk was detected during the operation. */
	if (!rf_rollback_is_disk_usable(c, completed.disk)) {
		completed.wrote = false;
		status = -ESTALE;
	}
	dispatch_completion(c, &completed,
			    status == 0 && completed.read_len ? e->io.data : NULL);
}

static bool is_push_due(struct rf_core *c, const struct pushed_record *p, uint32_t disk)
{
	uint8_t busy = *get_busy_mask(c, p->purpose, p->volume, 0);

	/*
	 * Wait for the pending read of this node's slot before writing the slot. The write
	 * would overwrite the old record that reveals a rollback of the disk (rule
	 * READ_BEFORE_WRITE).
	 */
	if (RF_RULE(READ_BEFORE_WRITE, p == &c->io.slot &&
					       c->now < c->heartbeat.write_after_ns &&
					       c->io.busy[OP_OWN_SLOT] & DISK_BIT(disk)))
		return false;
	return p->version != p->submitted[disk] && !rf_overwrite_blocks_writes(c, disk) &&
	       RF_RULE(BUSY, !(busy & DISK_BIT(disk)));
}

bool rf_push_slot_is_due(struct rf_core *c)
{
	for (uint32_t d = 0; d < c->disks; d++)
		if (is_push_due(c, &c->io.slot, d))
			return true;
	return false;
}

static void submit_push(struct rf_core *c, struct pushed_record *p)
{
	struct disk_request io = {
		.purpose = p->purpose,
		.volume = p->volume,
		.index = p->index,
		.tag = p->version,
		.push = p,
		/*
		 * Count the lease from the first submission of this renewal to any disk, even
		 * if this disk gets the write later. Another node may start waiting for the
		 * lease to expire as soon as one disk shows the renewal (rule FIRST_SUBMIT).
		 */
		.lease_start_ns = RF_RULE(FIRST_SUBMIT, p->since_ns) ? p->since_ns : 0,
		.data = p->bytes,
		.data_len = RF_RECORD_BYTES};

	for (uint32_t d = 0; d < c->disks; d++) {
		rf_assert(p->submitted[d] <= p->version && p->durable[d] <= p->version);
		if (is_push_due(c, p, d) && rf_op_start(c, d, &io))
			p->submitted[d] = p->version;
	}
}

/*
 * Write a record to each quorum disk that does not have its newest version yet. The check must
 * stay cheap, because it runs for every record after every event.
 */
static void push_if_changed(struct rf_core *c, struct pushed_record *p)
{
	for (uint32_t d = 0; d < c->disks; d++)
		if (p->submitted[d] != p->version) {
			submit_push(c, p);
			return;
		}
}

static struct pushed_record *get_push(struct volume *v, enum op_purpose purpose)
{
	if (purpose == OP_BALLOT)
		return &v->io.ballot;
	if (purpose == OP_EPOCH)
		return &v->io.sector;
	rf_assert(purpose == OP_HISTORY);
	return &v->io.history;
}

void rf_push_update(const struct rf_core *c, struct volume *v, enum op_purpose purpose,
		    uint32_t index, const uint8_t *record)
{
	struct pushed_record *p = get_push(v, purpose);

	rf_assert(index < c->super.history);
	p->version++;
	p->index = index;
	memcpy(p->bytes, record, sizeof(p->bytes));
}

void rf_push(struct rf_core *c, struct volume *v, enum op_purpose purpose)
{
	push_if_changed(c, get_push(v, purpose));
}

void rf_push_rewrite(struct rf_core *c, struct volume *v, enum op_purpose purpose,
		     uint32_t disk)
{
	struct pushed_record *p = get_push(v, purpose);

	rf_assert(p->version && disk < c->disks);
	p->submitted[disk] = 0;
	push_if_changed(c, p);
}

void rf_push_assume_durable(const struct rf_core *c, struct volume *v, enum op_purpose purpose)
{
	struct pushed_record *p = get_push(v, purpose);

	for (uint32_t d = 0; d < c->disks; d++)
		p->submitted[d] = p->durable[d] = p->version;
}

void rf_push_slot_request(struct rf_core *c, uint64_t seq)
{
	c->io.slot.version = seq;
}

void rf_push_slot_update(struct rf_core *c, const uint8_t *record)
{
	c->io.slot.since_ns = c->now;
	memcpy(c->io.slot.bytes, record, sizeof(c->io.slot.bytes));
}

void rf_push_slot_restore(struct rf_core *c, const uint8_t *record, const uint64_t *durable)
{
	rf_assert(!c->io.slot.version);
	memcpy(c->io.slot.bytes, record, sizeof(c->io.slot.bytes));
	memcpy(c->io.slot.durable, durable, sizeof(c->io.slot.durable));
}

void rf_push_slot(struct rf_core *c, uint32_t volume)
{
	c->io.slot.volume = volume;
	push_if_changed(c, &c->io.slot);
}

static void retry_failed_push(struct rf_core *c, struct pushed_record *p)
{
	uint8_t free = (uint8_t)~*get_busy_mask(c, p->purpose, p->volume, 0);

	for (uint32_t d = 0; d < c->disks; d++)
		if (p->retry & free & DISK_BIT(d))
			p->submitted[d] = 0;
	p->retry &= (uint8_t)~free;
}

/*
 * A write that frees the slot may have reached the disk although it failed or timed out. The
 * next daemon would then not wait for a second write, which could overwrite its slot. The retry
 * therefore depends on a read that starts after the first write has ended (rule FREE_ONCE).
 */
static void defer_free_slot_retry(struct rf_core *c)
{
	struct pushed_record *p = &c->io.slot;
	uint8_t ended = p->retry & ~(c->io.busy[OP_SLOT] | c->io.busy[OP_OWN_SLOT]);

	for (uint32_t d = 0; d < c->disks; d++)
		if (p->submitted[d] == p->version)
			c->io.unconfirmed_disks |= ended & DISK_BIT(d);
	p->retry &= (uint8_t)~ended;
}

void rf_push_slot_confirm(struct rf_core *c, uint32_t disk, bool is_stored)
{
	if (!(c->io.unconfirmed_disks & DISK_BIT(disk)))
		return;
	rf_assert(c->slot.record.state == RF_SLOT_FREE);
	c->io.unconfirmed_disks &= (uint8_t)~DISK_BIT(disk);
	if (is_stored)
		record_push_result(c, &c->io.slot, disk, c->slot.seq, true);
	else
		c->io.slot.submitted[disk] = 0;
}

/*
 * Return true if a failed write no longer blocks its record. Another failure would block the
 * record again, so the retry also waits until the kernel has a path (rule RETRY_PATH).
 */
static bool may_repeat_write(const struct rf_core *c, const struct disk_op *op)
{
	bool awaits_path = RF_RULE(RETRY_PATH, c->impaired.no_disks_ns) && !c->admin.is_leaving;

	return c->now >= op->busy_until_ns + (awaits_path ? c->lease_ns : 0);
}

/*
 * A failed write is retried once per heartbeat. A write that timed out is retried after the
 * kernel has completed it, and a write with an unknown result after the grace period.
 */
void rf_push_retry(struct rf_core *c)
{
	for (uint32_t i = 0; i < c->io.op_count; i++) {
		struct disk_op *op = &c->io.op[i];

		if (op->purpose != OP_NONE && op->busy_until_ns && may_repeat_write(c, op))
			free_op(c, op);
	}
	if (RF_RULE(FREE_ONCE, c->slot.record.state == RF_SLOT_FREE))
		defer_free_slot_retry(c);
	else
		retry_failed_push(c, &c->io.slot);
	rf_each_volume (c, v) {
		/*
		 * Retry a failed Paxos ballot write only if this node has won the epoch. A new
		 * leader can use a disk only after that disk has stored its ballot.
		 */
		if (rf_owns_epoch(v))
			retry_failed_push(c, &v->io.ballot);
		retry_failed_push(c, &v->io.sector);
		retry_failed_push(c, &v->io.history);
	}
}

bool rf_push_is_durable(const struct rf_core *c, const struct pushed_record *p)
{
	rf_assert(p->version);
	return rf_majority_value(p->durable, c->disks) >= p->version;
}
