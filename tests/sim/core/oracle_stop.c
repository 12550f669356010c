/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Oracle 7 checks that a working host loses no cached write when it gives a leadership up, that
 * no standby takes its stop for a failure, and that a stop always ends the leadership.
 */
#include "oracle.h"
#include "pool.h"

static bool is_forced_end(uint64_t cause)
{
	return cause == RF_CAUSE_EXPIRED || cause == RF_CAUSE_SUPERSEDED ||
	       cause == RF_CAUSE_GATE || cause == RF_CAUSE_ORDERED || cause == RF_CAUSE_STOLEN;
}

/* Returns true if the host has a fault that allows it to close its gate before the writeback.
 */
static bool may_skip_stop(struct sim *w, struct host *h, uint32_t volume)
{
	const struct gate *g = &h->gate[volume];
	const uint64_t clock = host_clock(w, h);
	struct rf_core_self self;

	rf_core_self(rf_node_core(h->node), &self);
	if (self.health & RF_HEALTH_STOPPED || g->storage_faults)
		return true;
	/* A restarted daemon ends a leadership that it cannot resume (rule RESUME_ACTIVE). */
	if (h->joined_at == w->now)
		return true;
	if (w->pool && clock >= pool_host(h)->deadline_ns)
		return true;
	return g->work.is_stopping && clock - g->work.reported_ns >= RF_STOP_MAX_MS * RF_MS_NS;
}

static void check_end(struct sim *w, struct host *h, const struct rf_decision *d)
{
	struct work *k = &h->gate[d->volume].work;

	if (k->area != h->area || k->epoch != d->epoch || !k->is_dirty || k->is_lost)
		return;
	k->is_lost = true;
	if (w->mix.is_fault_free || (!is_forced_end(d->a) && !may_skip_stop(w, h, d->volume)))
		report_violation(w, "stop", "n%u loses cached writes of epoch %llu of vol=%u",
				 h->id, (unsigned long long)d->epoch, d->volume);
}

static void check_suspicion(struct sim *w, const struct host *h, const struct rf_decision *d)
{
	const struct host *leader = &w->host[d->node - 1];
	const struct work *k = &leader->gate[d->volume].work;

	if (k->is_stopping && k->epoch == d->epoch)
		report_violation(w, "stop", "n%u suspects n%u during its stop of vol=%u", h->id,
				 leader->id, d->volume);
}

void oracle_stop_decision(struct sim *w, struct host *h, const struct rf_decision *d)
{
	if (d->code == RF_DECISION_LOSING)
		check_end(w, h, d);
	else if (d->code == RF_DECISION_SUSPECT && w->mix.is_fault_free)
		check_suspicion(w, h, d);
}

void oracle_stop_stepped(struct sim *w, struct host *h)
{
	for (uint32_t i = 0; i < w->super.volumes; i++) {
		const struct work *k = &h->gate[i].work;
		struct rf_core_volume v;

		if (!k->has_stop_begun || k->area != w->area)
			continue;
		rf_core_volume(rf_node_core(h->node), i, &v);
		if (v.role == RF_ROLE_ACTIVE && v.epoch == k->epoch && !v.stop_cause)
			report_violation(w, "stop", "n%u keeps vol=%u without its programs",
					 h->id, i);
	}
}
