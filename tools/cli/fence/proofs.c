/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Read from the quorum disks the evidence that an unresponsive node cannot write any more,
 * evaluate it for each volume, and report the result. */
#include "proofs.h"

#include <stdio.h>
#include <string.h>

#include "daemon/lib/format/fence_verdict.h"
#include "mailbox.h"
#include "tools/cli/output.h"
#include "tools/common/tool.h"

/* ---- reading the evidence ---- */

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

/* Return false only if the disks show that another node has led the volume after `node`, or
 * that no node has led it yet. */
static bool may_be_last_leader(const struct disk_set *set, uint32_t node, uint32_t volume)
{
	struct reader r = {.set = set};
	bool was_last;

	mailbox_doing(set->disk[0].path, "reading the history");
	merge_init(&r.g, set);
	was_last = was_last_leader(&r, node, volume);
	merge_free(&r.g);
	return was_last;
}

/* Complete `f` from the claim region and the history of f->volume. */
static void read_proof_facts(const struct disk_set *set, uint32_t node, struct proof_facts *f)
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

/* ---- evaluating all volumes ---- */

void proofs_judge(struct proofs *p, const struct disk_set *set, uint32_t node,
		  const struct rf_slot *was, const struct rf_slot *now)
{
	p->count = p->missing = 0;
	for (uint32_t v = 0; v < set->super.volumes; v++) {
		struct proof_facts f = {.volume = v, .was = *was, .now = *now};
		struct proofs_line *l = &p->line[p->count];

		if (!rf_bit_get(was->gate_open, v))
			continue;
		read_proof_facts(set, node, &f);
		*l = (struct proofs_line){.volume = v,
					  .proof = proof_of(&f),
					  .fenced = rf_fenced_get(&was->fenced, v)};
		if (l->proof == PROOF_ABORTED) {
			l->by = f.shut.owner;
			l->epoch = f.shut.epoch;
		}
		p->missing += l->proof == PROOF_NONE;
		p->count++;
	}
}

void proofs_judge_closed(struct proofs *p, const struct disk_set *set, uint32_t node,
			 const struct rf_slot *slot)
{
	p->count = 0;
	for (uint32_t v = 0; v < set->super.volumes; v++) {
		uint32_t kind = rf_fenced_get(&slot->fenced, v);

		if (proof_needs_takeover(kind) && may_be_last_leader(set, node, v))
			p->line[p->count++] = (struct proofs_line){.volume = v, .fenced = kind};
	}
	p->missing = p->count;
}

const char *proofs_method(const struct proofs *p)
{
	const char *method = "expired";

	for (unsigned i = 0; i < p->count; i++) {
		if (p->line[i].proof == PROOF_ABORTED)
			return "aborted";
		if (p->line[i].proof == PROOF_RESET)
			method = "reset";
	}
	return method;
}

/* ---- saying it ---- */

static void name_of(char name[RF_NAME_BYTES], const struct disk_set *set, uint32_t volume)
{
	struct merge g;

	merge_init(&g, set);
	merge_name(&g, set, volume, name);
	merge_free(&g);
}

static const char *why(const struct proofs_line *l)
{
	if (rf_fence_has(l->fenced, RF_CAP_ADVISORY))
		return "nothing refuses its writes there";
	if (rf_fence_has(l->fenced, RF_CAP_DECLARES_INFLIGHT))
		return "it reported the fault unsafe-fence, so a write below its gate may "
		       "still land";
	if (!rf_fence_has(l->fenced, RF_CAP_DECLARED))
		return "its release does not say what refuses its writes, and no later leader "
		       "has shut it out at the storage";
	return "the lease does not stop all its writes, and no later leader has shut it out at "
	       "the storage that it uses: let another node with the same fence lead the volume";
}

void proofs_complain(const struct proofs *p, const struct disk_set *set, uint32_t node)
{
	char name[RF_NAME_BYTES];

	for (unsigned i = 0; i < p->count; i++) {
		const struct proofs_line *l = &p->line[i];

		if (l->proof != PROOF_NONE)
			continue;
		name_of(name, set, l->volume);
		fail(RF_EXIT_CANNOT_TELL, "%s: node %u (fence: %s) may be writing: %s", name,
		     node, rf_fence_kind_name(l->fenced), why(l));
	}
}

void proofs_add(struct json_object *o, const char *key, const struct proofs *p,
		const struct disk_set *set)
{
	struct json_object *a = out_array(o, key);
	char name[RF_NAME_BYTES];

	for (unsigned i = 0; i < p->count; i++) {
		const struct proofs_line *l = &p->line[i];
		struct json_object *row = out_row(a);

		name_of(name, set, l->volume);
		out_text(row, "volume", name);
		out_int(row, "index", l->volume);
		out_text(row, "fence", rf_fence_kind_name(l->fenced));
		out_text(row, "proof", l->proof == PROOF_NONE ? NULL : proof_word(l->proof));
		if (l->epoch) {
			out_u64(row, "shut_out_epoch", l->epoch);
			out_int(row, "shut_out_by", l->by);
		} else {
			out_u64_null(row, "shut_out_epoch");
			out_null(row, "shut_out_by");
		}
	}
}
