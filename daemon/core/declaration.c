/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Publishes which fence this node uses, and tracks the fences of the other nodes (rule
 * SAME_POINT).
 *
 * Each node stores the kind of its fence in its slot on the quorum disks. It stores the
 * identity of the NBD server and of the data devices in its Paxos ballot record. That record is
 * durable before the node can write data, and every later candidate reads it.
 */
#include <string.h>

#include "state.h"

/*
 * Intervals, in heartbeats, at which a follower rereads the leader's fence details from the
 * quorum disks while they are incomplete. The longer interval applies if the leader publishes
 * neither its NBD server nor its devices, as with a gate alone. It also applies to
 * a leader with reservations, whose device list can change at any time.
 */
#define RECHECK_BEATS 8u
#define RECHECK_UNKNOWN_BEATS 64u

static bool is_identity_known(const struct rf_fence_identity *id)
{
	return id->server || id->device_count;
}

void rf_declaration_init(const struct rf_core *c, struct volume *v, struct declaration *nodes)
{
	v->local.can = c->cfg.can[v->number];
	v->declarations.node = nodes;
}

void rf_declaration_on_report(struct rf_core *c, struct volume *v, const struct rf_event *e)
{
	rf_assert(e->can.fence.kind <= RF_FENCED_LAST);
	v->local = (struct local_fence){.fence = e->can.fence,
					.can = e->can.can,
					.held_s = e->can.held_s,
					.abstains = e->can.abstains,
					.is_failing = e->can.is_failing,
					.has_cache = e->can.has_cache};
	rf_numbers_on_report(v, e->can.numbers);
	rf_impairment_on_fence_report(c, v);
	rf_lease_on_fence_report(c, v);
}

/*
 * Give up the leadership if this node is connected to a different NBD server than when it was
 * elected. The next leader would otherwise fence this node at the wrong server.
 */
static void check_server_unchanged(struct rf_core *c, struct volume *v)
{
	uint64_t declared = v->ballot.record.fence.server, current = v->local.fence.id.server;

	if (!rf_owns_epoch(v) || !declared || !current || declared == current)
		return;
	rf_emit_own_decision(c, v, RF_DECISION_SERVER_CHANGED, 0, 0);
	rf_leadership_lose(c, v, RF_CAUSE_GATE, 0);
}

/*
 * Return true if this node needs an extra disk write to publish at once that it has obtained
 * write access. If false, the next regular write of its Paxos ballot carries that information,
 * which saves one write during a handover.
 */
static bool must_publish_opening(const struct volume *v)
{
	rf_assert(v->lease.opened);
	return v->is_own_lease || rf_fence_has(v->local.fence.kind, RF_CAP_RESERVES_DEVICE) ||
	       v->exclusion.excluded_by & (RF_WAY_ABORTED | RF_WAY_EXPIRED);
}

static bool are_devices_declared(const struct volume *v)
{
	const struct rf_fence_identity *id = &v->local.fence.id,
				       *declared = &v->ballot.record.fence;

	return !id->device_count || (id->device_count == declared->device_count &&
				     id->device_digest == declared->device_digest);
}

bool rf_declaration_is_confirmed(const struct rf_core *c, const struct volume *v)
{
	return are_devices_declared(v) &&
	       rf_lease_confirmed_ns(c, v) >= v->declarations.stored_ns;
}

static void update_own_ballot(struct rf_core *c, struct volume *v)
{
	bool is_new_epoch = v->ballot.record.opened_epoch != v->leadership.epoch;
	const struct rf_fence_identity *declared = &v->ballot.record.fence;
	struct rf_fence_identity id = v->local.fence.id;
	/* The device list can change during a leadership, but the declared server must not. */
	bool is_declared = is_identity_known(declared) && are_devices_declared(v);
	bool has_new_numbers;

	/* A host lease always declares its opening, which frees the locks of earlier epochs. */
	if (v->ballot.is_lost || !(is_identity_known(&id) || (v->is_own_lease && is_new_epoch)))
		return;
	/* In a new area, the declaration also states that the lock records are complete. */
	if (v->is_own_lease && c->super.changes && !v->ballot.record.opened_epoch &&
	    RF_RULE(MIGRATE_RECORDS, !rf_lock_table_is_stored(c)))
		return;
	if (is_identity_known(declared))
		id.server = declared->server;
	if (!are_devices_declared(v))
		v->declarations.stored_ns = UINT64_MAX;
	rf_ballot_declare_open(v, is_declared ? *declared : id);
	has_new_numbers = rf_numbers_declare(c, v, v->leadership.epoch);
	if (is_declared && !has_new_numbers && !(is_new_epoch && must_publish_opening(v)))
		return;
	rf_ballot_update(c, v);
	rf_push(c, v, OP_BALLOT);
}

void rf_declarations_forget(const struct rf_core *c, struct volume *v)
{
	memset(v->declarations.node, 0, sizeof(*v->declarations.node) * (c->nodes + 1));
}

static void learn_declaration(struct rf_core *c, struct volume *v, uint32_t node,
			      const uint8_t *record)
{
	struct declaration *declaration = &v->declarations.node[node];
	struct rf_ballot b;

	if (rf_ballot_decode(record, &c->super.id, v->number, node, &b) != RF_RECORD_OK ||
	    b.seq < declaration->ballot_seq)
		return;
	rf_numbers_learn(c, v, node, &b.numbers);
	if (node == c->me)
		return;
	declaration->ballot_seq = b.seq;
	declaration->ballot_epoch = b.instance;
	declaration->fence = b.fence;
	if (b.opened_epoch && rf_locks_await_switch(c, v))
		rf_locks_discard_reads(c);
	v->declarations.opened_epoch = rf_max_u64(v->declarations.opened_epoch, b.opened_epoch);
}

void rf_declarations_learn(struct rf_core *c, struct volume *v, const uint8_t *region)
{
	if (rf_lease_is_active(v))
		return;
	for (uint32_t j = 1; j <= c->nodes; j++)
		learn_declaration(c, v, j, region + (uint64_t)j * c->super.id.stride_bytes);
}

void rf_declaration_on_ballot(struct rf_core *c, struct volume *v, const struct disk_op *op,
			      const uint8_t *record)
{
	if (v->role == RF_ROLE_FOLLOWER)
		learn_declaration(c, v, op->index, record);
}

bool rf_declaration_of_leader(const struct rf_core *c, const struct volume *v,
			      struct rf_fence *fence)
{
	const struct peer *p = &c->peer[v->claim.owner];

	rf_assert(v->claim.owner <= c->nodes);
	if (!v->claim.owner || v->claim.owner == c->me || !rf_bit_get(p->gate_open, v->number))
		return false;
	*fence = (struct rf_fence){.kind = rf_fence_kinds_get(&p->fenced, v->number),
				   .id = v->declarations.node[v->claim.owner].fence};
	return true;
}

static void recheck_leader(struct rf_core *c, struct volume *v)
{
	uint32_t beats = RECHECK_UNKNOWN_BEATS;
	struct rf_fence leader;
	bool reserves;

	rf_assert(!v->leadership.is_slot_open);
	if (!is_identity_known(&v->local.fence.id) || !rf_declaration_of_leader(c, v, &leader))
		return;
	reserves = is_identity_known(&leader.id) &&
		   rf_fence_has(leader.kind, RF_CAP_RESERVES_DEVICE);
	if (reserves && (v->declarations.opened_epoch < v->claim.epoch ||
			 rf_fence_devices_differ(&leader.id, &v->local.fence.id)))
		beats = RECHECK_BEATS;
	if ((!reserves && is_identity_known(&leader.id) && !rf_numbers_are_awaited(v)) ||
	    c->heartbeat.count % beats)
		return;
	/* In a pool, the ballot of any node can show that the host was evicted. */
	if (v->is_foreign_lease)
		rf_claim_request_read(c, v);
	else
		rf_op_read(c, OP_LEADER_BALLOT, v->number, v->claim.owner, 0);
}

/*
 * Return true if this node may declare its epoch as opened. A volume with reservations does so
 * before its reconcile hook, so that a failure of the hook leaves the evidence for a successor.
 */
static bool may_declare_open(const struct volume *v)
{
	return v->role == RF_ROLE_ACTIVE ||
	       (rf_lease_is_active(v) && v->lease.opened && !v->is_own_lease &&
		rf_fence_has(v->local.fence.kind, RF_CAP_RESERVES_DEVICE));
}

void rf_declaration_advance(struct rf_core *c, struct volume *v)
{
	check_server_unchanged(c, v);
	rf_numbers_advance(c, v);
	if (v->declarations.stored_ns == UINT64_MAX && rf_push_is_durable(c, &v->io.ballot))
		v->declarations.stored_ns = c->now;
	if (may_declare_open(v))
		update_own_ballot(c, v);
	else if (v->role == RF_ROLE_FOLLOWER && c->now >= c->heartbeat.next_ns)
		recheck_leader(c, v);
}
