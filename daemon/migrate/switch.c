/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Writes this node's records to a new quorum area. See switch.h. */
#include "switch.h"
#include "daemon/lib/format/timing.h"

#include <stdlib.h>

struct area_switch {
	struct rf_store *from, *to;
	uint32_t node;
	struct rf_core_checkpoint *checkpoint;
	/*
	 * Bit mask of the old quorum disks on which `ringfence change` has stopped elections,
	 * so that no node can become a volume's leader through them.
	 */
	uint32_t frozen_disks;
	/* The mask of disks in the new area on which no operation has failed. */
	uint32_t good_disks;
};

bool rf_switch_can_read_old_area(struct rf_store *from, uint32_t disks,
				 const uint8_t *new_area_id)
{
	struct rf_migrated_state l;
	bool good = true;

	for (uint32_t v = 0; v < from->super.volumes && good; v++) {
		good = rf_migrate_read_volume(from, disks, new_area_id, v, &l);
		free(l.state.payload);
	}
	return good;
}

/*
 * Carries a volume's highest epoch over to the new quorum area, by writing it to this node's
 * Paxos ballot record there. If that record already holds a higher epoch, the record keeps it,
 * because ballots must never decrease.
 */
static void migrate_epoch(struct area_switch *x, uint32_t volume,
			  const struct rf_migrated_state *old)
{
	const struct rf_record_id at = {RF_KIND_BALLOT, volume, x->node, 0};
	union rf_decoded_record stored;
	struct rf_ballot *ballot = &stored.ballot;

	x->good_disks &= rf_store_get(x->to, at, &stored);
	if (RF_RULE(MIGRATE_EPOCH, old->epoch >= ballot->instance))
		*ballot = rf_migrate_make_ballot(old->epoch, x->node, *ballot);
	else
		ballot->seq++;
	ballot->opened_epoch = old->idle_epoch;
	x->good_disks = rf_store_put(x->to, x->good_disks, at, ballot);
	x->checkpoint->volume[volume].ballot = rf_checkpoint_pack_ballot(ballot);
}

/*
 * Copies the volume's newest committed state to the new quorum area. The copy goes into the
 * second of this node's two state records, because `ringfence change` may have used the first.
 * If the freeze of the old area interrupted a commit, this copy decides whether that commit
 * takes effect.
 */
static void migrate_state(struct area_switch *x, uint32_t volume,
			  const struct rf_newest_state *state)
{
	struct rf_checkpoint_volume *l = &x->checkpoint->volume[volume];

	if (!RF_RULE(MIGRATE_STATE, state->epoch))
		return;
	x->good_disks = rf_store_put_state(
		x->to, x->good_disks, (struct rf_record_id){RF_KIND_STATE, volume, x->node, 1},
		state);
	if (state->epoch == l->epoch && state->version > l->state_committed)
		l->state_committed = state->version;
}

/*
 * Records this node's leadership of a volume in the new quorum area, in the sector that names
 * the volume's owner and in the history. `ringfence change` has copied both records from the
 * old area, but the leadership may have begun or ended since then.
 */
static void migrate_leadership(struct area_switch *x, uint32_t volume, uint64_t newest)
{
	struct rf_checkpoint_volume *l = &x->checkpoint->volume[volume];
	const struct rf_super *s = &x->to->super;
	const struct rf_record_id entry = {RF_KIND_HISTORY, volume,
					   (uint32_t)(l->epoch % s->history), 0};
	const struct rf_epoch sector = {.seq = ++l->sector_seq,
					.epoch = l->epoch,
					.incarnation = x->checkpoint->incarnation,
					.unix_ns = l->history.start_unix_ns,
					.owner = x->node,
					.state = RF_EPOCH_CLAIMED};

	if (l->history.prev_owner > s->id.nodes)
		l->history.prev_owner = 0;
	if (l->open && l->epoch == newest)
		x->good_disks = rf_store_put(x->to, x->good_disks,
					     (struct rf_record_id){RF_KIND_EPOCH, volume, 0, 0},
					     &sector);
	if (l->epoch && l->history.epoch == l->epoch && l->epoch + s->history > newest)
		x->good_disks = rf_store_put(x->to, x->good_disks, entry, &l->history);
}

static bool migrate_volume(struct area_switch *x, uint32_t volume)
{
	struct rf_migrated_state l;
	bool read = rf_migrate_read_volume(x->from, x->frozen_disks, x->to->super.id.area,
					   volume, &l);

	if (read) {
		migrate_epoch(x, volume, &l);
		migrate_state(x, volume, &l.state);
		migrate_leadership(x, volume, l.epoch);
	}
	free(l.state.payload);
	return read;
}

/*
 * Writes this node's heartbeat record (slot) in the new quorum area. `copy` is the slot that
 * `ringfence change` placed there. The counters `seq` and `generation` are derived from `copy`,
 * because a restarted daemon may find only that copy and must still choose higher values than
 * those written here.
 */
static void migrate_slot(struct area_switch *x, struct rf_slot s, const struct rf_slot *copy)
{
	struct rf_core_checkpoint *checkpoint = x->checkpoint;

	rf_migrate_convert_slot(&s, &x->to->super);
	s.seq = copy->seq + 1;
	s.generation = copy->generation + (copy->incarnation != s.incarnation);
	rf_slot_encode(checkpoint->slot, &x->to->super.id, x->node, &s);
	x->good_disks = rf_store_put(x->to, x->good_disks,
				     (struct rf_record_id){RF_KIND_SLOT, 0, x->node, 0}, &s);
	checkpoint->old_incarnation = copy->incarnation;
	checkpoint->old_generation = copy->generation;
	checkpoint->old_seq = copy->seq;
	for (uint32_t d = 0; d < RF_DISKS_MAX; d++)
		checkpoint->durable[d] = x->good_disks >> d & 1 ? s.seq : 0;
	checkpoint->slot_in_flight =
		(uint8_t)(((1u << x->to->super.disk_count) - 1) & ~x->good_disks);
	/*
	 * A failed write may still reach the disk later. Mark the affected disks as having a
	 * write in flight (rule FAILED_WRITE_BUSY).
	 */
	checkpoint->other_in_flight = checkpoint->slot_in_flight;
}

bool rf_has_stop_request(struct rf_store *s, uint32_t node, uint64_t incarnation)
{
	union rf_decoded_record t;

	return node <= s->super.id.nodes &&
	       rf_store_get(s, (struct rf_record_id){RF_KIND_MAILBOX, 0, node, 0}, &t) &&
	       t.mailbox.order == RF_ORDER_STOP && t.mailbox.incarnation == incarnation;
}

const char *rf_switch_area(struct rf_store *from, struct rf_store *to, uint32_t node,
			   struct rf_core_checkpoint *checkpoint, uint64_t now_ns)
{
	struct area_switch x = {
		from, to, node, checkpoint, rf_migrate_frozen_disks(from, to->super.id.area),
		0};
	uint64_t latest_ns = now_ns + to->super.timing.lease_ms * RF_MS_NS;
	union rf_decoded_record copy;
	struct rf_slot own = {0};

	rf_slot_decode(checkpoint->slot, &from->super.id, node, &own);
	checkpoint->resumable = false;
	if (rf_has_stop_request(from, node, checkpoint->incarnation))
		return "this node has a stop request, which orders it to leave the cluster "
		       "(see `ringfence fence`)";
	x.good_disks = rf_store_get(to, (struct rf_record_id){RF_KIND_SLOT, 0, node, 0}, &copy);
	if (!rf_store_is_majority(to, x.good_disks))
		return "this node's heartbeat slot in the new quorum area is unreadable. If "
		       "the error persists, start ringfenced on another node, or see --abandon "
		       "in ringfence-change(8)";
	/* Only an interrupted switch from this checkpoint leaves a slot with the same time. */
	if (!(copy.slot.change & RF_CHANGE_COPIED) &&
	    (copy.slot.incarnation != own.incarnation || copy.slot.unix_ns != own.unix_ns))
		return "this node's heartbeat slot in the new quorum area is already in use";
	for (uint32_t v = 0; v < from->super.volumes; v++) {
		if (!migrate_volume(&x, v))
			return "the old quorum area is unreadable";
		if (checkpoint->volume[v].deadline_ns > latest_ns)
			checkpoint->volume[v].deadline_ns = latest_ns;
	}
	if (rf_store_is_majority(to, x.good_disks))
		migrate_slot(&x, own, &copy.slot);
	checkpoint->resumable = rf_store_is_majority(to, x.good_disks);
	return checkpoint->resumable ? NULL
				     : "writes to the new quorum area failed or timed out";
}
