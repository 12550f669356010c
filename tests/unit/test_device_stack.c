/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests the classification of the device stack below a quorum disk, using a fake sysfs tree. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sysmacros.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "tools/cli/lib/disk/device_stack.h"

static char sys[] = "/tmp/rf-stack.XXXXXX";

/* ---- devices ---- */

static void shell(const char *format, ...) __attribute__((format(printf, 1, 2)));

static void shell(const char *format, ...)
{
	char text[600];
	va_list ap;

	va_start(ap, format);
	vsnprintf(text, sizeof(text), format, ap);
	va_end(ap);
	assert_int_equal(system(text), 0);
}

/* at: its directory below devices/; on: the layers below it, with blanks between. */
static void device(const char *at, unsigned number, const char *on)
{
	const char *name = strrchr(at, '/') ? strrchr(at, '/') + 1 : at;

	shell("cd %s && mkdir -p dev/block class/block devices/%s/slaves && "
	      "ln -s ../../devices/%s class/block/%s && ln -s ../../devices/%s dev/block/9:%u "
	      "&& echo 9:%u >devices/%s/dev && "
	      "for s in %s; do ln -s $PWD/class/block/$s devices/%s/slaves/$s; done",
	      sys, at, at, name, at, number, number, at, on, at);
}

static void says(const char *at, const char *file, const char *text)
{
	shell("cd %s/devices/%s && mkdir -p $(dirname %s) && echo '%s' >%s", sys, at, file,
	      text, file);
}

static const struct {
	const char *name, *type, *params;
} tables[] = {
	{"vg-linear", "linear", "8:0 2048"},
	{"vg-mirrored", "raid", "raid1 3 0 region_size 4096 2 253:1 253:2"},
	{"vg-striped", "raid", "raid0 1 128 2 - 8:0 - 8:16"},
	{"vg-thin", "thin", "253:5 1"},
	{"san", "multipath", "0 0 1 1 service-time 0 2 2 8:0 1 1 8:16 1 1"},
};

/* ---- tests ---- */

/* Devices 9:0 and so on: what each is, and part of what is said of it, NULL = it is fit. */
static const struct {
	const char *at, *on, *file, *text, *want;
} layers[] = {
	{"sda", "", NULL, NULL, NULL},
	{"dm-1", "sda", "dm/name", "san", NULL},
	{"dm-2", "dm-1", "dm/name", "vg-linear", NULL},
	{"dm-3", "sda", "dm/name", "vg-mirrored",
	 "is a device-mapper raid1 device on this host. Hosts may read different data"},
	{"dm-4", "dm-3", "dm/name", "vg-linear",
	 "stacked on dm-3, which is a device-mapper raid1 device on this host"},
	{"dm-5", "sda", "dm/name", "vg-striped", NULL}, /* raid0 */
	{"dm-6", "sda", "dm/name", "vg-thin", "is a device-mapper thin device on this host"},
	{"md0", "", "md/level", "raid1", "is a software RAID array (raid1) on this host"},
	{"md0/md0p1", "", "partition", "1", "is a software RAID array (raid1) on this host"},
	{"dm-7", "md0p1", "dm/name", "vg-linear",
	 "stacked on md0, which is a software RAID array (raid1)"},
	{"drbd0", "", NULL, NULL, "is DRBD on this host"},
};

#define LAYERS (sizeof(layers) / sizeof(layers[0]))

static int targets(dev_t number, enum rf_dm_report report, rf_dm_target_visitor visit,
		   void *ctx)
{
	assert_int_equal(report, RF_DM_TABLE);
	for (size_t i = 0; i < sizeof(tables) / sizeof(tables[0]); i++)
		if (!strcmp(layers[minor(number)].text, tables[i].name))
			return visit(ctx, tables[i].type, tables[i].params);
	return -ENXIO;
}

static const struct device_stack stack = {sys, targets};

static void each_stack_is_classified(void **state)
{
	(void)state;
	for (unsigned i = 0; i <= LAYERS; i++) { /* one more than there are */
		const char *want = i < LAYERS ? layers[i].want : NULL;
		char text[256];
		bool unfit = device_stack_is_unsafe(&stack, 9, i, text, sizeof(text));

		if (unfit != (want != NULL) || (want && !strstr(text, want)))
			fail_msg("device %u: '%s', not '%s'", i, text, want ? want : "");
	}
}

static int make(void **state)
{
	(void)state;
	if (!mkdtemp(sys))
		return -1;
	for (unsigned i = 0; i < LAYERS; i++) {
		device(layers[i].at, i, layers[i].on);
		if (layers[i].file)
			says(layers[i].at, layers[i].file, layers[i].text);
	}
	return 0;
}

static int take_away(void **state)
{
	(void)state;
	shell("rm -r %s", sys);
	return 0;
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(each_stack_is_classified)};

	return cmocka_run_group_tests(tests, make, take_away);
}
