/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Provides image files with quorum areas and a simulated bad sector for the tests of
 * daemon/lib/area.
 */
#include "area_fixture.h"

char path[sizeof(AREA_FILE_TEMPLATE)] = AREA_FILE_TEMPLATE;

/* A read that includes this byte offset fails with a medium error. */

uint64_t bad_at = UINT64_MAX;
uint64_t bytes_read;
/* If this is not 0, every file appears as a block device with this sector size. */
unsigned sector_size;

ssize_t __real_pread(int fd, void *buf, size_t n, off_t at);
ssize_t __wrap_pread(int fd, void *buf, size_t n, off_t at);

ssize_t __wrap_pread(int fd, void *buf, size_t n, off_t at)
{
	if ((uint64_t)at <= bad_at && bad_at - (uint64_t)at < n) {
		/* Linux reports BLK_STS_MEDIUM as ENODATA (block/blk-core.c). */
		errno = ENODATA;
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

void area(struct rf_super *s, uint8_t place, uint64_t end, uint8_t id)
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

void write_record(const char *file, const void *record, uint64_t at)
{
	int fd = open(file, O_WRONLY);

	assert_true(fd >= 0);
	assert_int_equal(pwrite(fd, record, RF_RECORD_BYTES, (off_t)at), RF_RECORD_BYTES);
	close(fd);
}

void write_superblock(const char *file, const struct rf_super *s, uint32_t part)
{
	uint8_t raw[RF_RECORD_BYTES];

	rf_super_encode(raw, s, part);
	write_record(file, raw, s->area_offset_bytes + (part ? rf_geo_backup_super(s) : 0));
}

void put(const struct rf_super *s)
{
	write_superblock(path, s, 0);
	write_superblock(path, s, 1);
}

void resize(uint64_t bytes)
{
	assert_int_equal(truncate(path, (off_t)bytes), 0);
}

int fresh(void **state)
{
	(void)state;
	bad_at = UINT64_MAX;
	sector_size = 0;
	resize(0);
	return 0;
}

/*
 * Searches the image for a quorum area as the ringfence command does, and returns the result.
 */
enum locate_result tool_finds(struct disk *d, bool deep)
{
	assert_int_equal(disk_open(d, path, O_RDONLY), 0);
	assert_int_equal(disk_locate(d, deep ? RF_LOCATE_INSPECT : RF_LOCATE_QUICK), 0);
	disk_close(d);
	return d->found;
}

/* Opens a file without O_DIRECT, which /tmp may not support. Returns a descriptor or -errno. */
static int open_without_direct_io(const char *file, int flags, bool *is_buffered)
{
	int fd = open(file, flags);

	(void)is_buffered;
	return fd < 0 ? -errno : fd;
}

const struct rf_area_options node_options = {.flags = RF_AREA_EXACT,
					     .open_device = open_without_direct_io};
const struct rf_area_options fence_options = {.flags = RF_AREA_ANY_ACCESS};

/* Return the offset of the area or -errno. With `known`, probe the disk of an open area. */
int64_t open_with(const struct rf_area_options *options, const struct rf_super *known,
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
int64_t daemon_finds(const struct rf_super *known, char text[200])
{
	int64_t result = open_with(&fence_options, known, text);

	assert_int_equal(open_with(&node_options, known, text), result);
	return result;
}

void assert_all_find(const struct rf_super *s, enum locate_result expected)
{
	struct disk d;
	char text[200];

	assert_int_equal(tool_finds(&d, true), expected);
	assert_int_equal(d.base_bytes, s->area_offset_bytes);
	assert_int_equal(d.super.id.area[0], s->id.area[0]);
	assert_int_equal(daemon_finds(NULL, text), s->area_offset_bytes);
	assert_int_equal(daemon_finds(s, text), s->area_offset_bytes);
}

int make(void **state)
{
	int fd = mkstemp(path);

	(void)state;
	return fd < 0 ? -1 : close(fd);
}

int take_away(void **state)
{
	(void)state;
	return unlink(path);
}
