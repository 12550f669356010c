/* SPDX-License-Identifier: GPL-2.0-or-later */
/* See switch.h. */
#include "switch.h"
#include "daemon/lib/format/timing.h"

#include <stdlib.h>

struct crossing {
	struct rf_store *from, *to;
	uint32_t node;
	struct rf_life *life;
	uint32_t sealed; /* disks of `from` */
	uint32_t good;   /* disks of `to` on which nothing has failed */
};

bool rf_cross_readable(struct rf_store *from, uint32_t disks, const uint8_t *successor)
{
	struct rf_legacy l;
	bool good = true;

	for (uint32_t v = 0; v < from->super.volumes && good; v++) {
		good = rf_legacy_volume(from, disks, successor, v, &l);
		free(l.state.payload);
	}
	return good;
}

/* An earlier incarnation may have come this far, and no ballot goes back. */
static void carry_epoch(struct crossing *x, uint32_t volume, uint64_t epoch)
{
	const struct rf_place at = {RF_KIND_BALLOT, volume, x->node, 0};
	union rf_twin there;
	struct rf_ballot *mine = &there.ballot;

	x->good &= rf_store_get(x->to, at, &there);
	if (RF_RULE(CARRY_EPOCH, epoch >= mine->instance))
		*mine = rf_legacy_ballot(epoch, x->node, mine->seq + 1);
	x->good = rf_store_put(x->to, x->good, at, mine);
	x->life->volume[volume].ballot = rf_life_ballot_of(mine);
}

/* Half 0 may hold the copy. A put that the seal cut off comes to light here, or never. */
static void carry_state(struct crossing *x, uint32_t volume, const struct rf_newest *state)
{
	struct rf_life_volume *l = &x->life->volume[volume];

	if (!RF_RULE(CARRY_STATE, state->epoch))
		return;
	x->good = rf_store_put_state(
		x->to, x->good, (struct rf_place){RF_KIND_STATE, volume, x->node, 1}, state);
	if (state->epoch == l->epoch && state->version > l->state_committed)
		l->state_committed = state->version;
}

/* It may have begun or ended since the copy was made. */
static void carry_leadership(struct crossing *x, uint32_t volume, uint64_t newest)
{
	struct rf_life_volume *l = &x->life->volume[volume];
	const struct rf_super *s = &x->to->super;
	const struct rf_place entry = {RF_KIND_HISTORY, volume,
				       (uint32_t)(l->epoch % s->history), 0};
	const struct rf_epoch sector = {.seq = ++l->sector_seq,
					.epoch = l->epoch,
					.incarnation = x->life->incarnation,
					.unix_ns = l->history.start_unix_ns,
					.owner = x->node,
					.state = RF_EPOCH_CLAIMED};

	if (l->history.prev_owner > s->id.nodes)
		l->history.prev_owner = 0;
	if (l->open && l->epoch == newest)
		x->good = rf_store_put(x->to, x->good,
				       (struct rf_place){RF_KIND_EPOCH, volume, 0, 0}, &sector);
	if (l->epoch && l->history.epoch == l->epoch && l->epoch + s->history > newest)
		x->good = rf_store_put(x->to, x->good, entry, &l->history);
}

static bool carry_volume(struct crossing *x, uint32_t volume)
{
	struct rf_legacy l;
	bool read = rf_legacy_volume(x->from, x->sealed, x->to->super.id.area, volume, &l);

	if (read) {
		carry_epoch(x, volume, l.epoch);
		carry_state(x, volume, &l.state);
		carry_leadership(x, volume, l.epoch);
	}
	free(l.state.payload);
	return read;
}

/* Counted on from the copy: whoever joins later may find nothing else, and must get beyond it.
 */
static void carry_slot(struct crossing *x, const struct rf_slot *copy)
{
	struct rf_life *life = x->life;
	struct rf_slot s = {0};

	rf_slot_decode(life->slot, &x->from->super.id, x->node, &s);
	rf_legacy_slot(&s, &x->to->super);
	s.seq = copy->seq + 1;
	s.generation = copy->generation + (copy->incarnation != s.incarnation);
	rf_slot_encode(life->slot, &x->to->super.id, x->node, &s);
	x->good = rf_store_put(x->to, x->good, (struct rf_place){RF_KIND_SLOT, 0, x->node, 0},
			       &s);
	life->old_incarnation = copy->incarnation;
	life->old_generation = copy->generation;
	life->old_seq = copy->seq;
	for (uint32_t d = 0; d < RF_DISKS_MAX; d++)
		life->durable[d] = x->good >> d & 1 ? s.seq : 0;
	life->slot_in_flight = (uint8_t)(((1u << x->to->super.disk_count) - 1) & ~x->good);
	life->rest_in_flight = life->slot_in_flight; /* rule ERROR_GHOST */
}

bool rf_told_to_stop(struct rf_store *s, uint32_t node, uint64_t incarnation)
{
	union rf_twin t;

	return node <= s->super.id.nodes &&
	       rf_store_get(s, (struct rf_place){RF_KIND_MAILBOX, 0, node, 0}, &t) &&
	       t.mailbox.order == RF_ORDER_STOP && t.mailbox.incarnation == incarnation;
}

const char *rf_cross(struct rf_store *from, struct rf_store *to, uint32_t node,
		     struct rf_life *life, uint64_t now_ns)
{
	struct crossing x = {from, to, node, life, rf_legacy_sealed(from, to->super.id.area),
			     0};
	uint64_t latest_ns = now_ns + to->super.timing.lease_ms * RF_MS_NS;
	union rf_twin copy;

	life->resumable = false;
	if (rf_told_to_stop(from, node, life->incarnation))
		return "it was told to stop";
	x.good = rf_store_get(to, (struct rf_place){RF_KIND_SLOT, 0, node, 0}, &copy);
	if (!rf_store_most(to, x.good))
		return "its slot in the new area cannot be read. If that lasts, start another "
		       "node, or see --abandon in ringfence-change(8)";
	if (!(copy.slot.change & RF_CHANGE_COPIED))
		return "its slot in the new area is in use";
	for (uint32_t v = 0; v < from->super.volumes; v++) {
		if (!carry_volume(&x, v))
			return "the old area cannot be read";
		if (life->volume[v].deadline_ns > latest_ns)
			life->volume[v].deadline_ns = latest_ns;
	}
	if (rf_store_most(to, x.good))
		carry_slot(&x, &copy.slot);
	life->resumable = rf_store_most(to, x.good);
	return life->resumable ? NULL : "the new area cannot be written in time";
}
