/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Determines whether one run (incarnation) of a node's daemon has stopped, from successive
 * reads of the node's slot on the quorum disks.
 */
#include "node_stopped.h"

#include <stddef.h>

#include "ringfence/rule.h"

#define MS_NS 1000000ull
#define PPM 1000000ull

uint64_t node_stopped_expiry_ns(const struct rf_timing *t, uint16_t held_s)
{
	uint64_t after_ms =
		RF_RULE(HELD, held_s * 1000u > t->grace_ms) ? held_s * 1000u : t->grace_ms;
	uint64_t hold_ms = RF_RULE(FENCE_EXPIRY, true) ? t->hold_ms : 0;
	uint64_t us = (t->lease_ms + hold_ms) * 1000;

	us += (us * t->epsilon_ppm + PPM - 1) / PPM;
	return us * 1000 + after_ms * MS_NS;
}

void node_stopped_begin(struct node_stopped *v, const struct rf_timing *t,
			const struct rf_slot *slot, uint64_t order_seq, uint64_t read_ns)
{
	*v = (struct node_stopped){.incarnation = slot->incarnation,
				   .order_seq = order_seq,
				   .expiry_ns = node_stopped_expiry_ns(t, slot->held_s),
				   .seq = slot->seq,
				   .since_ns = read_ns,
				   .last_slot = *slot};
}

static bool are_gates_closed(const struct rf_slot *slot)
{
	for (size_t i = 0; i < sizeof(slot->gate_open); i++)
		if (slot->gate_open[i])
			return false;
	return true;
}

enum node_stopped_method node_stopped_check_slot(const struct rf_slot *slot,
						 uint64_t incarnation, uint64_t order_seq)
{
	if (slot->incarnation != incarnation || !are_gates_closed(slot))
		return STOP_UNVERIFIED;
	if (slot->state == RF_SLOT_FREE)
		return STOP_CLEAN_EXIT;
	if ((slot->health & RF_HEALTH_STOPPED) && order_seq && slot->order_seq >= order_seq)
		return STOP_ACKNOWLEDGED;
	return STOP_UNVERIFIED;
}

/*
 * Returns true if the node's heartbeat record (slot) shows new activity, so that the wait for
 * its lease to expire must start again. If the node's daemon has restarted, only the first
 * heartbeat of the new daemon counts as activity. The old daemon may have renewed its lease
 * until just before that heartbeat, but not later (tests/CASES, case 18).
 */
static bool has_slot_advanced(struct node_stopped *v, const struct rf_slot *slot)
{
	if (slot->incarnation == v->incarnation)
		return v->has_later_incarnation || slot->seq != v->seq;
	if (v->has_later_incarnation)
		return false;
	v->has_later_incarnation = true;
	return true;
}

enum node_stopped_method node_stopped_update(struct node_stopped *v, const struct rf_slot *slot,
					     uint64_t begun_ns, uint64_t read_ns)
{
	enum node_stopped_method method =
		node_stopped_check_slot(slot, v->incarnation, v->order_seq);

	if (slot->incarnation == v->incarnation && slot->seq >= v->last_slot.seq)
		v->last_slot = *slot;

	if (method != STOP_UNVERIFIED)
		return method;
	v->drain_failed =
		slot->incarnation == v->incarnation && (slot->health & RF_HEALTH_UNDRAINED);
	if (has_slot_advanced(v, slot)) {
		v->has_later_incarnation = slot->incarnation != v->incarnation;
		v->seq = slot->seq;
		v->since_ns = read_ns;
		return STOP_UNVERIFIED;
	}
	/*
	 * Compare the lease expiry with the time at which the read of the node's heartbeat
	 * record started, not the time at which it completed. A read that started before the
	 * expiry could have missed a last heartbeat.
	 */
	return begun_ns >= v->since_ns + v->expiry_ns ? STOP_LEASE_EXPIRED : STOP_UNVERIFIED;
}
