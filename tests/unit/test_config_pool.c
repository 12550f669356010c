/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests the [pool] section and the fencer arguments that result from it. */
#include "daemon/lib/config/fence_args.h"
#include "support.h"

#define POOL "[pool p]\narea = /q\ndevice = /a /b\nfence = reservation\n"

static struct rf_config config;
static char error[512];

static int parse_sections(const char *sections)
{
	char text[512];

	snprintf(text, sizeof(text), "[cluster]\nname = c\nnode-id = 2\n%s", sections);
	return rf_config_parse(&config, "f", text, strlen(text), NULL, NULL, error,
			       sizeof(error));
}

static void pool_is_the_own_lease(void **state)
{
	static struct rf_fence_args args;
	const struct rf_super area = {.incompat = RF_INCOMPAT_POOL};
	const struct rf_config_volume *pool;
	char name[RF_NAME_BYTES];

	(void)state;
	assert_int_equal(parse_sections("[volume v]\nfence = expiry\narea = /r\n" POOL
					"[pool p]\ndevice = /c\n"),
			 0);
	assert_null(rf_config_find_pool(&config, 0));
	pool = rf_config_find_pool(&config, 1);
	assert_int_equal(pool->devices, 3);
	assert_string_equal(rf_config_record_name(&config, pool, name), "p.2");
	rf_fence_args_add_driver(&args, &config, pool, rf_driver_facts("reservation"), &area,
				 4);
	assert_string_equal(args.argv[args.count - 1], "pool=1");
}

static void invalid_pools_are_rejected(void **state)
{
	static const char *const cases[][2] = {
		{"[pool]\n", "Write [pool NAME]"},
		{"[pol p]\n", "Did you mean [pool]"},
		{"[pool p12345678901234567890123456789012345678901234567890123456789]\n",
		 "too long"},
		{"[pool p]\ndevice = /a\nfence = expiry\n", "No quorum disk"},
		{"[pool p]\narea = /q\n", "No fence"},
		{"[pool p]\narea = /q\nfence = reservation\n",
		 "pool p: fence = reservation requires"},
		{"[pool p]\narea = /q\nfence = gate\n", "does not work with a pool"},
		{"[pool p]\narea = /q\nfence = reservation, expiry\n",
		 "Invalid fence \"reservation, expiry\". Set fence = reservation, or"},
		{"[pool p]\narea = /q\ndevice = /q\nfence = expiry\n", "is a quorum disk"},
		{POOL "priority = 1\n", "f:8: pool p: The key \"priority\""},
		{POOL "missing-devices = 0\n", "applies only to volumes"},
		{POOL "colour = red\n", "Unknown key in [pool]"},
		{POOL "[volume p]\n", "A pool has the same name"},
		{POOL "[volume v]\nfence = expiry\narea = /q\n", "also used by volume v"},
		{POOL "[volume v]\nfence = expiry\narea = /r\ndevice = /a\n", "only once"},
		{POOL "[volume v]\nfence = expiry\narea = /r\ndevice = /b\n", "only once"},
	};

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++)
		if (!parse_sections(cases[i][0]) || !strstr(error, cases[i][1]))
			fail_msg("%s: expected '%s', got '%s'", cases[i][0], cases[i][1],
				 error);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(pool_is_the_own_lease),
		cmocka_unit_test(invalid_pools_are_rejected),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
