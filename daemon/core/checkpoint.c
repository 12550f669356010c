/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What is kept of an incarnation for the next process, see checkpoint.h. */
#include <string.h>

#include "state.h"

/* The life is given out before the effects of this step: the hook may never be asked for. */
static bool promotes_now(const struct rf_core *c, const struct volume *v)
{
	for (const struct rf_effect *e = c->step.queue; e < c->step.queue + c->step.count; e++)
		if (e->kind == RF_DO_HOOK && e->hook.volume == v->number)
			return true;
	return false;
}

static struct rf_life_volume volume_life(const struct rf_core *c, const struct volume *v)
{
	bool closing = v->role == RF_ROLE_CLOSING;

	rf_assert(!v->leadership.is_slot_open || v->leadership.epoch);
	return (struct rf_life_volume){
		.epoch = v->leadership.epoch,
		.deadline_ns = v->lease.deadline_ns,
		.sector_seq = v->sector_record.seq,
		.state_seq = v->commit.id,
		.state_tried = v->commit.version,
		.state_committed = v->commit.committed,
		.ballot = rf_life_ballot_of(&v->ballot.record),
		.history = v->leadership.history,
		.cause = closing ? v->closing.cause : 0,
		.open = v->leadership.is_slot_open,
		.worked = closing ? v->closing.worked : v->role >= RF_ROLE_RECONCILING,
		.active = v->role == RF_ROLE_ACTIVE && !promotes_now(c, v),
	};
}

bool rf_core_life(const struct rf_core *c, struct rf_life *life)
{
	const struct join *j = &c->join;

	if (j->stage != JOIN_DONE)
		return false;
	rf_assert(c->io.slot.version);
	*life = (struct rf_life){
		.incarnation = c->incarnation,
		/* what holds "until the daemon is restarted" ends with the incarnation */
		.resumable = !c->admin.is_halted && !c->admin.is_leaving &&
			     !c->admin.is_stopped && !c->rollback.disks &&
			     !c->rollback.is_fatal && !c->is_undrained,
		.slot_in_flight = c->io.busy[OP_SLOT] | rf_resume_pending_disks(c),
		.rest_in_flight = rf_resume_pending_disks(c),
		.old_incarnation = j->old_incarnation,
		.old_seq = j->old_seq,
		.old_generation = j->old_generation,
	};
	memcpy(life->durable, c->io.slot.done, sizeof(life->durable));
	memcpy(life->slot, c->io.slot.bytes, sizeof(life->slot));
	rf_each_volume (c, v) {
		life->volume[v->number] = volume_life(c, v);
		life->rest_in_flight |= rf_op_pending_writes(v);
		life->resumable &= !v->ballot.is_lost && !v->earlier.is_open;
	}
	return true;
}

uint64_t rf_life_deadline_ns(const struct rf_life *life, uint32_t volumes)
{
	uint64_t first = UINT64_MAX;

	for (const struct rf_life_volume *v = life->volume; v < life->volume + volumes; v++)
		if (v->active && v->deadline_ns < first)
			first = v->deadline_ns;
	return first;
}

bool rf_life_at_rest(const struct rf_life *life, bool completed)
{
	return completed || !RF_RULE(ONE_PROCESS, life->slot_in_flight || life->rest_in_flight);
}

/* ---- the slot, while no daemon runs ---- */

struct rf_slot rf_life_slot(const struct rf_life *life, const struct rf_super *super,
			    uint32_t node)
{
	struct rf_slot s;
	enum rf_record_verdict verdict = rf_slot_decode(life->slot, &super->id, node, &s);

	rf_assert(verdict == RF_RECORD_OK && s.incarnation == life->incarnation);
	return s;
}

/*
 * Not over another incarnation or area, nor over what shows that the disk was put back. A write
 * whose end nobody heard may have failed and land later (rule ERROR_GHOST), unless it is there.
 */
bool rf_life_slot_writable(const struct rf_life *life, const struct rf_super *super,
			   uint32_t node, uint32_t disk, const uint8_t *record)
{
	uint64_t newest = rf_life_slot(life, super, node).seq;
	bool in_flight = RF_RULE(RESUME_GHOSTS, life->slot_in_flight & DISK_BIT(disk));
	struct rf_slot s;

	rf_assert(disk < super->disk_count && life->resumable);
	return rf_slot_decode(record, &super->id, node, &s) == RF_RECORD_OK &&
	       s.incarnation == life->incarnation && s.seq <= newest &&
	       s.seq >= (in_flight ? newest : life->durable[disk]);
}

static struct rf_slot next_slot(const struct rf_life *life, const struct rf_super *super,
				uint32_t node, uint64_t unix_ns)
{
	struct rf_slot s = rf_life_slot(life, super, node);

	rf_assert(life->resumable && s.state == RF_SLOT_JOINED);
	s.seq++;
	s.unix_ns = unix_ns;
	s.want_round = 0;
	memset(s.grants, 0, sizeof(s.grants));
	return s;
}

void rf_life_slot_restarting(struct rf_life *life, const struct rf_super *super, uint32_t node,
			     uint32_t ms, uint64_t unix_ns)
{
	struct rf_slot s = next_slot(life, super, node, unix_ns);

	s.health |= RF_HEALTH_RESTARTING;
	s.restart_ms = ms;
	rf_slot_encode(life->slot, &super->id, node, &s);
}

bool rf_life_slot_free(struct rf_life *life, const struct rf_super *super, uint32_t node,
		       bool died, uint64_t unix_ns)
{
	struct rf_slot s = next_slot(life, super, node, unix_ns);

	if (life->slot_in_flight || life->rest_in_flight) /* rule FREE_IDLE */
		return false;
	for (uint32_t v = 0; v < super->volumes; v++)
		if (RF_RULE(STANDIN_DRAINS, life->volume[v].open))
			return false;
	s.state = died ? RF_SLOT_JOINED : RF_SLOT_FREE; /* who has not left is missed */
	s.health = (s.health & ~RF_HEALTH_RESTARTING) | (died ? RF_HEALTH_DIED : 0);
	s.restart_ms = 0;
	memset(s.gate_open, 0, sizeof(s.gate_open));
	memset(s.leads, 0, sizeof(s.leads));
	rf_slot_encode(life->slot, &super->id, node, &s);
	life->resumable = false;
	return true;
}
