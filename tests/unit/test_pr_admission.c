/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests that a host registers only what cannot carry data, and uses it only when confirmed. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "fence/fencer/reservation/admission.h"
#include "fence/fencer/reservation/admission.h"
#include "pr_target.h"

static struct host a, b, c;

/* Host c leads epoch 5 on the nexuses 8 and 9. */
static int begin(void **state)
{
	(void)state;
	sim_begin();
	host_start(&a, 1, 0, 1);
	host_start(&b, 2, 4, 1);
	host_start(&c, 3, 8, 2);
	return take_reservation(&c, 5) != RF_FENCE_OK;
}

/* The registration stays with the old session, and the guard has failed the new one. */
static void reconnect(unsigned nexus)
{
	t.key[nexus + 4] = t.key[nexus];
	t.key[nexus] = 0;
	t.holder = t.holder == (int)nexus ? t.holder + 4 : t.holder;
	t.condition[nexus].is_failed = true;
	t.condition[nexus].events++;
	confirm_epoch(&c);
}

static void assert_held(bool first, bool second)
{
	assert_false(check_reservation(&c));
	assert_int_equal(t.condition[8].is_held, first);
	assert_int_equal(t.condition[9].is_held, second);
}

static void queued_write_prevents_the_registration(void **state)
{
	(void)state;
	b.is_queueing = true;
	assert_int_equal(take_reservation(&b, 6), RF_FENCE_FAILED);
	b.is_queueing = false;
	b.has_writes = true;
	assert_int_equal(take_reservation(&b, 6), RF_FENCE_FAILED);
	assert_non_null(strstr(b.a.text, "sda has writes in flight"));
	assert_int_equal(t.key[4], 0);
	rf_pr_revoke(&b.pr, 6, &b.a);
	check_reservation(&b);
	assert_false(b.is_read_only);
}

static void lun_without_keys_is_drained_too(void **state)
{
	(void)state;
	memset(t.key, 0, sizeof(t.key));
	t.holder = -1;
	b.has_writes = true;
	assert_int_equal(evict(&b, 2, 6, 0, 7000), RF_FENCE_FAILED);
	assert_int_equal(t.key[4], 0);
}

static void host_stays_closed_until_its_grant(void **state)
{
	(void)state;
	assert_int_equal(evict(&b, 2, 6, ORDINARY, 7000), RF_FENCE_OK);
	check_reservation(&b);
	assert_false(can_reach_medium(&b));
	rf_pr_grant(&b.pr, 6, &b.a);
	assert_true(can_reach_medium(&b));
}

static void grant_only_adopts(void **state)
{
	(void)state;
	t.changes = 0;
	rf_pr_grant(&b.pr, 6, &b.a);
	assert_int_equal(b.a.result, RF_FENCE_FAILED);
	assert_true(check_reservation(&b));
	assert_int_equal(b.a.epoch, 6);
	t.key[8] = t.key[9] = key(3, 5) & ~RF_PR_UNSETTLED; /* Release 0.4.0 has this key. */
	t.array.test.answer[RF_ARRAY_EMPTY_WRITE] = RF_ARRAY_REJECTED;
	host_start(&c, 3, 8, 2);
	rf_pr_grant(&c.pr, 5, &c.a);
	assert_int_equal(c.a.result, RF_FENCE_OK);
	assert_held(false, false);
	assert_int_equal(t.changes, 0);
}

static void unanswered_register_delays_the_proof(void **state)
{
	(void)state;
	t.false_status_verb = RF_PR_REGISTER;
	t.false_status = RF_PR_FAILED;
	t.false_status_count = 1;
	assert_in_range(time_takeover(&c, 6, RF_FENCE_DRAINED), GRACE_MS, GRACE_MS + 200);
	b.has_orphaned_command = true;
	assert_int_equal(take_with(&b, 7, RF_FENCE_DRAINED), RF_FENCE_FAILED);
	assert_int_equal(t.key[4], 0);
}

static void unfinished_key_of_a_returned_lun_is_not_adopted(void **state)
{
	(void)state;
	assert_int_equal(evict(&b, 2, 6, 0, 1000), RF_FENCE_FAILED);
	host_start(&b, 2, 4, 1);
	b.is_read_only = b.pr.may_be_missing = true;
	rf_pr_grant(&b.pr, 6, &b.a);
	assert_int_equal(b.a.result, RF_FENCE_FAILED);
	assert_true(b.is_read_only);
}

static void idle_hour_changes_nothing(void **state)
{
	(void)state;
	t.changes = 0;
	for (unsigned i = 0; i < 3600; i++, t.now_ms += 1000) {
		confirm_epoch(&c);
		assert_false(check_reservation(&c) || check_reservation(&a));
	}
	assert_int_equal(t.changes, 0);
}

static void hold_lasts_until_a_later_read_of_the_claim(void **state)
{
	(void)state;
	reconnect(9);
	assert_held(false, true);
	assert_int_equal(t.key[9], key(3, 5));
	rf_pr_confirm(&c.pr, 5, t.now_ms);
	t.now_ms += 3600000;
	rf_pr_confirm(&c.pr, 4, t.now_ms);
	assert_held(false, true);
	confirm_epoch(&c);
	assert_held(false, false);
	assert_false(t.condition[9].is_failed);
}

static void hold_covers_the_paths_that_share_a_registration(void **state)
{
	(void)state;
	t.condition[8].nexus = t.condition[9].nexus;
	reconnect(9);
	assert_held(true, true);
	confirm_epoch(&c);
	assert_held(false, false);
}

static void offline_path_of_a_shared_registration_prevents_it(void **state)
{
	(void)state;
	t.array.target.has_host_registrations = true;
	t.condition[8].nexus = t.condition[9].nexus;
	t.condition[8].is_offline = true;
	reconnect(9);
	assert_held(false, false);
	assert_int_equal(t.key[9], 0);
	for (unsigned i = 0; !check_reservation(&c); i++, t.now_ms += 1000) {
		assert_true(i < 70);
		confirm_epoch(&c);
	}
	assert_non_null(strstr(c.a.text, "for a minute"));
}

static void loss_of_all_sessions_costs_no_epoch(void **state)
{
	(void)state;
	reconnect(8);
	reconnect(9);
	assert_held(true, true);
	confirm_epoch(&c);
	assert_held(false, false);
	assert_true(may_write(&c));
}

static void rejected_path_with_the_key_is_registered_again(void **state)
{
	(void)state;
	t.is_blocked[9] = t.condition[9].is_failed = true;
	t.condition[9].events++;
	confirm_epoch(&c);
	assert_held(false, true);
	assert_true(may_write(&c));
}

static void rejected_holder_is_not_unregistered(void **state)
{
	(void)state;
	t.is_blocked[8] = t.condition[8].is_failed = true;
	t.condition[8].events++;
	confirm_epoch(&c);
	assert_held(true, false);
	assert_int_equal(t.holder, 8);
}

static void restarted_fencer_keeps_the_hold(void **state)
{
	(void)state;
	reconnect(9);
	assert_held(false, true);
	host_start(&c, 3, 8, 2);
	assert_held(false, true);
	rf_pr_grant(&c.pr, 5, &c.a);
	confirm_epoch(&c);
	assert_held(false, true);
	t.now_ms += GRACE_MS + 1;
	confirm_epoch(&c);
	assert_held(false, false);
}

static void new_disk_of_an_unconfirmed_registration_is_held(void **state)
{
	(void)state;
	reconnect(9);
	assert_held(false, true);
	c.started++;
	t.condition[9].is_held = t.condition[9].is_withdrawn = false;
	assert_false(check_reservation(&c));
	assert_true(t.condition[9].is_held);
}

static void next_admission_ends_a_hold(void **state)
{
	(void)state;
	reconnect(9);
	assert_held(false, true);
	c.has_failed_queued_io = false;
	rf_pr_revoke(&c.pr, 5, &c.a);
	assert_true(c.has_failed_queued_io);
	assert_held(false, true);
	assert_int_equal(take_reservation(&c, 6), RF_FENCE_OK);
	assert_held(false, false);
}

static void hold_of_a_fenced_host_lasts_until_it_is_closed(void **state)
{
	(void)state;
	reconnect(9);
	assert_held(false, true);
	rf_pr_revoke(&c.pr, 5, &c.a);
	assert_int_equal(take_reservation(&b, 6), RF_FENCE_OK);
	c.has_writes = true;
	t.now_ms += 3600000;
	assert_held(false, true);
	assert_true(rf_pr_is_fenced(&c.pr));
	c.has_writes = false;
	assert_held(false, false);
}

static void user_keeps_a_volume_from_being_led(void **state)
{
	(void)state;
	b.has_user = true;
	t.changes = 0;
	assert_int_equal(take_reservation(&b, 6), RF_FENCE_FAILED);
	assert_non_null(strstr(b.a.text, "vg0/data"));
	assert_int_equal(b.scope, RF_PR_USERS_OUTSIDE_GATE);
	assert_int_equal(t.changes, 0);
	rf_pr_revoke(&b.pr, 6, &b.a);
	b.has_user = false;
	t.now_ms += 2000;
	check_reservation(&b);
	assert_string_equal(b.pr.user, "");
}

static void run_checks(struct host *h, unsigned seconds)
{
	for (unsigned i = 0; i < seconds; i++, t.now_ms += 1000)
		check_reservation(h);
}

static void follower_searches_once_for_each_leadership(void **state)
{
	(void)state;
	run_checks(&b, 600);
	assert_int_equal(b.searches, 1);
	assert_false(b.is_read_only);
	assert_int_equal(take_reservation(&b, 6), RF_FENCE_OK);
	assert_int_equal(b.searches, 1);
	rf_pr_revoke(&b.pr, 6, &b.a);
	assert_int_equal(take_reservation(&c, 7), RF_FENCE_OK);
	run_checks(&b, 5);
	b.has_user = true;
	run_checks(&b, 60);
	assert_string_equal(b.pr.user, "vg0/data");
	assert_int_equal(take_reservation(&b, 8), RF_FENCE_FAILED);
}

static void take_over_on_b(void)
{
	assert_int_equal(take_reservation(&b, 6), RF_FENCE_OK);
}

/* The takeover happens before each command of the registration in turn. */
static void fenced_host_stays_fenced(void **state)
{
	for (unsigned n = 1; n <= 12; n++) {
		begin(state);
		reconnect(9);
		t.commands_until_event = n;
		t.injected_event = take_over_on_b;
		for (unsigned i = 0; i < 20; i++, t.now_ms += 1000) {
			check_reservation(&c);
			assert_true(t.injected_event || !can_reach_medium(&c));
		}
		assert_null(t.injected_event);
		assert_false(check_reservation(&b));
		assert_held(false, false);
		assert_false(can_reach_medium(&c));
	}
}

static void path_without_multipath_needs_a_new_epoch(void **state)
{
	(void)state;
	c.lacks_multipath = true;
	reconnect(9);
	assert_true(check_reservation(&c));
	assert_non_null(strstr(c.a.text, "no multipath device"));
	assert_int_equal(t.key[9], 0);
}

static void full_array_ends_the_leadership(void **state)
{
	(void)state;
	t.array.target.registrations_max = 2;
	reconnect(9);
	assert_true(check_reservation(&c));
	assert_non_null(strstr(c.a.text, "no room"));
}

static void unavailable_path_gets_no_register(void **state)
{
	(void)state;
	t.dead[9] = true;
	assert_int_equal(take_reservation(&c, 6), RF_FENCE_OK);
	assert_true(rf_pr_must_fail_path(&c.pr, 1));
	t.changes = 0;
	confirm_epoch(&c);
	assert_held(false, false);
	assert_int_equal(t.changes, 0);
}

int main(void)
{
#define TEST(f) cmocka_unit_test_setup(f, begin)
	const struct CMUnitTest tests[] = {
		TEST(queued_write_prevents_the_registration),
		TEST(lun_without_keys_is_drained_too),
		TEST(host_stays_closed_until_its_grant),
		TEST(grant_only_adopts),
		TEST(unanswered_register_delays_the_proof),
		TEST(unfinished_key_of_a_returned_lun_is_not_adopted),
		TEST(idle_hour_changes_nothing),
		TEST(hold_lasts_until_a_later_read_of_the_claim),
		TEST(hold_covers_the_paths_that_share_a_registration),
		TEST(offline_path_of_a_shared_registration_prevents_it),
		TEST(loss_of_all_sessions_costs_no_epoch),
		TEST(rejected_path_with_the_key_is_registered_again),
		TEST(rejected_holder_is_not_unregistered),
		TEST(restarted_fencer_keeps_the_hold),
		TEST(new_disk_of_an_unconfirmed_registration_is_held),
		TEST(next_admission_ends_a_hold),
		TEST(user_keeps_a_volume_from_being_led),
		TEST(follower_searches_once_for_each_leadership),
		TEST(hold_of_a_fenced_host_lasts_until_it_is_closed),
		TEST(fenced_host_stays_fenced),
		TEST(path_without_multipath_needs_a_new_epoch),
		TEST(full_array_ends_the_leadership),
		TEST(unavailable_path_gets_no_register),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
