/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Oracle 3 checks that each epoch is assigned only once and to only one incarnation, and that
 * ballots keep their promises across restarts. It also checks that no delayed write replaces a
 * single-writer record with an older version on any disk.
 */
#include "oracle.h"

bool oracle_is_forgotten(const struct sim *w, uint32_t volume, uint64_t epoch)
{
	uint64_t time = 2ull * w->super.timing.heartbeat_ms * RF_MS_NS;

	for (uint32_t i = 0; i < w->hosts; i++) {
		const struct host *h = &w->host[i];

		if (h->alive && h->joined && w->now > h->joined_at + time && !h->paused_until &&
		    h->seen_epochs[volume] >= epoch)
			return false;
	}
	return w->rolled_back;
}

void oracle_epoch_owned(struct sim *w, uint32_t volume, uint64_t epoch, uint32_t node,
			uint64_t incarnation, const char *how)
{
	struct owner *o = oracle_owner(w, volume, epoch);

	bool same = o->node == node && o->incarnation == incarnation;

	if (!o->node || (!same && oracle_is_forgotten(w, volume, epoch)))
		*o = (struct owner){.epoch = epoch, .node = node, .incarnation = incarnation};
	else if (!same)
		report_violation(w, "epoch",
				 "epoch %llu of vol=%u was n%u/%llx, now %s n%u/%llx",
				 (unsigned long long)epoch, volume, o->node,
				 (unsigned long long)o->incarnation, how, node,
				 (unsigned long long)incarnation);
}

static bool is_ballot_rollback(const struct rf_ballot *now, const struct rf_ballot *was)
{
	return now->instance < was->instance ||
	       (now->instance == was->instance &&
		(now->mbal < was->mbal || now->bal < was->bal));
}

/*
 * The next two functions check whether a ballot, frozen or not, has reached a majority of the
 * disks. In Disk Paxos, a ballot on a minority has promised and chosen nothing, so a new
 * incarnation need not know it.
 */
static bool decode_any_ballot(const struct sim *w, const uint8_t *record, uint32_t volume,
			      uint32_t node, struct rf_ballot *b)
{
	return rf_ballot_decode(record, &w->super.id, volume, node, b) == RF_RECORD_OK ||
	       rf_ballot_decode_frozen(record, &w->super.id, volume, node, b);
}

static bool majority_has(struct sim *w, uint32_t volume, uint32_t node,
			 const struct rf_ballot *was)
{
	uint32_t have = 0;
	struct rf_ballot b;

	for (uint32_t d = 0; d < w->super.disk_count; d++) {
		const uint8_t *at = disk_cell(w, d, rf_geo_ballot(&w->super, volume, node));

		have += decode_any_ballot(w, at, volume, node, &b) && b.seq == was->seq;
	}
	return 2 * have > w->super.disk_count;
}

static void check_ballot_write(struct sim *w, const struct disk_op *op, const uint8_t *cell,
			       uint32_t volume, uint32_t node)
{
	struct rf_ballot was, now;
	bool lost;

	if (!decode_any_ballot(w, cell, volume, node, &was))
		return;
	if (!decode_any_ballot(w, op->data, volume, node, &now)) {
		report_violation(w, "epoch",
				 "n%u writes a ballot on vol=%u that nobody can read", node,
				 volume);
		return;
	}
	/*
	 * If both the slot and the ballot were lost, the previous sequence number is unknown.
	 * This is harmless with one disk, because sequence numbers only order copies on several
	 * disks.
	 */
	lost = now.instance > was.instance && w->super.disk_count == 1;
	if ((now.seq < was.seq && !lost) ||
	    (is_ballot_rollback(&now, &was) && majority_has(w, volume, node, &was)))
		report_violation(
			w, "epoch",
			"ballot of n%u on vol=%u disk %u goes back: {%llu %llx %llx} seq %llx "
			"after {%llu %llx %llx} seq %llx",
			node, volume, op->disk, (unsigned long long)now.instance,
			(unsigned long long)now.mbal, (unsigned long long)now.bal,
			(unsigned long long)now.seq, (unsigned long long)was.instance,
			(unsigned long long)was.mbal, (unsigned long long)was.bal,
			(unsigned long long)was.seq);
}

/*
 * Returns true if this may be the delayed first write of an incarnation that died while
 * joining. That write marks every gate as open, so it can only make other nodes wait longer.
 */
static bool is_harmless_slot_write(const struct sim *w, const struct rf_slot *now)
{
	if (!w->mix.forgets_crash && !w->mix.weight[F_DUPLICATE_NODE])
		return false; /* The next incarnation knew about the crash and has waited for
				 the write. */
	for (uint32_t v = 0; v < w->super.volumes; v++)
		if (!rf_bit_get(now->gate_open, v))
			return false;
	return true;
}

static void check_slot_write(struct sim *w, const struct disk_op *op, const uint8_t *cell,
			     uint32_t node)
{
	struct rf_slot was, now;

	if (rf_slot_decode(cell, &w->super.id, node, &was) != RF_RECORD_OK ||
	    rf_slot_decode(op->data, &w->super.id, node, &now) != RF_RECORD_OK)
		return;
	if (w->mix.allows_id_theft)
		return;
	if ((now.seq < was.seq || now.generation < was.generation) &&
	    !is_harmless_slot_write(w, &now))
		report_violation(w, "epoch",
				 "slot of n%u on disk %u goes back: seq %llx after %llx", node,
				 op->disk, (unsigned long long)now.seq,
				 (unsigned long long)was.seq);
}

void oracle_epoch_disk(struct sim *w, const struct disk_op *op, const uint8_t *cell)
{
	uint32_t volume, node, half;
	struct rf_epoch e;

	switch (oracle_stride(w, op->write_stride, &volume, &node, &half)) {
	case STRIDE_SLOT:
		check_slot_write(w, op, cell, node);
		oracle_fence_slot(w, op, node);
		break;
	case STRIDE_BALLOT:
		check_ballot_write(w, op, cell, volume, node);
		break;
	case STRIDE_EPOCH:
		if (rf_epoch_decode(op->data, &w->super.id, volume, &e) == RF_RECORD_OK)
			oracle_epoch_owned(w, volume, e.epoch, e.owner, e.incarnation,
					   "announced by");
		break;
	default:
		break;
	}
}

/* A candidate must stop when a read shows a later epoch or a higher ballot. */

static bool own_ballot(struct sim *w, const struct host *h, const struct disk_op *op,
		       uint32_t *volume, struct rf_ballot *b)
{
	uint32_t node, half;

	return op->writes &&
	       oracle_stride(w, op->write_stride, volume, &node, &half) == STRIDE_BALLOT &&
	       rf_ballot_decode(op->data, &w->super.id, *volume, h->id, b) == RF_RECORD_OK;
}

static struct ballot_seen *last_ballot_seen(struct sim *w, const struct host *h,
					    uint32_t volume)
{
	return &w->oracles->ballot[h->index * w->oracles->volumes + volume];
}

/*
 * Checks the start of a ballot phase. The logged decision marks the start, because the phase's
 * writes may have to wait for earlier writes.
 */
static void check_phase_start(struct sim *w, struct host *h, const struct rf_decision *d)
{
	struct ballot_seen *seen = last_ballot_seen(w, h, d->volume);

	if (seen->instance != d->epoch || seen->mbal != d->a ||
	    seen->area_index != h->area_index)
		*seen = (struct ballot_seen){
			.instance = d->epoch, .mbal = d->a, .area_index = h->area_index};
	if (d->b == 2 && seen->lost && !seen->entered)
		violate_rule(
			w, "epoch",
			"n%u enters phase 2 of epoch %llu on vol=%u, what it read says stop",
			h->id, (unsigned long long)d->epoch, d->volume);
	seen->entered = d->b == 2;
}

void oracle_epoch_decision(struct sim *w, struct host *h, const struct rf_decision *d)
{
	if (d->code == RF_DECISION_DECIDED)
		oracle_epoch_owned(w, d->volume, d->epoch, d->node, d->a, "decided for");
	if (d->code == RF_DECISION_BALLOT)
		check_phase_start(w, h, d);
}

static bool read_aborts_ballot(struct sim *w, const struct host *h, const struct disk_op *op,
			       uint32_t volume, const struct rf_ballot *mine)
{
	struct rf_epoch sector;
	struct rf_ballot b;

	if (rf_epoch_decode(op->cells, &w->super.id, volume, &sector) != RF_RECORD_OK)
		return false;
	if (sector.epoch >= mine->instance)
		return true;
	for (uint32_t n = 1; n <= w->super.id.nodes; n++) {
		const uint8_t *cell = op->cells + (size_t)n * w->cell_bytes;

		if (rf_ballot_decode(cell, &w->super.id, volume, n, &b) != RF_RECORD_OK)
			return false; /* A disk with an unreadable ballot does not count. */
		if (b.instance > mine->instance)
			return true;
		if (n != h->id && b.instance == mine->instance && b.mbal > mine->mbal)
			return true;
	}
	return false;
}

void oracle_epoch_read(struct sim *w, struct host *h, const struct disk_op *op)
{
	struct ballot_seen *seen;
	struct rf_ballot b;
	uint32_t volume;

	if (!own_ballot(w, h, op, &volume, &b) || op->read_count != w->super.id.nodes + 1)
		return;
	seen = last_ballot_seen(w, h, volume);
	if (seen->instance == b.instance && seen->mbal == b.mbal && b.bal != b.mbal &&
	    read_aborts_ballot(w, h, op, volume, &b))
		seen->lost = true;
}
