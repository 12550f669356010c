/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests that the number of a device keeps its LUN from one leader to the next. */
#include "core_harness.h"

#include <string.h>

/* Each letter is a LUN, and '?' is a device that the host cannot identify. */
static struct rf_device_numbers make_numbers(const char *luns, uint32_t numbering)
{
	struct rf_device_numbers n = {.numbering = numbering, .tag_types = 1};

	for (unsigned i = 0; luns[i]; i++)
		n.tag[i][1] = luns[i] == '?' ? 0 : (uint8_t)luns[i];
	return n;
}

static void only_a_lun_with_two_numbers_conflicts(void **)
{
	static const struct {
		const char *own, *valid;
		uint32_t own_number, valid_number;
	} cases[] = {
		{"ab", "ab", 0, 0},   {"abc", "ab", 0, 0},  {"ab", "abc", 0, 0},
		{"adc", "abc", 0, 0}, {"a?c", "?bc", 0, 0}, {"aba", "ab", 0, 0},
		{"ba", "ab", 1, 2},   {"ac", "abc", 2, 3},  {"abc", "ac", 3, 2},
		{"?cb", "a?c", 2, 3},
	};

	for (unsigned i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
		const struct rf_device_numbers own = make_numbers(cases[i].own, 0);
		struct rf_device_numbers valid = make_numbers(cases[i].valid, 0);
		struct rf_number_conflict c;

		assert_int_equal(rf_device_numbers_conflict(&own, &valid, &c),
				 cases[i].own_number != 0);
		assert_int_equal(c.own_number, cases[i].own_number);
		assert_int_equal(c.valid_number, cases[i].valid_number);
		valid.tag_types = 2;
		assert_false(rf_device_numbers_conflict(&own, &valid, &c));
	}
}

static void report_numbers(struct core_fixture *w, const char *luns, uint32_t numbering)
{
	const struct rf_device_numbers numbers = make_numbers(luns, numbering);
	const struct local_fence *local = &w->core->volume[0].local;
	struct rf_event e = {
		.kind = RF_EV_CAPABILITIES,
		.can = {.can = local->can, .fence = local->fence, .numbers = &numbers}};

	e.can.fence.id.device_count = (uint32_t)strlen(luns);
	step(w, &e);
}

/* Ends any leadership, and returns true if the node leads again with this list. */
static bool leads_with(struct core_fixture *w, const char *luns, uint32_t numbering)
{
	const uint64_t until_ns = w->now_ns + 60000 * RF_MS_NS;

	step(w, &(struct rf_event){.kind = RF_EV_ADMIN, .admin.verb = RF_ADMIN_RESIGN});
	run_until_role(w, RF_ROLE_FOLLOWER);
	report_numbers(w, luns, numbering);
	while (w->now_ns < until_ns && role(w) != RF_ROLE_ACTIVE)
		deliver_next_event(w);
	return role(w) == RF_ROLE_ACTIVE;
}

/* The first leadership of the fixture has declared nothing, like that of an older release. */
static void only_a_higher_numbering_changes_the_numbers(void **state)
{
	struct core_fixture *w = *state;

	assert_true(leads_with(w, "abc", 0));
	assert_false(leads_with(w, "ac", 0));
	assert_true(leads_with(w, "ac", 1));
	assert_false(leads_with(w, "ac", 0));
	assert_true(leads_with(w, "acb", 1));
}

static void a_leader_stops_in_order_when_its_numbers_change(void **state)
{
	struct core_fixture *w = *state;

	for (uint32_t numbering = 0; numbering < 2; numbering++) {
		assert_true(leads_with(w, "abc", 0));
		clear_recorded_effects(w);
		report_numbers(w, "ac", numbering);
		run_until_role(w, RF_ROLE_FOLLOWER);
		assert_int_equal(w->stops, 1);
		assert_int_equal(w->core->volume[0].ballot.record.numbers.tag[1][1], 'b');
	}
}

static void phase_one_finds_a_declaration_that_the_node_has_missed(void **state)
{
	struct core_fixture *w = *state;
	const struct rf_super *super = &w->core->super;
	const uint64_t epoch = w->core->volume[0].claim.epoch;
	struct rf_ballot other = {.seq = 1000, .numbers = make_numbers("ba", 0)};

	other.numbers.epoch = epoch;
	step(w, &(struct rf_event){.kind = RF_EV_ADMIN, .admin.verb = RF_ADMIN_RESIGN});
	run_until_role(w, RF_ROLE_FOLLOWER);
	report_numbers(w, "ab", 0);
	run_until_role(w, RF_ROLE_CLAIMING);
	rf_ballot_encode(w->disk + rf_geo_ballot(super, 0, 2), &super->id, 0, 2, &other);
	run_until_role(w, RF_ROLE_FOLLOWER);
	assert_int_equal(w->core->volume[0].numbers.conflict.node, 2);
	assert_int_equal(w->core->volume[0].claim.epoch, epoch);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(only_a_lun_with_two_numbers_conflicts),
		TEST(only_a_higher_numbering_changes_the_numbers),
		TEST(a_leader_stops_in_order_when_its_numbers_change),
		cmocka_unit_test_setup_teardown(
			phase_one_finds_a_declaration_that_the_node_has_missed,
			core_setup_two_nodes, core_teardown),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
