/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests the editing of multipath tables, and which paths one registration can admit. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sysmacros.h>

#include <cmocka.h>

#include "fence/fencer/reservation/hold.h"
#include "fence/fencer/reservation/multipath.h"

#define HEAD "3 queue_if_no_path pg_init_retries 50 1 alua "
#define TABLE HEAD "2 2 service-time 0 2 2 8:0 1 1 8:16 1 1 round-robin 0 1 1 8:32 7 "

static char sysfs[] = "/tmp/rf-nexus-XXXXXX";

/* Bit N of the mask selects the disk 8:16N. */
static bool is_in_mask(dev_t number, const void *mask)
{
	return *(const unsigned *)mask >> minor(number) / 16 & 1;
}

static void expect_table(unsigned mask, const char *expected)
{
	char result[RF_PR_TABLE_BYTES];

	assert_int_equal(rf_pr_filter_table(TABLE, is_in_mask, &mask, result),
			 __builtin_popcount(mask));
	assert_string_equal(result, expected);
}

static void filter_keeps_the_rest_of_the_table(void **state)
{
	(void)state;
	expect_table(7,
		     HEAD "2 2 service-time 0 2 2 8:0 1 1 8:16 1 1 round-robin 0 1 1 8:32 7");
	expect_table(6, HEAD "2 2 service-time 0 1 2 8:16 1 1 round-robin 0 1 1 8:32 7");
	expect_table(4, HEAD "1 1 round-robin 0 1 1 8:32 7");
	expect_table(1, HEAD "1 1 service-time 0 1 2 8:0 1 1");
	expect_table(0, HEAD "0 0");
	assert_true(rf_pr_table_has_path(TABLE, makedev(8, 16)));
	assert_false(rf_pr_table_has_path(TABLE, makedev(8, 1)));
	assert_false(rf_pr_table_has_path("0 0 0 0 ", makedev(8, 0)));
}

static void truncated_table_is_rejected(void **state)
{
	char table[] = TABLE, result[RF_PR_TABLE_BYTES];
	const unsigned all = 7;

	(void)state;
	assert_int_equal(rf_pr_filter_table(TABLE "8:48", is_in_mask, &all, result), -EPROTO);
	for (size_t bytes = strlen(table) - 1; bytes--;) {
		table[bytes] = 0;
		assert_int_equal(rf_pr_filter_table(table, is_in_mask, &all, result), -EPROTO);
	}
}

/* Create the disk 8:N below a session or a remote port, in which `script` runs. */
static struct rf_pr_nexus create_path(unsigned n, const char *script)
{
	char command[1024];

	snprintf(command, sizeof(command),
		 "set -e; put() { mkdir -p ${1%%/*}; echo $2 >$1; }; cd %s; n=%u; "
		 "lun=$PWD/devices/host$n/port/target/lun; mkdir -p dev/block $lun/block/sd; "
		 "ln -s $lun $lun/block/sd/device; ln -s $lun/block/sd dev/block/8:$n; "
		 "cd $lun/../..; %s",
		 sysfs, n, script);
	assert_int_equal(system(command), 0);
	return rf_pr_read_nexus(sysfs, &(struct rf_pr_blockdev){.major = 8, .minor = n});
}

#define ISCSI(initiator, group)                                                 \
	"s=iscsi_session/session1; put $s/targetname iqn.t; put $s/tpgt " group \
	"; put $s/initiatorname " initiator
#define FC(initiator, port)                         \
	"put ../fc_host/host1/port_name " initiator \
	"; put fc_remote_ports/rport-1/port_name " port

static void only_known_differences_separate_paths(void **state)
{
	static const struct {
		const char *first, *second;
		bool may_share;
	} cases[] = {
		{ISCSI("iqn.a", "1"), ISCSI("iqn.a", "1"), true},
		{ISCSI("iqn.a", "1"), ISCSI("IQN.A", "1"), true},
		{ISCSI("iqn.a", "1"), ISCSI("iqn.a", "2"), false},
		{ISCSI("iqn.a", "1"), ISCSI("iqn.b", "1"), false},
		{ISCSI("iqn.a", "1"), ISCSI("iqn.a", "-1"), true},
		{ISCSI("iqn.a", "1"), ISCSI("'(null)'", "1"), true},
		{ISCSI("iqn.a", "1"), ":", true},
		{FC("0x21", "0x51"), FC("0x21", "0x51"), true},
		{FC("0x21", "0x51"), FC("0x22", "0x51"), false},
		{FC("0x21", "0x51"), FC("0x21", "0x52"), false},
		{FC("0x21", "0x51"), FC("0x21", "0xffffffffffffffff"), true},
	};

	(void)state;
	assert_non_null(mkdtemp(sysfs));
	for (unsigned i = 0; i < sizeof(cases) / sizeof(*cases); i++)
		assert_int_equal(
			rf_pr_may_share_registration(create_path(2 * i, cases[i].first),
						     create_path(2 * i + 1, cases[i].second)),
			cases[i].may_share);
}

static int remove_sysfs(void **state)
{
	char command[64];

	(void)state;
	snprintf(command, sizeof(command), "rm -r %s", sysfs);
	return system(command);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(filter_keeps_the_rest_of_the_table),
		cmocka_unit_test(truncated_table_is_rejected),
		cmocka_unit_test_teardown(only_known_differences_separate_paths, remove_sysfs),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
