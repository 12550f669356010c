// SPDX-License-Identifier: GPL-2.0-only
/*
 * Handles a bio that the gate did not admit. The bio is either queued until the lease is
 * renewed, or failed.
 */
#include "gate.h"
#include "trace.h"

static enum rf_refused get_refusal_reason(const struct rf_gate *g)
{
	if (g->state == RF_GATE_OPEN || g->state == RF_GATE_HOLDING ||
	    g->why == RF_GATE_WHY_EXPIRED)
		return RF_REFUSED_EXPIRED;
	if (!rf_gate_has_ended(g))
		return RF_REFUSED_CLOSED;
	return g->why == RF_GATE_WHY_SUPERSEDED ? RF_REFUSED_SUPERSEDED : RF_REFUSED_REVOKED;
}

static void refuse_bio(struct rf_gate *g, struct bio *bio, enum rf_refused reason)
{
	this_cpu_inc(g->counters->refused[reason]);
	trace_rf_refuse(disk_devt(rf_gate_get_disk(g)), (__force u32)bio_op(bio),
			bio->bi_iter.bi_sector, reason);
	bio->bi_status = g->refusal_status;
	bio_endio(bio);
}

static bool admit_bio(struct rf_gate *g, struct bio *bio)
{
	struct rf_io *io = dm_per_bio_data(bio, sizeof(*io));

	if (!rf_gate_enter(g))
		return false;
	io->counted = true;
	rf_gate_remap(g, bio);
	return true;
}

void rf_gate_map_slow(struct rf_gate *g, struct bio *bio)
{
	enum rf_refused reason;
	unsigned long flags;
	bool hold;
	u64 now;

	spin_lock_irqsave(&g->lock, flags);
	/*
	 * Check the lease again, because it may have been renewed since map() refused the bio.
	 */
	if (admit_bio(g, bio)) {
		spin_unlock_irqrestore(&g->lock, flags);
		rf_gate_submit(bio);
		return;
	}
	now = ktime_get_boottime_ns();
	rf_gate_expire(g, now);
	reason = get_refusal_reason(g);
	hold = g->state == RF_GATE_HOLDING && now < g->hold_end_ns && !g->suspended;
	if (hold && !(bio->bi_opf & REQ_NOWAIT)) {
		bio_list_add(&g->deferred, bio);
		g->deferred_count++;
		spin_unlock_irqrestore(&g->lock, flags);
		return;
	}
	spin_unlock_irqrestore(&g->lock, flags);
	if (hold)
		bio_wouldblock_error(bio);
	else
		refuse_bio(g, bio, reason);
}

/*
 * Submit or fail the deferred bios. This is a separate work item, because submitting a bio may
 * block.
 */
void rf_gate_release_deferred(struct work_struct *work)
{
	struct rf_gate *g = container_of(work, struct rf_gate, release_work);
	struct bio_list deferred = BIO_EMPTY_LIST;
	struct bio *bio;

	spin_lock_irq(&g->lock);
	if (g->state != RF_GATE_HOLDING) {
		bio_list_merge(&deferred, &g->deferred);
		bio_list_init(&g->deferred);
		g->deferred_count = 0;
	}
	spin_unlock_irq(&g->lock);
	/*
	 * A queued bio is submitted only in the epoch in which it arrived, never in a later
	 * epoch (rule ONE_EPOCH).
	 */
	while ((bio = bio_list_pop(&deferred)))
		rf_gate_map_slow(g, bio);
}
