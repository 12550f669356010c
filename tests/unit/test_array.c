/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests the description of an array and the disabled commands against a sysfs made of files. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sysmacros.h>

#include <cmocka.h>

#include "fence/fencer/reservation/restrict.h"

#define DISK "devices/host2/session3/target2:0:0/2:0:0:1"
#define ATTRIBUTES DISK "/scsi_disk/2:0:0:1"
#define OTHER_WWID "naa.600a098000000001"

static char root[32], results[64], markers[64];
static const struct rf_pr_blockdev sda = {.major = 8};

__attribute__((format(printf, 1, 2))) static int shell(const char *format, ...)
{
	char command[1024];
	int length = snprintf(command, sizeof(command), "cd %s && ", root);
	va_list ap;

	va_start(ap, format);
	vsnprintf(command + length, sizeof(command) - (size_t)length, format, ap);
	va_end(ap);
	return system(command);
}

static void put(const char *path, const char *text)
{
	assert_int_equal(shell("mkdir -p $(dirname %s) && echo '%s' >%s", path, text, path), 0);
}

static int create_sysfs(void **state)
{
	(void)state;
	strcpy(root, "/tmp/rf-array-XXXXXX");
	assert_non_null(mkdtemp(root));
	snprintf(results, sizeof(results), "%s/results", root);
	snprintf(markers, sizeof(markers), "%s/markers", root);
	rf_array_results_path = results;
	rf_pr_restricted_dir = markers;
	put(DISK "/block/sda/queue/max_sectors_kb", "1280");
	put(DISK "/block/sda/queue/discard_max_bytes", "4096");
	put(ATTRIBUTES "/provisioning_mode", "unmap");
	put(ATTRIBUTES "/max_write_same_blocks", "65535");
	put("class/iscsi_session/session3/immediate_data", "1");
	put("class/iscsi_session/session3/first_burst_len", "65536");
	put("class/iscsi_connection/connection3:0/max_xmit_dlength", "262144");
	return shell("mkdir -p dev/block && ln -s ../../" DISK "/block/sda dev/block/8:0 && "
		     "ln -s ../.. " DISK "/block/sda/device");
}

static int remove_sysfs(void **state)
{
	(void)state;
	return shell("rm -rf %s", root);
}

static struct rf_array describe(const char *vendor, const char *product, const char *wwid,
				bool is_pool)
{
	struct rf_array array = {.is_pool = is_pool};

	put(DISK "/vendor", vendor);
	put(DISK "/model", product);
	put(DISK "/rev", "4.0 ");
	put(DISK "/wwid", wwid);
	assert_int_equal(rf_array_describe(&array, root, makedev(8, 0)), 0);
	return array;
}

static void store(struct rf_array *array, enum rf_array_answer write_same,
		  enum rf_array_answer unmap)
{
	char *text;

	array->test = (struct rf_array_test){.is_done = true,
					     .can_preempt = true,
					     .answer = {RF_ARRAY_REJECTED, write_same, unmap}};
	text = rf_array_update_results(array, "a line of a later release\n");
	assert_non_null(strstr(text, "a line of a later release\n"));
	put("results", text);
	free(text);
}

static void only_linux_target_gets_a_reset(void **state)
{
	struct rf_array array = describe("SYNOLOGY", "Storage", "naa.6001405abc", true);

	(void)state;
	assert_false(rf_array_evicts_by_abort(&array));
	assert_false(rf_array_evicts_by_reset(&array));
	assert_int_equal(array.immediate_kb, 64);
	put(DISK "/block/sda/queue/max_sectors_kb", "64");
	array = describe("LIO-ORG ", "data", OTHER_WWID, true);
	assert_string_equal(array.name, "LIO-ORG 4.0");
	assert_true(rf_array_evicts_by_reset(&array));
	array = describe("FREEBSD ", "CTLDISK ", OTHER_WWID, true);
	assert_true(rf_array_evicts_by_abort(&array));
	assert_false(rf_array_evicts_by_reset(&array));
	array.drain = RF_ARRAY_DRAIN_RESET;
	assert_true(rf_array_evicts_by_reset(&array));
}

static void only_a_proven_abort_is_trusted(void **state)
{
	struct rf_array array = describe("LIO-ORG ", "data", "naa.6001405abc", false);

	(void)state;
	assert_true(rf_array_trusts_abort(&array));
	array = describe("SYNOLOGY", "Storage", "naa.6001405abc", false);
	assert_false(rf_array_trusts_abort(&array));
	array = describe("ACME", "Box", OTHER_WWID, false);
	store(&array, RF_ARRAY_REJECTED, RF_ARRAY_REJECTED);
	array.test.has_abort = true;
	assert_false(rf_array_trusts_abort(&array));
	array.drain = RF_ARRAY_DRAIN_RESET;
	assert_false(rf_array_trusts_abort(&array));
	array.drain = RF_ARRAY_DRAIN_ABORT;
	assert_true(rf_array_trusts_abort(&array));
}

static void known_defects_depend_on_the_use(void **state)
{
	struct rf_array array = describe("IET     ", "VIRTUAL-DISK    ", OTHER_WWID, false);

	(void)state;
	assert_null(rf_array_find_defect(&array));
	assert_true(rf_array_must_avoid(&array, RF_ARRAY_WRITE_SAME));
	array = describe("ACME", "Box", "naa.60000000000000000e00000000010001", true);
	assert_non_null(strstr(rf_array_find_defect(&array), "tgt"));
	array = describe("INTEL", "Malloc disk", OTHER_WWID, false);
	assert_non_null(strstr(rf_array_find_defect(&array), "SPDK"));
	assert_int_equal(rf_array_find_target("NVMe", "SPDK bdev Controller", "", true)
				 .registrations_max,
			 16);
}

static void results_belong_to_one_firmware_and_use(void **state)
{
	struct rf_array array = describe("ACME", "Box", OTHER_WWID, false);

	(void)state;
	assert_false(array.test.is_done);
	store(&array, RF_ARRAY_REJECTED, RF_ARRAY_UNKNOWN);
	array = describe("ACME", "Box", OTHER_WWID, false);
	assert_true(array.test.is_done);
	assert_false(rf_array_must_avoid(&array, RF_ARRAY_WRITE_SAME));
	assert_true(rf_array_must_avoid(&array, RF_ARRAY_UNMAP));
	assert_false(describe("ACME", "Box", OTHER_WWID, true).test.is_done);
	put(DISK "/rev", "4.1");
	assert_int_equal(rf_array_describe(&array, root, makedev(8, 0)), 0);
	assert_false(array.test.is_done);
	assert_int_equal(shell("sed -i s/=rejected/=rejec/ results"), 0);
	assert_false(describe("ACME", "Box", OTHER_WWID, false).test.is_done);
}

/* By default, SCST reports the name of each LUN as its product. */
static void luns_behind_one_port_share_their_results(void **state)
{
	static const char address[] =
		DISK "/../../connection3:0/iscsi_connection/connection3:0/persistent_address";
	struct rf_array quorum, data;

	(void)state;
	put(address, "192.0.2.10");
	quorum = describe("SCST_BIO", "quorum", OTHER_WWID, false);
	store(&quorum, RF_ARRAY_REJECTED, RF_ARRAY_REJECTED);
	data = describe("SCST_BIO", "data", OTHER_WWID, false);
	assert_true(rf_array_is_same(&quorum, &data) && data.test.is_done);
	assert_false(describe("ACME", "data", OTHER_WWID, false).test.is_done);
	put(address, "192.0.2.11");
	data = describe("SCST_BIO", "data", OTHER_WWID, false);
	assert_false(rf_array_is_same(&quorum, &data) || data.test.is_done);
}

static void revision_of_the_array_overrides_sysfs(void **state)
{
	struct rf_array array = describe("ACME", "Box", OTHER_WWID, false);

	(void)state;
	store(&array, RF_ARRAY_REJECTED, RF_ARRAY_REJECTED);
	strcpy(array.revision, "4.1");
	assert_int_equal(rf_array_describe(&array, root, makedev(8, 0)), 0);
	assert_string_equal(array.name, "ACME Box 4.1");
	assert_false(array.test.is_done);
}

static void nvme_command_that_passes_is_a_defect(void **state)
{
	struct rf_array array = {.is_nvme = true};

	(void)state;
	store(&array, RF_ARRAY_REJECTED, RF_ARRAY_UNKNOWN);
	assert_null(rf_array_find_defect(&array));
	store(&array, RF_ARRAY_ACCEPTED, RF_ARRAY_REJECTED);
	assert_non_null(strstr(rf_array_find_defect(&array), "Write Zeroes"));
}

static void commands_are_disabled_as_needed(void **state)
{
	struct rf_array array = describe("ACME", "Box", OTHER_WWID, false);

	(void)state;
	store(&array, RF_ARRAY_REJECTED, RF_ARRAY_REJECTED);
	assert_int_equal(rf_pr_restrict_commands(root, &array, &sda), 0);
	assert_int_equal(shell("grep -qx unmap " ATTRIBUTES "/provisioning_mode"), 0);
	store(&array, RF_ARRAY_REJECTED, RF_ARRAY_ACCEPTED);
	assert_int_equal(rf_pr_restrict_commands(root, &array, &sda), 0);
	assert_int_equal(shell("grep -qx disabled " ATTRIBUTES "/provisioning_mode"), 0);
	assert_int_equal(shell("grep -qx 65535 " ATTRIBUTES "/max_write_same_blocks"), 0);
	store(&array, RF_ARRAY_ACCEPTED, RF_ARRAY_REJECTED);
	assert_int_equal(rf_pr_restrict_commands(root, &array, &sda), 0);
	assert_int_equal(shell("grep -qx 0 " ATTRIBUTES "/max_write_same_blocks"), 0);
	assert_int_equal(shell("test -e markers/write-same-" OTHER_WWID), 0);
	rf_pr_forget_restriction(root, &sda);
	assert_int_not_equal(shell("test -e markers"), 0);
	assert_int_equal(shell("rm -r " ATTRIBUTES), 0);
	assert_int_not_equal(rf_pr_restrict_commands(root, &array, &sda), 0);
}

static void commands_are_disabled_until_a_test_has_passed(void **state)
{
	struct rf_array array = describe("ACME", "Box", OTHER_WWID, false);

	(void)state;
	assert_int_equal(rf_pr_restrict_commands(root, &array, &sda), 0);
	assert_int_equal(shell("grep -qx disabled " ATTRIBUTES "/provisioning_mode"), 0);
	assert_int_equal(shell("grep -qx 0 " ATTRIBUTES "/max_write_same_blocks"), 0);
	assert_int_equal(rf_pr_restrict_device(root, &array, makedev(8, 0)), 0);
	assert_int_equal(shell("grep -qx 0 " DISK "/block/sda/queue/discard_max_bytes"), 0);
	assert_int_equal(shell("test -e markers/discard-" OTHER_WWID), 0);
	store(&array, RF_ARRAY_REJECTED, RF_ARRAY_REJECTED);
	assert_int_equal(rf_pr_restrict_commands(root, &array, &sda), 0);
	assert_int_not_equal(shell("test -e markers"), 0);
}

/* Creates dm-N above the device in the directory `below`. */
static void stack_device(unsigned n, const char *uuid, const char *below)
{
	assert_int_equal(
		shell("d=devices/dm-%u && mkdir -p $d/dm $d/queue $d/slaves $d/holders "
		      "%s/holders && "
		      "echo %s >$d/dm/uuid && echo 1280 >$d/queue/max_sectors_kb && "
		      "echo 4096 >$d/queue/discard_max_bytes && ln -s $PWD/%s $d/slaves && "
		      "ln -s $PWD/$d %s/holders && ln -s $PWD/$d dev/block/253:%u",
		      n, below, uuid, below, below, n),
		0);
}

static void map_and_gate_reject_discards(void **state)
{
	struct rf_array array = describe("ACME", "Box", OTHER_WWID, false);

	(void)state;
	stack_device(0, "mpath-1", DISK "/block/sda");
	stack_device(1, "RINGFENCE-lease", "devices/dm-0");
	stack_device(2, "RINGFENCE-gate", "devices/dm-1");
	assert_int_equal(rf_pr_restrict_device(root, &array, makedev(253, 0)), 0);
	assert_int_equal(
		shell("[ $(grep -lx 0 devices/dm-?/queue/discard_max_bytes | wc -l) = 3 ]"), 0);
	assert_int_equal(shell("grep -qx 1280 devices/dm-0/queue/max_sectors_kb"), 0);
}

static void paths_get_the_write_limit_after_their_map(void **state)
{
	struct rf_array array = describe("LIO-ORG", "data", OTHER_WWID, true);
	const dev_t map = makedev(253, 0);

	(void)state;
	stack_device(0, "mpath-1", DISK "/block/sda");
	put("devices/dm-0/inflight", "       0       10");
	assert_int_equal(rf_pr_restrict_device(root, &array, map), 0);
	assert_int_equal(rf_array_describe(&array, root, map), 0);
	assert_true(rf_array_evicts_by_reset(&array));
	assert_int_equal(rf_pr_restrict_device(root, &array, map), 0);
	assert_int_equal(shell("grep -qx 1280 " DISK "/block/sda/queue/max_sectors_kb"), 0);
	put("devices/dm-0/inflight", "       0        0");
	assert_int_equal(rf_pr_restrict_device(root, &array, map), 0);
	assert_int_equal(shell("grep -qx 64 " DISK "/block/sda/queue/max_sectors_kb"), 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, create_sysfs, remove_sysfs)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(only_linux_target_gets_a_reset),
		TEST(only_a_proven_abort_is_trusted),
		TEST(known_defects_depend_on_the_use),
		TEST(results_belong_to_one_firmware_and_use),
		TEST(nvme_command_that_passes_is_a_defect),
		TEST(luns_behind_one_port_share_their_results),
		TEST(revision_of_the_array_overrides_sysfs),
		TEST(commands_are_disabled_as_needed),
		TEST(commands_are_disabled_until_a_test_has_passed),
		TEST(map_and_gate_reject_discards),
		TEST(paths_get_the_write_limit_after_their_map),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
