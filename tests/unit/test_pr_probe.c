/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tests the findings of the reservation probe of `ringfence doctor` for targets with various
 * quirks. The probe must leave no key or reservation behind.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "pr_target.h"

#define OTHER 0xabcdefull /* a key of somebody else, on nexus 15 */

static char said[4096];
static struct host h;

static void hear(enum rf_pr_finding finding, const char *text, const char *advice)
{
	static const char *const words[] = {"GOOD", "WEAK", "BAD", "UNTOLD"};
	size_t at = strlen(said);

	if (finding == RF_PR_FINDING_FAIL)
		assert_non_null(advice);
	snprintf(said + at, sizeof(said) - at, "%s %s\n", words[finding], text);
}

static void record_fact(const char *name, unsigned value)
{
	size_t at = strlen(said);

	snprintf(said + at, sizeof(said) - at, "FACT %s %u\n", name, value);
}

static int begin(void **state)
{
	(void)state;
	sim_begin();
	h = (struct host){.first = 0, .paths = 2, .started = 1};
	return 0;
}

/* Whatever happens: others' keys stand as before, ours are gone, nothing is reserved. */
static void attempt(bool active, bool in_use)
{
	const struct rf_pr_probe x = {.ops = &sim_ops,
				      .dev = &h,
				      .name = "sim",
				      .key = rf_pr_key_for_test(0x1234567),
				      .may_register = active,
				      .may_be_in_use = in_use,
				      .report_finding = hear,
				      .report_fact = record_fact};
	struct target before = t;

	said[0] = 0;
	rf_pr_probe_device(&x);
	assert_memory_equal(t.key, before.key, sizeof(t.key));
	assert_int_equal(t.holder, before.holder);
}

static void expect(const char *line)
{
	if (strstr(said, line))
		return;
	print_error("not said: %s\nbut:\n%s", line, said);
	fail();
}

static void good_target(void **state)
{
	(void)state;
	attempt(true, false);
	expect("GOOD The device supports 'write exclusive, registrants only'. Keys can "
	       "survive");
	expect("GOOD The device has 2 paths and is not reserved. PR generation 0, 0 registered "
	       "keys\n");
	expect("GOOD REGISTER succeeded on 2 of 2 paths. The PR generation was incremented");
	expect("GOOD The array rejects a wrong key with a reservation conflict");
	expect("FACT ABORT 1");
	expect("GOOD PREEMPT AND ABORT removed the test key of a second path (success). That "
	       "path received a unit attention");
	assert_null(strstr(said, "BAD"));
	h.paths = 1;
	attempt(true, false);
	expect("FACT ABORT 1");
	expect("UNTOLD Preempting a registered key was not tested");
}

static void read_only_probe(void **state)
{
	uint32_t before;

	(void)state;
	t.key[15] = OTHER;
	before = t.generation;
	attempt(false, false);
	expect("0000000000abcdef");
	attempt(true, false);
	expect("UNTOLD The reservation commands were not tested, because other keys");
	assert_int_equal(t.generation, before);
	attempt(true, true);
	expect("GOOD REGISTER succeeded on 2 of 2");
	expect("GOOD PREEMPT AND ABORT removed the test key");
}

static void reserved_device(void **state)
{
	uint32_t before;

	(void)state;
	t.key[15] = rf_pr_key(0x77, 3, 9);
	t.holder = 15;
	t.type = RF_PR_REGISTRANTS_ONLY;
	before = t.generation;
	attempt(true, true); /* a fenced host that registers could write */
	expect("reserved with type 5 by key 5277030000000009");
	expect("UNTOLD The reservation commands were not tested, because the device is "
	       "reserved");
	assert_int_equal(t.generation, before);
}

static void lacks_abort(void **state)
{
	(void)state;
	t.no_abort_illegal = true;
	attempt(true, false);
	expect("FACT ABORT 0");
	expect("GOOD PREEMPT removed the test key of a second path (success)");
	begin(NULL);
	t.no_abort_check = true;
	attempt(true, false);
	expect("FACT ABORT 0");
}

static void target_with_little_status(void **state)
{
	(void)state;
	t.no_capabilities = t.no_full = true;
	attempt(true, false);
	expect("WEAK Failed to read the reservation capabilities (command not supported)");
	expect("FACT ABORT 1");
	t.no_capabilities = false;
	t.no_aptpl = true;
	attempt(true, false);
	expect("FACT APTPL 0");
	t.no_type = true;
	attempt(true, false);
	expect("BAD The device does not support the reservation type 'write exclusive, "
	       "registrants only'");
}

static void misbehaving_targets(void **state)
{
	(void)state;
	t.ignores_register = true;
	attempt(true, false);
	expect("BAD REGISTER reported success on 2 of 2 paths, but the key is not registered");
	begin(NULL);
	t.skips_key_check = true;
	attempt(true, false);
	expect("BAD The array replaces a key without checking the old key");
	begin(NULL);
	t.false_status_verb = RF_PR_REGISTER;
	t.false_status = RF_PR_FAILED;
	t.false_status_count = 2;
	attempt(true, false);
	expect("WEAK REGISTER registers the key but reports an error (path or transport "
	       "error)");
	begin(NULL);
	t.hides_conflicts = true;
	attempt(true, false);
	expect("WEAK The array rejects a wrong key, but not with a reservation conflict");
}

static void no_device(void **state)
{
	(void)state;
	h.paths = 0;
	attempt(true, false);
	expect("BAD no path");
	h.paths = 2;
	t.dead[0] = true;
	attempt(true, false);
	expect("WEAK REGISTER succeeded on 1 of 2 paths");
	t.dead[1] = true;
	attempt(true, false);
	expect("BAD Persistent reservations are unavailable: failed to read the keys (path or "
	       "transport error)");
	begin(NULL);
	t.no_pr = true;
	attempt(true, false);
	expect("BAD Persistent reservations are unavailable: failed to read the keys (command "
	       "not supported)");
}

static void paths_share_one_registration(void **state)
{
	(void)state;
	t.registers_all_ports = true;
	attempt(true, false);
	expect("GOOD REGISTER succeeded on 2 of 2 paths");
}

int main(void)
{
#define TEST(f) cmocka_unit_test_setup(f, begin)
	const struct CMUnitTest tests[] = {
		TEST(good_target),         TEST(read_only_probe),
		TEST(reserved_device),     TEST(paths_share_one_registration),
		TEST(read_only_probe),     TEST(reserved_device),
		TEST(lacks_abort),         TEST(target_with_little_status),
		TEST(misbehaving_targets), TEST(no_device),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
