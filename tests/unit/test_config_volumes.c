/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tests the parsing of device lists in the configuration, and the consistency checks between
 * volumes.
 */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "daemon/lib/config/config.h"

static struct rf_config c;
static char err[512];

static int parse(const char *rest)
{
	static char text[32768];
	int n = snprintf(text, sizeof(text),
			 "[cluster]\nname=x\nnode-id=1\n[volume v]\nfence=gate\n%s\n", rest);

	return rf_config_parse(&c, "c", text, (size_t)n, NULL, NULL, err, sizeof(err));
}

static void refused(const char *rest, const char *words)
{
	assert_int_equal(parse(rest), -EINVAL);
	if (!strstr(err, words))
		fail_msg("\"%s\" does not say \"%s\"", err, words);
}

static void parses_device_lists(void **state)
{
	static const char *const rows[][2] = {
		{"device = /a, /b,/c /d\t/e,", "/a|/b|/c|/d|/e|"},
		{"device = /a\n[volume w]\nfence=expiry\ndevice = /w /x\n[volume v]\ndevice = "
		 "/b",
		 "/a|/b|"},
		{"device = \"/a\", '/b c' # log", "/a|/b c|"},
		{"device = /a /b\n[volume w]\nfence=expiry\ndevice = /w /x\n[volume v]\ndevice "
		 "= /c",
		 "/a|/b|/c|"},
		{"device = /my disk", "/my disk|"},
		{"device = /iqn.x,t,0x1-lun-0", "/iqn.x,t,0x1-lun-0|"},
	};

	(void)state;
	for (size_t r = 0; r < sizeof(rows) / sizeof(*rows); r++) {
		char all[200] = "";

		assert_int_equal(parse(rows[r][0]), 0);
		for (uint32_t i = 0; i < c.volume[0].devices; i++)
			strcat(strcat(all, rf_config_device(&c, c.volume, i)), "|");
		assert_string_equal(all, rows[r][1]);
		assert_int_equal(c.area[0].disks, 1);
	}
}

static void rejects_overlapping_devices(void **state)
{
	(void)state;
	refused("device = /a, b", "\"b\". The value must be an absolute path");
	refused("device = /a /b /a", "/a is already listed as device 1 of volume v");
	refused("device = /a /b\n[volume w]\nfence=expiry\ndevice = /b",
		"already listed as device 1 of volume w");
	refused("device = /a /q\narea = /q", "/q is a quorum disk");
	refused("device = /a /b\n[volume v.2]\ndevice = /c\nfence = gate",
		"both use the gate name v.2");
}

static void a_group_is_in_one_area(void **state)
{
	(void)state;
	assert_int_equal(
		parse("device = /a\ngroup = g\n[volume w]\nfence=expiry\narea = /a\ngroup = g"),
		0);
	refused("device = /a\ngroup = g\n[volume w]\nfence=expiry\narea = /b\ngroup = g",
		"different quorum areas");
}

static void enforces_device_limits(void **state)
{
	static char text[16384];
	int n = 0;

	(void)state;
	for (unsigned i = 0; i < RF_DEVICES_MAX; i++)
		n += sprintf(text + n, "device = /%u\n", i);
	assert_int_equal(parse(text), 0);
	sprintf(text + n, "device = /more");
	refused(text, "at most 128");
	for (unsigned i = RF_DEVICES_MAX - 1; i < RF_CONFIG_EXTRA_DEVICES_MAX; i++)
		n += sprintf(text + n,
			     "[volume w%u]\nfence=expiry\narea=/q\ndevice=/a%u /b%u\n", i, i,
			     i);
	assert_int_equal(parse(text), 0);
	sprintf(text + n, "device = /more");
	refused(text, "at most 256 devices");
}

static void changed(void *text, const struct rf_config_key_change *what)
{
	assert_false(what->is_reloadable);
	sprintf(text, "%s: %s", what->key, what->to);
}

static void a_reload_sees_another_list(void **state)
{
	static struct rf_config was;
	char text[512] = "";

	(void)state;
	assert_int_equal(parse("device = /a /b /c"), 0);
	was = c;
	rf_config_diff(&was, &c, changed, text);
	assert_string_equal(text, "");
	assert_int_equal(parse("device = /a /c /b"), 0);
	rf_config_diff(&was, &c, changed, text);
	assert_string_equal(text, "[volume v] device: /a, /c, /b");
}

#define POOL "device = /v\n[volume pool]\narea = /q\nfence = reservation\n"

static void a_leader_needs_most_devices(void **state)
{
	(void)state;
	assert_int_equal(parse(POOL "device = /a /b /c\nmissing-devices = 1"), 0);
	refused(POOL "device = /a /b /c /d\nmissing-devices = 2", "Set it to 1 or less");
	refused("device = /a /b /c\nmissing-devices = 1", "Set fence = reservation");
}

static void note_device_change(void *is_online, const struct rf_config_key_change *change)
{
	*(bool *)is_online = change->is_device_change;
}

static bool is_online_change(const char *before, const char *after)
{
	static struct rf_config was;
	bool is_online = false;

	assert_int_equal(parse(before), 0);
	was = c;
	assert_int_equal(parse(after), 0);
	rf_config_diff(&was, &c, note_device_change, &is_online);
	return is_online;
}

static void an_online_change_needs_a_common_device(void **state)
{
	(void)state;
	assert_true(is_online_change(POOL "device = /a", POOL "device = /a /b"));
	assert_false(is_online_change(POOL "device = /a", POOL "device = /b"));
	assert_false(is_online_change("device = /a", "device = /a /b"));
	assert_false(is_online_change(POOL "missing-devices = 1\ndevice = /a /b /c",
				      POOL "missing-devices = 1\ndevice = /a /b /d"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(parses_device_lists),
		cmocka_unit_test(rejects_overlapping_devices),
		cmocka_unit_test(a_group_is_in_one_area),
		cmocka_unit_test(a_leader_needs_most_devices),
		cmocka_unit_test(an_online_change_needs_a_common_device),
		cmocka_unit_test(enforces_device_limits),
		cmocka_unit_test(a_reload_sees_another_list),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
