/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tests the search for a quorum area on a device. Each case checks the result for the tool, for
 * a node and for a fence.
 */
#include "area_fixture.h"

/* ---- grown ---- */

static void found_where_it_was(uint64_t was, uint64_t now)
{
	struct rf_super s;
	struct disk d;
	char text[200];

	fresh(NULL);
	area(&s, RF_PLACE_END, was, 1);
	resize(was);
	put(&s);
	resize(now);
	assert_int_equal(tool_finds(&d, false), FOUND_GOOD);
	assert_int_equal(d.base_bytes, s.area_offset_bytes);
	assert_int_equal(daemon_finds(NULL, text), s.area_offset_bytes);
	assert_int_equal(daemon_finds(&s, text), s.area_offset_bytes);
}

static void a_device_that_grew(void **state)
{
	(void)state;
	found_where_it_was(100 * MIB, 200 * MIB);
	found_where_it_was(100 * GIB, 200 * GIB);
	found_where_it_was(5 * GIB, 17 * GIB + 12288);
	found_where_it_was(1024 * GIB, 3000 * GIB);
	found_where_it_was(16 * GIB - 4 * MIB, 40 * GIB); /* all that LVM had free */
}

/* Formatted anew on the grown device, by whoever did not see the first one, and grown again. */
static void finds_last_of_two_areas(void **state)
{
	struct rf_super old, new;
	struct disk d;
	char text[200];

	(void)state;
	area(&old, RF_PLACE_END, 128 * MIB, 1);
	area(&new, RF_PLACE_END, 200 * MIB, 2);
	resize(600 * MIB);
	put(&old);
	put(&new);
	assert_int_equal(tool_finds(&d, true), FOUND_GOOD);
	assert_int_equal(d.super.id.area[0], 2);
	assert_int_equal(daemon_finds(NULL, text), new.area_offset_bytes);
}

static void no_area_on_device(void **state)
{
	struct disk d;
	char text[200];

	(void)state;
	resize(300 * MIB);
	assert_int_equal(tool_finds(&d, true), FOUND_NOTHING);
	assert_int_equal(daemon_finds(NULL, text), -ENOMEDIUM);
}

/* Of an odd size, with nothing in front that would know it; but this host has used it. */
static void finds_saved_offset(void **state)
{
	char file[] = "/tmp/rf-places.XXXXXX", text[200];
	const uint64_t was = 77777 * MIB + 12288;
	int fd = mkstemp(file);
	struct rf_super s;
	struct disk d;

	(void)state;
	assert_true(fd >= 0);
	close(fd);
	rf_grown_offsets_file = file;
	area(&s, RF_PLACE_END, was, 1);
	resize(3000 * GIB);
	put(&s);
	assert_int_equal(tool_finds(&d, false), FOUND_NOTHING);
	assert_int_equal(daemon_finds(NULL, text), -ENOMEDIUM);
	for (uint64_t other = 1; other < 40; other++)
		rf_grown_save_offset(other * MIB);
	rf_grown_save_offset(s.area_offset_bytes);
	for (uint64_t other = 1; other < 40; other += 3)
		rf_grown_save_offset(other % 9 * MIB);
	assert_int_equal(tool_finds(&d, false), FOUND_GOOD);
	assert_int_equal(daemon_finds(NULL, text), s.area_offset_bytes);
	unlink(file);
	assert_int_equal(tool_finds(&d, false), FOUND_NOTHING);
}

/* Each multiple of 1 MiB once, below the end. */
static void tries_former_device_ends(void **state)
{
	struct rf_former_end e = {.size_bytes = 300 * MIB + 512};
	uint64_t sum = 0;
	unsigned n = 0;

	(void)state;
	for (; rf_former_end_next(&e); n++)
		sum += e.at_bytes / MIB;
	assert_int_equal(n, 300);
	assert_int_equal(sum, 300 * 301 / 2);
	e = (struct rf_former_end){.size_bytes = UINT64_MAX};
	assert_false(rf_former_end_next(&e));
}

/* ---- a bad sector ---- */

static void search_continues_after_bad_sector(void **state)
{
	void *buf = disk_alloc_buffer(4096);
	struct disk d;
	int rc;

	(void)state;
	resize(8 * MIB);
	bad_at = 4096;
	assert_int_equal(disk_open(&d, path, O_RDONLY), 0);
	rc = disk_read(&d, buf, 512, 4096);
	assert_non_null(strstr(disk_strerror(rc), "bad sector"));
	rc = disk_read(&d, buf, 512, 8 * MIB);
	assert_non_null(strstr(disk_strerror(rc), "beyond the end"));
	disk_close(&d);
	free(buf);
}

static void a_superblock_in_a_bad_sector(void **state)
{
	struct rf_super s;
	struct disk d;
	char text[200];

	(void)state;
	area(&s, RF_PLACE_WHOLE, 0, 1);
	resize(8 * MIB);
	put(&s);
	bad_at = 100;
	assert_int_equal(tool_finds(&d, true), FOUND_COPY);
	assert_int_equal(daemon_finds(&s, text), 0);
	assert_int_equal(daemon_finds(NULL, text), 0);
}

/* Unreadable is not empty: neither may call it blank, or free. */
static void nothing_but_a_bad_sector(void **state)
{
	struct rf_super s;
	struct disk d;
	char text[200];

	(void)state;
	area(&s, RF_PLACE_WHOLE, 0, 1);
	resize(8 * MIB);
	bad_at = rf_geo_volume(&s, 0);
	assert_int_equal(daemon_finds(&s, text), -ENODATA);
	assert_non_null(strstr(text, "Failed to read the quorum disk"));
	assert_non_null(strstr(text, "bad sector"));
	assert_int_equal(daemon_finds(NULL, text), -ENODATA);
	assert_int_equal(disk_open(&d, path, O_RDONLY), 0);
	assert_int_equal(disk_locate(&d, RF_LOCATE_INSPECT), RF_EXIT_IO);
	disk_close(&d);
}

/* ---- one of the two superblocks is lost ---- */

static void either_superblock_is_enough(void **state)
{
	const uint64_t size = 9 * MIB + 12288; /* not round, so no former end matches */
	struct rf_super s;

	for (uint32_t part = 0; part < 2; part++)
		for (unsigned at_end = 0; at_end < 2; at_end++) {
			fresh(state);
			area(&s, at_end ? RF_PLACE_END : RF_PLACE_START, size, 1);
			resize(size);
			write_superblock(path, &s, part);
			assert_all_find(&s, part ? FOUND_COPY : FOUND_GOOD);
		}
}

/* The backup of an area at the end is read first, but `repair --replace` updates it earlier. */
static void primary_takes_precedence(void **state)
{
	struct rf_super s;
	struct disk d;

	(void)state;
	area(&s, RF_PLACE_END, 8 * MIB, 1);
	resize(8 * MIB);
	put(&s);
	s.seq = 2;
	write_superblock(path, &s, 1);
	assert_int_equal(tool_finds(&d, false), FOUND_GOOD);
	assert_int_equal(d.super.seq, 1);
}

static void start_precedes_end(void **state)
{
	struct rf_super first, last;

	(void)state;
	area(&first, RF_PLACE_START, 0, 1);
	area(&last, RF_PLACE_END, 8 * MIB, 2);
	resize(8 * MIB);
	put(&first);
	put(&last);
	assert_all_find(&first, FOUND_GOOD);
	/* After growth, the backup of the first area still wins over the former end. */
	resize(16 * MIB);
	bad_at = 0;
	assert_all_find(&first, FOUND_COPY);
}

static void bad_data_sector_does_not_hide_area(void **state)
{
	struct rf_super s;

	(void)state;
	area(&s, RF_PLACE_END, 8 * MIB, 1);
	resize(8 * MIB);
	put(&s);
	bad_at = 0;
	assert_all_find(&s, FOUND_GOOD);
}

static void lost_superblocks_are_not_blank(void **state)
{
	const struct rf_volume_desc desc = {.seq = 1, .name = "v"};
	uint8_t raw[RF_RECORD_BYTES];
	struct rf_super s;
	struct disk d;
	char text[200];

	(void)state;
	area(&s, RF_PLACE_END, 8 * MIB, 1);
	resize(8 * MIB);
	assert_int_equal(daemon_finds(&s, text), -ENOMEDIUM);
	rf_volume_encode(raw, &s.id, 0, &desc);
	write_record(path, raw, s.area_offset_bytes + rf_geo_volume(&s, 0));
	assert_int_equal(daemon_finds(&s, text), -EBADMSG);
	rf_super_encode(raw, &s, 1);
	raw[200] ^= 1;
	write_record(path, raw, 8 * MIB - 4096);
	assert_int_equal(tool_finds(&d, true), FOUND_DAMAGED);
	assert_int_equal(d.verdict_at_bytes, 8 * MIB - 4096);
	assert_int_equal(daemon_finds(NULL, text), -EBADMSG);
}

/* ---- areas that only the tool may read ---- */

static void displaced_area_is_only_inspected(void **state)
{
	uint8_t raw[RF_RECORD_BYTES];
	struct rf_super s;
	struct disk d;
	char text[200];

	area(&s, RF_PLACE_END, 64 * MIB, 1);
	rf_super_encode(raw, &s, 0);
	resize(s.area_strides * 4096); /* an image of the area alone */
	write_record(path, raw, 0);
	assert_int_equal(tool_finds(&d, false), FOUND_GOOD);
	assert_int_equal(d.base_bytes, 0);
	assert_int_equal(daemon_finds(NULL, text), -EMEDIUMTYPE);
	fresh(state);
	resize(8 * MIB); /* the same image as a file in a file system */
	write_record(path, raw, 3 * MIB);
	assert_int_equal(tool_finds(&d, true), FOUND_GOOD);
	assert_int_equal(d.base_bytes, 3 * MIB);
	assert_int_equal(daemon_finds(NULL, text), -ENOMEDIUM);
}

static void truncated_area_is_only_inspected(void **state)
{
	struct rf_super s;
	struct disk d;
	char text[200];

	(void)state;
	area(&s, RF_PLACE_WHOLE, 0, 1);
	put(&s);
	resize(65536 + 512);
	assert_int_equal(tool_finds(&d, true), FOUND_GOOD);
	assert_int_equal(daemon_finds(NULL, text), -ENOSPC);
}

static void sector_sizes(void **state)
{
	struct rf_super s;
	struct disk d;
	char text[200];

	for (unsigned size = 512; size <= 16384; size *= 2) {
		fresh(state);
		area(&s, RF_PLACE_START, 0, 1);
		resize(8 * MIB);
		write_superblock(path, &s, 1);
		sector_size = size;
		assert_int_equal(tool_finds(&d, true), FOUND_COPY);
		assert_int_equal(daemon_finds(NULL, text), size == 512 ? 0 : -EINVAL);
		s.sector_bytes = size;
		s.id.stride_bytes = size > 4096 ? size : 4096;
		put(&s);
		assert_all_find(&s, FOUND_GOOD);
	}
}

/* The valid backup must not be used: it may predate the feature. */
static void unknown_feature_ends_search(void **state)
{
	struct rf_super s;
	struct disk d;
	char text[200];

	for (unsigned at_end = 0; at_end < 2; at_end++) {
		fresh(state);
		area(&s, at_end ? RF_PLACE_END : RF_PLACE_WHOLE, 8 * MIB, 1);
		resize(8 * MIB);
		put(&s);
		s.incompat = 1ull << 40;
		write_superblock(path, &s, 0);
		assert_int_equal(tool_finds(&d, true), FOUND_DAMAGED);
		assert_int_equal(d.verdict, RF_RECORD_BAD_VERSION);
		assert_true(d.is_unsupported);
		assert_int_equal(daemon_finds(NULL, text), -EBADMSG);
		assert_non_null(strstr(text, "newer ringfence"));
	}
}

/* ---- another device in the place of the one it was made on ---- */

static void another_device_is_accepted(void **state)
{
	struct disk_set set = {.count = 0};
	struct disk *d = &set.disk[0];
	struct rf_volume_desc desc = {.seq = 1, .name = "v", .device_id = "naa.600a"};
	uint8_t *raw = disk_alloc_buffer(4096);
	struct rf_super s;

	(void)state;
	area(&s, RF_PLACE_START, 0, 1);
	strcpy(s.device_id, "naa.600a");
	resize(8 * MIB);
	put(&s);
	assert_int_equal(disk_open(d, path, O_RDWR), 0);
	rf_volume_encode(raw, &s.id, 0, &desc);
	assert_int_equal(disk_write(d, raw, 4096, rf_geo_volume(&s, 0)), 0);
	assert_int_equal(disk_locate(d, RF_LOCATE_QUICK), 0);
	assert_true(disk_set_add(&set));
	strcpy(d->device_id, "mpath-3600b");
	assert_int_equal(repair_accept_identity(&set, true, false), 0);
	assert_int_equal(disk_locate(d, RF_LOCATE_QUICK), 0);
	assert_string_equal(d->super.device_id, "naa.600a");
	assert_int_equal(repair_accept_identity(&set, false, true), 0);
	assert_int_equal(disk_locate(d, RF_LOCATE_QUICK), 0);
	assert_int_equal(d->found, FOUND_GOOD);
	assert_string_equal(d->super.device_id, "mpath-3600b");
	assert_int_equal(d->super.seq, s.seq);
	assert_int_equal(disk_read(d, raw, 4096, rf_geo_backup_super(&s)), 0);
	assert_int_equal(rf_super_decode(raw, &s), RF_RECORD_OK);
	assert_string_equal(s.device_id, "mpath-3600b");
	assert_int_equal(disk_read(d, raw, 4096, rf_geo_volume(&s, 0)), 0);
	assert_int_equal(rf_volume_decode(raw, &s.id, 0, &desc), RF_RECORD_OK);
	assert_string_equal(desc.device_id, "mpath-3600b");
	disk_set_close(&set);
	free(raw);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(a_device_that_grew, fresh),
		cmocka_unit_test_setup(finds_last_of_two_areas, fresh),
		cmocka_unit_test_setup(no_area_on_device, fresh),
		cmocka_unit_test(finds_saved_offset),
		cmocka_unit_test(tries_former_device_ends),
		cmocka_unit_test_setup(search_continues_after_bad_sector, fresh),
		cmocka_unit_test_setup(a_superblock_in_a_bad_sector, fresh),
		cmocka_unit_test_setup(nothing_but_a_bad_sector, fresh),
		cmocka_unit_test_setup(either_superblock_is_enough, fresh),
		cmocka_unit_test_setup(primary_takes_precedence, fresh),
		cmocka_unit_test_setup(start_precedes_end, fresh),
		cmocka_unit_test_setup(bad_data_sector_does_not_hide_area, fresh),
		cmocka_unit_test_setup(lost_superblocks_are_not_blank, fresh),
		cmocka_unit_test_setup(displaced_area_is_only_inspected, fresh),
		cmocka_unit_test_setup(truncated_area_is_only_inspected, fresh),
		cmocka_unit_test_setup(sector_sizes, fresh),
		cmocka_unit_test_setup(unknown_feature_ends_search, fresh),
		cmocka_unit_test_setup(another_device_is_accepted, fresh),
	};

	return cmocka_run_group_tests(tests, make, take_away);
}
