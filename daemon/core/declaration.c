/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Fence declarations (rule SAME_POINT). A slot holds the kind of a node's fence. The identity
 * of the enforcement point and of the devices is in the node's ballot, because the ballot is
 * durable before the gate opens and every claim reads it.
 */
#include <string.h>

#include "state.h"

/* A follower reads the claim region once in this many heartbeats while the leader's
 * declaration is incomplete, for example while the leader runs an earlier release. */
#define RECHECK_BEATS 8u
#define RECHECK_UNKNOWN_BEATS 64u

static bool is_known(const struct rf_fence_identity *id)
{
	return id->server || id->device_count;
}

/* ---- this node ---- */

/* Other nodes would evict this epoch at a server that it no longer uses. */
static void check_server(struct rf_core *c, struct volume *v)
{
	uint64_t declared = v->mine.fence.server, now = v->fence.id.server;

	if (!rf_owning(v) || !declared || !now || declared == now)
		return;
	rf_say_own(c, v, RF_SAY_SERVER_CHANGED, 0, 0);
	rf_leadership_lose(c, v, RF_CAUSE_GATE, 0);
}

/* Return true if other nodes need to learn now that this epoch has opened. Otherwise they
 * learn it from the next ballot, and a handover needs no additional write. */
static bool must_publish_opening(const struct volume *v)
{
	rf_assert(v->lease.opened);
	return rf_fence_has(v->fence.kind, RF_CAP_RESERVES_DEVICE) ||
	       v->exclude.excluded_by & (RF_WAY_ABORTED | RF_WAY_EXPIRED);
}

static void update_own_ballot(struct rf_core *c, struct volume *v)
{
	bool is_new_epoch = v->mine.opened_epoch != v->my_epoch;

	if (v->own_unreadable || !is_known(&v->fence.id))
		return;
	rf_assert(v->role == RF_ROLE_ACTIVE && v->mine.opened_epoch <= v->my_epoch);
	v->mine.opened_epoch = v->my_epoch;
	if (is_known(&v->mine.fence) && !(is_new_epoch && must_publish_opening(v)))
		return;
	if (!is_known(&v->mine.fence))
		v->mine.fence = v->fence.id;
	v->mine.seq++;
	v->ballot.version++;
	rf_own_ballot_encode(c, v);
	rf_push(c, &v->ballot);
}

/* ---- the other nodes ---- */

void rf_declarations_learn(struct rf_core *c, struct volume *v, const uint8_t *region)
{
	struct rf_ballot b;

	if (rf_renewing(v))
		return;
	rf_each_other (c, j) {
		const uint8_t *record = region + (uint64_t)j * c->super.id.stride_bytes;
		struct exclusion *x = &v->exclusion[j];

		if (rf_ballot_decode(record, &c->super.id, v->number, j, &b) != RF_RECORD_OK ||
		    b.seq < x->ballot_seq)
			continue;
		x->ballot_seq = b.seq;
		x->ballot_epoch = b.instance;
		x->fence.id = b.fence;
		v->opened_epoch = rf_later(v->opened_epoch, b.opened_epoch);
	}
}

bool rf_declaration_of_leader(const struct rf_core *c, const struct volume *v,
			      struct rf_fence *fence)
{
	const struct peer *p = &c->peer[v->owner];

	rf_assert(v->owner <= c->nodes);
	if (!v->owner || v->owner == c->me || !rf_bit_get(p->gate_open, v->number))
		return false;
	*fence = (struct rf_fence){.kind = rf_fenced_get(&p->fenced, v->number),
				   .id = v->exclusion[v->owner].fence.id};
	return true;
}

static void recheck_leader(struct rf_core *c, struct volume *v)
{
	struct rf_fence leader;

	rf_assert(!v->slot_open);
	if (!is_known(&v->fence.id) || !rf_declaration_of_leader(c, v, &leader))
		return;
	if (!is_known(&leader.id)
		    ? c->scan % RECHECK_UNKNOWN_BEATS == 0
		    : rf_fence_has(leader.kind, RF_CAP_RESERVES_DEVICE) &&
			      v->opened_epoch < v->epoch && c->scan % RECHECK_BEATS == 0)
		rf_region_look(c, v);
}

void rf_declaration_advance(struct rf_core *c, struct volume *v)
{
	check_server(c, v);
	if (v->role == RF_ROLE_ACTIVE)
		update_own_ballot(c, v);
	else if (v->role == RF_ROLE_FOLLOWER && c->now >= c->beat_ns)
		recheck_leader(c, v);
}
