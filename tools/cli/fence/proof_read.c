/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the disks know of the epochs behind a silent node; see proof.h. */
#include "daemon/lib/format/fence_verdict.h"
#include "mailbox.h"
#include "proof.h"

struct reader {
	const struct disk_set *set;
	struct merge g;
	struct merged m;
};

/* The newest copy, if a majority is readable: a disk that missed a write shows an older one. */
static bool newest(struct reader *r, enum rf_kind kind, uint32_t volume, uint32_t index,
		   void *twin, size_t bytes)
{
	const struct record record = record_of(&r->set->super, kind, volume, index, 0);
	bool any = merge_decode(&r->g, r->set, &record, &r->m, twin, bytes);
	unsigned good = 0;

	for (unsigned i = 0; i < r->set->count; i++)
		good += r->m.verdict[i] == RF_RECORD_OK;
	return any && good >= mailbox_majority(r->set);
}

static bool entry(struct reader *r, uint32_t volume, uint64_t epoch, struct rf_history *h)
{
	uint32_t index = (uint32_t)(epoch % r->set->super.history);

	return newest(r, RF_KIND_HISTORY, volume, index, h, sizeof(*h)) && h->epoch == epoch;
}

/* Its own ballot: it led in no epoch that it did not run for, and writes none later than
 * its last word. */
static void read_claims(struct reader *r, uint32_t node, struct proof_facts *f)
{
	struct rf_ballot b;

	f->claims_known = newest(r, RF_KIND_BALLOT, f->volume, node, &b, sizeof(b));
	f->claimed = f->claims_known ? b.instance : 0;
	f->id = f->claims_known ? b.fence : (struct rf_fence_identity){0};
}

/* Has the leader of this epoch shut all others out at the storage? It says so, or it was active
 * behind a fence there: an entry is written when the fence has let it in, which ends older
 * epochs, also where their leases had run out before. */
static bool shut_others(const struct reader *r, uint32_t volume, const struct rf_history *h)
{
	struct rf_slot owner;

	return h->excluded_by & RF_WAY_ABORTED ||
	       (mailbox_slot(r->set, h->owner, &owner) && owner.incarnation == h->incarnation &&
		rf_fence_has(rf_fenced_get(&owner.fenced, volume), RF_CAP_ABORTS));
}

/* The newest epoch after its own whose leader, another node, has shut others out. */
static void read_later(struct reader *r, uint32_t node, struct proof_facts *f)
{
	const struct rf_super *s = &r->set->super;
	struct rf_epoch sector;
	struct rf_history h;
	struct rf_ballot b;
	uint64_t e;

	f->shut.epoch = 0;
	if (!newest(r, RF_KIND_EPOCH, f->volume, 0, &sector, sizeof(sector)))
		return;
	for (e = sector.epoch; e > f->claimed && e + s->history > sector.epoch; e--)
		if (entry(r, f->volume, e, &h) && h.owner != node &&
		    shut_others(r, f->volume, &h) &&
		    newest(r, RF_KIND_BALLOT, f->volume, h.owner, &b, sizeof(b))) {
			f->shut = h;
			f->owner_id = b.fence;
			return;
		}
}

static bool was_last_leader(struct reader *r, uint32_t node, uint32_t volume)
{
	struct rf_epoch sector;
	struct rf_history h;

	if (!newest(r, RF_KIND_EPOCH, volume, 0, &sector, sizeof(sector)) ||
	    sector.owner == node)
		return true;
	/* The history has an entry for each epoch that became active. */
	for (uint64_t e = sector.epoch; e && e + r->set->super.history > sector.epoch; e--)
		if (entry(r, volume, e, &h))
			return h.owner == node;
	return sector.epoch >= r->set->super.history;
}

bool proof_read_was_last_leader(const struct disk_set *set, uint32_t node, uint32_t volume)
{
	struct reader r = {.set = set};
	bool was_last;

	mailbox_doing(set->disk[0].path, "reading the history");
	merge_init(&r.g, set);
	was_last = was_last_leader(&r, node, volume);
	merge_free(&r.g);
	return was_last;
}

void proof_read(const struct disk_set *set, uint32_t node, struct proof_facts *f)
{
	struct reader r = {.set = set};
	struct rf_history own;

	mailbox_doing(set->disk[0].path, "reading the history");
	merge_init(&r.g, set);
	read_claims(&r, node, f);
	if (f->claims_known && f->claimed) {
		read_later(&r, node, f);
		f->reset = entry(&r, f->volume, f->claimed, &own) && own.owner == node &&
			   own.incarnation == f->was.incarnation &&
			   own.end_cause == RF_CAUSE_WATCHDOG;
	}
	merge_free(&r.g);
	f->owner_known = f->shut.epoch && mailbox_slot(set, f->shut.owner, &f->owner) &&
			 f->owner.incarnation == f->shut.incarnation;
}
