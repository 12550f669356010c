/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests when the periodic check changes reservations, and how it restores a held path. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "fence/fencer/reservation/pool.h"
#include "fence/fencer/reservation/sessions.h"
#include "pr_target.h"

#define CHECKS_PER_HOUR 3600u
#define DEAD_NEXUS 12u

static struct host a, b;

static int begin(void **state)
{
	(void)state;
	sim_begin();
	host_start(&a, 1, 0, 2);
	host_start(&b, 2, 4, 2);
	assert_int_equal(take_reservation(&a, 5), RF_FENCE_OK);
	return 0;
}

/* The registration stays with the old session, and the guard holds the new one. */
static void reconnect(unsigned nexus)
{
	t.key[DEAD_NEXUS + nexus] = t.key[nexus];
	t.key[nexus] = 0;
	if (t.holder == (int)nexus)
		t.holder = (int)(DEAD_NEXUS + nexus);
	t.condition[nexus].events++;
	t.condition[nexus].is_held = true;
}

static unsigned count_changes(struct host *h, unsigned checks)
{
	unsigned before = t.changes;

	for (unsigned i = 0; i < checks; i++, t.now_ms += 1000)
		assert_false(check_reservation(h));
	return t.changes - before;
}

static void idle_hour_changes_nothing(void **state)
{
	(void)state;
	assert_int_equal(count_changes(&a, CHECKS_PER_HOUR), 0);
	assert_int_equal(count_changes(&b, CHECKS_PER_HOUR), 0);
	t.condition[1].events++;
	assert_int_equal(count_changes(&a, CHECKS_PER_HOUR), 1);
}

static void slow_path_is_held_only_after_a_takeover(void **state)
{
	(void)state;
	t.dead[1] = t.dead[5] = true;
	host_start(&a, 1, 0, 2);
	assert_int_equal(take_reservation(&a, 5), RF_FENCE_OK);
	assert_int_equal(a.pr.path[1].key, 0);
	assert_false(rf_pr_needs_hold(&a.pr, 1));
	a.pr.path[1].condition.is_offline = true;
	assert_true(rf_pr_needs_hold(&a.pr, 1));
	assert_int_equal(take_reservation(&b, 6), RF_FENCE_OK);
	assert_false(rf_pr_needs_hold(&b.pr, 0));
	assert_true(rf_pr_needs_hold(&b.pr, 1));
}

static void unavailable_path_gets_no_register(void **state)
{
	(void)state;
	a.paths = 3;
	t.dead[2] = true;
	assert_int_equal(count_changes(&a, 100), 0);
	t.dead[2] = false;
	assert_int_equal(count_changes(&a, 100), 1);
	assert_true(may_write(&a));
}

static void all_held_paths_are_restored(void **state)
{
	(void)state;
	reconnect(0);
	reconnect(1);
	assert_false(check_reservation(&a));
	assert_int_equal(t.key[0], key(1, 5));
	assert_int_equal(t.key[1], key(1, 5));
	assert_false(t.condition[0].is_held || t.condition[1].is_held);
	assert_int_equal(count_changes(&a, 100), 0);
}

static void take_over_on_b(void)
{
	assert_int_equal(take_reservation(&b, 6), RF_FENCE_OK);
}

/* The takeover happens before each command of the restoration in turn. */
static void fenced_host_stays_fenced(void **state)
{
	unsigned takeovers = 0;

	for (unsigned command = 1; command < 20; command++) {
		begin(state);
		reconnect(0);
		t.commands_until_event = command;
		t.injected_event = take_over_on_b;
		check_reservation(&a);
		if (t.injected_event)
			break;
		takeovers++;
		assert_int_equal(t.key[0], 0);
		check_reservation(&a);
		check_reservation(&a);
		assert_int_equal(a.pr.held_key, 0);
		assert_int_equal(t.key[0], 0);
		assert_false(t.condition[0].is_held);
	}
	assert_true(takeovers >= 6);
}

static void full_array_ends_the_leadership(void **state)
{
	(void)state;
	t.array.target.registrations_max = 2;
	reconnect(0);
	assert_true(check_reservation(&a));
	assert_int_equal(t.key[0], 0);
	/* The next takeover removes the registration of the dead session. */
	assert_int_equal(take_reservation(&a, 6), RF_FENCE_OK);
	assert_int_equal(t.key[DEAD_NEXUS], 0);
}

static uint64_t time_takeover(struct host *h, uint64_t epoch, uint64_t released_epoch)
{
	uint64_t since_ms = t.now_ms;

	h->pr.released_epoch = released_epoch;
	check_reservation(h);
	assert_int_equal(take_reservation(h, epoch), RF_FENCE_OK);
	return t.now_ms - since_ms;
}

static void clean_release_needs_no_grace_period(void **state)
{
	(void)state;
	t.no_abort_illegal = true;
	assert_int_equal(time_takeover(&b, 6, 5), 0);
	assert_true(time_takeover(&a, 7, 0) >= GRACE_MS);
	/* The leader of epoch 8 may have written under the key of epoch 7. */
	assert_true(time_takeover(&b, 9, 7) >= GRACE_MS);
}

static void unproven_abort_is_followed_by_a_wait(void **state)
{
	(void)state;
	assert_int_equal(time_takeover(&b, 6, 0), 0);
	t.array.target.has_complete_abort = false;
	assert_true(time_takeover(&a, 7, 0) >= GRACE_MS);
	assert_non_null(strstr(a.a.text, "may miss writes"));
	assert_int_equal(time_takeover(&b, 8, 7), 0);
	t.array.drain = RF_ARRAY_DRAIN_ABORT;
	assert_int_equal(time_takeover(&a, 9, 0), 0);
}

static void corrupt_reservation_is_named(void **state)
{
	(void)state;
	t.type = 0;
	assert_int_equal(take_reservation(&b, 6), RF_FENCE_FAILED);
	assert_non_null(strstr(b.a.text, "corrupt reservation (type 0)"));
}

static void pool_host_does_not_exceed_the_limit(void **state)
{
	(void)state;
	t.type = RF_PR_ALL_REGISTRANTS;
	t.array.target.registrations_max = 3;
	b.pr.pool.host = 2;
	rf_pr_pool_serve(&b.pr, RF_FENCE_EVICT, 1, &b.a);
	assert_int_equal(b.a.error, ENOSPC);
	assert_int_equal(t.key[4], 0);
	t.array.target.registrations_max = 4;
	rf_pr_pool_serve(&b.pr, RF_FENCE_EVICT, 1, &b.a);
	assert_int_equal(b.a.result, RF_FENCE_OK);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(idle_hour_changes_nothing, begin),
		cmocka_unit_test_setup(slow_path_is_held_only_after_a_takeover, begin),
		cmocka_unit_test_setup(unavailable_path_gets_no_register, begin),
		cmocka_unit_test_setup(all_held_paths_are_restored, begin),
		cmocka_unit_test_setup(fenced_host_stays_fenced, begin),
		cmocka_unit_test_setup(full_array_ends_the_leadership, begin),
		cmocka_unit_test_setup(clean_release_needs_no_grace_period, begin),
		cmocka_unit_test_setup(unproven_abort_is_followed_by_a_wait, begin),
		cmocka_unit_test_setup(corrupt_reservation_is_named, begin),
		cmocka_unit_test_setup(pool_host_does_not_exceed_the_limit, begin),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
