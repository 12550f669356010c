/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reads from the quorum disks the evidence that an unresponsive node can no longer write,
 * evaluates the evidence for each volume, and reports the result.
 */
#include "area_proof.h"

#include "daemon/lib/format/lock_record.h"
#include "mailbox.h"
#include "tools/cli/output.h"
#include "tools/common/tool.h"

struct proof_reader {
	const struct disk_set *set;
	struct merge_reader merge;
	struct merged_record record;
};

/*
 * Reads a record from all quorum disks and decodes the newest copy. Returns true only if a
 * majority of the copies is readable, because a minority of the disks may have missed the
 * latest write.
 */
static bool read_majority_record(struct proof_reader *r, enum rf_kind kind, uint32_t volume,
				 uint32_t index, void *decoded, size_t bytes)
{
	const struct record record = record_locate(&r->set->area.super, kind, volume, index, 0);
	bool any = merge_decode(&r->merge, r->set, &record, &r->record, decoded, bytes);

	return any && merge_has_majority(r->set, &r->record);
}

static bool read_history_entry(struct proof_reader *r, uint32_t volume, uint64_t epoch,
			       struct rf_history *h)
{
	uint32_t index = (uint32_t)(epoch % r->set->area.super.history);

	return read_majority_record(r, RF_KIND_HISTORY, volume, index, h, sizeof(*h)) &&
	       h->epoch == epoch;
}

/*
 * Reads the Paxos ballot record of `node` to find the highest epoch in which the node tried to
 * become leader. All writes of the node belong to that epoch or an earlier one.
 */
static void read_node_ballot(struct proof_reader *r, uint32_t node, struct proof_facts *f)
{
	struct rf_ballot b;

	f->claims_known =
		read_majority_record(r, RF_KIND_BALLOT, f->volume, node, &b, sizeof(b));
	f->claimed_epoch = f->claims_known ? b.instance : 0;
	f->id = f->claims_known ? b.fence : (struct rf_fence_identity){0};
}

/*
 * Returns true if the leader history entry `h` shows that the storage rejects the writes of all
 * earlier leaders. This is so in two cases:
 * - The entry records that the storage aborted the previous leader's writes.
 * - The entry's leader used a fence at the storage. A leader writes its entry after the fence
 *   has accepted its epoch, and from then on the fence rejects all older epochs. This holds
 *   even if the takeover followed the expiry of the old lease.
 */
static bool has_excluded_others(const struct proof_reader *r, uint32_t volume,
				const struct rf_history *h)
{
	struct rf_slot owner;

	return h->excluded_by & RF_WAY_ABORTED ||
	       (mailbox_read_slot(r->set, h->owner, &owner) &&
		owner.incarnation == h->incarnation &&
		rf_fence_has(rf_fence_kinds_get(&owner.fenced, volume), RF_CAP_ABORTS));
}

/*
 * Searches the leader history for the most recent takeover in which another node made the
 * storage reject the writes of `node`. Stores that history entry in f->excluding_entry. The
 * epoch of the stored entry is 0 if there was no such takeover.
 */
static void find_excluding_epoch(struct proof_reader *r, uint32_t node, struct proof_facts *f)
{
	const struct rf_super *s = &r->set->area.super;
	struct rf_epoch sector;
	struct rf_history h;
	struct rf_ballot b;
	uint64_t e;

	f->excluding_entry.epoch = 0;
	if (!read_majority_record(r, RF_KIND_EPOCH, f->volume, 0, &sector, sizeof(sector)))
		return;
	for (e = sector.epoch; e > f->claimed_epoch && e + s->history > sector.epoch; e--)
		if (read_history_entry(r, f->volume, e, &h) && h.owner != node &&
		    has_excluded_others(r, f->volume, &h) &&
		    read_majority_record(r, RF_KIND_BALLOT, f->volume, h.owner, &b,
					 sizeof(b))) {
			f->excluding_entry = h;
			f->owner_id = b.fence;
			return;
		}
}

static bool was_last_leader(struct proof_reader *r, uint32_t node, uint32_t volume)
{
	struct rf_epoch sector;
	struct rf_history h;

	if (!read_majority_record(r, RF_KIND_EPOCH, volume, 0, &sector, sizeof(sector)) ||
	    sector.owner == node)
		return true;
	/*
	 * The winner of the latest election may have failed before it started to lead. The last
	 * node that really led the volume is the one with the newest history entry.
	 */
	for (uint64_t e = sector.epoch; e && e + r->set->area.super.history > sector.epoch; e--)
		if (read_history_entry(r, volume, e, &h))
			return h.owner == node;
	return sector.epoch >= r->set->area.super.history;
}

/*
 * Returns true unless the quorum disks prove that `node` was not the last leader of the volume.
 * They prove this if they show a later leader, or show that the volume has never had a leader.
 */
static bool may_be_last_leader(const struct disk_set *set, uint32_t node, uint32_t volume)
{
	struct proof_reader r = {.set = set};
	bool was_last;

	mailbox_set_activity(set->disk[0].path,
			     "reading the leader history from the quorum disks");
	merge_init(&r.merge, set);
	was_last = was_last_leader(&r, node, volume);
	merge_free(&r.merge);
	return was_last;
}

/*
 * Reads from the quorum disks the facts that are needed to decide whether `node` can still
 * write to the volume f->volume, and stores them in `f`. The facts come from the election
 * records and the leader history.
 */
static void read_proof_facts(const struct disk_set *set, uint32_t node, struct proof_facts *f)
{
	struct proof_reader r = {.set = set};
	struct rf_history own;

	mailbox_set_activity(set->disk[0].path,
			     "reading the leader history from the quorum disks");
	merge_init(&r.merge, set);
	read_node_ballot(&r, node, f);
	if (f->claims_known && f->claimed_epoch) {
		find_excluding_epoch(&r, node, f);
		f->was_reset = read_history_entry(&r, f->volume, f->claimed_epoch, &own) &&
			       own.owner == node &&
			       own.incarnation == f->old_slot.incarnation &&
			       own.end_cause == RF_CAUSE_WATCHDOG;
	}
	merge_free(&r.merge);
	f->owner_known = f->excluding_entry.epoch &&
			 mailbox_read_slot(set, f->excluding_entry.owner, &f->owner) &&
			 f->owner.incarnation == f->excluding_entry.incarnation;
}

void proofs_collect(struct proofs *p, const struct disk_set *set, uint32_t node,
		    const struct rf_slot *old_slot, const struct rf_slot *current_slot)
{
	p->count = p->missing = 0;
	for (uint32_t v = 0; v < set->area.super.volumes; v++) {
		struct proof_facts f = {
			.volume = v, .old_slot = *old_slot, .current_slot = *current_slot};
		struct volume_proof *l = &p->volume[p->count];

		if (!rf_bit_get(old_slot->gate_open, v))
			continue;
		read_proof_facts(set, node, &f);
		*l = (struct volume_proof){.volume = v,
					   .proof = proof_evaluate(&f),
					   .fenced = rf_fence_kinds_get(&old_slot->fenced, v)};
		if (l->proof == PROOF_ABORTED) {
			l->excluded_by = f.excluding_entry.owner;
			l->epoch = f.excluding_entry.epoch;
		}
		p->missing += l->proof == PROOF_NONE;
		p->count++;
	}
}

void proofs_collect_closed(struct proofs *p, const struct disk_set *set, uint32_t node,
			   const struct rf_slot *slot)
{
	p->count = 0;
	for (uint32_t v = 0; v < set->area.super.volumes; v++) {
		uint32_t kind = rf_fence_kinds_get(&slot->fenced, v);

		if (proof_needs_takeover(kind) && may_be_last_leader(set, node, v))
			p->volume[p->count++] =
				(struct volume_proof){.volume = v, .fenced = kind};
	}
	p->missing = p->count;
}

struct lease_facts {
	struct rf_ballot
		own; /* The host's ballot. Its epoch is UINT64_MAX if it is unreadable. */
	struct rf_epoch sector; /* The epoch sector, which is zero if it is unreadable. */
	uint32_t evicted_by;    /* A node that has fenced all of the host's epochs; 0 = none. */
	uint64_t evicted_epoch; /* The epoch in which that node did so. */
};

static struct lease_facts read_lease_facts(const struct disk_set *set, uint32_t node)
{
	const uint32_t lease = rf_host_lease_of(node);
	struct proof_reader r = {.set = set};
	struct lease_facts f = {0};
	struct rf_ballot b;

	mailbox_set_activity(set->disk[0].path, "reading a host lease from the quorum disks");
	merge_init(&r.merge, set);
	if (!read_majority_record(&r, RF_KIND_EPOCH, lease, 0, &f.sector, sizeof(f.sector)))
		f.sector = (struct rf_epoch){0};
	if (!read_majority_record(&r, RF_KIND_BALLOT, lease, node, &f.own, sizeof(f.own)))
		f.own = (struct rf_ballot){.instance = UINT64_MAX};
	/* An epoch has one owner, so the host has lost any claim for the same epoch. */
	for (uint32_t i = 1; i <= set->area.super.id.nodes && !f.evicted_by; i++)
		if (i != node &&
		    read_majority_record(&r, RF_KIND_BALLOT, lease, i, &b, sizeof(b)) &&
		    b.opened_epoch && b.opened_epoch >= f.own.instance) {
			f.evicted_by = i;
			f.evicted_epoch = b.opened_epoch;
		}
	merge_free(&r.merge);
	return f;
}

uint64_t proofs_find_unevicted_epoch(const struct disk_set *set, uint32_t node)
{
	struct lease_facts f = read_lease_facts(set, node);

	return f.evicted_by ? 0 : f.own.instance;
}

/* Returns true if a later daemon on the host has opened the lease, which fences older epochs.
 */
static bool has_rejoined_pool(const struct lease_facts *f, const struct disk_set *set,
			      uint32_t node, const struct rf_slot *old_slot)
{
	struct rf_slot now;

	return mailbox_read_slot(set, node, &now) && now.incarnation != old_slot->incarnation &&
	       f->sector.owner == node && f->sector.incarnation == now.incarnation &&
	       f->own.opened_epoch == f->sector.epoch;
}

void proofs_collect_pool(struct proofs *p, const struct disk_set *set, uint32_t node,
			 const struct rf_slot *old_slot)
{
	const struct lease_facts f = read_lease_facts(set, node);
	struct volume_proof *l = &p->volume[0];
	bool is_enforced;

	*l = (struct volume_proof){.volume = rf_host_lease_of(node),
				   .excluded_by = f.evicted_by,
				   .epoch = f.evicted_epoch};
	l->fenced = rf_fence_kinds_get(&old_slot->fenced, l->volume);
	is_enforced = rf_fence_has(l->fenced, RF_CAP_ABORTS);
	if (is_enforced && f.evicted_by)
		l->proof = PROOF_ABORTED;
	else if (is_enforced && has_rejoined_pool(&f, set, node, old_slot))
		l->proof = PROOF_NEXT_INCARNATION;
	else if (!f.own.instance ||
		 (f.evicted_by && !rf_bit_get(old_slot->gate_open, l->volume)))
		l->proof = PROOF_NOT_OPEN;
	p->count = 1;
	p->missing = l->proof == PROOF_NONE;
}

const char *proofs_method(const struct proofs *p)
{
	const char *method = "expired";

	for (unsigned i = 0; i < p->count; i++) {
		if (p->volume[i].proof == PROOF_ABORTED)
			return "aborted";
		if (p->volume[i].proof == PROOF_RESET)
			method = "reset";
	}
	return method;
}

static void get_volume_name(char name[RF_NAME_BYTES], const struct disk_set *set,
			    uint32_t volume)
{
	struct merge_reader g;

	merge_init(&g, set);
	merge_read_volume_name(&g, set, volume, name);
	merge_free(&g);
}

static const char *explain_missing_proof(const struct volume_proof *l)
{
	if (rf_fence_has(l->fenced, RF_CAP_ADVISORY))
		return "The fence that is configured for this volume does not refuse stale "
		       "writes, so nothing stops a previous leader from writing.";
	if (rf_fence_has(l->fenced, RF_CAP_DECLARES_INFLIGHT))
		return "The node reported the fault unsafe-fence, which means that its kernel "
		       "can delay writes for too long. A write that the node issued while it "
		       "was still the leader may be in flight and reach the disk later.";
	if (!rf_fence_has(l->fenced, RF_CAP_DECLARED))
		return "The node has not recorded the type of its fence on the quorum disks. "
		       "No other node has since taken over the volume and fenced the node at "
		       "the storage.";
	return "This type of fence does not block writes when the node's lease expires. The "
	       "storage rejects them only after a new leader has fenced the node. Let another "
	       "node that uses the same fence and storage take over the volume.";
}

static const char *explain_missing_pool_proof(const struct volume_proof *l)
{
	if (l->excluded_by)
		return "The node was evicted and its locks are free, but the fence of this "
		       "pool does not reject its writes.";
	return "No host has evicted the node. Run this command on another host that is active "
	       "in the pool, and check the log of ringfenced there.";
}

void proofs_report_missing(const struct proofs *p, const struct disk_set *set, uint32_t node)
{
	char name[RF_NAME_BYTES];

	for (unsigned i = 0; i < p->count; i++) {
		const struct volume_proof *l = &p->volume[i];

		if (l->proof != PROOF_NONE)
			continue;
		get_volume_name(name, set, l->volume);
		fail(RF_EXIT_CANNOT_TELL, "%s: Node %u (fence: %s) may still be writing. %s",
		     name, node, rf_fence_kind_name(l->fenced),
		     rf_super_is_pool(&set->area.super) ? explain_missing_pool_proof(l)
							: explain_missing_proof(l));
	}
}

void proofs_add_json(struct json_object *o, const char *key, const struct proofs *p,
		     const struct disk_set *set)
{
	struct json_object *a = out_array(o, key);
	char name[RF_NAME_BYTES];

	for (unsigned i = 0; i < p->count; i++) {
		const struct volume_proof *l = &p->volume[i];
		struct json_object *row = out_row(a);

		get_volume_name(name, set, l->volume);
		out_text(row, "volume", name);
		out_int(row, "index", l->volume);
		out_text(row, "fence", rf_fence_kind_name(l->fenced));
		out_text(row, "proof", l->proof == PROOF_NONE ? NULL : proof_name(l->proof));
		if (l->epoch) {
			out_u64(row, "shut_out_epoch", l->epoch);
			out_int(row, "shut_out_by", l->excluded_by);
		} else {
			out_u64_null(row, "shut_out_epoch");
			out_null(row, "shut_out_by");
		}
	}
}
