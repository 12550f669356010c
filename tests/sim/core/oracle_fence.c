/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Oracle 2 checks that a fence operation or a takeover is reported only after the fenced node's
 * last possible write. It also checks the conditions that such reports rely on:
 *
 * - A slot never shows a closed gate while that gate can pass writes.
 * - A gate opens only after the slot shows it as open.
 * - A node that knows of a later epoch reports no result for its own epoch.
 */
#include "oracle.h"

static const char *const decision_names[] = {
#define RF_DECISION(code, name, level, a, b, words) #name,
#include "daemon/core/decision.def"
#undef RF_DECISION
};

/*
 * Returns true if the host considers itself the leader with a valid lease for an epoch less
 * than `below`. This check is used for volumes without a fence.
 */
static bool has_lease(struct sim *w, const struct host *h, uint32_t volume, uint64_t below)
{
	struct rf_core_volume v;

	if (!h->alive || !host_in_current_area(w, h))
		return false;
	rf_core_volume(rf_node_core(h->node), volume, &v);
	return v.role >= RF_ROLE_LOADING && v.role <= RF_ROLE_ACTIVE && v.epoch < below &&
	       host_clock(w, h) < v.lease_ns;
}

/*
 * Returns true if a write of this host with an epoch less than `below` can still reach the
 * medium.
 */
static bool may_write(struct sim *w, const struct host *h, uint32_t volume, uint64_t below)
{
	const struct gate *g = &h->gate[volume];
	const struct target *t = target_of(w, h, volume);

	if (w->mix.direct == DIRECT_RESERVATION || w->mix.pool == DIRECT_RESERVATION)
		return false; /* Oracles 1 and 6 check the writes that pass a reservation. */
	if (w->mix.fence[volume] == FENCE_NONE)
		return has_lease(w, h, volume, below);
	if (g->area != w->area)
		return false; /* oracle_admitted() checks the gates of an earlier area. */
	if (volume_at_target(w, volume))
		return t->epoch && t->epoch < below && t->node == h->id &&
		       (gate_admits(w, h, volume) || t->in_flight);
	return g->epoch && g->epoch < below && (g->in_flight || gate_admits(w, h, volume));
}

static void check_excluded(struct sim *w, struct host *h, const struct rf_decision *d,
			   uint32_t node)
{
	for (uint32_t i = 0; i < w->hosts; i++) {
		const struct host *other = &w->host[i];

		if (other == h || (node && other->id != node) ||
		    !may_write(w, other, d->volume, d->epoch))
			continue;
		report_violation(
			w, "fence",
			"n%u says %s of epoch %llu on vol=%u while n%u may write under %llu",
			h->id, decision_names[d->code], (unsigned long long)d->epoch, d->volume,
			other->id, (unsigned long long)other->gate[d->volume].epoch);
	}
}

static void check_known(struct sim *w, struct host *h, const struct rf_decision *d)
{
	struct rf_core_volume v;

	rf_core_volume(rf_node_core(h->node), d->volume, &v);
	if (v.epoch > d->epoch)
		violate_rule(w, "fence", "n%u says %s of epoch %llu on vol=%u and knows %llu",
			     h->id, decision_names[d->code], (unsigned long long)d->epoch,
			     d->volume, (unsigned long long)v.epoch);
}

/* Checks that a gate passes no writes when its node reports that epoch as ended. */
static void check_closed(struct sim *w, struct host *h, const struct rf_decision *d)
{
	const struct gate *g = &h->gate[d->volume];

	if (g->epoch != d->epoch || volume_at_target(w, d->volume))
		return;
	if (g->in_flight || gate_admits(w, h, d->volume))
		report_violation(w, "fence",
				 "n%u says %s of epoch %llu on vol=%u, its gate passes writes",
				 h->id, decision_names[d->code], (unsigned long long)d->epoch,
				 d->volume);
}

static void check_fresh(struct sim *w, struct host *h, const struct rf_decision *d);
static void check_states(struct sim *w, struct host *h, const struct rf_decision *d);
static void check_put(struct sim *w, struct host *h, const struct rf_decision *d);

void oracle_fence_decision(struct sim *w, struct host *h, const struct rf_decision *d)
{
	if (d->volume >= w->super.volumes || !oracle_applies(w, d->volume))
		return;
	switch (d->code) {
	case RF_DECISION_NODE_EXCLUDED:
		/* At an NBD server, only the switch to a new epoch stops a node's writes. */
		if (!volume_at_target(w, d->volume) || d->a == RF_WAY_ABORTED)
			check_excluded(w, h, d, d->node);
		break;
	case RF_DECISION_EXCLUDED:
		check_known(w, h, d);
		check_fresh(w, h, d);
		if (!volume_at_target(w, d->volume) || d->a == RF_WAY_ABORTED)
			check_excluded(w, h, d, 0);
		break;
	case RF_DECISION_OPENED:
		check_excluded(w, h, d, 0);
		break;
	case RF_DECISION_LOADED:
		check_states(w, h, d);
		break;
	case RF_DECISION_STATE_COMMITTED:
		check_put(w, h, d);
		break;
	case RF_DECISION_DRAINED:
	case RF_DECISION_CLOSED:
		check_closed(w, h, d);
		break;
	default:
		break;
	}
}

/*
 * Returns true if no reader would accept the "closed" slot record that is about to reach this
 * disk. A reader needs a majority of readable copies and uses the newest of them.
 */
static bool is_slot_outvoted(struct sim *w, const struct disk_op *op, uint32_t node,
			     uint32_t volume, uint64_t seq)
{
	/* Counts the copies that can form a majority with this record, including itself. */
	uint32_t with = 1;
	struct rf_slot s;

	for (uint32_t d = 0; d < w->super.disk_count; d++) {
		const uint8_t *cell = disk_cell(w, d, rf_geo_slot(&w->super, node));

		if (d == op->disk ||
		    rf_slot_decode(cell, &w->super.id, node, &s) != RF_RECORD_OK)
			continue;
		with += !(s.seq > seq && rf_bit_get(s.gate_open, volume));
	}
	return 2 * with <= w->super.disk_count;
}

/*
 * Checks a slot record just before it reaches the disk. If the record shows a gate as closed,
 * no incarnation of that node may have a gate that passes writes.
 */
void oracle_fence_slot(struct sim *w, const struct disk_op *op, uint32_t node)
{
	struct rf_slot s;

	if (rf_slot_decode(op->data, &w->super.id, node, &s) != RF_RECORD_OK)
		return;
	for (uint32_t v = 0; v < w->super.volumes; v++) {
		if (rf_bit_get(s.gate_open, v) || volume_at_target(w, v) ||
		    !oracle_applies(w, v))
			continue;
		for (uint32_t i = 0; i < w->hosts; i++) {
			const struct host *h = &w->host[i];

			if (h->id == node && may_write(w, h, v, NEVER) &&
			    !is_slot_outvoted(w, op, node, v, s.seq))
				report_violation(
					w, "fence",
					"slot of n%u says closed on vol=%u, its gate of epoch "
					"%llu passes writes",
					node, v, (unsigned long long)h->gate[v].epoch);
		}
	}
}

/*
 * Returns true if the disk was rolled back after the current renewal began. The renewal's write
 * is then lost, and the leader detects that only at its next renewal.
 */
static bool rolled_back_during_lease(const struct sim *w, const struct host *h, uint32_t volume,
				     uint32_t disk)
{
	uint64_t lease = w->super.timing.lease_ms * RF_MS_NS, back = w->disk[disk].rollback_ns;

	return back && host_clock_at(h, back) + lease >= h->gate[volume].deadline_ns;
}

static void check_granted(struct sim *w, struct host *h, uint32_t volume, uint64_t epoch,
			  uint64_t incarnation)
{
	uint32_t open = 0;
	struct rf_slot s;

	if (!h->alive || h->incarnation != incarnation || !oracle_applies(w, volume) ||
	    !gate_admits(w, h, volume))
		return;
	for (uint32_t d = 0; d < w->super.disk_count; d++) {
		const uint8_t *cell = disk_cell(w, d, rf_geo_slot(&w->super, h->id));

		if (rolled_back_during_lease(w, h, volume, d))
			open++;
		else if (rf_slot_decode(cell, &w->super.id, h->id, &s) == RF_RECORD_OK)
			open += (s.incarnation == incarnation || w->mix.forgets_crash) &&
				rf_bit_get(s.gate_open, volume);
		/*
		 * A delayed write from the old area has overwritten the slot, which counts as
		 * open.
		 */
		else if (w->area)
			open++;
	}
	if (2 * open <= w->super.disk_count)
		violate_rule(
			w, "fence",
			"gate of n%u on vol=%u opens for %llu, its slot says so on %u of %u "
			"disks",
			h->id, volume, (unsigned long long)epoch, open, w->super.disk_count);
}

/*
 * Checks a grant against the host's own area, because at an NBD server the grant may follow the
 * last write of a host that is still in the old area.
 */
void oracle_fence_granted(struct sim *w, struct host *h, uint32_t volume, uint64_t epoch,
			  uint64_t incarnation)
{
	uint32_t was = select_area(w, h->area_index);

	check_granted(w, h, volume, epoch, incarnation);
	select_area(w, was);
}

static struct claim_seen *get_claim_seen(struct sim *w, const struct host *h, uint32_t volume)
{
	return &w->oracles->claim[h->index * w->oracles->volumes + volume];
}

/* Returns true if the operation reads a claim region, and stores its volume in *volume. */
static bool is_region(const struct sim *w, const struct disk_op *op, uint32_t *volume)
{
	uint32_t node, half;

	return op->read_count == w->super.id.nodes + 1 &&
	       oracle_stride(w, op->read_stride, volume, &node, &half) == STRIDE_EPOCH;
}

/* Returns true if this copy of the claim region meets a condition of rule SUPERSEDED. */
static bool region_supersedes_epoch(struct sim *w, const struct disk_op *op, uint32_t volume,
				    uint64_t epoch)
{
	struct rf_epoch sector;
	struct rf_ballot b;

	if (rf_epoch_decode(op->cells, &w->super.id, volume, &sector) == RF_RECORD_OK &&
	    sector.epoch > epoch)
		return true;
	for (uint32_t n = 1; n <= w->super.id.nodes; n++) {
		const uint8_t *cell = op->cells + (size_t)n * w->cell_bytes;

		if (rf_ballot_decode(cell, &w->super.id, volume, n, &b) != RF_RECORD_OK)
			continue;
		if (b.instance > epoch + 1 || (b.instance == epoch + 1 && b.bal > 0))
			return true;
	}
	return false;
}

static bool shows_phase_two(struct sim *w, const struct host *h, const struct disk_op *op,
			    uint32_t volume, uint64_t epoch)
{
	const uint8_t *cell = op->cells + (size_t)h->id * w->cell_bytes;
	struct rf_ballot b;

	return rf_ballot_decode(cell, &w->super.id, volume, h->id, &b) == RF_RECORD_OK &&
	       b.instance == epoch && b.bal > 0;
}

/* Records whether the claim region, read after a slot or state write, shows a later epoch. */
static void record_read_after_write(struct sim *w, const struct disk_op *op,
				    struct claim_seen *s, uint32_t volume)
{
	uint32_t other, node, half;
	struct rf_state state;

	/* A complete daemon times its reads out by itself, and a host lease outlasts that. */
	if (w->program && w->pool)
		return;
	if (op->late || !region_supersedes_epoch(w, op, volume, s->epoch))
		return; /* The core does not receive the data of a read that timed out. */
	switch (oracle_stride(w, op->write_stride, &other, &node, &half)) {
	case STRIDE_SLOT:
		s->superseded = true;
		break;
	case STRIDE_STATE:
		if (rf_state_decode(op->data, &w->super.id, volume, node, half, &state) ==
		    RF_RECORD_OK)
			s->put = state.version;
		break;
	default:
		break;
	}
}

/* Returns the host's claim record for a volume, or NULL if the host does not own the volume. */
static struct claim_seen *get_own_claim(struct sim *w, const struct host *h, uint32_t volume)
{
	struct claim_seen *s = get_claim_seen(w, h, volume);
	struct rf_core_volume v;

	rf_core_volume(rf_node_core(h->node), volume, &v);
	if (v.role < RF_ROLE_EXCLUDING || v.role > RF_ROLE_ACTIVE || v.owner != h->id ||
	    v.owner_incarnation != h->incarnation)
		return NULL;
	if (s->epoch != v.epoch)
		*s = (struct claim_seen){.epoch = v.epoch};
	return s;
}

static void record_state_read(struct sim *w, const struct host *h, const struct disk_op *op,
			      uint32_t volume)
{
	const uint8_t *cell = disk_cell(w, op->disk, rf_geo_ballot(&w->super, volume, h->id));
	struct claim_seen *s = get_own_claim(w, h, volume);
	struct rf_ballot b;

	if (s && rf_ballot_decode(cell, &w->super.id, volume, h->id, &b) == RF_RECORD_OK &&
	    b.instance == s->epoch && b.bal > 0)
		s->states |= (uint8_t)(1u << op->disk);
}

void oracle_fence_read(struct sim *w, struct host *h, const struct disk_op *op)
{
	uint32_t volume, node, half;
	struct claim_seen *s;

	if (!op->writes && op->read_count > 2 &&
	    oracle_stride(w, op->read_stride, &volume, &node, &half) == STRIDE_STATE) {
		record_state_read(w, h, op, volume);
		return;
	}
	if (!is_region(w, op, &volume))
		return;
	s = get_own_claim(w, h, volume);
	if (!s)
		return;
	if (op->writes)
		record_read_after_write(w, op, s, volume);
	else if (shows_phase_two(w, h, op, volume, s->epoch))
		s->fresh |= (uint8_t)(1u << op->disk);
}

static void check_states(struct sim *w, struct host *h, const struct rf_decision *d)
{
	const struct claim_seen *s = get_claim_seen(w, h, d->volume);
	uint32_t disks = 0;

	if (s->epoch != d->epoch)
		return;
	for (uint32_t i = 0; i < w->super.disk_count; i++)
		disks += s->states >> i & 1;
	if (2 * disks <= w->super.disk_count)
		violate_rule(
			w, "fence",
			"n%u has loaded the state of vol=%u from %u of %u disks that have its "
			"ballot",
			h->id, d->volume, disks, w->super.disk_count);
}

static void check_put(struct sim *w, struct host *h, const struct rf_decision *d)
{
	const struct claim_seen *s = get_claim_seen(w, h, d->volume);

	if (s->epoch == d->epoch && s->put && s->put == d->a)
		violate_rule(
			w, "fence",
			"n%u acknowledges version %llu on vol=%u, what it read supersedes %llu",
			h->id, (unsigned long long)d->a, d->volume,
			(unsigned long long)d->epoch);
}

/*
 * Checks that the winner has read its own ballot from a majority of disks (rule PHASE2_DISKS).
 */
static void check_fresh(struct sim *w, struct host *h, const struct rf_decision *d)
{
	const struct claim_seen *s = get_claim_seen(w, h, d->volume);
	uint32_t disks = 0;

	for (uint32_t i = 0; i < w->super.disk_count && s->epoch == d->epoch; i++)
		disks += s->fresh >> i & 1;
	if (2 * disks <= w->super.disk_count)
		violate_rule(
			w, "fence",
			"n%u says %s of epoch %llu on vol=%u, its fresh read has its ballot on "
			"%u of %u disks",
			h->id, decision_names[d->code], (unsigned long long)d->epoch, d->volume,
			disks, w->super.disk_count);
}

static void check_leader_stops(struct sim *w, struct host *h, uint32_t volume,
			       const struct rf_core_volume *v)
{
	const struct claim_seen *s = get_claim_seen(w, h, volume);

	if (v->owner != h->id || v->owner_incarnation != h->incarnation)
		violate_rule(w, "fence",
			     "n%u goes on leading vol=%u and knows that n%u owns %llu", h->id,
			     volume, v->owner, (unsigned long long)v->epoch);
	else if (s->epoch == v->epoch && s->superseded)
		violate_rule(w, "fence",
			     "n%u goes on leading vol=%u, what it read supersedes %llu", h->id,
			     volume, (unsigned long long)v->epoch);
}

/* Checks that a leader stops as soon as it has read that it is superseded. */
void oracle_fence_stepped(struct sim *w, struct host *h)
{
	const struct rf_core *core = rf_node_core(h->node);
	struct rf_core_volume v;

	for (uint32_t i = 0; i < w->super.volumes; i++) {
		if (w->pool && i != rf_host_lease_of(h->id))
			continue;
		rf_core_volume(core, i, &v);
		if (v.role >= RF_ROLE_OPENING && v.role <= RF_ROLE_ACTIVE)
			check_leader_stops(w, h, i, &v);
	}
}
