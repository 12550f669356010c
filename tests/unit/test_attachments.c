/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests which entries of fstab and mountinfo conflict with a service. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "daemon/service/attachments.h"
#include "daemon/service/text_file.h"

#define ROOT_MOUNT "1 1 8:1 / / rw - ext4 /dev/sda1 rw\n"
#define VOLUME_MOUNT "2 1 253:0 / /rf-test/data rw - xfs /dev/dm-0 rw\n"

static char root[] = "/tmp/rf-attachments-XXXXXX";

/* `expected` is a part of the message, or NULL if the table must be accepted. */
static void check_table(const char *file, const char *table, const char *expected)
{
	static const char definition[] = "[service data]\nvolume = vol0\nvg = my-vg\n"
					 "mount = lv:/rf-test/data\nbind = up:/rf-test/www\n";
	static struct rf_service s, installed;
	char error[RF_SERVICE_ERROR_BYTES] = "", path[PATH_MAX];
	int rc;

	assert_int_equal(rf_service_parse(&s, definition, strlen(definition), "", error), 0);
	installed = s;
	assert_int_equal(rf_service_set(&installed, "bind", "old:/rf-test/old", error), 0);
	assert_int_equal(rf_service_set(&installed, "mount", "log:/rf-test/data/log", error),
			 0);
	assert_true(rf_text_file_write(rf_service_path(path, "%s", file), table, error) >= 0);
	rc = strstr(file, "fstab") ? rf_service_check_fstab(&s, NULL, error)
				   : rf_service_check_mounts(&s, &installed, NULL, error);
	if (rc != (expected ? -EEXIST : 0) || (expected && !strstr(error, expected)))
		fail_msg("%s gives %d: %s", table, rc, error);
	assert_int_equal(unlink(path), 0);
}

static void test_fstab(void **state)
{
	static const char *const cases[][2] = {
		{"# /rf-test/data/up /x none bind\n\n/dev/sda1 / ext4 defaults 0 1\n", NULL},
		{"/dev/sdb1 /rf-test xfs nofail\n/dev/sdb2 /rf-test/database xfs noauto", NULL},
		{"/dev/sdb1 /rf-test/data xfs defaults\n", NULL},
		{"/rf-test/database /x none bind\n/dev/mapper/my--vg--2-lv /x xfs rw\n", NULL},
		{"/dev/ringfence/vol01/1 /x xfs noauto\nnone none swap sw\n", NULL},
		{"/rf-test/data/up /x none bind\r\n", "bind = /rf-test/data/up:/x"},
		{"/rf-test/www /x none rbind,noauto", "local files"},
		{"/rf-test//data/./image /x ext4 loop", "local files"},
		{"UUID=\"12\" /rf-test/data/ xfs noauto", "even with noauto"},
		{"LABEL=a\\040b /rf-test/data xfs x-systemd.automount", "hide the other"},
		{"server:/export /rf-test/www nfs defaults", "hide the other"},
		{"tmpfs /rf-test/data/tmp tmpfs defaults", "hide the other"},
		{"/dev/ringfence/vol0/1 /x xfs noauto", "belongs to volume vol0"},
		{"/dev/my-vg/other /x xfs noauto", "belongs to volume vol0"},
		{"/dev/mapper/my--vg-other /x xfs noauto", "belongs to volume vol0"},
	};

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++)
		check_table("/etc/fstab", cases[i][0], cases[i][1]);
}

static void test_mountinfo(void **state)
{
	static const char *const cases[][2] = {
		{ROOT_MOUNT VOLUME_MOUNT "3 1 253:0 /up /rf-test/www rw - xfs /dev/dm-0 rw\n",
		 NULL},
		{ROOT_MOUNT "3 1 8:1 /rf-test/database /x rw - ext4 /dev/sda1 rw\n", NULL},
		{ROOT_MOUNT VOLUME_MOUNT
		 "3 2 0:50 / /rf-test/data/p rw - rpc_pipefs sunrpc rw\n",
		 NULL},
		/* The change of the service drops a bind mount and a nested mount. */
		{ROOT_MOUNT VOLUME_MOUNT
		 "3 1 253:0 /old /rf-test/old rw - xfs /dev/dm-0 rw\n"
		 "4 2 253:1 / /rf-test/data/log rw - xfs /dev/dm-1 rw\n",
		 NULL},
		/* The kernel has propagated the volume to a bind mount of its parent. */
		{ROOT_MOUNT VOLUME_MOUNT "3 1 8:1 /rf-test /x rw - ext4 /dev/sda1 rw\n"
					 "4 3 253:0 / /x/data rw - xfs /dev/dm-0 rw\n",
		 NULL},
		{ROOT_MOUNT "3 1 8:1 /rf-test/data/a /x rw - ext4 /dev/sda1 rw\n",
		 "/x is a bind mount of /rf-test/data/a,"},
		{ROOT_MOUNT "3 1 8:1 /rf-test/data /x rw - ext4 /dev/sda1 rw\n" VOLUME_MOUNT,
		 "/x is a bind mount of /rf-test/data,"},
		{ROOT_MOUNT VOLUME_MOUNT "3 1 253:0 /a /x rw - xfs /dev/dm-0 rw\n",
		 "bind = /rf-test/data/a:/x"},
		{ROOT_MOUNT "3 1 8:17 / /rf-test/data/wal rw - ext4 /dev/sdb1 rw\n",
		 "mounted below"},
	};

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++)
		check_table("/proc/self/mountinfo", cases[i][0], cases[i][1]);
}

int main(void)
{
	static const char *const directories[] = {"/etc", "/proc/self", "/proc", ""};
	const struct CMUnitTest tests[] = {cmocka_unit_test(test_fstab),
					   cmocka_unit_test(test_mountinfo)};
	char path[PATH_MAX];
	int rc;

	rf_service_root = mkdtemp(root);
	rc = !rf_service_root || cmocka_run_group_tests(tests, NULL, NULL);
	for (size_t i = 0; rf_service_root && i < sizeof(directories) / sizeof(*directories);
	     i++)
		rmdir(rf_service_path(path, "%s", directories[i]));
	return rc;
}
