/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Decides whether the applications of an unresponsive node can still write to a volume. */
#include "volume_proof.h"

#include <string.h>

#include "daemon/lib/format/fence_verdict.h"

static struct rf_fence get_fence(const struct rf_slot *s, uint32_t volume,
				 const struct rf_fence_identity *id)
{
	return (struct rf_fence){.kind = rf_fence_kinds_get(&s->fenced, volume),
				 .id = *id,
				 .is_unsafe = s->health & RF_HEALTH_UNSAFE};
}

/*
 * Returns true if `evidence` proves that the node being fenced can no longer write to the
 * volume. The function assumes that the node's lease has expired, because the caller has
 * already waited for that.
 */
static bool is_exclusion_proven(const struct proof_facts *f, struct rf_fence_evidence evidence)
{
	const struct rf_fence old = get_fence(&f->old_slot, f->volume, &f->id);

	evidence.is_expired = true;
	return rf_fence_evaluate(&old, &evidence) == RF_EXCLUSION_PROVEN;
}

static bool was_aborted(const struct proof_facts *f)
{
	struct rf_fence leader = {.kind = RF_FENCED_UNKNOWN, .id = f->owner_id};

	if (!f->claims_known || !f->excluding_entry.epoch)
		return false;
	if (f->owner_known)
		leader = get_fence(&f->owner, f->volume, &f->owner_id);
	return is_exclusion_proven(f, (struct rf_fence_evidence){.aborted_by = &leader});
}

/*
 * Returns true if the node's daemon has restarted and the new daemon reports the volume as
 * closed. This proves that writes under the old daemon's epoch have stopped. A new daemon
 * reports a volume as closed only once the fence rejects the old epoch or the host has rebooted
 * (rules EARLIER_GATES and EARLIER_OPEN).
 */
static bool was_closed_by_next_incarnation(const struct proof_facts *f)
{
	const struct rf_fence next = get_fence(&f->current_slot, f->volume, &f->id);
	bool has_rebooted = memcmp(f->current_slot.boot_id, f->old_slot.boot_id,
				   sizeof(f->current_slot.boot_id)) &&
			    !strcmp(f->current_slot.host, f->old_slot.host);

	if (f->current_slot.incarnation == f->old_slot.incarnation ||
	    rf_bit_get(f->current_slot.gate_open, f->volume))
		return false;
	return is_exclusion_proven(
		f, (struct rf_fence_evidence){.revoked_by = next.kind ? &next : NULL,
					      .is_host_down = has_rebooted});
}

enum proof proof_evaluate(const struct proof_facts *f)
{
	if (!rf_bit_get(f->old_slot.gate_open, f->volume) ||
	    (f->claims_known && !f->claimed_epoch))
		return PROOF_NOT_OPEN;
	if (is_exclusion_proven(f, (struct rf_fence_evidence){0}))
		return PROOF_DEADLINE;
	if (is_exclusion_proven(f, (struct rf_fence_evidence){.is_host_down = f->was_reset}))
		return PROOF_RESET;
	if (was_aborted(f))
		return PROOF_ABORTED;
	return was_closed_by_next_incarnation(f) ? PROOF_NEXT_INCARNATION : PROOF_NONE;
}

bool proof_needs_takeover(uint32_t kind)
{
	const struct rf_fence fence = {.kind = kind};
	const struct rf_fence_evidence closed = {.revoked_by = &fence};

	return rf_fence_has(kind, RF_CAP_ABORTS) &&
	       rf_fence_evaluate(&fence, &closed) != RF_EXCLUSION_PROVEN;
}

const char *proof_name(enum proof p)
{
	static const char *const names[PROOF_COUNT] = {"none",      "not-open", "deadline",
						       "next-life", "aborted",  "reset"};

	return names[p];
}
