/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tests the epoch lock (epoch_lock.h) with concurrent threads. A change of epoch must drain the
 * writes of the old epoch and reject later ones.
 */
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <setjmp.h>
#include <cmocka.h>

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "fence/nbdkit/epoch_lock.h"

#define WRITERS 6
#define EPOCHS 60u

static struct rf_epoch_lock epoch_lock;
static struct rf_sync durable;
static int fd;

static int setup(void **state)
{
	char path[] = "/tmp/rf-latch.XXXXXX";

	(void)state;
	fd = mkstemp(path);
	assert_true(fd >= 0);
	unlink(path);
	assert_int_equal(rf_sync_open(&durable, fd), 0);
	return rf_epoch_lock_init(&epoch_lock);
}

static int teardown(void **state)
{
	(void)state;
	rf_sync_close(&durable);
	close(fd);
	return 0;
}

static struct rf_owner make_owner(uint64_t epoch, uint32_t node, uint64_t incarnation)
{
	return (struct rf_owner){.epoch = epoch, .node = node, .incarnation = incarnation};
}

static void test_admission(void **state)
{
	struct rf_epoch_lock_view v = {.state = RF_EPOCH_LOCK_IDLE,
				       .owner = make_owner(5, 0, 0)};
	struct rf_owner same = make_owner(5, 1, 7), older = make_owner(4, 1, 7),
			newer = make_owner(6, 1, 7);
	struct rf_owner other_incarnation = make_owner(5, 1, 8), node = make_owner(5, 2, 7);

	(void)state;
	assert_int_equal(rf_epoch_lock_compare(&v, &older), RF_EPOCH_LOCK_STALE);
	assert_int_equal(rf_epoch_lock_compare(&v, &same),
			 RF_EPOCH_LOCK_NEWER); /* the floor itself */
	assert_int_equal(rf_epoch_lock_compare(&v, &newer), RF_EPOCH_LOCK_NEWER);
	v = (struct rf_epoch_lock_view){.state = RF_EPOCH_LOCK_SERVING, .owner = same};
	assert_int_equal(rf_epoch_lock_compare(&v, &older), RF_EPOCH_LOCK_STALE);
	assert_int_equal(rf_epoch_lock_compare(&v, &same), RF_EPOCH_LOCK_SAME);
	assert_int_equal(rf_epoch_lock_compare(&v, &other_incarnation),
			 RF_EPOCH_LOCK_OTHER_OWNER);
	assert_int_equal(rf_epoch_lock_compare(&v, &node), RF_EPOCH_LOCK_OTHER_OWNER);
	assert_int_equal(rf_epoch_lock_compare(&v, &newer), RF_EPOCH_LOCK_NEWER);
	v.state = RF_EPOCH_LOCK_ENDED;
	assert_int_equal(rf_epoch_lock_compare(&v, &same), RF_EPOCH_LOCK_ALREADY_ENDED);
	assert_int_equal(rf_epoch_lock_compare(&v, &other_incarnation),
			 RF_EPOCH_LOCK_OTHER_OWNER);
	assert_int_equal(rf_epoch_lock_compare(&v, &newer), RF_EPOCH_LOCK_NEWER);
}

static enum rf_epoch_lock_verdict move_epoch_lock(struct rf_owner o,
						  enum rf_epoch_lock_state to, int *error)
{
	return rf_epoch_lock_switch(&epoch_lock, &o, to, &durable, error);
}

static void test_epoch_transitions(void **state)
{
	struct rf_owner a = make_owner(3, 1, 7), b = make_owner(4, 2, 8);
	int error;

	(void)state;
	assert_false(rf_epoch_lock_enter(&epoch_lock, &a));
	assert_int_equal(move_epoch_lock(a, RF_EPOCH_LOCK_SERVING, &error), RF_EPOCH_LOCK_SAME);
	assert_true(rf_epoch_lock_enter(&epoch_lock, &a));
	rf_epoch_lock_leave(&epoch_lock);
	assert_int_equal(move_epoch_lock(make_owner(3, 1, 8), RF_EPOCH_LOCK_SERVING, &error),
			 RF_EPOCH_LOCK_OTHER_OWNER);
	assert_int_equal(move_epoch_lock(make_owner(3, 2, 7), RF_EPOCH_LOCK_ENDED, &error),
			 RF_EPOCH_LOCK_OTHER_OWNER);
	assert_int_equal(move_epoch_lock(make_owner(2, 1, 7), RF_EPOCH_LOCK_SERVING, &error),
			 RF_EPOCH_LOCK_STALE);
	assert_int_equal(move_epoch_lock(make_owner(2, 1, 7), RF_EPOCH_LOCK_ENDED, &error),
			 RF_EPOCH_LOCK_SAME);
	assert_true(rf_epoch_lock_enter(&epoch_lock, &a)); /* none of these touched it */
	rf_epoch_lock_leave(&epoch_lock);
	assert_int_equal(move_epoch_lock(a, RF_EPOCH_LOCK_ENDED, &error), RF_EPOCH_LOCK_SAME);
	assert_false(rf_epoch_lock_enter(&epoch_lock, &a));
	assert_int_equal(move_epoch_lock(a, RF_EPOCH_LOCK_SERVING, &error),
			 RF_EPOCH_LOCK_ALREADY_ENDED);
	assert_int_equal(move_epoch_lock(a, RF_EPOCH_LOCK_ENDED, &error), RF_EPOCH_LOCK_SAME);
	assert_int_equal(move_epoch_lock(b, RF_EPOCH_LOCK_SERVING, &error), RF_EPOCH_LOCK_SAME);
	assert_true(rf_epoch_lock_enter(&epoch_lock, &b));
	rf_epoch_lock_leave(&epoch_lock);
	assert_int_equal(rf_epoch_lock_get_view(&epoch_lock).owner.epoch, 4);
}

/* Older writes that are not durable: the newer one is not let in, now or later, and the
 * older one does not go on. */
static void test_sync_fails(void **state)
{
	struct rf_owner a = make_owner(3, 1, 7), b = make_owner(4, 2, 8);
	int error;

	(void)state;
	assert_int_equal(move_epoch_lock(a, RF_EPOCH_LOCK_SERVING, &error), RF_EPOCH_LOCK_SAME);
	rf_sync_set_error(&durable, -EIO);
	move_epoch_lock(b, RF_EPOCH_LOCK_SERVING, &error);
	assert_int_equal(error, -EIO);
	assert_false(rf_epoch_lock_enter(&epoch_lock, &a));
	assert_false(rf_epoch_lock_enter(&epoch_lock, &b));
	assert_int_equal(move_epoch_lock(a, RF_EPOCH_LOCK_SERVING, &error),
			 RF_EPOCH_LOCK_ALREADY_ENDED);
	move_epoch_lock(b, RF_EPOCH_LOCK_SERVING, &error);
	assert_int_equal(error, -EIO);
	move_epoch_lock(b, RF_EPOCH_LOCK_ENDED, &error);
	assert_int_equal(error, -EIO);
	assert_false(rf_epoch_lock_enter(&epoch_lock, &b));
}

/* ---- threads ---- */

static atomic_uint in_flight[EPOCHS + 2]; /* writes inside, by epoch */
static atomic_bool over;

/* Writes of all epochs at once, long enough to overlap always: with a lock that
 * prefers readers no change of epoch would ever come through. */
static void *run_writer_thread(void *arg)
{
	struct timespec nap = {.tv_nsec = 300000};
	unsigned at = (unsigned)(uintptr_t)arg, i;

	for (i = at; !atomic_load(&over); i++) {
		uint64_t now = rf_epoch_lock_get_view(&epoch_lock).owner.epoch;
		uint64_t epoch = now + 1 - i % 3; /* one ahead, now, one behind */
		struct rf_owner o = make_owner(epoch, 1, epoch);

		if (epoch > EPOCHS + 1 || !rf_epoch_lock_enter(&epoch_lock, &o))
			continue;
		atomic_fetch_add(&in_flight[epoch], 1);
		nanosleep(&nap, NULL);
		atomic_fetch_sub(&in_flight[epoch], 1);
		rf_epoch_lock_leave(&epoch_lock);
	}
	return NULL;
}

static void test_switch_drains_writers(void **state)
{
	pthread_t threads[WRITERS];
	unsigned i, k;
	int error;

	(void)state;
	atomic_store(&over, false);
	for (i = 0; i < WRITERS; i++)
		pthread_create(&threads[i], NULL, run_writer_thread, (void *)(uintptr_t)i);
	for (i = 1; i <= EPOCHS; i++) {
		struct rf_owner o = make_owner(i, 1, i);

		assert_int_equal(move_epoch_lock(o, RF_EPOCH_LOCK_SERVING, &error),
				 RF_EPOCH_LOCK_SAME);
		for (k = 0; k < i; k++)
			assert_int_equal(atomic_load(&in_flight[k]), 0);
		if (i % 4)
			continue;
		assert_int_equal(move_epoch_lock(o, RF_EPOCH_LOCK_ENDED, &error),
				 RF_EPOCH_LOCK_SAME);
		for (k = 0; k <= i; k++)
			assert_int_equal(atomic_load(&in_flight[k]), 0);
	}
	atomic_store(&over, true);
	for (i = 0; i < WRITERS; i++)
		pthread_join(threads[i], NULL);
}

#define T(f) cmocka_unit_test_setup_teardown(f, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_admission),
		T(test_epoch_transitions),
		T(test_sync_fails),
		T(test_switch_drains_writers),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
