/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Rebuilds an entry of the leader history that is lost on every disk. All nodes must be
 * stopped.
 *
 * The history is a ring indexed by epoch, and each leader writes its entry when it becomes
 * active. An entry can be rebuilt in two cases:
 *
 * - If no election has reached an epoch that maps to this ring position, the entry was never
 *   used and is reset to empty.
 * - If the entry is for the current epoch and its owner has committed application state in that
 *   epoch, the owner was an active leader. Its host name is taken from its slot, and the start
 *   time from the epoch sector. The cause and the durations of the leader change are lost.
 *
 * For all other entries, the leader cannot be determined.
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "repair.h"

struct history_source {
	const struct disk_set *set;
	struct merge_reader *merge;
	uint32_t volume;
};

static bool read_source_record(const struct history_source *s, enum rf_kind kind,
			       uint32_t index, uint32_t part, struct merged_record *m,
			       void *decoded, size_t bytes)
{
	uint32_t volume = kind == RF_KIND_SLOT ? 0 : s->volume;
	struct record r = record_locate(&s->set->area.super, kind, volume, index, part);

	return merge_decode(s->merge, s->set, &r, m, decoded, bytes);
}

/*
 * Stores the highest epoch that any node has tried to claim. Returns false if a ballot is
 * unreadable, because that ballot could contain any epoch.
 */
static bool find_highest_instance(const struct history_source *s, uint64_t *epoch)
{
	bool good = true;

	*epoch = 0;
	for (uint32_t i = 1; i <= s->set->area.super.id.nodes; i++) {
		struct merged_record m;
		struct rf_ballot b;
		bool any = read_source_record(s, RF_KIND_BALLOT, i, 0, &m, &b, sizeof(b));

		for (unsigned d = 0; d < s->set->count; d++)
			good &= m.verdict[d] == RF_RECORD_OK;
		if (any && b.instance > *epoch)
			*epoch = b.instance;
	}
	return good;
}

static bool was_entry_never_used(const struct history_source *s, uint32_t index)
{
	uint64_t epoch, first = index ? index : s->set->area.super.history;

	return find_highest_instance(s, &epoch) && epoch < first;
}

/*
 * Returns true if the owner of epoch `e` has committed application state in that epoch. Every
 * new leader does so before it becomes active (rule RECOMMIT).
 */
static bool has_committed_state(const struct history_source *s, const struct rf_epoch *e)
{
	struct rf_state state;

	for (uint32_t half = 0; half < 2; half++)
		if (read_source_record(s, RF_KIND_STATE, e->owner, half, NULL, &state,
				       sizeof(state)) &&
		    state.epoch == e->epoch)
			return true;
	return false;
}

static void copy_owner_host(const struct history_source *s, const struct rf_epoch *e,
			    struct rf_history *h)
{
	struct rf_slot slot;

	if (read_source_record(s, RF_KIND_SLOT, e->owner, 0, NULL, &slot, sizeof(slot)) &&
	    slot.incarnation == e->incarnation)
		memcpy(h->host, slot.host, sizeof(h->host));
}

static bool is_current_epoch_entry(const struct history_source *s, uint32_t index,
				   struct rf_epoch *e)
{
	return read_source_record(s, RF_KIND_EPOCH, 0, 0, NULL, e, sizeof(*e)) &&
	       e->state == RF_EPOCH_CLAIMED && e->epoch % s->set->area.super.history == index;
}

bool repair_rebuild_history(const struct disk_set *set, struct merge_reader *g,
			    const struct record *r, struct repair *p)
{
	struct history_source s = {set, g, r->volume};
	struct rf_history h = {.seq = 1};
	struct rf_epoch e;

	if (!disk_set_is_complete(set))
		return false;
	if (was_entry_never_used(&s, r->index)) {
		snprintf(p->reason, sizeof(p->reason),
			 "This leader history entry was never used, because no election has "
			 "been held for its epoch. The entry is reset to empty, and nothing is "
			 "lost.");
	} else if (is_current_epoch_entry(&s, r->index, &e) && has_committed_state(&s, &e)) {
		h.epoch = e.epoch;
		h.owner = e.owner;
		h.incarnation = e.incarnation;
		h.start_unix_ns = e.unix_ns;
		copy_owner_host(&s, &e, &h);
		snprintf(p->reason, sizeof(p->reason),
			 "The current-epoch record and the saved application state show that "
			 "node %u led epoch %" PRIu64
			 ". The history entry is rebuilt without its cause and durations, "
			 "because the details of that leader change are lost.",
			 h.owner, h.epoch);
	} else {
		return false;
	}
	rf_history_encode(p->raw, &set->area.super.id, r->volume, r->index, &h);
	p->verdict = REPAIR_WRITE;
	return true;
}
