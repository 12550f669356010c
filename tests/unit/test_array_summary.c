/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests the times, warnings and refusals that `init` and `doctor` derive from an array. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "tools/cli/lib/cluster/array_risks.h"

/* cmocka defines a macro named fail, which would replace the declaration in tool.h. */
#include <cmocka.h>

#define GRACE_MS 2000u

static struct array_probe probe;

static struct rf_array make_tested_array(const char *vendor, bool is_pool, bool has_abort)
{
	return (struct rf_array){
		.target = rf_array_find_target(vendor, "VIRTUAL-DISK", "", false),
		.is_pool = is_pool,
		.test = {.is_done = true,
			 .can_preempt = true,
			 .has_abort = has_abort,
			 .answer = {RF_ARRAY_REJECTED, RF_ARRAY_REJECTED, RF_ARRAY_REJECTED}}};
}

static uint32_t summarize(const struct rf_array *array)
{
	probe = (struct array_probe){0};
	return array_summarize(&probe, array, GRACE_MS);
}

static bool has_finding(enum doctor_verdict verdict, const char *text)
{
	for (const struct array_finding *f = probe.finding; f < probe.finding + probe.findings;
	     f++)
		if (f->verdict == verdict && (strstr(f->text, text) || strstr(f->advice, text)))
			return true;
	return false;
}

static void takeover_waits_only_without_a_trusted_abort(void **state)
{
	struct rf_array array = make_tested_array("SCST_BIO", false, true);

	(void)state;
	assert_int_equal(summarize(&array), 30000);
	assert_true(has_finding(DOCTOR_PASS, "another controller"));
	array.drain = RF_ARRAY_DRAIN_ABORT;
	assert_int_equal(summarize(&array), 0);
	array = make_tested_array("LIO-ORG", false, true);
	assert_int_equal(summarize(&array), 0);
	array = make_tested_array("ACME", false, true);
	assert_int_equal(summarize(&array), GRACE_MS);
	assert_true(has_finding(DOCTOR_PASS, "waits 2.0 s"));
	array = make_tested_array("ACME", false, false);
	assert_int_equal(summarize(&array), 30000);
	assert_true(has_finding(DOCTOR_PASS, "does not support PREEMPT AND ABORT"));
}

static void eviction_without_abort_or_reset_waits_30_seconds(void **state)
{
	struct rf_array array = make_tested_array("ACME", true, false);

	(void)state;
	assert_int_equal(summarize(&array), 30000);
	array.test.has_abort = true;
	assert_int_equal(summarize(&array), GRACE_MS);
	array.drain = RF_ARRAY_DRAIN_ABORT;
	assert_int_equal(summarize(&array), 0);
	array = make_tested_array("SCST_BIO", true, true);
	assert_int_equal(summarize(&array), 30000);
	array = make_tested_array("LIO-ORG", true, true);
	array.is_iscsi = true;
	assert_int_equal(summarize(&array), 30000);
	assert_true(has_finding(DOCTOR_WARN, "ImmediateData"));
	array.immediate_kb = 64;
	assert_int_equal(summarize(&array), 0);
	assert_true(has_finding(DOCTOR_PASS, "logical unit reset"));
}

static void only_a_test_supports_the_claim(void **state)
{
	struct rf_array array = make_tested_array("ACME", false, true);

	(void)state;
	summarize(&array);
	assert_true(has_finding(DOCTOR_PASS, "rejected its WRITE, WRITE SAME and UNMAP"));
	array.test.answer[RF_ARRAY_WRITE] = RF_ARRAY_ACCEPTED;
	summarize(&array);
	assert_true(has_finding(DOCTOR_FAIL, "accepts WRITE from"));
	array.test = (struct rf_array_test){0};
	summarize(&array);
	assert_true(has_finding(DOCTOR_WARN, "--test-array"));
	assert_false(has_finding(DOCTOR_PASS, "rejected its WRITE"));
	array = make_tested_array("IET", true, false);
	summarize(&array);
	assert_true(has_finding(DOCTOR_FAIL, "tgt corrupts"));
}

static struct fence_facts facts;

static int check_risks(bool untested_array, bool key_loss)
{
	return array_check_risks(&facts, "/dev/data",
				 &(struct accepted_risks){.untested_array = untested_array,
							  .key_loss = key_loss});
}

static void each_risk_needs_its_own_acceptance(void **state)
{
	(void)state;
	facts.array.test.is_done = true;
	assert_int_equal(check_risks(false, false), 0);
	facts.probe.lacks_aptpl = true;
	assert_int_equal(check_risks(true, false), RF_EXIT_UNSAFE);
	assert_int_equal(check_risks(false, true), 0);
	facts.array.test.is_done = false;
	assert_int_equal(check_risks(false, true), RF_EXIT_UNSAFE);
	assert_int_equal(check_risks(true, true), 0);
	facts.probe.lacks_aptpl = false;
	assert_int_equal(check_risks(false, true), RF_EXIT_UNSAFE);
	assert_int_equal(check_risks(true, false), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(takeover_waits_only_without_a_trusted_abort),
		cmocka_unit_test(eviction_without_abort_or_reset_waits_30_seconds),
		cmocka_unit_test(each_risk_needs_its_own_acceptance),
		cmocka_unit_test(only_a_test_supports_the_claim),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
