/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Derives the evidence of an EVICT request from the claim region. A fence with reservations
 * may omit its reset or its wait only on such evidence.
 *
 * Each fact names an epoch and the devices of its owner. It stays true whatever happens later,
 * so one disk is enough to learn it, and a missed fact only makes the exclusion slower.
 */
#include "state.h"

static bool uses_reservations(const struct volume *v)
{
	return rf_fence_has(v->local.fence.kind, RF_CAP_RESERVES_DEVICE);
}

/*
 * Return the epoch whose devices a ballot declares. Only phase 2 replaces the devices. A change
 * of the area leaves each node with a ballot without a value for the next epoch.
 */
static uint64_t get_declared_epoch(const struct rf_core *c, const struct rf_ballot *b)
{
	return c->super.changes && b->instance && !b->bal ? b->instance - 1 : b->instance;
}

static void learn_epoch(struct declared_epoch *known, uint64_t epoch, const struct rf_ballot *b)
{
	if (epoch > known->epoch || (epoch == known->epoch && b->fence.device_count))
		*known = (struct declared_epoch){epoch, b->fence};
}

void rf_evidence_learn(const struct rf_core *c, struct volume *v, const uint8_t *region)
{
	struct rf_epoch sector;
	struct rf_ballot b;
	uint64_t epoch;

	if (!uses_reservations(v) || rf_lease_is_active(v))
		return;
	if (rf_epoch_decode(region, &c->super.id, v->number, &sector) != RF_RECORD_OK)
		sector = (struct rf_epoch){0};
	for (uint32_t j = 1; j <= c->nodes; j++) {
		if (rf_ballot_decode(region + (uint64_t)j * c->super.id.stride_bytes,
				     &c->super.id, v->number, j, &b) != RF_RECORD_OK)
			continue;
		epoch = get_declared_epoch(c, &b);
		if (b.opened_epoch == epoch)
			learn_epoch(&v->evidence.opened, epoch, &b);
		if (sector.drained && sector.owner == j && sector.epoch == epoch)
			learn_epoch(&v->evidence.drained, epoch, &b);
	}
}

static bool has_same_devices(const struct volume *v, const struct declared_epoch *known)
{
	const struct rf_fence_identity *own = &v->local.fence.id, *other = &known->fence;

	return !RF_RULE(EVIDENCE_DEVICES, !own->device_count || !other->device_count ||
						  own->server || other->server ||
						  rf_fence_devices_differ(own, other));
}

/* Return true if `known` is the epoch before this node's, and covered the same devices. */
static bool is_predecessor(const struct volume *v, const struct declared_epoch *known)
{
	rf_assert(v->leadership.epoch);
	if (v->leadership.epoch == 1)
		return true;
	return known->epoch &&
	       !RF_RULE(EVIDENCE_FOLLOWS, known->epoch + 1 != v->leadership.epoch) &&
	       has_same_devices(v, known);
}

void rf_evidence_send_evict(struct rf_core *c, struct volume *v, bool is_quiet)
{
	struct evidence *known = &v->evidence;
	uint64_t evidence = is_quiet ? RF_FENCE_QUIET : 0;

	rf_assert(v->role == RF_ROLE_EXCLUDING);
	rf_assert(known->requested_epoch <= v->leadership.epoch);
	if (uses_reservations(v)) {
		if (has_same_devices(v, &known->opened))
			evidence |= known->opened.epoch << RF_FENCE_OPENED_SHIFT;
		if (!RF_RULE(EVIDENCE_FIRST, known->requested_epoch == v->leadership.epoch))
			evidence |= RF_FENCE_FIRST;
		if (is_predecessor(v, &known->opened))
			evidence |= RF_FENCE_FOLLOWS;
		if (is_predecessor(v, &known->drained))
			evidence |= RF_FENCE_DRAINED;
	}
	known->requested_epoch = v->leadership.epoch;
	rf_emit_fence(c, RF_DO_EVICT, v, 0)->fence.evidence = evidence;
}

/*
 * The revoke of a host lease waits until the LUNs are unused, and that of a volume needs a
 * gate. A fencer of 0.4.0 may have granted the epoch without a reservation.
 */
bool rf_evidence_revoke_drains(const struct volume *v)
{
	return v->local.can & RF_FENCE_CAN_CONFIRM &&
	       (v->is_own_lease || v->local.can & RF_FENCE_CAN_DRAIN);
}

bool rf_evidence_is_drained(const struct volume *v)
{
	const bool has_excluded =
		v->lease.opened || v->ballot.record.opened_epoch == v->leadership.epoch;

	rf_assert(v->role == RF_ROLE_CLOSING);
	return uses_reservations(v) &&
	       !RF_RULE(EVIDENCE_DRAINED,
			!v->closing.has_no_write_left ||
				!(has_excluded || is_predecessor(v, &v->evidence.drained)));
}
