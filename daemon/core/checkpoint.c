/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Saves the protocol state in a checkpoint, so that a restarted daemon can continue. Also
 * builds this node's slot record for the state holder process, which writes it to the quorum
 * disks while no daemon runs (see checkpoint.h).
 */
#include <string.h>

#include "state.h"

/*
 * Return true if a hook for the volume is queued but not started yet. The daemon saves its
 * state before it starts queued hooks, so a restarted daemon cannot assume that such a hook has
 * run.
 */
static bool is_hook_queued(const struct rf_core *c, const struct volume *v)
{
	for (const struct rf_effect *e = c->step.queue; e < c->step.queue + c->step.count; e++)
		if (e->kind == RF_DO_HOOK && e->hook.volume == v->number)
			return true;
	return false;
}

static struct rf_checkpoint_volume checkpoint_volume(const struct rf_core *c,
						     const struct volume *v)
{
	bool closing = v->role == RF_ROLE_CLOSING;

	rf_assert(!v->leadership.is_slot_open || v->leadership.epoch);
	return (struct rf_checkpoint_volume){
		.epoch = v->leadership.epoch,
		.deadline_ns = v->lease.deadline_ns,
		.sector_seq = v->sector_record.seq,
		.state_seq = v->commit.id,
		.state_attempted = v->commit.version,
		.state_committed = v->commit.committed,
		.ballot = rf_checkpoint_pack_ballot(&v->ballot.record),
		.history = v->leadership.history,
		.cause = closing ? v->closing.cause : v->stop.cause,
		.handover_to = (uint8_t)v->stop.handover_to,
		.open = v->leadership.is_slot_open,
		.work_started =
			closing ? v->closing.work_started : v->role >= RF_ROLE_RECONCILING,
		.active = v->role == RF_ROLE_ACTIVE && !is_hook_queued(c, v),
	};
}

bool rf_core_checkpoint(const struct rf_core *c, struct rf_core_checkpoint *checkpoint)
{
	const struct join *j = &c->join;
	/* A pool keeps its locks if only a minority was rolled back (rule RESUME_ROLLBACK). */
	const bool has_rollback =
		c->rollback.is_fatal ||
		(c->rollback.disks && !RF_RULE(RESUME_ROLLBACK, c->cfg.is_kept));

	if (j->stage != JOIN_DONE)
		return false;
	rf_assert(c->io.slot.version);
	*checkpoint = (struct rf_core_checkpoint){
		.incarnation = c->incarnation,
		/*
		 * The next daemon cannot resume from this checkpoint if a quorum disk has
		 * reverted to older data, if waiting for in-flight writes has failed, or if
		 * `ringfence fence` has stopped this node. Only joining the cluster from
		 * scratch clears these conditions.
		 */
		.resumable = !c->admin.is_halted && !c->admin.is_leaving &&
			     !c->admin.is_stopped && !has_rollback && !c->is_undrained,
		.slot_in_flight = c->io.busy[OP_SLOT] | rf_resume_pending_disks(c),
		.other_in_flight = rf_resume_pending_disks(c),
		.locks_in_flight = rf_op_lock_write_disks(c) | rf_resume_lock_disks(c),
		.is_kept = c->cfg.is_kept,
		.old_incarnation = j->old_incarnation,
		.old_seq = j->old_seq,
		.old_generation = j->old_generation,
	};
	if (checkpoint->locks_in_flight)
		checkpoint->other_in_flight |= RF_LOCK_WRITE_IN_FLIGHT;
	for (uint32_t d = 0; d < c->disks; d++)
		if (!(c->rollback.disks & DISK_BIT(d)))
			checkpoint->durable[d] = c->io.slot.durable[d];
	memcpy(checkpoint->slot, c->io.slot.bytes, sizeof(checkpoint->slot));
	rf_each_volume (c, v) {
		checkpoint->volume[v->number] = checkpoint_volume(c, v);
		checkpoint->other_in_flight |= rf_op_pending_writes(v);
		checkpoint->resumable &= !v->ballot.is_lost && !v->earlier.is_open;
	}
	return true;
}

uint64_t rf_checkpoint_deadline_ns(const struct rf_core_checkpoint *checkpoint,
				   uint32_t volumes)
{
	uint64_t first = UINT64_MAX;

	for (const struct rf_checkpoint_volume *v = checkpoint->volume;
	     v < checkpoint->volume + volumes; v++)
		if (v->active && v->deadline_ns < first)
			first = v->deadline_ns;
	return first;
}

bool rf_checkpoint_is_quiescent(const struct rf_core_checkpoint *checkpoint, bool completed)
{
	return completed ||
	       !RF_RULE(ONE_PROCESS, checkpoint->slot_in_flight || checkpoint->other_in_flight);
}

struct rf_slot rf_checkpoint_decode_slot(const struct rf_core_checkpoint *checkpoint,
					 const struct rf_super *super, uint32_t node)
{
	struct rf_slot s;
	enum rf_record_verdict verdict = rf_slot_decode(checkpoint->slot, &super->id, node, &s);

	rf_assert(verdict == RF_RECORD_OK && s.incarnation == checkpoint->incarnation);
	return s;
}

/*
 * Allow overwriting this node's heartbeat record (slot) only if the disk holds a current copy
 * from this daemon run. Any other content means a duplicate node, a reformat or a rollback of
 * the disk.
 *
 * If the last slot write has an unknown result, allow the overwrite only if that write is
 * visible on the disk. Otherwise it could arrive later and replace the new record (rule
 * FAILED_WRITE_BUSY).
 */
bool rf_checkpoint_can_write_slot(const struct rf_core_checkpoint *checkpoint,
				  const struct rf_super *super, uint32_t node, uint32_t disk,
				  const uint8_t *record)
{
	uint64_t newest = rf_checkpoint_decode_slot(checkpoint, super, node).seq;
	bool in_flight = RF_RULE(RESUME_INFLIGHT, checkpoint->slot_in_flight & DISK_BIT(disk));
	struct rf_slot s;

	rf_assert(disk < super->disk_count && checkpoint->resumable);
	return rf_slot_decode(record, &super->id, node, &s) == RF_RECORD_OK &&
	       s.incarnation == checkpoint->incarnation && s.seq <= newest &&
	       s.seq >= (in_flight ? newest : checkpoint->durable[disk]);
}

static struct rf_slot make_next_slot(const struct rf_core_checkpoint *checkpoint,
				     const struct rf_super *super, uint32_t node,
				     uint64_t unix_ns)
{
	struct rf_slot s = rf_checkpoint_decode_slot(checkpoint, super, node);

	rf_assert(checkpoint->resumable && s.state == RF_SLOT_JOINED);
	s.seq++;
	s.unix_ns = unix_ns;
	s.want_round = s.heard_age = 0;
	memset(s.grants, 0, sizeof(s.grants));
	return s;
}

void rf_checkpoint_mark_restarting(struct rf_core_checkpoint *checkpoint,
				   const struct rf_super *super, uint32_t node, uint32_t ms,
				   uint64_t unix_ns)
{
	struct rf_slot s = make_next_slot(checkpoint, super, node, unix_ns);

	s.health |= RF_HEALTH_RESTARTING;
	s.restart_ms = ms;
	rf_slot_encode(checkpoint->slot, &super->id, node, &s);
}

bool rf_checkpoint_release_slot(struct rf_core_checkpoint *checkpoint,
				const struct rf_super *super, uint32_t node, bool died,
				uint64_t unix_ns)
{
	struct rf_slot s = make_next_slot(checkpoint, super, node, unix_ns);

	/*
	 * Do not mark the node's slot as free while a write to a quorum disk is in flight (rule
	 * FREE_IDLE).
	 */
	if (checkpoint->slot_in_flight || checkpoint->other_in_flight)
		return false;
	for (uint32_t v = 0; v < super->volumes; v++)
		if (RF_RULE(HOLDER_DRAINS, checkpoint->volume[v].open))
			return false;
	/*
	 * After a daemon crash, keep the state "joined" in the node's on-disk record. The other
	 * nodes then report this node as missing and not as cleanly stopped.
	 */
	s.state = died ? RF_SLOT_JOINED : RF_SLOT_FREE;
	s.health = (s.health & ~RF_HEALTH_RESTARTING) | (died ? RF_HEALTH_DIED : 0);
	s.restart_ms = 0;
	memset(s.gate_open, 0, sizeof(s.gate_open));
	memset(s.leads, 0, sizeof(s.leads));
	rf_slot_encode(checkpoint->slot, &super->id, node, &s);
	checkpoint->resumable = false;
	return true;
}
