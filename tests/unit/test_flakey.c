/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tests that a dm-flakey gate never stays open beyond its deadline, wherever its fencer is
 * paused. The mock kernel counts time from the load of a table, as dm-flakey does.
 */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <sys/mman.h>
#include <time.h>

#include <cmocka.h>

#include "fence/fencer/gate/flakey.h"

#define MS 1000000ull

static struct loaded {
	struct rf_dm_table table;
	uint64_t down_ns;
} live, inactive;
static uint64_t now_ns, pause_ns;
static unsigned pauses; /* a bit for each moment, the next one lowest */
static bool cleared_by_another;

static void moment(void)
{
	now_ns += pauses & 1 ? pause_ns : MS;
	pauses >>= 1;
}

int __wrap_clock_gettime(clockid_t clock, struct timespec *t);
int __wrap_clock_gettime(clockid_t clock, struct timespec *t)
{
	assert_int_equal(clock, CLOCK_BOOTTIME);
	*t = (struct timespec){(time_t)(now_ns / RF_FLAKEY_NS_PER_S),
			       (long)(now_ns % RF_FLAKEY_NS_PER_S)};
	moment();
	return 0;
}

int __wrap_open(const char *path, int flags, ...);
int __wrap_open(const char *path, int flags, ...)
{
	(void)flags;
	return memfd_create(path, 0);
}

int rf_dm_get_table(const char *name, struct rf_dm_table *table)
{
	(void)name;
	*table = live.table;
	return 0;
}

int rf_dm_preload(const char *name, const struct rf_dm_table *table)
{
	unsigned up = 0, down = 0;

	(void)name;
	assert_int_equal(sscanf(table->target[0].params, "8:0 0 %u %u", &up, &down), 2);
	assert_in_range((uint64_t)up + down, 100 * 365 * 86400ull, UINT32_MAX);
	inactive = (struct loaded){*table, up ? now_ns + up * RF_FLAKEY_NS_PER_S : 0};
	moment();
	return 0;
}

void rf_dm_clear_inactive_table(const char *name)
{
	(void)name;
	inactive.table.target_count = 0;
}

int rf_dm_swap_table(const char *name, uint32_t limit_ms)
{
	(void)limit_ms;
	if (inactive.table.target_count && !cleared_by_another)
		live = inactive;
	rf_dm_clear_inactive_table(name);
	return 0;
}

static struct rf_flakey closed(void)
{
	struct rf_flakey f = {.sectors = 2048, .data = "8:0 0"};

	now_ns = 20 * 365 * 86400 * RF_FLAKEY_NS_PER_S; /* up for twenty years */
	live.down_ns = 0;
	rf_flakey_build_table(&f, &live.table);
	return f;
}

static void open_with_pauses(unsigned where, uint64_t ahead_ns)
{
	struct rf_flakey f = closed();
	uint64_t deadline = now_ns + ahead_ns, until = 0;
	int r;

	pauses = where;
	r = rf_flakey_open("v", &f, deadline, 1000, &until);
	assert_int_equal(inactive.table.target_count, 0);
	if (r) {
		assert_int_equal(r, -ETIME);
		assert_int_equal(live.down_ns, 0);
		assert_true(where || ahead_ns < 1100 * MS);
		return;
	}
	assert_in_range(live.down_ns, until, deadline);
	assert_true(live.down_ns <= f.end_s * RF_FLAKEY_NS_PER_S);
	assert_true(where || deadline - until < 1200 * MS);
}

static void never_beyond_the_deadline(void **state)
{
	(void)state;
	for (pause_ns = 50 * MS; pause_ns < 30000 * MS; pause_ns *= 3)
		for (uint64_t ahead = 0; ahead <= 10000 * MS; ahead += 370 * MS)
			for (unsigned where = 0; where < 512; where++)
				open_with_pauses(where, ahead);
}

static void concurrent_table_changes(void **state)
{
	struct rf_flakey f = closed(), successor;
	uint64_t until;

	(void)state;
	pauses = 0;
	assert_int_equal(rf_flakey_open("v", &f, now_ns + 9000 * MS, 1000, &until), 0);
	successor = f;
	cleared_by_another = true;
	assert_int_equal(rf_flakey_close("v", &successor, RF_FLAKEY_REVOKED, 1000), -ESHUTDOWN);
	cleared_by_another = false;
	assert_int_equal(rf_flakey_close("v", &successor, RF_FLAKEY_REVOKED, 1000), 0);
	assert_int_equal(rf_flakey_open("v", &f, now_ns + 9000 * MS, 1000, &until), -ESHUTDOWN);
	assert_int_equal(live.down_ns, 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(never_beyond_the_deadline),
		cmocka_unit_test(concurrent_table_changes),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
