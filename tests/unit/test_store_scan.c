/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests that a scan returns the data of its store with few reads, also around a bad sector. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "daemon/lib/area/store.h"

#define RECORD 4096u
#define FIRST 3u
#define RECORDS 600u /* They need three large reads. */
#define END ((uint64_t)(FIRST + RECORDS) * RECORD)

static uint64_t bad_offset; /* The unreadable record of disk 1; 0 = none. */
static unsigned reads[2];

/* Each word of a disk holds its offset plus the number of the disk. */
static bool read_mock_disk(struct rf_store *s, uint32_t disk, uint64_t at, void *buf,
			   size_t bytes)
{
	(void)s;
	reads[disk]++;
	assert_true(at + bytes <= END);
	for (size_t i = 0; i < bytes / sizeof(uint64_t); i++)
		((uint64_t *)buf)[i] = at + i * sizeof(uint64_t) + disk;
	return !disk || bad_offset < at || bad_offset >= at + bytes;
}

static void scan_both_disks(void)
{
	struct rf_store lower = {.super.disk_count = 2, .read = read_mock_disk};
	struct rf_store_scan scan;
	struct rf_store *s = rf_store_scan_begin(&scan, &lower, END);
	uint64_t words[RECORD / sizeof(uint64_t)];

	reads[0] = reads[1] = 0;
	for (uint64_t at = FIRST * RECORD; at < END; at += RECORD)
		for (uint32_t disk = 0; disk < 2; disk++) {
			const bool is_bad = disk && at == bad_offset;

			assert_int_equal(s->read(s, disk, at, words, RECORD), !is_bad);
			for (size_t i = 0; !is_bad && i < RECORD / sizeof(*words); i++)
				assert_int_equal(words[i], at + i * sizeof(*words) + disk);
		}
	rf_store_scan_end(&scan);
}

static void scan_needs_one_read_for_each_mib(void **state)
{
	(void)state;
	bad_offset = 0;
	scan_both_disks();
	assert_int_equal(reads[0], 3);
	assert_int_equal(reads[1], 3);
}

static void bad_sector_affects_only_its_record(void **state)
{
	(void)state;
	bad_offset = 300 * RECORD;
	scan_both_disks();
	assert_int_equal(reads[0], 3);
	assert_int_equal(reads[1], 3 + (1u << 20) / RECORD);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(scan_needs_one_read_for_each_mib),
		cmocka_unit_test(bad_sector_affects_only_its_record),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
