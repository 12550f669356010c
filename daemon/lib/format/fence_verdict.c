/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Decides whether a previous leader has been fenced. See fence_verdict.h. */
#include "fence_verdict.h"

#include "ringfence/rule.h"

/*
 * Two hosts can identify the same LUN by different types of identifier. The hashes of their
 * device identifiers are therefore compared only if both hosts use the same types.
 */
bool rf_fence_devices_differ(const struct rf_fence_identity *a,
			     const struct rf_fence_identity *b)
{
	if (!a->device_count || !b->device_count)
		return false;
	return a->device_count != b->device_count ||
	       (a->name_types == b->name_types && a->device_digest != b->device_digest);
}

/*
 * Return true if `fence` can block the writes of a previous leader that uses the fence `old`.
 * This requires that both nodes write through the same NBD server, or that the previous leader
 * writes directly to a LUN that `fence` reserves.
 */
static bool shares_enforcement_point(const struct rf_fence *fence, const struct rf_fence *old)
{
	bool uses_server = rf_fence_has(fence->kind, RF_CAP_USES_SERVER);

	/*
	 * If this software version does not know the previous leader's kind of fence, assume
	 * that its writes cannot be blocked.
	 */
	if (rf_fence_has(old->kind, RF_CAP_DECLARED) &&
	    !rf_fence_has(old->kind, RF_CAP_ADVISORY | RF_CAP_ENFORCES))
		return false;
	if (!rf_fence_has(fence->kind, RF_CAP_DECLARED))
		return !rf_fence_has(old->kind, RF_CAP_ADVISORY);
	if (!rf_fence_has(fence->kind, RF_CAP_ABORTS) ||
	    fence->id.server == RF_SERVER_SEPARATE || old->id.server == RF_SERVER_SEPARATE)
		return false;
	if (!rf_fence_has(old->kind, RF_CAP_DECLARED))
		return true;
	/*
	 * The new leader's fence can block the previous leader only if both write through an
	 * NBD server, or both write directly to the LUN. In the direct case, the previous
	 * leader's kind of fence does not matter, because a persistent reservation blocks every
	 * host.
	 */
	if (RF_RULE(SAME_METHOD, rf_fence_has(old->kind, RF_CAP_USES_SERVER) != uses_server))
		return false;
	return !RF_RULE(SAME_POINT, fence->id.server && old->id.server &&
					    fence->id.server != old->id.server);
}

/* Return true if `fence` has all devices of `old` and one more (rule EVICT_EXTRA_LUN). */
static bool has_one_more_device(const struct rf_fence *fence,
				const struct rf_fence_identity *old)
{
	if (!fence->device_digests || fence->id.device_count != old->device_count + 1)
		return false;
	for (uint32_t i = 0; i < fence->id.device_count; i++)
		if (old->device_digest + fence->device_digests[i] == fence->id.device_digest)
			return true;
	return false;
}

bool rf_fence_aborts(const struct rf_fence *leader, const struct rf_fence *old)
{
	return shares_enforcement_point(leader, old) &&
	       (!rf_fence_devices_differ(&leader->id, &old->id) ||
		has_one_more_device(leader, &old->id));
}

/*
 * Return true if a revoke that the fence `by` confirmed also applies to a node that uses the
 * fence `old`. If `old` is enforced at the storage, both must use the same NBD server or
 * reservation. Otherwise both must be of the same kind.
 */
static bool is_revoked(const struct rf_fence *old, const struct rf_fence *by)
{
	if (!by)
		return false;
	return rf_fence_has(old->kind, RF_CAP_ABORTS) ? shares_enforcement_point(by, old)
						      : by->kind == old->kind;
}

/*
 * Return true if the next leader may enable its own writes without first blocking those of the
 * previous leader.
 */
static bool is_fenced_later(const struct rf_fence *old, const struct rf_fence *next)
{
	/*
	 * The next leader may enable its writes without first blocking the previous leader in
	 * two cases. In the first, both use one array or NBD server, which rejects all older
	 * epochs as soon as it grants access to the next leader. In the second, the
	 * administrator has set fence = expiry to rely on the lease alone.
	 */
	return next && (shares_enforcement_point(next, old) ||
			rf_fence_has(next->kind, RF_CAP_ADVISORY));
}

enum rf_exclusion rf_fence_evaluate(const struct rf_fence *old,
				    const struct rf_fence_evidence *e)
{
	bool has_two_paths = rf_fence_has(old->kind, RF_CAP_TWO_PATHS);
	bool is_aborted = e->aborted_by && rf_fence_aborts(e->aborted_by, old);
	bool was_revoked = is_revoked(old, e->revoked_by);

	if (was_revoked && rf_fence_has(old->kind, RF_CAP_DRAINS))
		return RF_EXCLUSION_PROVEN;
	if (is_aborted && (e->is_expired || !RF_RULE(BOTH_PATHS, has_two_paths)))
		return RF_EXCLUSION_PROVEN;
	if (!e->is_expired)
		return was_revoked ? RF_EXCLUSION_SUFFICIENT : RF_EXCLUSION_PENDING;
	if (e->is_host_down ||
	    (rf_fence_has(old->kind, RF_CAP_DECLARES_INFLIGHT) && !old->is_unsafe))
		return RF_EXCLUSION_PROVEN;
	if (was_revoked || e->is_superseded || is_fenced_later(old, e->next))
		return RF_EXCLUSION_SUFFICIENT;
	/*
	 * Lease expiry never replaces a fence at the storage, even if the node also has a gate.
	 * A gate stops neither a write that has passed it nor a paused virtual machine.
	 */
	return rf_fence_has(old->kind, RF_CAP_ABORTS) ? RF_EXCLUSION_UNENFORCED
						      : RF_EXCLUSION_SUFFICIENT;
}

enum rf_exclusion rf_fence_evaluate_takeover(const struct rf_fence *old,
					     const struct rf_fence *next)
{
	return rf_fence_evaluate(old, &(struct rf_fence_evidence){.aborted_by = next,
								  .next = next,
								  .is_expired = true});
}

bool rf_fenced_stops(uint32_t leader, uint32_t hangs)
{
	const struct rf_fence old = {.kind = hangs}, next = {.kind = leader};

	if (!rf_fence_has(leader, RF_CAP_DECLARED) || !rf_fence_has(hangs, RF_CAP_DECLARED))
		return true;
	return rf_fence_evaluate_takeover(&old, &next) == RF_EXCLUSION_PROVEN;
}
