// SPDX-License-Identifier: GPL-2.0-only
/*
 * Bios that were not admitted: held for a renewal of the same epoch, or refused.
 */
#include "gate.h"
#include "trace.h"

static enum rf_refused refused_as(const struct rf_gate *g)
{
	if (g->state == RF_GATE_OPEN || g->state == RF_GATE_HOLDING ||
	    g->why == RF_GATE_WHY_EXPIRED)
		return RF_REFUSED_EXPIRED;
	if (!rf_gate_is_over(g))
		return RF_REFUSED_CLOSED;
	return g->why == RF_GATE_WHY_SUPERSEDED ? RF_REFUSED_SUPERSEDED : RF_REFUSED_REVOKED;
}

static void refuse(struct rf_gate *g, struct bio *bio, enum rf_refused reason)
{
	this_cpu_inc(g->counters->refused[reason]);
	trace_rf_refuse(disk_devt(rf_gate_disk(g)), (__force u32)bio_op(bio),
			bio->bi_iter.bi_sector, reason);
	bio->bi_status = g->refusal;
	bio_endio(bio);
}

static bool admit(struct rf_gate *g, struct bio *bio)
{
	struct rf_io *io = dm_per_bio_data(bio, sizeof(*io));

	if (!rf_gate_enter(g))
		return false;
	io->counted = true;
	rf_gate_remap(g, bio);
	return true;
}

void rf_gate_slow(struct rf_gate *g, struct bio *bio)
{
	enum rf_refused reason;
	unsigned long flags;
	bool hold;
	u64 now;

	spin_lock_irqsave(&g->lock, flags);
	if (admit(g, bio)) { /* a renewal came between */
		spin_unlock_irqrestore(&g->lock, flags);
		rf_gate_submit(bio);
		return;
	}
	now = ktime_get_boottime_ns();
	rf_gate_expire(g, now);
	reason = refused_as(g);
	hold = g->state == RF_GATE_HOLDING && now < g->hold_end_ns && !g->suspended;
	if (hold && !(bio->bi_opf & REQ_NOWAIT)) {
		bio_list_add(&g->held, bio);
		g->held_count++;
		spin_unlock_irqrestore(&g->lock, flags);
		return;
	}
	spin_unlock_irqrestore(&g->lock, flags);
	if (hold)
		bio_wouldblock_error(bio);
	else
		refuse(g, bio, reason);
}

/* Issues what was held, or fails it. Its own work item: issuing may block. */
void rf_gate_settle(struct work_struct *work)
{
	struct rf_gate *g = container_of(work, struct rf_gate, settle);
	struct bio_list held = BIO_EMPTY_LIST;
	struct bio *bio;

	spin_lock_irq(&g->lock);
	if (g->state != RF_GATE_HOLDING) {
		bio_list_merge(&held, &g->held);
		bio_list_init(&g->held);
		g->held_count = 0;
	}
	spin_unlock_irq(&g->lock);
	/* rule ONE_EPOCH: under the same epoch or not at all */
	while ((bio = bio_list_pop(&held)))
		rf_gate_slow(g, bio);
}
