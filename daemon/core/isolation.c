/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Makes a leader resign if it is on the smaller side of a network partition (rule ISOLATION).
 * The leader resigns if both conditions hold for the configured isolation time:
 *
 * - It receives datagrams from fewer than half of the nodes that write disk heartbeats.
 * - One of the unreachable nodes is in contact with more nodes than the leader is.
 *
 * Without the second condition, a total network failure would make every leader resign in turn.
 */
#include "state.h"

#define INELIGIBLE_HEALTH                                                              \
	(RF_HEALTH_NO_LINK | RF_HEALTH_PAUSED | RF_HEALTH_BARRED | RF_HEALTH_STOPPED | \
	 RF_HEALTH_WRITE_FAILING)

struct partition {
	/*
	 * Number of nodes with a disk heartbeat, and how many of them are reachable, both
	 * including this node.
	 */
	uint32_t alive, heard;
	/*
	 * Time of the last disk heartbeat from the larger side of a network partition; 0 =
	 * there is no larger side.
	 */
	uint64_t larger_side_ns;
};

/*
 * Return true if this node's network link is down, and the peer has a working link and could
 * lead (rule CARRIER). The peer should then take over even in a two-node cluster, because
 * clients cannot reach this node.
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
		/*
		 * Count a node as alive only after this node has seen it update its slot on the
		 * quorum disks.
		 */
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
 * Return true if it is uncertain whether the nodes on the larger side of the network partition
 * are still alive (rule PARTITION_ALIVE). They may have lost network and disks together, for
 * example behind one switch, and could not take over. Only a disk heartbeat seen at least two
 * intervals after the partition began proves that they are alive.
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
	/*
	 * Measure the duration of the network partition from the time at which this heartbeat
	 * was due. With the actual time, slight timer jitter could delay the resignation by a
	 * whole interval.
	 */
	uint64_t due_ns = c->heartbeat.next_ns - c->hb_ns;

	if (c->maintenance.is_active)
		is_isolated = false; /* Do not resign in maintenance mode, because no other node
					would take over the volume. */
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

/*
 * A received datagram shows that the link is up. Ignore datagrams just after the loss of the
 * carrier, because they may have been queued in the socket.
 */
void rf_isolation_on_datagram(struct rf_core *c)
{
	if (c->now - c->isolation.no_carrier_ns > c->hb_ns)
		c->isolation.no_carrier_ns = 0;
}
