/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tests the function that decides whether a previous leader is fenced, and the comparison of
 * the identities that it relies on.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "daemon/lib/area/device_id.h"
#include "daemon/lib/format/fence_verdict.h"

enum {
	PENDING = RF_EXCLUSION_PENDING,
	UNENFORCED = RF_EXCLUSION_UNENFORCED,
	SUFFICIENT = RF_EXCLUSION_SUFFICIENT,
	PROVEN = RF_EXCLUSION_PROVEN,
};

static const struct rf_fence unknown = {.kind = RF_FENCED_UNKNOWN};
static const struct rf_fence expiry = {.kind = RF_FENCED_EXPIRY};
static const struct rf_fence gate = {.kind = RF_FENCED_GATE};
static const struct rf_fence array = {.kind = RF_FENCED_RESERVATION, .id = {.device_count = 1}};
static const struct rf_fence two_luns = {.kind = RF_FENCED_RESERVATION,
					 .id = {.device_count = 2}};
static const struct rf_fence gateway = {.kind = RF_FENCED_RESERVATION,
					.id = {.server = RF_SERVER_SEPARATE}};
static const struct rf_fence array_gate = {.kind = RF_FENCED_RESERVATION_GATE};
static const struct rf_fence server_a = {.kind = RF_FENCED_TARGET, .id = {.server = 1}};
static const struct rf_fence server_b = {.kind = RF_FENCED_TARGET, .id = {.server = 2}};
static const struct rf_fence old_server = {.kind = RF_FENCED_TARGET};
static const struct rf_fence server_gate = {.kind = RF_FENCED_TARGET_GATE, .id = {.server = 1}};

static void takeover_from_a_hung_daemon(void **state)
{
	static const struct {
		const struct rf_fence *old, *next;
		int before_expiry, after_expiry;
	} cases[] = {
		{&server_a, &server_a, PROVEN, PROVEN},
		{&server_a, &old_server, PROVEN, PROVEN},
		{&unknown, &server_a, PROVEN, PROVEN},
		{&server_a, &server_b, PENDING, UNENFORCED},
		{&server_a, &array, PENDING, UNENFORCED},
		{&server_a, &gate, PENDING, UNENFORCED},
		{&server_a, &expiry, PENDING, SUFFICIENT},
		{&server_gate, &server_gate, PENDING, PROVEN},
		{&server_gate, &gate, PENDING, UNENFORCED},
		{&array, &array_gate, PROVEN, PROVEN},
		{&array, &gateway, PENDING, UNENFORCED},
		{&gateway, &array, PENDING, UNENFORCED},
		{&array, &gate, PENDING, UNENFORCED},
		{&two_luns, &array, PENDING, SUFFICIENT},
		{&array_gate, &gate, PENDING, UNENFORCED},
		{&array_gate, &gateway, PENDING, UNENFORCED},
		{&array_gate, &server_a, PENDING, UNENFORCED},
		{&gate, &gate, PENDING, PROVEN},
		{&gate, &server_a, PENDING, PROVEN},
		{&gate, &array, PROVEN, PROVEN},
		{&expiry, &array, PROVEN, PROVEN},
		{&expiry, &server_a, PENDING, SUFFICIENT},
		{&expiry, &expiry, PENDING, SUFFICIENT},
	};

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
		const struct rf_fence *old = cases[i].old, *next = cases[i].next;
		const struct rf_fence_evidence evicted = {.aborted_by = next, .next = next};
		int before = rf_fence_evaluate(old, &evicted);
		int after = rf_fence_evaluate_takeover(old, next);

		if (before != cases[i].before_expiry || after != cases[i].after_expiry)
			fail_msg("case %zu: %d before the expiry, %d after it", i, before,
				 after);
	}
}

static int judge_revoke(const struct rf_fence *old, const struct rf_fence *by)
{
	return rf_fence_evaluate(
		old, &(struct rf_fence_evidence){.revoked_by = by, .is_expired = true});
}

static void time_replaces_a_drain_only_for_a_gate_alone(void **state)
{
	(void)state;
	assert_int_equal(judge_revoke(&gate, NULL), PROVEN);
	assert_int_equal(judge_revoke(&array_gate, NULL), UNENFORCED);
	assert_int_equal(judge_revoke(&array_gate, &array_gate), PROVEN);
	assert_int_equal(judge_revoke(&server_a, NULL), UNENFORCED);
	assert_int_equal(judge_revoke(&server_a, &server_a), PROVEN);
	assert_int_equal(judge_revoke(&server_a, &server_b), UNENFORCED);
	assert_int_equal(judge_revoke(&server_a, &expiry), UNENFORCED);
	assert_int_equal(judge_revoke(&array, &array), SUFFICIENT);
	assert_int_equal(judge_revoke(&expiry, &expiry), SUFFICIENT);
}

static void a_host_that_is_off_counts_after_its_lease(void **state)
{
	struct rf_fence_evidence e = {.is_host_down = true};

	(void)state;
	assert_int_equal(rf_fence_evaluate(&server_a, &e), PENDING);
	e.is_expired = true;
	assert_int_equal(rf_fence_evaluate(&server_a, &e), PROVEN);
}

static bool lists_differ(const char *a1, const char *a2, const char *b1, const char *b2)
{
	struct rf_fence_identity a = {0}, b = {0};

	rf_device_list_add(&a, a1);
	rf_device_list_add(&a, a2);
	rf_device_list_add(&b, b1);
	if (b2)
		rf_device_list_add(&b, b2);
	return rf_fence_devices_differ(&a, &b);
}

#define LUN(n) "6001405a0000000000000000000000a" #n

static void device_lists_are_compared_by_their_luns(void **state)
{
	(void)state;
	assert_false(
		lists_differ("naa." LUN(1), "naa." LUN(2), "mpath-3" LUN(2), "mpath-3" LUN(1)));
	assert_false(lists_differ("naa." LUN(1) "-p1", "", "part1-mpath-3" LUN(1), ""));
	assert_true(lists_differ("naa." LUN(1) "-p1", "", "naa." LUN(1) "-p2", ""));
	assert_true(lists_differ("naa." LUN(1), "naa." LUN(2), "naa." LUN(1), "naa." LUN(3)));
	assert_true(lists_differ("naa." LUN(1), "naa." LUN(2), "naa." LUN(0), "naa." LUN(3)));
	assert_true(lists_differ("", "", "", NULL));
	/* These names cannot be compared. */
	assert_false(lists_differ("naa." LUN(1), "naa." LUN(2), "naa." LUN(1), "eui.0011"));
	assert_false(lists_differ("disk-a", "disk-b", "disk-a", "disk-c"));
}

/* The evicting host has LUNs 1 to 3. The other host has those in the bit mask `luns`. */
static bool evicts_host_with(unsigned luns, bool is_pool)
{
	static const char *const names[] = {"naa." LUN(1), "naa." LUN(2), "naa." LUN(3),
					    "naa." LUN(4)};
	struct rf_fence own = {.kind = RF_FENCED_RESERVATION}, other = own;
	uint64_t digests[3];

	for (unsigned i = 0; i < 4; i++) {
		const uint64_t before = own.id.device_digest;

		if (luns >> i & 1)
			rf_device_list_add(&other.id, names[i]);
		if (i == 3)
			break;
		rf_device_list_add(&own.id, names[i]);
		digests[i] = own.id.device_digest - before;
	}
	own.device_digests = is_pool ? digests : NULL;
	return rf_fence_aborts(&own, &other);
}

static void an_eviction_counts_with_one_extra_lun(void **state)
{
	(void)state;
	for (unsigned luns = 1; luns < 16; luns++) {
		assert_int_equal(evicts_host_with(luns, true),
				 luns == 7 || luns == 6 || luns == 5 || luns == 3);
		assert_int_equal(evicts_host_with(luns, false), luns == 7);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(takeover_from_a_hung_daemon),
		cmocka_unit_test(time_replaces_a_drain_only_for_a_gate_alone),
		cmocka_unit_test(a_host_that_is_off_counts_after_its_lease),
		cmocka_unit_test(device_lists_are_compared_by_their_luns),
		cmocka_unit_test(an_eviction_counts_with_one_extra_lun),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
