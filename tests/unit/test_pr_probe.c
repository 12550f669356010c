/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tests the findings of the reservation probe of `ringfence doctor` for targets with various
 * quirks. The probe must send no command that changes a key.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "fence/fencer/reservation/probe.h"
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

static void attempt(void)
{
	const struct rf_pr_probe x = {.ops = &sim_ops,
				      .dev = &h,
				      .name = "sim",
				      .report_finding = hear,
				      .report_fact = record_fact};
	struct target before = t;

	said[0] = 0;
	rf_pr_probe_device(&x);
	assert_memory_equal(t.key, before.key, sizeof(t.key));
	assert_int_equal(t.holder, before.holder);
	assert_int_equal(t.generation, before.generation);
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
	attempt();
	expect("GOOD The device supports 'write exclusive, registrants only'. Keys can "
	       "survive");
	expect("GOOD The device has 2 paths and is not reserved. PR generation 0, 0 registered "
	       "keys\n");
	expect("FACT APTPL 1");
	assert_null(strstr(said, "BAD"));
}

static void device_with_keys(void **state)
{
	(void)state;
	t.key[15] = OTHER;
	attempt();
	expect("0000000000abcdef");
	t.key[15] = rf_pr_key(0x77, 3, 9);
	t.holder = 15;
	t.type = RF_PR_REGISTRANTS_ONLY;
	attempt();
	expect("reserved with type 5 by key 5277030000000009");
}

static void target_with_little_status(void **state)
{
	(void)state;
	t.no_capabilities = t.no_full = true;
	attempt();
	expect("WEAK Failed to read the reservation capabilities (command not supported)");
	expect("FACT APTPL 0");
	t.no_capabilities = false;
	t.no_aptpl = true;
	attempt();
	expect("FACT APTPL 0");
	t.no_type = true;
	attempt();
	expect("BAD The device does not support the reservation type 'write exclusive, "
	       "registrants only'");
}

static void no_device(void **state)
{
	(void)state;
	h.paths = 0;
	attempt();
	expect("BAD no path");
	h.paths = 2;
	t.dead[0] = true;
	attempt();
	expect("FACT APTPL 1");
	t.dead[1] = true;
	attempt();
	expect("BAD Persistent reservations are unavailable: failed to read the keys (path or "
	       "transport error)");
	begin(NULL);
	t.no_pr = true;
	attempt();
	expect("BAD Persistent reservations are unavailable: failed to read the keys (command "
	       "not supported)");
}

int main(void)
{
#define TEST(f) cmocka_unit_test_setup(f, begin)
	const struct CMUnitTest tests[] = {
		TEST(good_target),
		TEST(device_with_keys),
		TEST(target_with_little_status),
		TEST(no_device),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
