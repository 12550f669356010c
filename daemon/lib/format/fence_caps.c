/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The table that maps each kind of fence to its name and its capabilities. */
#include "fence_caps.h"

#include "ringfence/fence.h"
#include "ringfence/format.h"

#define ENFORCING (RF_CAP_DECLARED | RF_CAP_ENFORCES)
#define GATE (ENFORCING | RF_CAP_MAPS_DEVICE | RF_CAP_DRAINS)
#define RESERVATION (ENFORCING | RF_CAP_RESERVES_DEVICE | RF_CAP_ABORTS)
#define TARGET (ENFORCING | RF_CAP_USES_SERVER | RF_CAP_ABORTS | RF_CAP_DRAINS)

static const struct fence_kind {
	const char *name;
	uint32_t caps;
} fence_kinds[] = {
	[RF_FENCED_UNKNOWN] = {"unknown", 0},
	[RF_FENCED_EXPIRY] = {"expiry", RF_CAP_DECLARED | RF_CAP_ADVISORY},
	[RF_FENCED_GATE] = {"gate", GATE | RF_CAP_DECLARES_INFLIGHT},
	[RF_FENCED_RESERVATION] = {"reservation", RESERVATION},
	[RF_FENCED_RESERVATION_GATE] = {"reservation+gate", RESERVATION | GATE},
	[RF_FENCED_TARGET] = {"target", TARGET},
	/*
	 * A node with the fence "target+gate" has two write paths. The host's gate device
	 * checks direct writes to the LUN, and the NBD server checks writes over NBD. Only
	 * release 0.4.0 and earlier accept this fence, but their slots can still name it.
	 */
	[RF_FENCED_TARGET_GATE] = {"target+gate", TARGET | GATE | RF_CAP_TWO_PATHS},
};

static_assert(sizeof(fence_kinds) / sizeof(*fence_kinds) == RF_FENCED_LAST + 1,
	      "the array fence_kinds must have an entry for every RF_FENCED_* value");

static const struct fence_kind *get_fence_kind(uint32_t kind)
{
	static const struct fence_kind of_later_release = {"unknown", RF_CAP_DECLARED};

	return kind <= RF_FENCED_LAST ? &fence_kinds[kind] : &of_later_release;
}

bool rf_fence_has(uint32_t kind, uint32_t caps)
{
	return get_fence_kind(kind)->caps & caps;
}

bool rf_fence_ends_writes_at_expiry(uint32_t kind)
{
	return rf_fence_has(kind, RF_CAP_MAPS_DEVICE) || !rf_fence_has(kind, RF_CAP_ABORTS);
}

bool rf_fencer_has(uint32_t can, uint32_t caps)
{
	return rf_fence_has(rf_fence_kind_from_can(can), caps);
}

uint32_t rf_fence_kind_from_can(uint32_t can)
{
	bool has_gate = can & RF_FENCE_AT_GATE;

	if (can & RF_FENCE_AT_TARGET)
		return has_gate ? RF_FENCED_TARGET_GATE : RF_FENCED_TARGET;
	if (can & RF_FENCE_AT_RESERVATION)
		return has_gate ? RF_FENCED_RESERVATION_GATE : RF_FENCED_RESERVATION;
	return has_gate ? RF_FENCED_GATE : RF_FENCED_EXPIRY;
}

const char *rf_fence_kind_name(uint32_t kind)
{
	return get_fence_kind(kind)->name;
}
