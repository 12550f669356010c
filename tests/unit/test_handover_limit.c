/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tests that handovers caused by a failed health check do not flap
 * (daemon/health/handover_limit.c).
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "daemon/lib/format/timing.h"
#include "daemon/health/handover_limit.h"
#include "ringfence/format.h"

#define S_NS (1000 * RF_MS_NS)
#define NEWS_MS 300u
#define OUTAGE_MS 60000u /* begins then */

static struct rf_hooks_config config(uint32_t failures)
{
	return (struct rf_hooks_config){.health_interval_ms = 1000,
					.health_timeout_ms = 800,
					.health_failures = failures,
					.health_window_ms = 2000 * failures};
}

/* One verdict a second: . passes, x fails, X fails and is enough. */
static void verdicts(uint32_t failures, const char *row)
{
	struct rf_hooks_config c = config(failures);
	struct rf_check_results v = {0};

	for (uint64_t now = S_NS; *row; row++, now += S_NS)
		assert_int_equal(rf_check_results_add(&v, &c, *row == '.', now), *row == 'X');
}

static void failures_count_within_the_window(void **state)
{
	(void)state;
	verdicts(0, "xxxxxxxx");
	verdicts(1, ".X.XX");
	verdicts(3, "xxXX.X.......xx");
	verdicts(3, "x.x.X.X");
	verdicts(3, "x...x...x...x...x");
	verdicts(RF_HEALTH_FAILURES_MAX, "xxxxxxxxxxxxxxxxxxxxxxxxxxxxxXXX");
}

static bool away(uint32_t ms, uint32_t lasts_ms)
{
	return ms >= OUTAGE_MS && ms < OUTAGE_MS + lasts_ms;
}

/* The other host checks `phase` later, and needs its whole timeout to fail. */
static bool known_barred(uint32_t ms, uint32_t phase_ms, uint32_t lasts_ms)
{
	bool barred = false;

	for (uint32_t at = phase_ms; at < ms; at += 1000)
		if (at + (away(at, lasts_ms) ? 800 : 0) + NEWS_MS <= ms)
			barred = away(at, lasts_ms);
	return barred;
}

static bool leaves(uint32_t failures, uint32_t phase_ms, uint32_t here_ms, uint32_t there_ms)
{
	struct rf_hooks_config c = config(failures);
	struct rf_check_results v = {0};
	uint64_t unfit_ns = 0;

	for (uint32_t ms = 1000; ms < 2 * OUTAGE_MS; ms += 1000) {
		if (known_barred(ms, phase_ms, there_ms))
			unfit_ns = ms * RF_MS_NS;
		if (rf_check_results_add(&v, &c, !away(ms, here_ms), ms * RF_MS_NS) &&
		    rf_check_results_are_worse(&v, &c, unfit_ns, NEWS_MS * RF_MS_NS,
					       ms * RF_MS_NS))
			return true;
	}
	return false;
}

static void common_failure_causes_no_handover(void **state)
{
	(void)state;
	for (uint32_t failures = 1; failures <= 4; failures++)
		for (uint32_t phase_ms = 0; phase_ms < 1000; phase_ms += 90) {
			for (uint32_t ms = 100; ms < 9000; ms += 130)
				assert_false(leaves(failures, phase_ms, ms, ms));
			assert_true(leaves(failures, phase_ms, 4000, 0));
			assert_true(leaves(failures, phase_ms, 20000, 10000));
		}
}

/* It is asked every second whether it may. */
static void a_day_of_failures_keeps_the_limit(void **state)
{
	(void)state;
	for (uint32_t most = 1; most <= RF_HEALTH_HANDOVERS_MAX; most += 29) {
		struct rf_handover_history l = {0};
		uint64_t epoch = 0;

		for (uint64_t now = 0; now < 24 * RF_HOUR_NS; now += S_NS)
			if (rf_handover_history_count(&l, now) < most)
				rf_handover_history_add(&l, (struct rf_handover_entry){
								    ++epoch, now + RF_HOUR_NS,
								    1, RF_CAUSE_UNHEALTHY});
		assert_int_equal(epoch, 24 * most);
	}
}

/* As one is that a clock far ahead has written. */
static void an_entry_that_is_read_again_ends_in_time(void **state)
{
	struct rf_handover_history l = {0};

	(void)state;
	rf_handover_history_add(&l,
				(struct rf_handover_entry){7, 100, 2, RF_CAUSE_START_FAILED});
	rf_handover_history_add(&l, (struct rf_handover_entry){5, 90, 2, RF_CAUSE_UNHEALTHY});
	rf_handover_history_add(&l,
				(struct rf_handover_entry){7, 200, 2, RF_CAUSE_START_FAILED});
	assert_int_equal(rf_handover_history_count(&l, 50), 2);
	assert_int_equal(rf_handover_history_cause(&l, 2, 50), RF_CAUSE_START_FAILED);
	assert_int_equal(rf_handover_history_cause(&l, 1, 50), RF_CAUSE_NONE);
	assert_int_equal(rf_handover_history_cause(&l, 2, 100), RF_CAUSE_NONE);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(failures_count_within_the_window),
		cmocka_unit_test(common_failure_causes_no_handover),
		cmocka_unit_test(a_day_of_failures_keeps_the_limit),
		cmocka_unit_test(an_entry_that_is_read_again_ends_in_time),
	};

	cmocka_set_message_output(CM_OUTPUT_TAP);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
