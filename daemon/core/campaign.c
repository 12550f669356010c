/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements the prevote round, which decides which node may claim the next epoch on the disks.
 *
 * Prevotes keep a working leader in place and prevent candidates from competing on the disks.
 * They improve availability and are not needed for safety.
 */
#include <string.h>

#include "state.h"

/*
 * Return the epoch that this node should claim next, which is the highest decided epoch plus 1
 * (rule NEXT_EPOCH). No node can be claiming a later epoch, because a node claims epoch N only
 * after epoch N - 1 has an owner.
 */
static uint64_t get_next_epoch(const struct volume *v)
{
	rf_assert(v->claim.instance <= v->claim.epoch + 1 || !RF_RULE(BALLOT_BEYOND, true));
	return rf_max_u64(v->claim.instance, v->claim.epoch + 1);
}

/*
 * Return true if this node is able and allowed to lead the volume, ignoring maintenance mode.
 */
static bool is_eligible(const struct rf_core *c, const struct volume *v)
{
	return !rf_readiness_find_own_obstacle(c, v) && !RF_RULE(ABSTAINS, v->local.abstains) &&
	       c->now >= v->holdoff.until_ns && !v->numbers.conflict.node &&
	       (!v->is_foreign_lease || rf_eviction_is_wanted(c, v));
}

static bool needs_prevotes(const struct rf_core *c, const struct volume *v)
{
	return !v->campaign.is_handover_target && !v->is_own_lease &&
	       !rf_eviction_is_forced(c, v);
}

/*
 * Return true if this node may campaign for the volume. A handover target may campaign even in
 * maintenance mode.
 */
static bool may_campaign(const struct rf_core *c, const struct volume *v)
{
	return is_eligible(c, v) &&
	       (v->campaign.is_handover_target || !rf_maintenance_excludes(c, v, c->me));
}

static uint32_t count_heard_nodes(const struct rf_core *c)
{
	uint32_t n = 1;

	rf_each_other (c, j)
		n += rf_peer_is_heard(c, j);
	return n;
}

static void send_vote(struct rf_core *c, const struct volume *v,
		      const struct prevote_request *r, bool granted)
{
	struct rf_msg m = {.kind = RF_WIRE_VOTE,
			   .vote = {r->epoch, v->claim.epoch, r->round, (uint16_t)v->number,
				    (uint16_t)r->candidate, granted}};

	rf_emit_send(c, r->candidate, &m);
}

static void grant_vote(struct rf_core *c, struct volume *v, const struct prevote_request *r)
{
	v->vote =
		(struct vote){.candidate = r->candidate,
			      .epoch = r->epoch,
			      .round = r->round,
			      .until_ns = c->now + rf_max_u64(c->suspect_ns / 2, 2 * c->hb_ns)};
	send_vote(c, v, r, true);
}

/*
 * Return true if this node has an unexpired vote for a candidate other than `node`, for `epoch`
 * or a later epoch.
 */
static bool has_voted_for_other(const struct rf_core *c, const struct volume *v, uint32_t node,
				uint64_t epoch)
{
	const struct vote *vote = &v->vote;

	return vote->candidate && vote->candidate != node && vote->until_ns > c->now &&
	       vote->epoch >= epoch;
}

static bool must_refuse_prevote(const struct rf_core *c, const struct volume *v,
				const struct prevote_request *r)
{
	/*
	 * Refuse the vote, because the epoch that the candidate wants already has an owner. If
	 * that owner is silent, the candidate may have to learn of it through its claim.
	 */
	if (r->epoch <= v->claim.epoch &&
	    !RF_RULE(UNSEEN_EPOCH_VOTE, r->epoch == v->claim.epoch &&
						c->now - v->detector.seen_ns >= c->suspect_ns))
		return true;
	/*
	 * Do not vote if the disks were rolled back, because the candidate could claim an epoch
	 * that was already used.
	 */
	if (!rf_claim_knows_epoch(v, v->claim.floor) || c->rollback.is_fatal)
		return true;
	if (v->role >= RF_ROLE_CLAIMING && v->role <= RF_ROLE_ACTIVE &&
	    !(v->role == RF_ROLE_ACTIVE && rf_eviction_lacks_evidence(c)))
		return true;
	if (rf_maintenance_excludes(c, v, r->candidate))
		return true;
	if (RF_RULE(ONE_VOTE, has_voted_for_other(c, v, r->candidate, r->epoch)))
		return true;
	/*
	 * Refuse the vote if this node could lead and is in contact with more nodes than the
	 * candidate. This test applies only if this node also considers the leader dead. Before
	 * that, this node still counts the dead leader as a contact, so the comparison would be
	 * unfair.
	 */
	return r->heard_nodes < count_heard_nodes(c) && may_campaign(c, v) &&
	       rf_is_leaderless(c, v);
}

static void count_votes(const struct rf_core *c, const struct volume *v, uint32_t *n,
			uint32_t *votes)
{
	bool survivors = c->super.quorum == RF_QUORUM_SURVIVORS;

	*n = *votes = 0;
	for (uint32_t j = 1; j <= c->nodes; j++) {
		if (RF_RULE(QUORUM, !rf_bit_get(c->super.voters, j - 1)))
			continue;
		/*
		 * With the quorum rule `survivors`, a node counts as a voter only while it
		 * writes heartbeats to the quorum disks.
		 */
		if (survivors && j != c->me && !rf_peer_may_be_alive(c, j))
			continue;
		(*n)++;
		*votes += rf_bit_get(v->campaign.votes, j - 1);
	}
}

/*
 * Return true if the requesting candidate ranks higher than this node (rule RANK). The
 * comparison uses only values that the two nodes publish, so that both reach the same result.
 */
static bool is_better_candidate(const struct rf_core *c, const struct volume *v)
{
	const struct prevote_request *r = &v->request;
	uint32_t own_heard = count_heard_nodes(c), priority = c->peer[r->candidate].priority;

	rf_assert(r->candidate && r->candidate != c->me && r->candidate <= c->nodes);
	if (r->heard_nodes != own_heard)
		return r->heard_nodes > own_heard;
	if (priority != c->admin.priority)
		return priority > c->admin.priority;
	return (r->candidate < c->me) != (v->number & 1);
}

/*
 * Abandon this node's campaign if a higher-ranked candidate asks for its vote and this node has
 * no majority yet (rule YIELD_VOTE). Each candidate votes for itself, so two candidates could
 * otherwise block each other indefinitely.
 */
static void yield_to_better_candidate(struct rf_core *c, struct volume *v)
{
	const struct campaign *campaign = &v->campaign;
	uint32_t n, votes;

	if (v->role != RF_ROLE_CANDIDATE || campaign->is_handover_target ||
	    v->request.epoch < campaign->epoch ||
	    !RF_RULE(YIELD_VOTE, is_better_candidate(c, v)))
		return;
	count_votes(c, v, &n, &votes);
	if (votes >= rf_majority(n))
		return;
	rf_emit_decision(c, v, RF_DECISION_CAMPAIGN_OVER, c->me, campaign->epoch, votes,
			 rf_majority(n));
	rf_campaign_abandon(c, v, 0);
}

static void process_prevote(struct rf_core *c, struct volume *v)
{
	struct prevote_request *r = &v->request;

	if (!r->candidate)
		return;
	yield_to_better_candidate(c, v);
	if (must_refuse_prevote(c, v, r)) {
		/*
		 * Send a negative vote only if the candidate needs to learn of a later epoch,
		 * because every node has to process each such datagram.
		 */
		if (r->epoch <= v->claim.epoch)
			send_vote(c, v, r, false);
		r->candidate = 0;
		return;
	}
	/*
	 * Do not vote for a candidate while the current leader appears alive (rule STEADY). The
	 * request stays pending for one heartbeat interval, because this node may detect the
	 * leader's failure slightly later than the candidate did.
	 */
	if (RF_RULE(STEADY, !rf_is_leaderless(c, v) && !rf_eviction_lacks_evidence(c))) {
		if (c->now >= r->until_ns)
			r->candidate = 0;
		return;
	}
	rf_emit_decision(c, v, RF_DECISION_GRANT_VOTE, r->candidate, r->epoch, r->round, 0);
	grant_vote(c, v, r);
	if (r->by_slot)
		rf_slot_mark_dirty(c);
	r->candidate = 0;
}

void rf_campaign_on_prevote(struct rf_core *c, struct volume *v, uint32_t from, uint64_t epoch,
			    uint32_t round, uint32_t hears, bool by_slot)
{
	const struct prevote_request prevote = {.candidate = from,
						.epoch = epoch,
						.round = round,
						.heard_nodes = hears,
						.by_slot = by_slot,
						.until_ns = c->now + c->hb_ns};
	const struct vote *vote = &v->vote;
	struct prevote_request *r = &v->request;

	/*
	 * The candidate has repeated its request, so this node's vote may have been lost. Send
	 * the vote again, unless it expires too soon to be useful (rule PREVOTE_RETRY).
	 */
	if (!by_slot && vote->candidate == from && vote->epoch == epoch &&
	    vote->round == round) {
		if (vote->until_ns > c->now + c->hb_ns + c->hb_ns / 4)
			send_vote(c, v, &prevote, true);
		return;
	}
	if (r->candidate && r->candidate != from && r->heard_nodes >= hears)
		return; /* Ignore the new vote request, because the candidate of the pending
			   request is in contact with at least as many nodes as the new
			   candidate. */
	*r = prevote;
	process_prevote(c, v);
}

static void accept_handover(struct rf_core *c, struct volume *v)
{
	if (!RF_RULE(HANDOVER, v->role == RF_ROLE_FOLLOWER))
		return;
	v->handover.epoch = v->claim.epoch;
	rf_holdoff_on_handover(c, v, c->me);
	if (!is_eligible(c, v))
		return;
	v->campaign.is_handover_target = true;
	v->campaign.start_ns = c->now;
}

void rf_campaign_on_released(struct rf_core *c, struct volume *v, uint32_t from, uint64_t epoch,
			     uint32_t to)
{
	rf_claim_request_read(c, v);
	if (to == c->me && epoch > v->claim.epoch) {
		v->handover.early_epoch = epoch;
		v->handover.early_from = from;
	}
	if (epoch != v->claim.epoch || v->claim.owner != from)
		return;
	/*
	 * The leader reports by datagram that it has given up the volume. Trusting the datagram
	 * is safe, because it only starts an election, and the election checks the quorum
	 * disks.
	 */
	rf_claim_on_released(v);
	if (to == c->me)
		accept_handover(c, v);
	else if (to)
		rf_holdoff_on_handover(c, v, to);
}

void rf_campaign_check_handover(struct rf_core *c, struct volume *v)
{
	struct handover *h = &v->handover;

	if (!h->early_epoch || h->early_epoch > v->claim.epoch)
		return;
	if (h->early_epoch == v->claim.epoch && v->claim.owner == h->early_from &&
	    v->claim.state == RF_EPOCH_RELEASED)
		accept_handover(c, v);
	h->early_epoch = 0;
}

/*
 * Notify the target of a handover that it may start claiming the next epoch. The notification
 * is a vote with election round 0. No real election uses round 0.
 */
void rf_campaign_nominate(struct rf_core *c, struct volume *v)
{
	const struct prevote_request nomination = {.candidate = v->closing.handover_to,
						   .epoch = v->leadership.epoch + 1};

	rf_assert(v->role == RF_ROLE_CLOSING && nomination.candidate);
	/* The target accepts the handover only after a heartbeat (rule HEARD_FIRST). */
	if (RF_RULE(HANDOVER_HEARD,
		    !rf_bit_get(c->peer[nomination.candidate].hears, c->me - 1)))
		rf_heartbeat_send(c);
	/* The slot shows whether the target has left in the meantime (rule TARGET_LEFT). */
	rf_peer_read_slot(c, nomination.candidate);
	if (RF_RULE(EARLY_BALLOT, v->leadership.epoch < RF_COUNT_MAX))
		grant_vote(c, v, &nomination);
}

/*
 * Start claiming the next epoch while the leader is still stopping, because the leader is
 * handing the volume over to this node. If stopping takes longer than a lease time, this node
 * abandons the claim and starts again when the leader has stopped.
 */
static void handle_nomination(struct rf_core *c, struct volume *v, uint32_t from,
			      uint64_t epoch)
{
	if (v->role != RF_ROLE_FOLLOWER || v->claim.owner != from ||
	    epoch != v->claim.epoch + 1)
		return;
	accept_handover(c, v);
	v->campaign.early_epoch = epoch;
	v->campaign.early_until_ns = c->now + c->lease_ns + c->suspect_ns;
}

bool rf_campaign_is_early(const struct rf_core *c, const struct volume *v)
{
	const struct campaign *campaign = &v->campaign;

	return campaign->is_handover_target && campaign->early_epoch == v->claim.epoch + 1 &&
	       c->now < campaign->early_until_ns && is_eligible(c, v);
}

static bool is_campaign_justified(const struct rf_core *c, const struct volume *v)
{
	return (rf_is_leaderless(c, v) || rf_campaign_is_early(c, v)) && may_campaign(c, v);
}

void rf_campaign_on_vote(struct rf_core *c, struct volume *v, uint32_t from, bool granted,
			 uint64_t epoch, uint32_t round, uint64_t known)
{
	if (known > v->claim.epoch)
		rf_claim_request_read(c, v);
	rf_eviction_on_notice(c, v, from, known);
	if (granted && !round)
		handle_nomination(c, v, from, epoch);
	if (!granted || v->role != RF_ROLE_CANDIDATE || epoch != v->campaign.epoch ||
	    round != v->campaign.round)
		return;
	rf_assert(from >= 1 && from <= c->nodes);
	rf_bit_set(v->campaign.votes, from - 1, true);
}

void rf_campaign_on_region_read(struct volume *v, uint32_t disk)
{
	if (v->role == RF_ROLE_CANDIDATE)
		v->campaign.read_done |= DISK_BIT(disk);
}

void rf_campaign_discard_disk(struct volume *v, uint32_t disk)
{
	v->campaign.read_done &= (uint8_t)~DISK_BIT(disk);
}

void rf_campaign_on_waiting(const struct rf_core *c, struct volume *v)
{
	rf_assert(v->role == RF_ROLE_CLAIMING && v->campaign.is_handover_target);
	v->campaign.began_ns = c->now;
}

void rf_campaign_withdraw_nomination(struct volume *v)
{
	if (!v->vote.round)
		v->vote.candidate = 0;
}

void rf_campaign_on_closed(struct volume *v)
{
	v->campaign.start_ns = 0;
}

void rf_campaign_abandon(struct rf_core *c, struct volume *v, uint64_t wait_ns)
{
	rf_assert(v->role == RF_ROLE_CANDIDATE || v->role == RF_ROLE_CLAIMING);
	rf_role_set(v, RF_ROLE_FOLLOWER);
	rf_ballot_abort(v);
	v->campaign.is_handover_target = false;
	v->campaign.start_ns = c->now + wait_ns + 1;
	if (v->vote.candidate == c->me)
		v->vote.candidate = 0;
}

/*
 * Return true if a live node is unreachable over the network. Votes must then be exchanged
 * through the nodes' slots on the quorum disks.
 */
static bool needs_slot_votes(const struct rf_core *c)
{
	rf_each_other (c, j)
		if ((rf_peer_is_alive(c, j) && !rf_peer_is_heard(c, j)) ||
		    rf_lacks_carrier(c, j))
			return true;
	return false;
}

static bool has_live_peer(const struct rf_core *c)
{
	rf_each_other (c, j)
		if (rf_peer_is_alive(c, j))
			return true;
	return false;
}

/*
 * Return how long this node delays its campaign so that better candidates can start first. Each
 * better candidate adds a quarter of a heartbeat interval, or three intervals if votes are
 * exchanged through the quorum disks.
 */
static uint64_t get_rank_delay_ns(struct rf_core *c, const struct volume *v)
{
	uint64_t step = needs_slot_votes(c) ? 3 * c->hb_ns : c->hb_ns / 4;

	if (RF_RULE(SOLE_SURVIVOR, !has_live_peer(c)))
		return 0;
	/* In a pool, a node with a better rank usually has no reason to campaign. */
	return (RF_RULE(RANK, !rf_super_is_pool(&c->super)) ? rf_peers_rank(c, v) : 0) * step +
	       c->hb_ns / 512 * rf_random(c, 64);
}

static uint64_t get_retry_delay_ns(struct rf_core *c, const struct volume *v)
{
	return c->hb_ns / 4 + c->hb_ns / 64 * rf_random(c, 64) + get_rank_delay_ns(c, v);
}

static void send_prevote(struct rf_core *c, struct volume *v)
{
	struct rf_msg m = {.kind = RF_WIRE_PREVOTE,
			   .prevote = {v->campaign.epoch, v->campaign.round, c->admin.priority,
				       (uint16_t)v->number, (uint16_t)count_heard_nodes(c)}};

	v->campaign.resend_ns = c->now + c->hb_ns / 2;
	if (needs_prevotes(c, v))
		rf_emit_send(c, 0, &m);
}

/* Return true if too few voters are reachable to form a majority. */
static bool is_quorum_unreachable(const struct rf_core *c)
{
	uint32_t n = 0, reachable = 0;

	for (uint32_t j = 1; j <= c->nodes; j++) {
		if (!rf_bit_get(c->super.voters, j - 1))
			continue;
		n++;
		reachable += j == c->me || rf_peer_is_heard(c, j) || rf_peer_may_be_alive(c, j);
	}
	return c->super.quorum != RF_QUORUM_SURVIVORS && reachable < rf_majority(n);
}

/*
 * Return true if the election for this volume should be skipped because there is no quorum.
 * Without a quorum, the node campaigns for only one volume at a time. Hundreds of hopeless
 * campaigns would waste CPU time in a real-time process.
 */
static bool is_other_volume_probing(const struct rf_core *c, const struct volume *v)
{
	return c->now < c->no_quorum.until_ns && v->number != c->no_quorum.volume &&
	       !v->campaign.is_handover_target && is_quorum_unreachable(c);
}

static void start_campaign(struct rf_core *c, struct volume *v)
{
	struct campaign *campaign = &v->campaign;
	bool via_slots = needs_slot_votes(c);

	if (has_voted_for_other(c, v, c->me, get_next_epoch(v))) {
		/*
		 * This node has voted for another candidate, so it postpones its own campaign
		 * until that vote expires. Each node adds a different delay, based on its rank,
		 * so that the voters do not all start campaigning together.
		 */
		campaign->start_ns = v->vote.until_ns + get_rank_delay_ns(c, v);
		return;
	}
	rf_role_set(v, RF_ROLE_CANDIDATE);
	v->campaign.began_ns = c->now;
	if (campaign->is_handover_target && v->claim.owner != c->me)
		v->handover.from = v->claim.owner;
	else if (v->claim.owner != c->me || v->leadership.history.start_unix_ns)
		v->handover.from = 0;
	rf_leadership_on_campaign(c, v);
	campaign->epoch = get_next_epoch(v);
	/*
	 * Skip 0 when the election round number wraps around, because round 0 in a node's slot
	 * means that the node requests no votes.
	 */
	campaign->round += campaign->round == UINT32_MAX ? 2 : 1;
	campaign->read_done = 0;
	campaign->until_ns = c->now + (via_slots ? 6 : 2) * c->hb_ns;
	if (is_quorum_unreachable(c)) {
		c->no_quorum.until_ns = campaign->until_ns;
		c->no_quorum.volume = v->number;
	}
	memset(campaign->votes, 0, sizeof(campaign->votes));
	rf_bit_set(campaign->votes, c->me - 1, true);
	v->vote = (struct vote){.candidate = c->me,
				.epoch = campaign->epoch,
				.round = campaign->round,
				.until_ns = campaign->until_ns};
	rf_emit_decision(c, v, RF_DECISION_CAMPAIGN, c->me, campaign->epoch, campaign->round,
			 0);
	send_prevote(c, v);
	rf_op_read(c, OP_REGION, v->number, 0, 0);
	if (via_slots)
		rf_slot_mark_dirty(c);
	/*
	 * Read the other nodes' slots from the quorum disks, so that a node that has just left
	 * cleanly is not counted as a voter.
	 */
	if (c->super.quorum == RF_QUORUM_SURVIVORS)
		rf_each_other (c, j)
			rf_peer_read_slot(c, j);
}

static void run_campaign(struct rf_core *c, struct volume *v)
{
	struct campaign *campaign = &v->campaign;
	uint64_t limit;
	uint32_t n, votes;
	bool won;

	count_votes(c, v, &n, &votes);
	won = !needs_prevotes(c, v) || votes >= rf_majority(n);
	/*
	 * If this node already has enough votes, it is only waiting for a quorum disk read.
	 * Extend the timeout in that case, because asking for votes again would not help.
	 */
	limit = campaign->until_ns + (won ? c->suspect_ns : 0);
	if (!is_campaign_justified(c, v) || c->now >= limit) {
		rf_emit_decision(c, v, RF_DECISION_CAMPAIGN_OVER, c->me, campaign->epoch, votes,
				 rf_majority(n));
		rf_campaign_abandon(c, v, get_retry_delay_ns(c, v));
		return;
	}
	/*
	 * Send the prevote request again, because the datagram may have been lost or may have
	 * reached a node that had only just joined.
	 */
	if (RF_RULE(PREVOTE_RETRY, !won && c->now >= campaign->resend_ns))
		send_prevote(c, v);
	if (!rf_is_majority(c, campaign->read_done) || !won)
		return;
	/*
	 * Restart the campaign if the quorum disks have shown a later epoch, because the
	 * collected votes are for an outdated epoch.
	 */
	if (campaign->epoch != get_next_epoch(v)) {
		rf_campaign_abandon(c, v, c->hb_ns / 8);
		return;
	}
	rf_emit_decision(c, v, RF_DECISION_QUORUM, c->me, campaign->epoch, votes,
			 rf_majority(n));
	rf_ballot_begin(c, v);
}

static void schedule_campaign(struct rf_core *c, struct volume *v)
{
	struct campaign *campaign = &v->campaign;

	/*
	 * Reset the count of this node's failed attempts to become leader once another node has
	 * led for ten suspect timeouts.
	 */
	if (!rf_is_leaderless(c, v) && v->detector.leader &&
	    c->now - v->detector.leader_since_ns >= 10 * c->suspect_ns)
		rf_holdoff_on_recovery(v);
	campaign->is_handover_target |= rf_maintenance_has_handover(c, v);
	if (rf_super_is_pool(&c->super) && !rf_is_leaderless(c, v) && may_campaign(c, v))
		rf_eviction_ask_to_yield(c, v);
	if (!is_campaign_justified(c, v) || is_other_volume_probing(c, v)) {
		campaign->start_ns = 0;
		campaign->is_handover_target = false;
		return;
	}
	/*
	 * A node that has just joined delays its campaign, because it needs the other nodes'
	 * heartbeats to determine which candidate should go first.
	 */
	if (!campaign->start_ns && c->now < c->join.joined_ns + 2 * c->hb_ns)
		return;
	if (!campaign->start_ns)
		campaign->start_ns =
			c->now + (campaign->is_handover_target ? 0 : get_rank_delay_ns(c, v));
	if (c->now >= campaign->start_ns && !rf_sharing_is_undecided(c) &&
	    !RF_RULE(READY_FIRST, rf_readiness_defers(c, v)))
		start_campaign(c, v);
}

void rf_campaign_advance(struct rf_core *c, struct volume *v)
{
	if (c->migration.is_frozen)
		return;
	rf_holdoff_advance(c, v);
	process_prevote(c, v);
	if (v->role == RF_ROLE_FOLLOWER)
		schedule_campaign(c, v);
	if (v->role == RF_ROLE_CANDIDATE)
		run_campaign(c, v);
}
