/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tests how the core handles repeated failures. Each leadership that fails before it becomes
 * active uses up an epoch, so retries must back off. A fault that has cleared must stop being
 * reported.
 */
#include "core_harness.h"

#define S_NS 1000000000ull

static uint64_t epochs_within(struct core_fixture *w, uint64_t seconds)
{
	uint64_t first = w->core->volume[0].claim.epoch, end = w->now_ns + seconds * S_NS;

	while (w->now_ns < end)
		deliver_next_event(w);
	return w->core->volume[0].claim.epoch - first;
}

static void resign(struct core_fixture *w)
{
	struct rf_event e = {.kind = RF_EV_ADMIN, .admin = {.verb = RF_ADMIN_RESIGN}};

	step(w, &e);
	complete_stop(w);
}

static void a_hook_that_fails_costs_few_epochs(void **state)
{
	struct rf_event resume = {.kind = RF_EV_ADMIN, .admin = {.verb = RF_ADMIN_RESUME}};
	struct core_fixture *w = *state;
	struct volume *v = &w->core->volume[0];
	uint64_t longest = 320 * w->core->suspect_ns;

	w->hook_status = 1;
	resign(w);
	assert_in_range(epochs_within(w, 120), 4, 8);
	assert_true(w->logged[RF_DECISION_HOLDOFF]);
	clear_recorded_effects(w);
	epochs_within(w, 1200);
	assert_false(w->logged[RF_DECISION_HOLDOFF]); /* once */
	clear_recorded_effects(w);
	run_until_logged(w, RF_DECISION_RECONCILE_FAILED);
	complete_stop(w);
	assert_in_range(v->holdoff.until_ns - w->now_ns, longest, longest + longest / 8);

	/* The cause is mended, and somebody says so. */
	w->hook_status = 0;
	run_until_role(w, RF_ROLE_FOLLOWER);
	step(w, &resume);
	assert_true(epochs_within(w, 2) > 0);
	assert_int_equal(role(w), RF_ROLE_ACTIVE);
	assert_int_equal(v->holdoff.failures, 0);
}

/* `resume` ends no courtesy: who resigned lets others go first. */
static void resume_keeps_holdoff(void **state)
{
	struct rf_event resume = {.kind = RF_EV_ADMIN, .admin = {.verb = RF_ADMIN_RESUME}};
	struct core_fixture *w = *state;
	uint64_t until;

	resign(w);
	until = w->core->volume[0].holdoff.until_ns;
	assert_true(until > w->now_ns);
	step(w, &resume);
	assert_int_equal(w->core->volume[0].holdoff.until_ns, until);
}

static void a_disk_is_slow_for_a_minute(void **state)
{
	struct core_fixture *w = *state;

	while (!w->pendings)
		deliver_next_event(w);
	w->now_ns += w->core->lease_ns / 2;
	complete_io(w);
	assert_true(rf_health_flags(w->core) & RF_HEALTH_SLOW_DISK);
	epochs_within(w, 50);
	assert_true(rf_health_flags(w->core) & RF_HEALTH_SLOW_DISK);
	epochs_within(w, 15);
	assert_false(rf_health_flags(w->core) & RF_HEALTH_SLOW_DISK);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(a_hook_that_fails_costs_few_epochs),
		TEST(resume_keeps_holdoff),
		TEST(a_disk_is_slow_for_a_minute),
	};

	cmocka_set_message_output(CM_OUTPUT_TAP);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
