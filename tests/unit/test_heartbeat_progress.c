/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tests that a stalled disk heartbeat is detected whatever its cause, and that a restart of the
 * daemon is requested only if it would help.
 */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "daemon/storage/heartbeat_progress.h"

#define MS 1000000ull
#define SUSPECT_MS 350u
#define LEASE_MS 1000u
#define BEAT_MS 100u

/* An hour after boot, beating. */
struct life {
	struct rf_heartbeat_progress p;
	uint64_t now, seq;
};

static struct life started(uint32_t disks)
{
	struct life l = {.now = 3600 * 1000 * MS};

	rf_heartbeat_progress_init(&l.p, disks, SUSPECT_MS, LEASE_MS);
	rf_heartbeat_progress_advance(&l.p, ++l.seq, l.now);
	return l;
}

/* For so many beats every disk gives the same answer; the heartbeat stands still. */
static void still(struct life *l, unsigned beats, uint32_t disks, int status)
{
	while (beats--) {
		l->now += BEAT_MS * MS;
		for (uint32_t d = 0; d < disks; d++)
			rf_heartbeat_progress_on_io(&l->p, d, status, false, l->now);
		rf_heartbeat_progress_advance(&l->p, l->seq, l->now);
	}
}

static void advancing_heartbeat_is_healthy(void **state)
{
	struct life l = started(1);

	(void)state;
	for (int i = 0; i < 1000; i++) {
		still(&l, 1, 1, 0);
		assert_false(rf_heartbeat_progress_is_stalled(&l.p, l.now) ||
			     rf_heartbeat_progress_is_lost(&l.p, l.now));
		rf_heartbeat_progress_advance(&l.p, ++l.seq, l.now);
		assert_int_equal(rf_heartbeat_progress_age_ns(&l.p, l.now), 0);
	}
}

/* What 32,768 uses of an operation once did: the disk has answered, the core never heard. */
static void lost_completions_need_restart(void **state)
{
	struct life l = started(1);

	(void)state;
	still(&l, 3, 1, 0);
	assert_false(rf_heartbeat_progress_is_stalled(&l.p, l.now));
	still(&l, 1, 1, 0);
	assert_true(rf_heartbeat_progress_is_stalled(&l.p, l.now));
	still(&l, 15, 1, 0);
	assert_false(rf_heartbeat_progress_is_lost(&l.p, l.now)); /* not before two leases */
	still(&l, 1, 1, 0);
	assert_true(rf_heartbeat_progress_is_lost(&l.p, l.now));
	rf_heartbeat_progress_advance(&l.p, ++l.seq, l.now);
	assert_false(rf_heartbeat_progress_is_stalled(&l.p, l.now) ||
		     rf_heartbeat_progress_is_lost(&l.p, l.now));
}

/* Nor when it does not even ask any more, or has no room of its own left to ask. */
static void no_io_needs_restart(void **state)
{
	struct life l = started(1), full = started(1);

	(void)state;
	l.now += 3 * LEASE_MS * MS;
	assert_true(rf_heartbeat_progress_is_lost(&l.p, l.now));
	still(&full, 30, 1, -EBUSY);
	assert_true(rf_heartbeat_progress_is_lost(&full.p, full.now));
}

static void a_disk_that_is_gone_is_waited_for(void **state)
{
	static const int gone[] = {-EIO, -ENODEV, -EROFS, -EBADE};

	(void)state;
	for (size_t i = 0; i < sizeof(gone) / sizeof(*gone); i++) {
		struct life l = started(1);

		still(&l, 36000, 1, gone[i]); /* an hour */
		assert_true(rf_heartbeat_progress_is_stalled(&l.p, l.now));
		assert_false(rf_heartbeat_progress_is_lost(&l.p, l.now));
	}
}

/* Most of three decide, as they do about the heartbeat itself. */
static void the_majority_of_the_disks_counts(void **state)
{
	struct life one = started(3), two = started(3);

	(void)state;
	for (int i = 0; i < 40; i++) {
		still(&one, 1, 1, -EIO);
		still(&two, 1, 2, -EIO);
	}
	assert_true(rf_heartbeat_progress_is_lost(&one.p, one.now));
	assert_false(rf_heartbeat_progress_is_lost(&two.p, two.now));
}

/* Told once as beyond its deadline, then nothing: for an hour. When it comes back there is
 * as much patience as at first. */
static void a_disk_that_hangs_is_waited_for(void **state)
{
	struct life l = started(1);

	(void)state;
	l.now += LEASE_MS * MS;
	assert_false(rf_heartbeat_needs_probe(&l.p, 0, l.now));
	rf_heartbeat_progress_on_io(&l.p, 0, -ETIME, false, l.now);
	l.now += 3600 * 1000 * MS;
	assert_true(rf_heartbeat_progress_is_stalled(&l.p, l.now));
	assert_true(rf_heartbeat_needs_probe(&l.p, 0, l.now)); /* and nobody answers that */
	assert_false(rf_heartbeat_progress_is_lost(&l.p, l.now));
	rf_heartbeat_progress_on_io(&l.p, 0, 0, true, l.now);
	assert_false(rf_heartbeat_progress_is_lost(&l.p, l.now));
	still(&l, 20, 1, 0);
	assert_true(rf_heartbeat_progress_is_lost(&l.p, l.now));
}

/* Everybody else can read it, only to this daemon nothing comes back. */
static void successful_probe_needs_restart(void **state)
{
	struct life l = started(1);

	(void)state;
	l.now += LEASE_MS * MS;
	rf_heartbeat_progress_on_io(&l.p, 0, -ETIME, false, l.now);
	l.now += LEASE_MS * MS;
	rf_heartbeat_progress_on_probe(&l.p, 0, l.now);
	assert_false(rf_heartbeat_needs_probe(&l.p, 0, l.now));
	l.now += 2 * LEASE_MS * MS - 1;
	assert_false(rf_heartbeat_progress_is_lost(
		&l.p, l.now)); /* it may only just have come back */
	l.now++;
	assert_true(rf_heartbeat_progress_is_lost(&l.p, l.now));
}

/* A pool that is full: reads go on, writes hang. Not to be told from lost answers. */
static void writes_that_hang_alone_are_waited_for(void **state)
{
	struct life l = started(1);

	(void)state;
	still(&l, 10, 1, 0);
	rf_heartbeat_progress_on_io(&l.p, 0, -ETIME, false, l.now);
	rf_heartbeat_progress_on_probe(&l.p, 0, l.now);
	still(&l, 36000, 1, 0);
	assert_true(rf_heartbeat_progress_is_stalled(&l.p, l.now));
	assert_false(rf_heartbeat_progress_is_lost(&l.p, l.now));
}

static void reset_after_process_stall(void **state)
{
	struct life l = started(1);

	(void)state;
	l.now += 7200 * 1000 * MS;
	rf_heartbeat_progress_reset(&l.p, l.now);
	assert_false(rf_heartbeat_progress_is_stalled(&l.p, l.now));
	still(&l, 4, 1, 0);
	assert_true(rf_heartbeat_progress_is_stalled(&l.p, l.now));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(advancing_heartbeat_is_healthy),
		cmocka_unit_test(lost_completions_need_restart),
		cmocka_unit_test(no_io_needs_restart),
		cmocka_unit_test(a_disk_that_is_gone_is_waited_for),
		cmocka_unit_test(the_majority_of_the_disks_counts),
		cmocka_unit_test(a_disk_that_hangs_is_waited_for),
		cmocka_unit_test(successful_probe_needs_restart),
		cmocka_unit_test(writes_that_hang_alone_are_waited_for),
		cmocka_unit_test(reset_after_process_stall),
	};

	cmocka_set_message_output(CM_OUTPUT_TAP);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
