/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests the persistent reservation logic against a simulated SCSI target (pr_target.h). */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "pr_target.h"

/* ---- hosts ---- */

static struct host a, b, c;

static int begin(void **state)
{
	(void)state;
	sim_begin();
	host_start(&a, 1, 0, 1);
	host_start(&b, 2, 4, 1);
	host_start(&c, 3, 8, 2);
	return 0;
}

static void assert_rules(const struct host *h, uint64_t epoch)
{
	assert_true(t.holder >= 0);
	assert_int_equal(t.key[t.holder], key(h->pr.node, epoch));
	assert_int_equal(t.type, RF_PR_REGISTRANTS_ONLY);
	for (unsigned i = 0; i < NEXUS_MAX; i++)
		assert_true(!t.key[i] || t.key[i] == key(h->pr.node, epoch));
	assert_true(may_write(h));
}

/* ---- takeovers ---- */

static void first_leader(void **state)
{
	(void)state;
	assert_int_equal(take_reservation(&a, 5), RF_FENCE_OK);
	assert_non_null(strstr(a.a.text, "the device was not reserved"));
	assert_rules(&a, 5);
	assert_false(may_write(&b));
	t.changes = 0;
	assert_int_equal(take_reservation(&a, 5), RF_FENCE_OK);
	assert_int_equal(t.changes, 0);
}

/* A takeover needs one REGISTER and one PREEMPT AND ABORT. */
static void command_budget(void **state)
{
	(void)state;
	take_reservation(&a, 5);
	assert_false(check_reservation(&b)); /* what a follower does once a second */
	t.in_flight[0] = true;
	t.changes = 0;
	assert_int_equal(take_reservation(&b, 6), RF_FENCE_OK);
	assert_int_equal(t.changes, 2);
	assert_rules(&b, 6);
	assert_false(t.in_flight[0]);
	assert_false(may_write(&a));
}

static void key_moves_in_place(void **state)
{
	(void)state;
	take_reservation(&c, 5);
	t.changes = 0;
	assert_true(time_takeover(&c, 6, ORDINARY) < GRACE_MS);
	assert_int_equal(t.changes, 2);
	assert_rules(&c, 6);
}

/* A new process knows nothing; what the last one registered is on the target. */
static void after_restart(void **state)
{
	(void)state;
	take_reservation(&c, 5);
	host_start(&c, 3, 8, 2);
	assert_int_equal(take_reservation(&c, 6), RF_FENCE_OK);
	assert_rules(&c, 6);
	/* after a boot the nexuses may be others */
	host_start(&c, 3, 12, 2);
	assert_int_equal(take_reservation(&c, 7), RF_FENCE_OK);
	assert_rules(&c, 7);
}

/* Seen of Linux before NVMe's "do not retry" was masked out: a conflict is any error. */
static void conflict_reported_as_generic_error(void **state)
{
	t.hides_conflicts = true;
	after_restart(state);
}

static void all_paths(void **state)
{
	(void)state;
	take_reservation(&c, 5);
	assert_int_equal(take_reservation(&a, 6), RF_FENCE_OK);
	assert_rules(&a, 6);
	assert_false(may_write(&c));
	assert_int_equal(take_reservation(&c, 7), RF_FENCE_OK);
	assert_rules(&c, 7);
	assert_int_equal(t.key[8], t.key[9]);
}

/* ---- odd answers ---- */

static void unit_attention(void **state)
{
	(void)state;
	take_reservation(&a, 5);
	t.attention[4] = 3;
	assert_int_equal(take_reservation(&b, 6), RF_FENCE_OK);
	assert_rules(&b, 6);
	assert_int_equal(take_reservation(&a, 7),
			 RF_FENCE_OK); /* a has one: it was preempted */
	assert_rules(&a, 7);
}

static void error_hides_success(void **state)
{
	(void)state;
	take_reservation(&a, 5);
	t.false_status_verb = RF_PR_REGISTER;
	t.false_status = RF_PR_AMBIGUOUS;
	t.false_status_count = 1;
	assert_int_equal(take_reservation(&b, 6), RF_FENCE_OK);
	assert_rules(&b, 6);
}

static void target_without_reservations(void **state)
{
	(void)state;
	t.no_pr = true;
	assert_int_equal(take_reservation(&a, 5), RF_FENCE_UNSUPPORTED);
	assert_true(a.pr.is_unsupported);
	assert_int_equal(a.pr.key, 0);
	rf_pr_revoke(&a.pr, 5, &a.a); /* or its node could never end */
	assert_int_equal(a.a.result, RF_FENCE_OK);
}

static void dead_paths(void **state)
{
	(void)state;
	take_reservation(&a, 5);
	t.dead[8] = true;
	assert_int_equal(take_reservation(&c, 6), RF_FENCE_OK);
	assert_int_equal(t.key[9], key(3, 6));
	assert_int_equal(t.key[0], 0);
	t.dead[9] = true;
	assert_false(check_reservation(&c)); /* cut off: that proves nothing */
	assert_int_equal(take_reservation(&c, 7), RF_FENCE_UNCERTAIN);
	c.paths = 0;
	assert_int_equal(take_reservation(&c, 8), RF_FENCE_FAILED);
}

/* ---- others ---- */

static void newer_epoch_wins(void **state)
{
	(void)state;
	take_reservation(&a, 9);
	assert_int_equal(take_reservation(&b, 8), RF_FENCE_STALE);
	assert_int_equal(b.a.epoch, 9);
	assert_rules(&a, 9);
	assert_int_equal(take_reservation(&b, 10), RF_FENCE_OK);
	assert_rules(&b, 10);
}

static void b_takes_8(void)
{
	t.injected_event = NULL;
	assert_int_equal(take_reservation(&b, 8), RF_FENCE_OK);
}

/* A newer claim at every point of an older one's takeover: the newer one rules. */
static void two_nodes_claim_concurrently(void **state)
{
	(void)state;
	for (unsigned n = 1; n <= 12; n++) {
		begin(NULL);
		take_reservation(&c, 5);
		check_reservation(&a);
		t.commands_until_event = n;
		t.injected_event = b_takes_8;
		take_reservation(&a, 7);
		if (t.injected_event) /* a was through before */
			b_takes_8();
		check_reservation(&b);
		assert_rules(&b, 8);
		assert_true(a.pr.key != key(1, 7) || check_reservation(&a));
		assert_int_equal(a.pr.key, 0);
		assert_false(may_write(&a));
	}
}

static void a_takes_7(void)
{
	take_reservation(&a, 7);
}

/* And the other way round: the late, stale one must not harm the newer one. */
static void stale_claim_meanwhile(void **state)
{
	(void)state;
	for (unsigned n = 1; n <= 8; n++) {
		begin(NULL);
		take_reservation(&c, 5);
		check_reservation(&a);
		t.commands_until_event = n;
		t.injected_event = a_takes_7;
		assert_int_equal(take_reservation(&b, 8), RF_FENCE_OK);
		assert_false(check_reservation(&b));
		assert_rules(&b, 8);
		assert_false(may_write(&a));
	}
}

static void foreign_key(void **state)
{
	(void)state;
	t.key[15] = 0xabcdef;
	assert_int_equal(take_reservation(&a, 5), RF_FENCE_FAILED);
	assert_non_null(strstr(a.a.text, "foreign key 0x0000000000abcdef"));
	assert_int_equal(t.key[0], 0);
	assert_int_equal(t.key[15], 0xabcdef);
	/* the same node number, but of another volume or cluster */
	t.key[15] = rf_pr_key(TAG + 1, 1, 4);
	t.now_ms += 5000;
	assert_int_equal(take_reservation(&a, 5), RF_FENCE_FAILED);
	/* ours, but two hosts with one node id */
	t.key[15] = key(2, 5);
	t.now_ms += 5000;
	assert_int_equal(take_reservation(&a, 5), RF_FENCE_FAILED);
	assert_non_null(strstr(a.a.text, "is also registered with epoch"));
}

/* The array would reject the writes of a node that leads with its gate alone. */
static void foreign_key_forbids_leading(void **state)
{
	(void)state;
	take_reservation(&a, 5);
	t.key[15] = 0xabcdef;
	t.now_ms += 5000;
	assert_int_equal(take_reservation(&b, 6), RF_FENCE_FAILED);
	assert_int_equal(b.a.error, EBADE);
	assert_int_equal(take_reservation(&a, 7), RF_FENCE_FAILED);
	assert_int_equal(a.a.error, EBUSY);
}

/* The doctor's: harmless, and dropped. */
static void test_key(void **state)
{
	(void)state;
	t.key[15] = rf_pr_key_for_test(12345);
	assert_int_equal(take_reservation(&a, 5), RF_FENCE_OK);
	assert_rules(&a, 5);
	t.key[15] = rf_pr_key_for_test(12345); /* tried while somebody leads */
	assert_int_equal(take_reservation(&b, 6), RF_FENCE_OK);
	assert_rules(&b, 6);
}

static void foreign_type(void **state)
{
	(void)state;
	t.key[15] = key(4, 1);
	t.holder = 15;
	t.type = 1;
	assert_int_equal(take_reservation(&a, 5), RF_FENCE_FAILED);
	assert_non_null(strstr(a.a.text, "type 1"));
}

static void epoch_does_not_fit(void **state)
{
	(void)state;
	/* its low bits are those of an epoch that rules */
	take_reservation(&a, 5);
	memset(&a.a, 0, sizeof(a.a));
	rf_pr_verify(&a.pr, RF_PR_EPOCH_MAX + 1 + 5, &a.a);
	assert_int_equal(a.a.result, RF_FENCE_FAILED);
	rf_pr_verify(&a.pr, 5, &a.a);
	assert_int_equal(a.a.result, RF_FENCE_OK);
	assert_int_equal(take_reservation(&a, RF_PR_EPOCH_MAX + 1), RF_FENCE_FAILED);
	assert_int_equal(take_reservation(&a, 0), RF_FENCE_FAILED);
	assert_int_equal(take_reservation(&a, RF_PR_EPOCH_MAX), RF_FENCE_OK);
}

/* ---- while leading ---- */

static void preempted_node_detects_loss(void **state)
{
	(void)state;
	take_reservation(&a, 5);
	assert_false(check_reservation(&a));
	take_reservation(&b, 6);
	assert_true(check_reservation(&a));
	assert_non_null(strstr(a.a.text, "epoch 6"));
	assert_int_equal(a.a.epoch, 5);
	assert_false(check_reservation(&a)); /* said once */
}

static void target_loses_reservations(void **state)
{
	(void)state;
	take_reservation(&a, 5);
	memset(t.key, 0, sizeof(t.key));
	t.holder = -1;
	assert_true(check_reservation(&a));
	assert_non_null(strstr(a.a.text, "the array dropped key"));
	assert_int_equal(take_reservation(&a, 6), RF_FENCE_OK);
	assert_rules(&a, 6);
}

/* The session of one path ends, and the host comes back through another nexus: what was
 * registered through the old one still stands, and counts for nobody. */
static void session_is_new(void **state)
{
	(void)state;
	for (unsigned changed = 8; changed <= 9; changed++) {
		begin(NULL);
		take_reservation(&c, 7);
		assert_false(check_reservation(&c));
		assert_false(check_reservation(&c)); /* both sessions are known */
		t.key[12] = t.key[changed];
		t.key[changed] = 0;
		if (t.holder == (int)changed)
			t.holder = 12;
		t.condition[changed].events++; /* A write has failed. */
		assert_true(check_reservation(&c));
		assert_non_null(strstr(c.a.text, "a new session of this host"));
		assert_int_equal(c.a.epoch, 7);
		assert_int_equal(c.pr.key, 0);
		assert_true(t.holder >= 0 && t.key[t.holder] == key(3, 7)); /* shut for all */
		assert_int_equal(take_reservation(&c, 8), RF_FENCE_OK);
		assert_rules(&c, 8);
	}
}

/* Preempted just before it would have found out: the newer one is what it says. */
static void new_session_of_preempted_node(void **state)
{
	(void)state;
	take_reservation(&c, 7);
	check_reservation(&b);
	t.condition[8].events++;
	t.commands_until_event = 2; /* A read precedes the test of the session. */
	t.injected_event = b_takes_8;
	assert_true(check_reservation(&c));
	assert_int_equal(c.a.result, RF_FENCE_STALE);
	assert_rules(&b, 8);
}

/* Linux's NVMe target. */
static void holder_is_preempted_last(void **state)
{
	(void)state;
	t.ignores_preempt = t.array.is_nvme = true;
	take_reservation(&b, 5);
	t.key[0] = key(1, 4); /* on either side of the holder */
	t.key[8] = t.key[9] = key(3, 3);
	t.now_ms += 5000;
	assert_int_equal(take_reservation(&a, 6), RF_FENCE_OK);
	assert_rules(&a, 6);
	t.key[4] = key(2, 4);
	t.key[8] = key(3, 3);
	host_start(&b, 2, 4, 1);
	assert_int_equal(take_reservation(&b, 7), RF_FENCE_OK);
	assert_rules(&b, 7);
}

static void late_registrant_is_dropped(void **state)
{
	(void)state;
	take_reservation(&a, 5);
	t.key[4] = key(2, 4); /* stale, and dead before it could step back */
	assert_false(check_reservation(&a));
	assert_rules(&a, 5);
}

static void corrupt_reservation_is_named(void **state)
{
	(void)state;
	take_reservation(&a, 5);
	t.type = 0;
	assert_int_equal(take_reservation(&b, 6), RF_FENCE_FAILED);
	assert_non_null(strstr(b.a.text, "corrupt reservation (type 0)"));
}

static void late_nvme_key_is_removed_by_its_host(void **state)
{
	(void)state;
	t.ignores_preempt = t.array.is_nvme = true;
	take_reservation(&a, 5);
	t.key[4] = key(2, 4);
	assert_false(check_reservation(&a));
	assert_int_equal(t.key[4], key(2, 4));
	assert_false(check_reservation(&b));
	assert_rules(&a, 5);
}

static void holder_never_unregisters(void **state)
{
	(void)state;
	take_reservation(&a, 5);
	rf_pr_revoke(&a.pr, 5, &a.a);
	assert_int_equal(a.a.result, RF_FENCE_OK);
	assert_int_equal(t.holder, 0);
	assert_false(may_write(&b));
	take_reservation(&b, 6);
	check_reservation(&a);
	rf_pr_revoke(&a.pr, 5, &a.a);
	assert_int_equal(a.a.result, RF_FENCE_STALE);
	assert_int_equal(a.a.epoch, 6);
	rf_pr_verify(&b.pr, 6, &b.a);
	assert_int_equal(b.a.result, RF_FENCE_OK);
	rf_pr_verify(&a.pr, 5, &a.a);
	assert_int_equal(a.a.result, RF_FENCE_STALE);
	t.dead[0] = true;
	check_reservation(&a);
	rf_pr_revoke(&a.pr, 5, &a.a); /* A leader without paths can give up. */
	assert_int_equal(a.a.result, RF_FENCE_OK);
}

int main(void)
{
#define TEST(f) cmocka_unit_test_setup(f, begin)
	const struct CMUnitTest tests[] = {
		TEST(first_leader),
		TEST(command_budget),
		TEST(key_moves_in_place),
		TEST(after_restart),
		TEST(conflict_reported_as_generic_error),
		TEST(all_paths),
		TEST(unit_attention),
		TEST(error_hides_success),
		TEST(target_without_reservations),
		TEST(dead_paths),
		TEST(newer_epoch_wins),
		TEST(two_nodes_claim_concurrently),
		TEST(stale_claim_meanwhile),
		TEST(foreign_key),
		TEST(foreign_key_forbids_leading),
		TEST(test_key),
		TEST(foreign_type),
		TEST(epoch_does_not_fit),
		TEST(preempted_node_detects_loss),
		TEST(target_loses_reservations),
		TEST(session_is_new),
		TEST(new_session_of_preempted_node),
		TEST(holder_is_preempted_last),
		TEST(late_registrant_is_dropped),
		TEST(corrupt_reservation_is_named),
		TEST(late_nvme_key_is_removed_by_its_host),
		TEST(holder_never_unregisters),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
