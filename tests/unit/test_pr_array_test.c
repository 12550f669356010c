/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Runs the steps of the array test on a simulated target. This file replaces write_commands.c.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "fence/fencer/reservation/array_test.h"
#include "fence/fencer/reservation/write_commands.h"
#include "pr_target.h"

static struct host first, second;
static uint8_t medium[2 << 20];
static bool has_silent_hole; /* WRITE SAME changes the medium but reports a conflict. */
static enum rf_pr_status unmap_status;
static unsigned failing_writes; /* This many write commands fail with a temporary error. */
static bool read_ends_outage;   /* The control read returns only when the writes work again. */
static char output[4096];

static bool is_admitted(uint64_t path)
{
	return t.holder < 0 || t.key[path & 0xff];
}

enum rf_pr_status rf_pr_try_write(void *dev, uint64_t path, const struct rf_pr_write_form *form,
				  uint32_t offset, uint8_t *data)
{
	(void)dev;
	if (form->command == RF_ARRAY_UNMAP) {
		t.now_ms += unmap_status == RF_PR_PENDING ? 30000 : 0;
		return unmap_status;
	}
	if (failing_writes && failing_writes--)
		return RF_PR_AMBIGUOUS;
	if (is_admitted(path) || (has_silent_hole && form->command == RF_ARRAY_WRITE_SAME))
		memcpy(medium + offset, data, form->command == RF_ARRAY_EMPTY_WRITE ? 0 : 512);
	return is_admitted(path) ? RF_PR_OK : RF_PR_CONFLICT;
}

enum rf_pr_status rf_pr_test_write(int fd, const struct rf_pr_blockdev *path)
{
	(void)fd, (void)path;
	return RF_PR_UNSUPPORTED;
}

const char *rf_pr_get_path_name(void *dev, uint64_t path)
{
	(void)dev;
	return path & 1 ? "sdb" : "sda";
}

int rf_pr_transfer(void *dev, uint64_t path, bool is_write, uint32_t offset, uint8_t *data,
		   size_t bytes)
{
	(void)dev;
	assert_true(!is_write || is_admitted(path));
	if (read_ends_outage && bytes == RF_PR_WRITE_BYTES)
		failing_writes = 0;
	memcpy(is_write ? medium + offset : data, is_write ? data : medium + offset, bytes);
	return 0;
}

static void record_finding(enum rf_pr_finding finding, const char *text, const char *advice)
{
	(void)finding, (void)advice;
	snprintf(strchr(output, 0), 256, "FAIL %s\n", text);
}

static void record_fact(const char *name, unsigned value)
{
	snprintf(strchr(output, 0), 32, "%s %u\n", name, value);
}

static void run_step(struct host *h, const char *name)
{
	const struct rf_pr_probe probe = {.ops = &sim_ops,
					  .dev = h,
					  .key = rf_pr_key_for_test(0x4200),
					  .report_finding = record_finding,
					  .report_fact = record_fact};

	rf_pr_run_test_step(&probe, name, 0);
}

static int begin(void **state)
{
	(void)state;
	sim_begin();
	host_start(&first, 1, 0, 2);
	host_start(&second, 2, 4, 2);
	memset(medium, 0, sizeof(medium));
	has_silent_hole = read_ends_outage = false;
	unmap_status = RF_PR_UNSUPPORTED;
	failing_writes = 0;
	*output = 0;
	return 0;
}

static void run_all_steps(void)
{
	static const uint64_t no_keys[NEXUS_MAX];
	static const uint8_t zeros[sizeof(medium)];

	run_step(&first, "prepare");
	run_step(&second, "reserve");
	run_step(&first, "preempt");
	run_step(&second, "write");
	run_step(&first, "finish");
	assert_memory_equal(t.key, no_keys, sizeof(no_keys));
	assert_int_equal(t.holder, -1);
	assert_memory_equal(medium, zeros, sizeof(medium));
}

static void correct_array_passes(void **state)
{
	(void)state;
	run_all_steps();
	assert_non_null(strstr(output, "ABORT 1\nREJECTED 0\n"));
	assert_non_null(strstr(output, "REJECTED 1\n"));
	assert_null(strstr(output, "REJECTED 2\n"));
	assert_null(strstr(output, "ACCEPTED"));
	assert_null(strstr(output, "FAIL"));
}

static void ignored_key_is_found(void **state)
{
	(void)state;
	run_step(&first, "prepare");
	run_step(&second, "reserve");
	t.skips_key_check = true;
	run_step(&first, "preempt");
	assert_non_null(strstr(output, "FAIL The array replaces a key without checking"));
}

static void medium_outweighs_the_status(void **state)
{
	(void)state;
	has_silent_hole = t.no_abort_illegal = true;
	run_all_steps();
	assert_non_null(strstr(output, "ABORT 0\n"));
	assert_non_null(strstr(output, "ACCEPTED 1\n"));
	assert_null(strstr(output, "ACCEPTED 0\n"));
}

static void wrong_reservation_type_is_found(void **state)
{
	(void)state;
	run_step(&first, "prepare");
	run_step(&second, "reserve");
	run_step(&first, "preempt");
	t.type = 0;
	run_step(&second, "write");
	assert_non_null(strstr(output, "WRONG-STATE 1\n"));
}

static void each_path_reports_its_answer(void **state)
{
	(void)state;
	run_step(&first, "prepare");
	run_step(&second, "reserve");
	run_step(&first, "preempt");
	t.key[5] = 1;
	run_step(&second, "fenced");
	assert_non_null(strstr(output, "ANSWER:sda 1\n"));
	assert_non_null(strstr(output, "ANSWER:sdb 2\n"));
}

static void interrupted_test_can_be_repeated(void **state)
{
	(void)state;
	run_step(&first, "prepare");
	run_step(&second, "reserve");
	run_all_steps();
	assert_null(strstr(output, "FAIL"));
}

static void no_step_touches_data(void **state)
{
	static const char *const steps[] = {"prepare", "reserve", "preempt", "write", "finish"};
	static uint8_t before[sizeof(medium)];

	(void)state;
	medium[(1 << 20) + 70000] = 1;
	memcpy(before, medium, sizeof(medium));
	for (unsigned i = 0; i < sizeof(steps) / sizeof(*steps); i++) {
		*output = 0;
		run_step(&first, steps[i]);
		assert_non_null(strstr(output, "FAIL"));
	}
	assert_memory_equal(medium, before, sizeof(medium));
	assert_int_equal(t.changes, 0);
}

static void commands_must_work_first(void **state)
{
	(void)state;
	failing_writes = 3;
	run_step(&first, "prepare");
	run_step(&second, "reserve");
	assert_string_equal(
		output,
		"WORKS 0\nWORKS 0\nWORKS 0\nWORKS 1\nWORKS 1\nWORKS 1\nWORKS 1\nWORKS 3\n");
	*output = 0;
	failing_writes = UINT32_MAX;
	run_step(&first, "prepare");
	run_step(&second, "reserve");
	assert_null(strstr(output, "WORKS"));
}

/* Hyper-V reports an unsupported command as an error of the host. */
static void host_error_of_one_command_is_no_failure(void **state)
{
	(void)state;
	unmap_status = RF_PR_FAILED;
	run_all_steps();
	assert_null(strstr(output, "FAIL"));
	assert_null(strstr(output, "WORKS 2"));
}

static void unanswered_command_times_out_only_twice(void **state)
{
	const uint64_t start_ms = t.now_ms;

	(void)state;
	unmap_status = RF_PR_PENDING;
	run_step(&first, "prepare");
	run_step(&second, "reserve");
	assert_in_range(t.now_ms - start_ms, 60000, 61000);
	assert_null(strstr(output, "FAIL"));
	assert_null(strstr(output, "WORKS 2"));
}

static void long_outage_is_no_lack_of_a_command(void **state)
{
	(void)state;
	run_step(&first, "prepare");
	failing_writes = UINT32_MAX;
	read_ends_outage = true;
	run_step(&second, "reserve");
	assert_non_null(strstr(output, "WORKS 0\nWORKS 0\nWORKS 0\n"));
}

static void temporary_error_is_no_evidence(void **state)
{
	(void)state;
	run_step(&first, "prepare");
	run_step(&second, "reserve");
	t.false_status_verb = RF_PR_PREEMPT_ABORT;
	t.false_status = RF_PR_FAILED;
	t.false_status_count = 1;
	run_step(&first, "preempt");
	assert_non_null(strstr(output, "FAIL PREEMPT AND ABORT failed"));
	assert_null(strstr(output, "ABORT 0"));
	run_step(&first, "finish");
	run_step(&first, "prepare");
	t.ignores_register = t.hides_conflicts = true;
	run_step(&second, "reserve");
	assert_non_null(strstr(output, "WRONG-STATE 0"));
}

static void preempted_host_must_register_again(void **state)
{
	(void)state;
	run_step(&first, "prepare");
	run_step(&second, "reserve");
	run_step(&first, "preempt");
	t.false_status_verb = RF_PR_REGISTER;
	t.false_status = RF_PR_AMBIGUOUS;
	t.false_status_count = 2;
	run_step(&second, "write");
	assert_non_null(strstr(output, "FAIL REGISTER failed on path 1"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(commands_must_work_first, begin),
		cmocka_unit_test_setup(host_error_of_one_command_is_no_failure, begin),
		cmocka_unit_test_setup(unanswered_command_times_out_only_twice, begin),
		cmocka_unit_test_setup(long_outage_is_no_lack_of_a_command, begin),
		cmocka_unit_test_setup(temporary_error_is_no_evidence, begin),
		cmocka_unit_test_setup(preempted_host_must_register_again, begin),
		cmocka_unit_test_setup(correct_array_passes, begin),
		cmocka_unit_test_setup(ignored_key_is_found, begin),
		cmocka_unit_test_setup(medium_outweighs_the_status, begin),
		cmocka_unit_test_setup(wrong_reservation_type_is_found, begin),
		cmocka_unit_test_setup(each_path_reports_its_answer, begin),
		cmocka_unit_test_setup(interrupted_test_can_be_repeated, begin),
		cmocka_unit_test_setup(no_step_touches_data, begin),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
