/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Stops all writes to a quorum disk that mkfs, pvcreate, blkdiscard or a similar program has
 * overwritten (rule OVERWRITTEN). Heartbeats and repairs would corrupt the new contents, and
 * the repaired records would let the leader renew its lease on a disk that has no area.
 *
 * Reads continue, so that the node notices a new format or `ringfence repair --replace`.
 */
#include "daemon/lib/format/signature.h"
#include "state.h"

static bool start_head_read(struct rf_core *c, uint32_t disk)
{
	const struct disk_request io = {.purpose = OP_HEAD, .volume = RF_NO_VOLUME};

	rf_assert(disk < c->disks);
	c->overwrite.checked_ns[disk] = c->now;
	return rf_op_start(c, disk, &io);
}

void rf_overwrite_check_all(struct rf_core *c)
{
	for (uint32_t d = 0; d < c->disks; d++)
		start_head_read(c, d);
}

static bool lacks_record(const struct rf_core *c, const struct disk_op *op, const uint8_t *read)
{
	if (op->purpose == OP_HEAD || op->purpose == OP_STATES)
		return false;
	for (uint32_t at = 0; at < op->read_len; at += c->super.id.stride_bytes)
		if (!rf_record_has_magic(read + at))
			return true;
	return false;
}

void rf_overwrite_inspect_read(struct rf_core *c, const struct disk_op *op, const uint8_t *read)
{
	struct overwrite *o = &c->overwrite;
	uint32_t d = op->disk;
	bool is_new = !o->missing_ns[d] || c->now - o->missing_ns[d] >= c->lease_ns;

	if (!lacks_record(c, op, read) || c->migration.is_frozen)
		return;
	o->missing_ns[d] = c->now;
	if (!is_new && c->now - o->checked_ns[d] < c->hb_ns)
		return;
	/* Only a new loss delays writes, so that a bad sector does not slow every renewal. */
	if (start_head_read(c, d) && is_new)
		o->suspected |= DISK_BIT(d);
}

static void mark_overwritten(struct rf_core *c, uint32_t disk)
{
	rf_assert(!(c->overwrite.disks & DISK_BIT(disk)));
	c->overwrite.disks |= DISK_BIT(disk);
	rf_emit_own_decision(c, NULL, RF_DECISION_OVERWRITTEN, disk, 0);
	if (rf_overwrite_is_fatal(c) && c->join.stage == JOIN_DONE)
		rf_each_volume (c, v)
			rf_leadership_lose(c, v, RF_CAUSE_STOLEN, 0);
}

void rf_overwrite_on_head(struct rf_core *c, struct volume *v, const struct disk_op *op,
			  const uint8_t *head)
{
	bool was_overwritten = c->overwrite.disks & DISK_BIT(op->disk);

	(void)v;
	c->overwrite.suspected &= (uint8_t)~DISK_BIT(op->disk);
	if (c->migration.is_frozen)
		return;
	if (head && !was_overwritten) {
		if (RF_RULE(OVERWRITTEN,
			    rf_head_is_overwritten(head, c->super.id.stride_bytes)))
			mark_overwritten(c, op->disk);
	} else if (head && !(c->overwrite.headers & DISK_BIT(op->disk)) &&
		   rf_record_check(head, &c->super.id, RF_KIND_SUPERBLOCK, 0, 0) ==
			   RF_RECORD_OK) {
		c->overwrite.disks &= (uint8_t)~DISK_BIT(op->disk);
		rf_emit_decision(c, NULL, RF_DECISION_DISK_RECOVERED, 0, 0, op->disk, 0);
	}
	rf_each_volume (c, other)
		rf_self_repair_resume(c, other, op->disk);
}

void rf_overwrite_on_headers(struct rf_core *c, uint8_t disks)
{
	c->overwrite.headers = disks;
	for (uint32_t d = 0; d < c->disks; d++)
		if (RF_RULE(OVERWRITTEN, disks & ~c->overwrite.disks & DISK_BIT(d)))
			mark_overwritten(c, d);
}

void rf_overwrite_tick(struct rf_core *c)
{
	rf_assert(!(c->overwrite.disks >> c->disks));
	for (uint32_t d = 0; d < c->disks; d++)
		if (c->overwrite.disks & DISK_BIT(d))
			start_head_read(c, d);
}

bool rf_overwrite_blocks_writes(const struct rf_core *c, uint32_t disk)
{
	return (c->overwrite.disks | c->overwrite.suspected) & DISK_BIT(disk);
}

bool rf_overwrite_is_fatal(const struct rf_core *c)
{
	return c->overwrite.disks && rf_is_majority(c, c->overwrite.disks);
}
