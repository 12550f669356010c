/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Determines why a volume has no leader, for status messages. This file changes no state.
 *
 * Campaigns start and end several times per second. The reason is therefore based on which
 * voters are reachable and not on the votes of one round, so that it stays stable while the
 * cause lasts.
 */
#include "state.h"

static bool is_voter(const struct rf_core *c, uint32_t node)
{
	return rf_bit_get(c->super.voters, node - 1);
}

/*
 * Count the reachable voters into `w->votes`. Set `w->node` to the unreachable voter that was
 * seen most recently.
 */
static void explain_votes(const struct rf_core *c, struct rf_core_wait *w)
{
	uint64_t last = 0;
	uint32_t all = is_voter(c, c->me);

	w->votes = all;
	rf_each_other (c, j) {
		const struct peer *p = &c->peer[j];
		bool is_reachable = rf_peer_is_heard(c, j) || rf_peer_is_alive(c, j);
		uint64_t seen = rf_max_u64(p->heard_ns, p->progress_ns);

		if (!is_voter(c, j))
			continue;
		if (c->super.quorum == RF_QUORUM_SURVIVORS && !is_reachable &&
		    !rf_peer_may_be_alive(c, j))
			continue; /* With the quorum rule `survivors`, dead nodes are not
				     voters. */
		all++;
		w->votes += is_reachable;
		if (!is_reachable && (!w->node || seen > last)) {
			w->node = j;
			last = seen;
		}
	}
	w->needed = rf_majority(all);
	w->since_ns = last;
	w->reason = w->votes < w->needed ? RF_WAIT_VOTES : RF_WAIT_ELECTION;
}

/*
 * Fill in `w` with the reason why a newly elected leader cannot write yet. If several other
 * nodes are not fenced yet, name the node that may keep its write access the longest.
 */
static void explain_exclusion(const struct rf_core *c, const struct volume *v,
			      struct rf_core_wait *w)
{
	rf_each_other (c, j) {
		const struct node_exclusion *x = &v->exclusion.node[j];

		if (!x->method && x->until_ns > w->until_ns) {
			w->node = j;
			w->until_ns = x->until_ns;
		}
	}
	/*
	 * A new leader waits for a previous leader to be fenced, for its own registration at
	 * the array, or for the disk reads that show which nodes need fencing.
	 */
	if (w->node)
		w->reason = RF_WAIT_EXCLUSION;
	else if (!v->is_foreign_lease && !v->exclusion.evicted &&
		 (v->exclusion.evicting || v->exclusion.evict_retry_ns))
		w->reason = RF_WAIT_FENCE; /* See rule HOST_REGISTER. */
	else
		w->reason = RF_WAIT_DISK;
}

/*
 * Return the reason why this node does not campaign, or RF_WAIT_NOTHING. Problems of the quorum
 * disks take precedence over this node's own settings, because they also block the other nodes.
 */
static enum rf_wait_reason find_campaign_obstacle(const struct rf_core *c,
						  const struct volume *v)
{
	if (rf_overwrite_is_fatal(c) || rf_sharing_blocks_grants(c))
		return RF_WAIT_DISK;
	if (c->rollback.is_fatal || !rf_claim_knows_epoch(v, v->claim.floor))
		return RF_WAIT_ROLLBACK;
	if (v->ballot.is_lost || !rf_claim_is_readable(c, v))
		return RF_WAIT_DAMAGED;
	if (v->claim.epoch >= RF_COUNT_MAX)
		return RF_WAIT_LAST_EPOCH;
	if (c->admin.is_stopped)
		return RF_WAIT_STOPPED;
	if (c->admin.is_leaving)
		return RF_WAIT_LEAVING;
	if (!v->campaign.is_handover_target && !rf_maintenance_has_handover(c, v) &&
	    rf_maintenance_excludes(c, v, c->me))
		return RF_WAIT_MAINTENANCE;
	if (c->admin.is_paused)
		return RF_WAIT_PAUSED;
	if (c->admin.is_unhealthy)
		return RF_WAIT_UNHEALTHY;
	if (!v->is_candidate || v->local.abstains || v->impaired.no_device_ns)
		return RF_WAIT_ABSTAINS;
	if (v->earlier.is_open)
		return RF_WAIT_DRAIN;
	if (v->exclusion.blocker)
		return RF_WAIT_CANNOT_FENCE;
	if (c->now >= v->holdoff.until_ns)
		return RF_WAIT_NOTHING;
	if (v->holdoff.failures && v->closing.cause == RF_CAUSE_RECONCILE)
		return RF_WAIT_HOOK_FAILS;
	return v->holdoff.failures && v->closing.cause == RF_CAUSE_GATE ? RF_WAIT_GATE_FAILS
									: RF_WAIT_HOLDOFF;
}

/*
 * Return true if a majority of the quorum disks works. Without that majority, no election can
 * succeed.
 */
static bool are_disks_responding(const struct rf_core *c)
{
	return rf_is_majority(c, (uint8_t)((DISK_BIT(c->disks) - 1) & ~c->io.failing));
}

static void explain_follower(const struct rf_core *c, const struct volume *v,
			     struct rf_core_wait *w)
{
	rf_assert(v->role < RF_ROLE_EXCLUDING && !c->admin.is_halted);
	w->reason = find_campaign_obstacle(c, v);
	if (w->reason == RF_WAIT_NOTHING && !are_disks_responding(c))
		w->reason = RF_WAIT_DISK;
	else if (w->reason == RF_WAIT_NOTHING)
		explain_votes(c, w);
	else if (w->reason == RF_WAIT_STOPPED)
		w->node = c->admin.stop_from;
	else if (w->reason == RF_WAIT_CANNOT_FENCE)
		w->node = v->exclusion.blocker;
	else if (w->reason == RF_WAIT_MAINTENANCE)
		*w = (struct rf_core_wait){.reason = w->reason,
					   .node = v->claim.owner,
					   .until_ns = c->maintenance.until_ns};
	else if (w->reason >= RF_WAIT_HOLDOFF)
		w->until_ns = v->holdoff.until_ns;
}

/*
 * Return what a node that is giving up the leadership waits for. It waits first for its writes
 * to drain, then for its services to stop, and finally for its slot write to the quorum disks.
 */
static enum rf_wait_reason explain_closing(const struct volume *v)
{
	const struct closing *closing = &v->closing;

	rf_assert(v->role == RF_ROLE_CLOSING && v->leadership.epoch);
	if (!closing->drained)
		return RF_WAIT_DRAIN;
	return closing->work_stopped && !closing->hooks ? RF_WAIT_DISK : RF_WAIT_WORK_STOP;
}

void rf_core_wait(const struct rf_core *c, uint32_t volume, struct rf_core_wait *w)
{
	const struct volume *v;

	rf_assert(volume < c->volumes);
	v = &c->volume[volume];
	*w = (struct rf_core_wait){.reason = RF_WAIT_NOTHING};
	if (c->join.stage != JOIN_DONE || c->admin.is_halted)
		return; /* A joining or halted node does not know whether another node leads. */
	if (v->role == RF_ROLE_EXCLUDING)
		explain_exclusion(c, v, w);
	else if (v->role == RF_ROLE_CLAIMING)
		w->reason = RF_WAIT_DISK;
	else if (v->role == RF_ROLE_OPENING)
		w->reason = RF_WAIT_FENCE;
	else if (v->role == RF_ROLE_CLOSING && rf_is_leaderless(c, v))
		w->reason = explain_closing(v);
	else if (v->role < RF_ROLE_OPENING && rf_is_leaderless(c, v))
		explain_follower(c, v, w);
}
