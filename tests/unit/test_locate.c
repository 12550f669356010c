/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Finding the area on a device: one that has grown since, one with a sector that cannot be
 * read. The tool and the daemon look each for themselves; both are asked.
 */
#include <errno.h>
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "daemon/lib/area/superblock.h"
#include "daemon/lib/area/grown_device.h"
#include "daemon/lib/format/former_end.h"
#include "daemon/lib/format/timing.h"
#include "ringfence/control.h"
#include "tools/cli/disk/disk.h"
#include "tools/cli/repair/repair.h"

#define MIB (1ull << 20)
#define GIB (1ull << 30)

static char path[] = "/tmp/rf-locate.XXXXXX";

/* ---- a device whose medium is bad in one place ---- */

static uint64_t bad_at = UINT64_MAX;

ssize_t __real_pread(int fd, void *buf, size_t n, off_t at);
ssize_t __wrap_pread(int fd, void *buf, size_t n, off_t at);

ssize_t __wrap_pread(int fd, void *buf, size_t n, off_t at)
{
	if ((uint64_t)at <= bad_at && bad_at - (uint64_t)at < n) {
		errno = ENODATA; /* BLK_STS_MEDIUM, block/blk-core.c */
		return -1;
	}
	return __real_pread(fd, buf, n, at);
}

/* ---- areas ---- */

static void area(struct rf_super *s, uint8_t place, uint64_t end, uint8_t id)
{
	*s = (struct rf_super){
		.id = {.area = {id}, .cluster = {1}, .nodes = 3, .stride_bytes = 4096},
		.cluster_name = "lab",
		.seq = 1,
		.sector_bytes = 512,
		.volumes = 1,
		.history = 64,
		.state_strides = 2,
		.disk_count = 1,
		.place = place,
		.quorum = RF_QUORUM_MAJORITY,
		.voters = {7},
	};
	assert_true(rf_timing_profile("fast", &s->timing));
	s->area_strides = rf_geo_strides(s);
	if (place == RF_PLACE_END)
		s->area_offset_bytes = end - s->area_strides * 4096;
}

static void put(const struct rf_super *s)
{
	uint8_t raw[RF_RECORD_BYTES];
	int fd = open(path, O_WRONLY);

	assert_true(fd >= 0);
	for (uint32_t part = 0; part < 2; part++) {
		rf_super_encode(raw, s, part);
		assert_int_equal(
			pwrite(fd, raw, sizeof(raw),
			       (off_t)(s->area_offset_bytes + (part ? rf_geo_copy(s) : 0))),
			sizeof(raw));
	}
	close(fd);
}

static void resize(uint64_t bytes)
{
	assert_int_equal(truncate(path, (off_t)bytes), 0);
}

static int fresh(void **state)
{
	(void)state;
	bad_at = UINT64_MAX;
	resize(0);
	return 0;
}

/* What the tool finds. */
static enum found tool_finds(struct disk *d, bool deep)
{
	assert_int_equal(disk_open(d, path, O_RDONLY), 0);
	assert_int_equal(disk_locate(d, deep), 0);
	disk_close(d);
	return d->found;
}

/* What the daemon finds: where the area begins, or -errno. */
static int64_t daemon_finds(const struct rf_super *known, char text[200])
{
	struct rf_area_message m = {text, 200};
	int fd = open(path, O_RDONLY), rc;
	struct rf_super s;
	uint64_t base;

	assert_true(fd >= 0);
	rc = rf_super_find(fd, "disk", known, 0, &s, &base, &m);
	close(fd);
	return rc ? rc : (int64_t)base;
}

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
static void the_last_of_two(void **state)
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

static void nothing_there(void **state)
{
	struct disk d;
	char text[200];

	(void)state;
	resize(300 * MIB);
	assert_int_equal(tool_finds(&d, true), FOUND_NOTHING);
	assert_int_equal(daemon_finds(NULL, text), -ENOMEDIUM);
}

/* Of an odd size, with nothing in front that would know it; but this host has used it. */
static void remembered(void **state)
{
	char file[] = "/tmp/rf-places.XXXXXX", text[200];
	const uint64_t was = 77777 * MIB + 12288;
	int fd = mkstemp(file);
	struct rf_super s;
	struct disk d;

	(void)state;
	assert_true(fd >= 0);
	close(fd);
	rf_former_area_file = file;
	area(&s, RF_PLACE_END, was, 1);
	resize(3000 * GIB);
	put(&s);
	assert_int_equal(tool_finds(&d, false), FOUND_NOTHING);
	assert_int_equal(daemon_finds(NULL, text), -ENOMEDIUM);
	for (uint64_t other = 1; other < 40; other++)
		rf_former_area_note(other * MIB);
	rf_former_area_note(s.area_offset_bytes);
	for (uint64_t other = 1; other < 40; other += 3)
		rf_former_area_note(other % 9 * MIB);
	assert_int_equal(tool_finds(&d, false), FOUND_GOOD);
	assert_int_equal(daemon_finds(NULL, text), s.area_offset_bytes);
	unlink(file);
	assert_int_equal(tool_finds(&d, false), FOUND_NOTHING);
}

/* Each multiple of 1 MiB once, below the end. */
static void every_end(void **state)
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

static void a_bad_sector_is_no_end(void **state)
{
	void *buf = disk_buffer(4096);
	struct disk d;
	int rc;

	(void)state;
	resize(8 * MIB);
	bad_at = 4096;
	assert_int_equal(disk_open(&d, path, O_RDONLY), 0);
	rc = disk_read(&d, buf, 512, 4096);
	assert_non_null(strstr(disk_error(rc), "bad sector"));
	rc = disk_read(&d, buf, 512, 8 * MIB);
	assert_non_null(strstr(disk_error(rc), "beyond the end"));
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
	assert_non_null(strstr(text, "cannot be read: bad sector"));
	assert_int_equal(daemon_finds(NULL, text), -ENODATA);
	assert_int_equal(disk_open(&d, path, O_RDONLY), 0);
	assert_int_equal(disk_locate(&d, true), RF_EXIT_IO);
	disk_close(&d);
}

/* ---- another device in the place of the one it was made on ---- */

static void another_device_is_accepted(void **state)
{
	struct disk_set set = {.count = 1};
	struct disk *d = &set.disk[0];
	struct rf_volume_desc desc = {.seq = 1, .name = "v", .device_id = "naa.600a"};
	uint8_t *raw = disk_buffer(4096);
	struct rf_super s;

	(void)state;
	area(&s, RF_PLACE_START, 0, 1);
	strcpy(s.device_id, "naa.600a");
	resize(8 * MIB);
	put(&s);
	assert_int_equal(disk_open(d, path, O_RDWR), 0);
	rf_volume_encode(raw, &s.id, 0, &desc);
	assert_int_equal(disk_write(d, raw, 4096, rf_geo_volume(&s, 0)), 0);
	assert_int_equal(disk_locate(d, false), 0);
	set.super = d->super;
	strcpy(d->device_id, "mpath-3600b");
	assert_int_equal(identity_accept(&set, true), 0);
	assert_int_equal(disk_locate(d, false), 0);
	assert_string_equal(d->super.device_id, "naa.600a");
	assert_int_equal(identity_accept(&set, false), 0);
	assert_int_equal(disk_locate(d, false), 0);
	assert_int_equal(d->found, FOUND_GOOD);
	assert_string_equal(d->super.device_id, "mpath-3600b");
	assert_int_equal(d->super.seq, s.seq);
	assert_int_equal(disk_read(d, raw, 4096, rf_geo_copy(&s)), 0);
	assert_int_equal(rf_super_decode(raw, &s), RF_RECORD_OK);
	assert_string_equal(s.device_id, "mpath-3600b");
	assert_int_equal(disk_read(d, raw, 4096, rf_geo_volume(&s, 0)), 0);
	assert_int_equal(rf_volume_decode(raw, &s.id, 0, &desc), RF_RECORD_OK);
	assert_string_equal(desc.device_id, "mpath-3600b");
	disk_close(d);
	free(raw);
}

static int make(void **state)
{
	int fd = mkstemp(path);

	(void)state;
	return fd < 0 ? -1 : close(fd);
}

static int take_away(void **state)
{
	(void)state;
	return unlink(path);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(a_device_that_grew, fresh),
		cmocka_unit_test_setup(the_last_of_two, fresh),
		cmocka_unit_test_setup(nothing_there, fresh),
		cmocka_unit_test(remembered),
		cmocka_unit_test(every_end),
		cmocka_unit_test_setup(a_bad_sector_is_no_end, fresh),
		cmocka_unit_test_setup(a_superblock_in_a_bad_sector, fresh),
		cmocka_unit_test_setup(nothing_but_a_bad_sector, fresh),
		cmocka_unit_test_setup(another_device_is_accepted, fresh),
	};

	return cmocka_run_group_tests(tests, make, take_away);
}
