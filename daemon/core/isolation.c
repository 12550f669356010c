/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Makes a leader resign when it is on the smaller side of a network partition.
 *
 * Rule ISOLATION: a leader that hears fewer than half of the nodes whose slots beat resigns
 * after the isolation time, so that the larger side can go on. When no unheard
 * node hears more than I do there is no larger side: with the whole network
 * gone every leader would resign in turn, for nothing.
 */
#include "state.h"

#define INELIGIBLE_HEALTH                                                              \
	(RF_HEALTH_NO_LINK | RF_HEALTH_PAUSED | RF_HEALTH_BARRED | RF_HEALTH_STOPPED | \
	 RF_HEALTH_WRITE_FAILING)

struct partition {
	uint32_t alive, heard; /* nodes whose slots beat, those I hear; with me */
	uint64_t
		larger_side_ns; /* the last word of an unheard node that hears more; 0 = none */
};

/*
 * Rule CARRIER: a node without a carrier knows which side is cut. No client reaches it, so that
 * any other that could lead, and has one, is the larger side: of two nodes, too.
 */
static bool has_better_link(const struct rf_core *c, const struct peer *p)
{
	return RF_RULE(CARRIER, c->isolation.no_carrier_ns &&
					!(p->health & INELIGIBLE_HEALTH) && p->priority);
}

static struct partition survey_partition(const struct rf_core *c)
{
	struct partition s = {.alive = 1, .heard = 1};

	rf_each_other (c, j) {
		/* seen to move: of what is not known yet there is no side */
		bool is_alive = rf_peer_may_be_alive(c, j) && c->peer[j].progress_ns;

		s.alive += is_alive;
		s.heard += is_alive && rf_peer_is_heard(c, j);
	}
	rf_each_other (c, j) {
		const struct peer *p = &c->peer[j];

		if (rf_peer_may_be_alive(c, j) && !rf_peer_is_heard(c, j) &&
		    (rf_bitmap_count(p->hears, c->nodes) > s.heard || has_better_link(c, p)))
			s.larger_side_ns = rf_max_u64(s.larger_side_ns, p->disk_seq_ns);
	}
	return s;
}

/*
 * Rule PARTITION_ALIVE: what a slot said before the network went is no larger side. Where it
 * went with the disk (one switch for both) nothing newer is read, and nobody can take over
 * either. A slot that was written after the silence began is read two beats later at the
 * latest.
 */
static bool is_survey_stale(const struct rf_core *c, const struct partition *s)
{
	return RF_RULE(PARTITION_ALIVE,
		       s->larger_side_ns &&
			       s->larger_side_ns < c->isolation.since_ns + 2 * c->hb_ns);
}

void rf_isolation_tick(struct rf_core *c)
{
	struct partition s = survey_partition(c);
	bool has_no_carrier = RF_RULE(CARRIER, c->isolation.no_carrier_ns),
	     is_minority = 2 * s.heard < s.alive;
	bool is_isolated =
		(is_minority || has_no_carrier) && !RF_RULE(ISOLATION, !s.larger_side_ns);
	/* when this beat was due: a microsecond of delay would cost a whole one more */
	uint64_t due_ns = c->heartbeat.next_ns - c->hb_ns;

	if (c->maintenance.is_active)
		is_isolated = false; /* nobody would take what it gives up */
	c->isolation.since_ns = !is_isolated            ? 0
				: c->isolation.since_ns ? c->isolation.since_ns
							: due_ns;
	if (!is_isolated || is_survey_stale(c, &s) ||
	    (!has_no_carrier && c->now - c->isolation.since_ns < c->isolation_ns))
		return;
	rf_each_volume (c, v) {
		if (!rf_owns_epoch(v))
			continue;
		rf_emit_own_decision(c, v, RF_DECISION_ISOLATED, s.heard, s.alive);
		rf_leadership_lose(c, v, RF_CAUSE_ISOLATED, 0);
	}
}

void rf_isolation_on_link(struct rf_core *c, bool is_up)
{
	c->isolation.no_carrier_ns = is_up ? 0 : c->now;
}

/* A datagram right after the loss of the carrier may have been queued in the socket. */
void rf_isolation_on_datagram(struct rf_core *c)
{
	if (c->now - c->isolation.no_carrier_ns > c->hb_ns)
		c->isolation.no_carrier_ns = 0;
}
