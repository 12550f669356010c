/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests the records on the lvmlock LV and the check of a VG's PVs, with files as devices. */
#include <endian.h>
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include <cmocka.h>

#include "tools/lvm/devices.h"

#define DISK_BYTES (1 << 20)
#define AREA_START 4096
#define AREA_BYTES 8192
#define ID(last) "000000-0000-0000-0000-0000-0000-00000" last
#define SECTION(name, last) name " {\nid = \"" ID(last) "\"\n"
#define PV(last) SECTION("pv" last, last) "device_id = \"" ID("x") "\"\n}\n"
#define VG(last, pvs)       \
	SECTION("vg", last) \
	"physical_volumes {\n" pvs "}\nlogical_volumes {\n" SECTION("lv", "l")

static char paths[2][256];
static int disks[2];
static struct lvm_pv_proof proof;

static void put(int disk, off_t offset, const void *data, size_t bytes)
{
	assert_int_equal(pwrite(disks[disk], data, bytes, offset), bytes);
}

static void put_le64(int disk, off_t offset, uint64_t value)
{
	value = htole64(value);
	put(disk, offset, &value, sizeof(value));
}

/* Creates two PVs without metadata. They are in /var/tmp because tmpfs may lack direct I/O. */
static int create_disks(void **state)
{
	(void)state;
	for (int i = 0; i < 2; i++) {
		struct lvm_id id;

		strcpy(paths[i], "/var/tmp/rf-lvm-XXXXXX");
		disks[i] = mkstemp(paths[i]);
		assert_int_equal(ftruncate(disks[i], DISK_BYTES), 0);
		assert_true(lvm_id_parse(i ? ID("1") : ID("0"), &id));
		put(i, 512, "LABELONE", 8);
		put(i, 512 + 32, id.text, LVM_ID_CHARS);
		put_le64(i, 512 + 72, DISK_BYTES);
		put_le64(i, 512 + 104, AREA_START);
	}
	return 0;
}

static int remove_disks(void **state)
{
	(void)state;
	return close(disks[0]) | close(disks[1]) | unlink(paths[0]) | unlink(paths[1]);
}

static void commit_metadata(int disk, size_t start, const char *text)
{
	size_t bytes = strlen(text), first = MIN(bytes, AREA_BYTES - start);

	put(disk, AREA_START + start, text, first);
	put(disk, AREA_START + 512, text + first, bytes - first);
	put_le64(disk, AREA_START + 32, AREA_BYTES);
	put_le64(disk, AREA_START + 40, start);
	put_le64(disk, AREA_START + 48, bytes);
}

static int check_pvs(void)
{
	const struct ringfence_pool_info pool = {.devices = 2, .device = paths};
	struct lvm_id vg;

	assert_true(lvm_id_parse(ID("v"), &vg));
	return lvm_pv_check(&pool, "vg", &vg, &proof);
}

static void foreign_pv_is_found_in_wrapped_metadata(void **state)
{
	(void)state;
	for (size_t start = AREA_BYTES - 512; start < AREA_BYTES; start += 64) {
		commit_metadata(1, start, VG("v", PV("0") PV("1")));
		assert_int_equal(check_pvs(), 0);
		assert_true(lvm_pv_proof_is_current(&proof));
		commit_metadata(1, start, VG("v", PV("0") PV("1") PV("2")));
		assert_int_equal(check_pvs(), -EXDEV);
		assert_false(lvm_pv_proof_is_current(&proof));
	}
}

static void metadata_of_another_vg_is_skipped(void **state)
{
	(void)state;
	commit_metadata(0, 512, VG("w", PV("0") PV("2")));
	assert_int_equal(check_pvs(), -EIO);
	commit_metadata(1, 512, VG("v", PV("1")));
	assert_int_equal(check_pvs(), 0);
}

static void failed_lun_accounts_for_one_pv(void **state)
{
	(void)state;
	assert_int_equal(ftruncate(disks[0], 0), 0);
	commit_metadata(1, 512, VG("v", PV("0") PV("1")));
	assert_int_equal(check_pvs(), 0);
	commit_metadata(1, 512, VG("v", PV("0") PV("1") PV("2")));
	assert_int_equal(check_pvs(), -EXDEV);
}

static void record_format_is_stable_and_validated(void **state)
{
	struct sl_location at = {.offset = DISK_BYTES - 4096};
	struct lvm_record record = {.name = "VGLK", .pool = {1}, .value = {2}};

	(void)state;
	strcpy(at.path, paths[0]);
	assert_int_equal(lvm_record_write(&at, LVM_RECORD_RESOURCE, &record), 0);
	assert_int_equal(lvm_record_read(&at, LVM_RECORD_RESOURCE, &record), 0);
	assert_memory_equal(&record, "RFVR\1\0\0\0VGLK", 13);
	assert_int_equal(le32toh(record.crc), 0x4bed4e4a);
	assert_int_equal(lvm_record_read(&at, LVM_RECORD_LOCKSPACE, &record), SL_BAD_MAGIC);
	put(0, at.offset + 20, "x", 1);
	assert_int_equal(lvm_record_read(&at, LVM_RECORD_RESOURCE, &record), SL_BAD_CHECKSUM);
	at.offset = DISK_BYTES;
	assert_int_equal(lvm_record_read(&at, LVM_RECORD_RESOURCE, &record), -EMSGSIZE);
	assert_int_equal(lvm_record_write(&at, LVM_RECORD_RESOURCE, &record), -EMSGSIZE);
}

static void write_test_spares_the_record_and_reports_errors(void **state)
{
	struct lvm_record record = {.name = "lvm_vg"};
	struct sl_location at = {0};
	char byte;

	(void)state;
	strcpy(at.path, paths[0]);
	assert_int_equal(lvm_record_write(&at, LVM_RECORD_LOCKSPACE, &record), 0);
	put(0, 4096, "x", 1);
	assert_int_equal(lvm_record_test_write(&at), 0);
	assert_int_equal(pread(disks[0], &byte, 1, 4096), 1);
	assert_int_equal(byte, 0);
	assert_int_equal(lvm_record_read(&at, LVM_RECORD_LOCKSPACE, &record), 0);
	at.offset = DISK_BYTES;
	assert_int_equal(lvm_record_test_write(&at), -EMSGSIZE);
}

static void hyphens_in_names_are_decoded(void **state)
{
	char vg[LVM_NAME_BYTES];

	(void)state;
	assert_true(lvm_device_is_lock_lv(&(struct lvm_device){.name = "a--b---lvmlock"}, vg));
	assert_string_equal(vg, "a-b-");
	assert_false(lvm_device_is_lock_lv(&(struct lvm_device){.name = "a-b--lvmlock"}, vg));
}

#define DISK_TEST(name) cmocka_unit_test_setup_teardown(name, create_disks, remove_disks)

int main(void)
{
	const struct CMUnitTest tests[] = {
		DISK_TEST(foreign_pv_is_found_in_wrapped_metadata),
		DISK_TEST(metadata_of_another_vg_is_skipped),
		DISK_TEST(failed_lun_accounts_for_one_pv),
		DISK_TEST(record_format_is_stable_and_validated),
		DISK_TEST(write_test_spares_the_record_and_reports_errors),
		cmocka_unit_test(hyphens_in_names_are_decoded),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
