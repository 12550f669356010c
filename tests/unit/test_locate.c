/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The search for a quorum area on a device, and the assembly of several disks. Each case checks
 * the result for the tool, for a node and for a fence.
 */
#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "daemon/lib/area/open.h"
#include "daemon/lib/area/grown_device.h"
#include "daemon/lib/area/redirect.h"
#include "daemon/lib/area/volumes.h"
#include "daemon/lib/format/timing.h"
#include "ringfence/control.h"
#include "tools/cli/disk/disk.h"
#include "tools/cli/repair/repair.h"

#define MIB (1ull << 20)
#define GIB (1ull << 30)

static char path[] = "/tmp/rf-locate.XXXXXX";

/* ---- a device whose medium is bad in one place ---- */

static uint64_t bad_at = UINT64_MAX;
static uint64_t bytes_read;
static unsigned sector_size; /* if not 0, every file appears as a block device */

ssize_t __real_pread(int fd, void *buf, size_t n, off_t at);
ssize_t __wrap_pread(int fd, void *buf, size_t n, off_t at);

ssize_t __wrap_pread(int fd, void *buf, size_t n, off_t at)
{
	if ((uint64_t)at <= bad_at && bad_at - (uint64_t)at < n) {
		errno = ENODATA; /* BLK_STS_MEDIUM, block/blk-core.c */
		return -1;
	}
	if (sector_size && ((uint64_t)at | n | (uintptr_t)buf) % sector_size) {
		errno = EINVAL;
		return -1;
	}
	bytes_read += n;
	return __real_pread(fd, buf, n, at);
}

int __real_fstat(int fd, struct stat *st);
int __wrap_fstat(int fd, struct stat *st);
int __wrap_ioctl(int fd, unsigned long request, void *arg);

int __wrap_fstat(int fd, struct stat *st)
{
	int rc = __real_fstat(fd, st);

	if (!rc && sector_size)
		st->st_mode = S_IFBLK | 0600;
	return rc;
}

int __wrap_ioctl(int fd, unsigned long request, void *arg)
{
	if (request == BLKGETSIZE64)
		*(uint64_t *)arg = (uint64_t)lseek(fd, 0, SEEK_END);
	else if (request == BLKSSZGET || request == BLKPBSZGET)
		*(unsigned *)arg = sector_size;
	else
		fail_msg("unexpected ioctl %#lx", request);
	return 0;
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

static void write_record(const char *file, const void *record, uint64_t at)
{
	int fd = open(file, O_WRONLY);

	assert_true(fd >= 0);
	assert_int_equal(pwrite(fd, record, RF_RECORD_BYTES, (off_t)at), RF_RECORD_BYTES);
	close(fd);
}

static void write_superblock(const char *file, const struct rf_super *s, uint32_t part)
{
	uint8_t raw[RF_RECORD_BYTES];

	rf_super_encode(raw, s, part);
	write_record(file, raw, s->area_offset_bytes + (part ? rf_geo_backup_super(s) : 0));
}

static void put(const struct rf_super *s)
{
	write_superblock(path, s, 0);
	write_superblock(path, s, 1);
}

static void resize(uint64_t bytes)
{
	assert_int_equal(truncate(path, (off_t)bytes), 0);
}

static int fresh(void **state)
{
	(void)state;
	bad_at = UINT64_MAX;
	sector_size = 0;
	resize(0);
	return 0;
}

/* What the tool finds. */
static enum locate_result tool_finds(struct disk *d, bool deep)
{
	assert_int_equal(disk_open(d, path, O_RDONLY), 0);
	assert_int_equal(disk_locate(d, deep), 0);
	disk_close(d);
	return d->found;
}

/* Like the daemon's options, but /tmp may lack direct I/O. */
static int open_without_direct_io(const char *file, int flags, bool *is_buffered)
{
	int fd = open(file, flags);

	(void)is_buffered;
	return fd < 0 ? -errno : fd;
}

static const struct rf_area_options node_options = {.flags = RF_AREA_EXACT,
						    .open_device = open_without_direct_io};
static const struct rf_area_options fence_options = {.flags = RF_AREA_ANY_ACCESS};

/* Return the offset of the area or -errno. With `known`, probe the disk of an open area. */
static int64_t open_with(const struct rf_area_options *options, const struct rf_super *known,
			 char text[200])
{
	struct rf_area a = {.present = 0};
	struct rf_area_disk disk;
	int rc = rf_area_append_path(&a.disks, path, text, 200);

	assert_int_equal(rc, 0);
	if (!known) {
		rc = rf_area_open(&a, &a.disks, options, text, 200);
		rf_area_close(&a);
		return rc ? rc : (int64_t)a.offset[0];
	}
	a.super = *known;
	rc = rf_area_probe_disk(&a, 0, 0, options, &disk, text, 200);
	if (!rc)
		close(disk.fd);
	return rc ? rc : (int64_t)disk.offset;
}

/* Return the result of open_with(), which must be the same for a node and a fence. */
static int64_t daemon_finds(const struct rf_super *known, char text[200])
{
	int64_t result = open_with(&fence_options, known, text);

	assert_int_equal(open_with(&node_options, known, text), result);
	return result;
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
	assert_non_null(strstr(text, "cannot be read: bad sector"));
	assert_int_equal(daemon_finds(NULL, text), -ENODATA);
	assert_int_equal(disk_open(&d, path, O_RDONLY), 0);
	assert_int_equal(disk_locate(&d, true), RF_EXIT_IO);
	disk_close(&d);
}

/* ---- one of the two superblocks is lost ---- */

static void assert_all_find(const struct rf_super *s, enum locate_result expected)
{
	struct disk d;
	char text[200];

	assert_int_equal(tool_finds(&d, true), expected);
	assert_int_equal(d.base_bytes, s->area_offset_bytes);
	assert_int_equal(d.super.id.area[0], s->id.area[0]);
	assert_int_equal(daemon_finds(NULL, text), s->area_offset_bytes);
	assert_int_equal(daemon_finds(s, text), s->area_offset_bytes);
}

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
		assert_int_equal(daemon_finds(NULL, text), -EBADMSG);
		assert_non_null(strstr(text, "newer ringfence"));
	}
}

/* ---- several disks ---- */

static char set_path[3][sizeof(path) + 2];

static struct rf_super set_superblock(uint8_t index)
{
	struct rf_super s;

	area(&s, RF_PLACE_WHOLE, 0, 1);
	s.disk_count = 3;
	s.disk_index = index;
	return s;
}

static void write_set_disk(unsigned position, const struct rf_super *s)
{
	write_superblock(set_path[position], s, 0);
	write_superblock(set_path[position], s, 1);
}

static int create_set(void **state)
{
	fresh(state);
	for (uint8_t i = 0; i < 3; i++) {
		const struct rf_super s = set_superblock(i);

		snprintf(set_path[i], sizeof(set_path[i]), "%s.%c", path, '0' + i);
		close(open(set_path[i], O_WRONLY | O_CREAT, 0600));
		assert_int_equal(truncate(set_path[i], MIB), 0);
		write_set_disk(i, &s);
	}
	return 0;
}

static int remove_set(void **state)
{
	(void)state;
	for (unsigned i = 0; i < 3; i++)
		unlink(set_path[i]);
	return 0;
}

/* Open the first `count` paths. Return one bit for each open disk, or -errno. */
static int open_set(const struct rf_area_options *options, unsigned count)
{
	struct rf_config_area paths = {.disks = 0};
	struct rf_area a;
	char text[400];
	int rc, present;

	for (unsigned i = 0; i < count; i++)
		assert_int_equal(rf_area_append_path(&paths, set_path[i], text, sizeof(text)),
				 0);
	rc = rf_area_open(&a, &paths, options, text, sizeof(text));
	present = (int)a.present;
	assert_true(!rc || (!present && text[0]));
	rf_area_close(&a);
	return rc ? rc : present;
}

static void assert_set_opens(int for_node, int for_fence)
{
	assert_int_equal(open_set(&node_options, 3), for_node);
	assert_int_equal(open_set(&fence_options, 3), for_fence);
}

static void majority_is_required(void **state)
{
	(void)state;
	assert_set_opens(0x7, 0x7);
	assert_int_equal(open_set(&node_options, 2), -EINVAL);
	assert_int_equal(open_set(&fence_options, 2), 0x3);
	assert_int_equal(open_set(&fence_options, 1), -EINVAL);
	unlink(set_path[0]);
	assert_set_opens(0x6, 0x6);
	/* The disk that may still appear decides the error, so that the daemon waits for it. */
	assert_int_equal(truncate(set_path[2], 0), 0);
	assert_set_opens(-ENOENT, -ENOENT);
}

static void wrong_disk_never_counts(void **state)
{
	struct rf_super s = set_superblock(2);

	(void)state;
	s.id.area[0] = 9;
	write_set_disk(2, &s);
	assert_set_opens(-EMEDIUMTYPE, 0x3);
	s = set_superblock(2);
	s.voters[0] = 3;
	write_set_disk(2, &s);
	assert_set_opens(-EMEDIUMTYPE, 0x3);
	s = set_superblock(1);
	write_set_disk(2, &s);
	assert_set_opens(-EMEDIUMTYPE, -EMEDIUMTYPE);
}

static void replaced_disk_never_counts(void **state)
{
	char *argv[] = {set_path[0], set_path[1], set_path[2]};
	struct disk_set set;
	struct rf_super s;

	(void)state;
	for (uint8_t i = 1; i < 3; i++) {
		s = set_superblock(i);
		s.seq = 2;
		write_superblock(set_path[i], &s, 1);
	}
	assert_set_opens(0x7, 0x7);
	write_superblock(set_path[2], &s, 0);
	assert_set_opens(0x6, 0x6); /* disk 1 has the new sequence only in its backup */
	assert_int_equal(disk_set_open(&set, 3, argv), 0);
	assert_int_equal(set.count, 3);
	disk_set_drop_replaced(&set);
	assert_int_equal(set.count, 2);
	assert_string_equal(set.disk[0].path, set_path[1]);
	disk_set_close(&set);
}

static void moved_disk_needs_change_record(void **state)
{
	struct rf_super s;

	(void)state;
	for (uint8_t i = 1; i < 3; i++) {
		s = set_superblock(i);
		s.incompat = RF_INCOMPAT_MOVED;
		write_set_disk(i, &s);
	}
	assert_set_opens(-EBADMSG, -EBADMSG);
}

static void read_only_feature_prevents_writes(void **state)
{
	struct rf_config_area paths = {.disks = 0};
	struct rf_super s;
	struct rf_area a;
	char text[200];

	(void)state;
	area(&s, RF_PLACE_WHOLE, 0, 1);
	s.ro_compat = 1;
	resize(MIB);
	put(&s);
	assert_int_equal(open_with(&node_options, NULL, text), -EROFS);
	assert_int_equal(rf_area_append_path(&paths, path, text, sizeof(text)), 0);
	assert_int_equal(rf_area_open(&a, &paths, &fence_options, text, sizeof(text)), 0);
	assert_true(a.is_read_only[0]);
	rf_area_close(&a);
}

static struct rf_config_area set_paths(void)
{
	struct rf_config_area paths = {.disks = 3};

	for (unsigned i = 0; i < 3; i++)
		strcpy(paths.disk[i], set_path[i]);
	return paths;
}

/* Record a completed change that has moved the third disk to `third`. */
static void write_changed_set(const char *third)
{
	struct rf_change_record n = {.id = {.area = {7}, .cluster = {1}},
				     .seq = 1,
				     .stage = RF_STAGE_DONE,
				     .from.area = {7},
				     .to.area = {1}};

	for (unsigned i = 0; i < 3; i++) {
		strcpy(n.from.path[i], set_path[i]);
		strcpy(n.to.path[i], i == 2 ? third : set_path[i]);
	}
	for (uint8_t i = 0; i < 3; i++) {
		struct rf_super s = set_superblock(i);
		struct rf_disk_anchor header;
		int fd = open(set_path[i], O_WRONLY);

		s.incompat = RF_INCOMPAT_MOVED;
		n.from.copy_bytes = n.to.copy_bytes = rf_geo_backup_super(&s);
		write_set_disk(i, &s);
		memset(&header, 0, sizeof(header));
		rf_super_encode(&header, &s, 0);
		rf_change_record_encode(&header, &n);
		assert_int_equal(pwrite(fd, &header, sizeof(header), 0), sizeof(header));
		close(fd);
	}
}

static void assert_third_path(const struct rf_config_area *paths,
			      const struct rf_area_options *options, const char *expected)
{
	struct rf_area a;
	char text[400];

	assert_int_equal(rf_area_open(&a, paths, options, text, sizeof(text)), 0);
	assert_int_equal(a.present, 0x3);
	rf_area_close(&a);
	assert_string_equal(a.disks.disk[2], expected);
}

static void missing_new_disk_keeps_its_path(void **state)
{
	const struct rf_area_options plugin_options = {.flags = RF_AREA_ANY_ACCESS |
								RF_AREA_PREFER_RECORD};
	struct rf_config_area paths = set_paths();
	char third[sizeof(path) + 4];

	(void)state;
	snprintf(third, sizeof(third), "%s.new", path);
	write_changed_set(third);
	assert_int_equal(truncate(set_path[2], 0), 0);
	assert_third_path(&paths, &node_options, third);
	assert_third_path(&paths, &plugin_options, third);
	strcat(paths.disk[2], ".local");
	assert_third_path(&paths, &node_options, paths.disk[2]);
	assert_third_path(&paths, &plugin_options, third);
}

static void replaced_disk_keeps_earlier_error(void **state)
{
	const struct rf_config_area paths = set_paths();
	struct rf_super s = set_superblock(0);
	struct rf_area a;
	char text[400];

	(void)state;
	s.seq = 2;
	write_set_disk(0, &s);
	assert_set_opens(-ESTALE, -ESTALE);
	assert_int_equal(truncate(set_path[1], 0), 0);
	assert_int_equal(rf_area_open(&a, &paths, &node_options, text, sizeof(text)),
			 -ENOMEDIUM);
	assert_non_null(strstr(text, "blank"));
	assert_non_null(strstr(text, "until it was replaced"));
}

static void blank_first_disk_is_not_scanned(void **state)
{
	const uint8_t zeros[RF_RECORD_BYTES] = {0};

	(void)state;
	assert_int_equal(truncate(set_path[0], 0), 0);
	assert_int_equal(truncate(set_path[0], 200 * MIB), 0);
	bytes_read = 0;
	assert_set_opens(0x6, 0x6);
	assert_in_range(bytes_read, 1, 32 * MIB);
	/* Only a scan finds the backup superblocks if all primaries are lost. */
	write_record(set_path[1], zeros, 0);
	write_record(set_path[2], zeros, 0);
	assert_int_equal(truncate(set_path[1], MIB + 12288), 0);
	assert_set_opens(0x6, 0x6);
}

static void majority_outvotes_first_disk(void **state)
{
	const struct rf_config_area paths = set_paths();
	struct rf_super s = set_superblock(0);
	struct rf_redirect r;

	(void)state;
	s.voters[0] = 3;
	write_set_disk(0, &s);
	assert_set_opens(-EMEDIUMTYPE, 0x6);
	write_changed_set(set_path[2]);
	s.incompat = RF_INCOMPAT_MOVED;
	write_set_disk(0, &s);
	assert_true(rf_redirect_find_listed(&r, &paths, 0));
	assert_int_equal(r.new_area.present, 0x6);
	rf_redirect_close(&r);
	assert_int_equal(open_set(&fence_options, 3), 0x6);
	s.disk_index = 1;
	s.voters[0] = 5;
	write_set_disk(1, &s);
	assert_int_equal(open_set(&fence_options, 3), -EMEDIUMTYPE);
}

static void bad_padding_does_not_hide_record(void **state)
{
	static struct rf_config config = {.volumes = 1, .volume = {{.name = "v"}}};
	static struct rf_area_volumes volumes;
	const struct rf_volume_desc desc = {.seq = 1, .name = "v"};
	struct rf_config_area paths = {.disks = 1};
	uint8_t raw[RF_RECORD_BYTES];
	struct rf_super s;
	struct rf_area a;
	char text[200];

	(void)state;
	area(&s, RF_PLACE_WHOLE, 0, 1);
	s.id.stride_bytes = 16384;
	resize(8 * MIB);
	write_superblock(path, &s, 0);
	rf_volume_encode(raw, &s.id, 0, &desc);
	write_record(path, raw, rf_geo_volume(&s, 0));
	strcpy(paths.disk[0], path);
	sector_size = 512;
	bad_at = 512;
	assert_int_equal(rf_area_open(&a, &paths, &node_options, text, sizeof(text)), 0);
	bad_at = rf_geo_volume(&s, 0) + 4096;
	assert_int_equal(rf_area_find_volumes(&a, &volumes, &config, 0, text, sizeof(text)), 0);
	rf_area_close(&a);
}

static void scan_skips_unsupported_image(void **state)
{
	const uint64_t size = 9 * MIB + 12288;
	uint8_t raw[RF_RECORD_BYTES];
	struct rf_super s, newer;
	char text[200];

	(void)state;
	area(&s, RF_PLACE_END, size, 1);
	area(&newer, RF_PLACE_START, 0, 2);
	newer.incompat = 1ull << 40;
	resize(size);
	write_superblock(path, &s, 0);
	rf_super_encode(raw, &newer, 0);
	write_record(path, raw, 3 * MIB + 8192);
	assert_all_find(&s, FOUND_GOOD);
	/* The backup of a real area with unknown features still ends the search. */
	write_superblock(path, &newer, 1);
	assert_int_equal(daemon_finds(NULL, text), -EBADMSG);
}

static void long_paths_are_opened(void **state)
{
	struct rf_config_area paths = {.disks = 0};
	struct rf_area_disk disk;
	char name[600], text[400];
	struct rf_area a;

	(void)state;
	for (unsigned i = 0; i < 3; i++) {
		memset(name, '/', 500);
		strcpy(name + 500, set_path[i]);
		assert_int_equal(rf_area_append_long_path(&paths, name, text, sizeof(text)), 0);
	}
	for (unsigned is_changed = 0; is_changed < 2; is_changed++) {
		if (is_changed)
			write_changed_set(set_path[2]);
		assert_int_equal(rf_area_open(&a, &paths, &fence_options, text, sizeof(text)),
				 0);
		assert_int_equal(a.present, 0x7);
		assert_int_equal(
			rf_area_probe_disk(&a, 2, 0, &fence_options, &disk, text, sizeof(text)),
			0);
		close(disk.fd);
		rf_area_close(&a);
	}
}

/* ---- another device in the place of the one it was made on ---- */

static void another_device_is_accepted(void **state)
{
	struct disk_set set = {.count = 1};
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
	assert_int_equal(disk_locate(d, false), 0);
	set.super = d->super;
	strcpy(d->device_id, "mpath-3600b");
	assert_int_equal(repair_accept_identity(&set, true), 0);
	assert_int_equal(disk_locate(d, false), 0);
	assert_string_equal(d->super.device_id, "naa.600a");
	assert_int_equal(repair_accept_identity(&set, false), 0);
	assert_int_equal(disk_locate(d, false), 0);
	assert_int_equal(d->found, FOUND_GOOD);
	assert_string_equal(d->super.device_id, "mpath-3600b");
	assert_int_equal(d->super.seq, s.seq);
	assert_int_equal(disk_read(d, raw, 4096, rf_geo_backup_super(&s)), 0);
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
		cmocka_unit_test_setup(read_only_feature_prevents_writes, fresh),
		cmocka_unit_test_setup_teardown(majority_is_required, create_set, remove_set),
		cmocka_unit_test_setup_teardown(wrong_disk_never_counts, create_set,
						remove_set),
		cmocka_unit_test_setup_teardown(replaced_disk_never_counts, create_set,
						remove_set),
		cmocka_unit_test_setup_teardown(moved_disk_needs_change_record, create_set,
						remove_set),
		cmocka_unit_test_setup_teardown(missing_new_disk_keeps_its_path, create_set,
						remove_set),
		cmocka_unit_test_setup_teardown(replaced_disk_keeps_earlier_error, create_set,
						remove_set),
		cmocka_unit_test_setup_teardown(blank_first_disk_is_not_scanned, create_set,
						remove_set),
		cmocka_unit_test_setup_teardown(majority_outvotes_first_disk, create_set,
						remove_set),
		cmocka_unit_test_setup_teardown(bad_padding_does_not_hide_record, create_set,
						remove_set),
		cmocka_unit_test_setup_teardown(scan_skips_unsupported_image, create_set,
						remove_set),
		cmocka_unit_test_setup_teardown(long_paths_are_opened, create_set, remove_set),
		cmocka_unit_test_setup(another_device_is_accepted, fresh),
	};

	return cmocka_run_group_tests(tests, make, take_away);
}
