/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests that the table of fence capabilities agrees with the drivers and the slot format. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "daemon/lib/format/fence_verdict.h"
#include "ringfence/drivers.h"

/* A slot can store this value, but only a later release defines it. */
#define LATER_KIND (RF_FENCED_LAST + 1)

/* Return all capabilities of `kind` as one mask. */
static uint32_t collect_caps(uint32_t kind)
{
	uint32_t caps = 0;

	for (uint32_t cap = 1; cap; cap <<= 1)
		caps |= rf_fence_has(kind, cap) ? cap : 0;
	return caps;
}

static void each_capability_belongs_to_the_expected_kinds(void **state)
{
	/* The columns are unknown, expiry, gate, reservation, reservation+gate, target and
	 * target+gate. */
	static const struct {
		uint32_t cap;
		char kinds[RF_FENCED_LAST + 2];
	} rows[] = {
		{RF_CAP_DECLARED, ".xxxxxx"},    {RF_CAP_ADVISORY, ".x....."},
		{RF_CAP_ENFORCES, "..xxxxx"},    {RF_CAP_ABORTS, "...xxxx"},
		{RF_CAP_DRAINS, "..x.xxx"},      {RF_CAP_DECLARES_INFLIGHT, "..x...."},
		{RF_CAP_MAPS_DEVICE, "..x.x.x"}, {RF_CAP_RESERVES_DEVICE, "...xx.."},
		{RF_CAP_USES_SERVER, ".....xx"}, {RF_CAP_TWO_PATHS, "......x"},
	};

	(void)state;
	for (uint32_t kind = 0; kind <= RF_FENCED_LAST; kind++) {
		uint32_t expected = 0;

		for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++)
			expected |= rows[i].kinds[kind] == 'x' ? rows[i].cap : 0;
		if (collect_caps(kind) != expected)
			fail_msg("%s has capabilities %#x, expected %#x",
				 rf_fence_kind_name(kind), collect_caps(kind), expected);
	}
}

static void a_mask_matches_any_of_its_capabilities(void **state)
{
	const uint32_t local = RF_CAP_MAPS_DEVICE | RF_CAP_RESERVES_DEVICE;

	(void)state;
	assert_true(rf_fence_has(RF_FENCED_GATE, local));
	assert_true(rf_fence_has(RF_FENCED_RESERVATION, local));
	assert_false(rf_fence_has(RF_FENCED_TARGET, local));
	assert_false(rf_fence_has(RF_FENCED_GATE, 0));
}

static void table_agrees_with_each_driver(void **state)
{
	const struct rf_driver_facts *d;

	(void)state;
	for (size_t i = 0; (d = rf_driver_at(i)); i++) {
		const uint32_t can = d->can;

		assert_string_equal(rf_fence_kind_name(rf_fence_kind_from_can(can)), d->word);
		assert_int_equal(rf_fencer_has(can, RF_CAP_ENFORCES), can != 0);
		assert_int_equal(rf_fencer_has(can, RF_CAP_ABORTS),
				 !!(can & RF_FENCE_CAN_EVICT));
		assert_int_equal(rf_fencer_has(can, RF_CAP_DRAINS),
				 !!(can & RF_FENCE_CAN_DRAIN));
		assert_int_equal(rf_fencer_has(can, RF_CAP_MAPS_DEVICE),
				 !!(d->takes & RF_TAKES_GATE));
		assert_int_equal(rf_fencer_has(can, RF_CAP_RESERVES_DEVICE),
				 !!(d->takes & RF_RESERVES_DEVICE));
		assert_int_equal(rf_fencer_has(can, RF_CAP_USES_SERVER),
				 !!(d->takes & RF_TAKES_KEYS));
	}
}

static void a_reservation_with_a_gate_declares_the_combined_kind(void **state)
{
	const uint32_t gate = rf_driver_facts("gate")->can,
		       target = rf_driver_facts("target")->can;
	const uint32_t reservation = rf_driver_facts("reservation")->can;
	const uint32_t flags =
		RF_FENCE_UNSAFE | RF_FENCE_DEADLINE_ONLY | 30u << RF_FENCE_HOLDS_SHIFT;

	(void)state;
	assert_string_equal(rf_fence_kind_name(rf_fence_kind_from_can(reservation | gate)),
			    "reservation+gate");
	assert_string_equal(rf_fence_kind_name(rf_fence_kind_from_can(target | gate)),
			    "target+gate");
	assert_int_equal(rf_fence_kind_from_can(target | reservation), RF_FENCED_TARGET);
	assert_int_equal(rf_fence_kind_from_can(gate | flags), RF_FENCED_GATE);
	assert_int_equal(rf_fence_kind_from_can(flags), RF_FENCED_EXPIRY);
}

static void a_kind_of_a_later_release_is_only_declared(void **state)
{
	struct rf_fence_kinds slot = {0};

	(void)state;
	for (uint32_t plane = 0; plane < RF_FENCED_BITS; plane++)
		slot.plane[plane][0] = LATER_KIND >> plane & 1;
	assert_int_equal(rf_fence_kinds_get(&slot, 0), LATER_KIND);
	assert_int_equal(collect_caps(LATER_KIND), RF_CAP_DECLARED);
	assert_int_equal(collect_caps(UINT32_MAX), RF_CAP_DECLARED);
	assert_string_equal(rf_fence_kind_name(LATER_KIND), "unknown");
	assert_string_equal(rf_fence_kind_name(RF_FENCED_UNKNOWN), "unknown");
}

static void an_eviction_by_a_kind_of_a_later_release_proves_nothing(void **state)
{
	const struct rf_fence later = {.kind = LATER_KIND};

	(void)state;
	for (uint32_t kind = 0; kind <= LATER_KIND; kind++)
		assert_false(rf_fence_aborts(&later, &(struct rf_fence){.kind = kind}));
}

static void a_node_with_a_kind_of_a_later_release_is_waited_for(void **state)
{
	const struct rf_fence later = {.kind = LATER_KIND};

	(void)state;
	for (uint32_t kind = 0; kind <= RF_FENCED_LAST; kind++) {
		const struct rf_fence next = {.kind = kind};
		const struct rf_fence_evidence evicted = {.aborted_by = &next, .next = &next};

		assert_int_equal(rf_fence_evaluate(&later, &evicted), RF_EXCLUSION_PENDING);
		assert_int_equal(rf_fence_evaluate_takeover(&later, &next),
				 RF_EXCLUSION_SUFFICIENT);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(each_capability_belongs_to_the_expected_kinds),
		cmocka_unit_test(a_mask_matches_any_of_its_capabilities),
		cmocka_unit_test(table_agrees_with_each_driver),
		cmocka_unit_test(a_reservation_with_a_gate_declares_the_combined_kind),
		cmocka_unit_test(a_kind_of_a_later_release_is_only_declared),
		cmocka_unit_test(an_eviction_by_a_kind_of_a_later_release_proves_nothing),
		cmocka_unit_test(a_node_with_a_kind_of_a_later_release_is_waited_for),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
