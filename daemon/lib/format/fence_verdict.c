/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Deciding whether an old leader is excluded; see fence_verdict.h. */
#include "fence_verdict.h"

#include "assert.h"
#include "ringfence/fence.h"
#include "ringfence/rule.h"

/* ---- declared properties ---- */

uint32_t rf_fenced_kind(uint32_t can)
{
	bool has_gate = can & RF_FENCE_AT_GATE;

	if (can & RF_FENCE_AT_TARGET)
		return has_gate ? RF_FENCED_TARGET_GATE : RF_FENCED_TARGET;
	if (can & RF_FENCE_AT_RESERVATION)
		return has_gate ? RF_FENCED_RESERVATION_GATE : RF_FENCED_RESERVATION;
	return has_gate ? RF_FENCED_GATE : RF_FENCED_EXPIRY;
}

struct rf_fence_traits rf_fenced_traits(uint32_t kind)
{
#define GATE .has_deadline = true, .holds_writes = true, .drains = true
	static const struct rf_fence_traits traits[RF_FENCED_LAST + 1] = {
		[RF_FENCED_GATE] = {GATE},
		[RF_FENCED_RESERVATION] = {.aborts_at = RF_FENCE_AT_RESERVATION},
		[RF_FENCED_RESERVATION_GATE] = {.aborts_at = RF_FENCE_AT_RESERVATION, GATE},
		[RF_FENCED_TARGET] = {.aborts_at = RF_FENCE_AT_TARGET, .drains = true},
		/* The gate is on the LUN, beside the NBD server and not in front of it. */
		[RF_FENCED_TARGET_GATE] = {.aborts_at = RF_FENCE_AT_TARGET,
					   GATE,
					   .has_two_paths = true},
	};
#undef GATE

	return traits[kind <= RF_FENCED_LAST ? kind : RF_FENCED_UNKNOWN];
}

bool rf_fenced_at_storage(uint32_t kind)
{
	return rf_fenced_traits(kind).aborts_at != 0;
}

/* ---- comparing two fences ---- */

/* Hosts can know one LUN by names of different types. Their digests are not comparable. */
bool rf_fence_devices_differ(const struct rf_fence_identity *a,
			     const struct rf_fence_identity *b)
{
	if (!a->device_count || !b->device_count)
		return false;
	return a->device_count != b->device_count ||
	       (a->name_types == b->name_types && a->device_digest != b->device_digest);
}

/* Return true if the writes that `old` admits pass the enforcement point of `fence`. */
static bool shares_point(const struct rf_fence *fence, const struct rf_fence *old)
{
	uint32_t place = rf_fenced_traits(fence->kind).aborts_at;
	bool old_uses_server = rf_fenced_traits(old->kind).aborts_at == RF_FENCE_AT_TARGET;

	if (fence->kind == RF_FENCED_UNKNOWN)
		return old->kind != RF_FENCED_EXPIRY;
	if (!place || fence->id.server == RF_SERVER_SEPARATE ||
	    old->id.server == RF_SERVER_SEPARATE)
		return false;
	if (old->kind == RF_FENCED_UNKNOWN)
		return true;
	/* A reservation rejects every host that writes to the LUN, whatever its fence is. */
	if (RF_RULE(SAME_METHOD, old_uses_server != (place == RF_FENCE_AT_TARGET)))
		return false;
	return !RF_RULE(SAME_POINT, fence->id.server && old->id.server &&
					    fence->id.server != old->id.server);
}

bool rf_fence_aborts(const struct rf_fence *leader, const struct rf_fence *old)
{
	return shares_point(leader, old) && !rf_fence_devices_differ(&leader->id, &old->id);
}

/* ---- the decision ---- */

/* A revoke reaches a fence at the storage only through the same enforcement point. */
static bool is_revoked(const struct rf_fence *old, const struct rf_fence *by)
{
	if (!by)
		return false;
	return rf_fenced_at_storage(old->kind) ? shares_point(by, old) : by->kind == old->kind;
}

/* Return true if the next leader can open although nothing has stopped the old one yet. */
static bool is_fenced_later(const struct rf_fence *old, const struct rf_fence *next)
{
	/* A grant at the storage also ends all older epochs there. A node whose fence is
	 * `expiry` was configured to rely on the lease alone. */
	return next && (shares_point(next, old) || next->kind == RF_FENCED_EXPIRY);
}

enum rf_exclusion rf_fence_judge(const struct rf_fence *old, const struct rf_fence_evidence *e)
{
	const struct rf_fence_traits t = rf_fenced_traits(old->kind);
	bool is_aborted = e->aborted_by && rf_fence_aborts(e->aborted_by, old);
	bool was_revoked = is_revoked(old, e->revoked_by);

	if (was_revoked && t.drains)
		return RF_EXCLUSION_PROVEN;
	if (is_aborted && (e->is_expired || !RF_RULE(BOTH_PATHS, t.has_two_paths)))
		return RF_EXCLUSION_PROVEN;
	if (!e->is_expired)
		return was_revoked ? RF_EXCLUSION_SUFFICIENT : RF_EXCLUSION_PENDING;
	/* Only a gate that is the sole fence declares its in-flight time (rule HELD). */
	if (e->is_host_down || (t.has_deadline && !t.aborts_at && !old->is_unsafe))
		return RF_EXCLUSION_PROVEN;
	if (was_revoked || e->is_superseded || is_fenced_later(old, e->next))
		return RF_EXCLUSION_SUFFICIENT;
	if (!t.aborts_at || (t.has_deadline && !t.has_two_paths))
		return RF_EXCLUSION_SUFFICIENT;
	return RF_EXCLUSION_UNENFORCED;
}

enum rf_exclusion rf_fence_judge_takeover(const struct rf_fence *old,
					  const struct rf_fence *next)
{
	return rf_fence_judge(old, &(struct rf_fence_evidence){.aborted_by = next,
							       .next = next,
							       .is_expired = true});
}

bool rf_fenced_stops(uint32_t leader, uint32_t hangs)
{
	const struct rf_fence old = {.kind = hangs}, next = {.kind = leader};
	const struct rf_fence_traits t = rf_fenced_traits(hangs);

	if (leader == RF_FENCED_UNKNOWN || hangs == RF_FENCED_UNKNOWN)
		return true;
	return (t.has_deadline && !t.has_two_paths) ||
	       rf_fence_judge_takeover(&old, &next) == RF_EXCLUSION_PROVEN;
}
