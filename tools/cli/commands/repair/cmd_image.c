/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements `ringfence image`, which copies the quorum area into a sparse file and writes a
 * text report about it. The area keeps its device offset, and the rest of the file is a hole,
 * so the image contains no volume data. Unreadable sectors also become holes and are listed in
 * the report.
 */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/utsname.h>
#include <time.h>
#include <unistd.h>

#include "daemon/lib/format/utf8.h"
#include "tools/cli/lib/disk/disk.h"
#include "tools/cli/output.h"
#include "tools/cli/lib/disk/each_area.h"
#include "tools/cli/lib/disk/output_file.h"
#include "tools/cli/lib/report/report.h"
#include "tools/common/tool.h"

#define HOLE_BYTES 4096u
#define PATH_BYTES 4096
#define FAILED_OFFSETS_MAX 16

static const char *image_path;
static bool force;

static const struct opt opts[] = {
	{"to", "FILE",
	 "Write the image to FILE (FILE.1, FILE.2, ... for several disks) and the report to "
	 "FILE.txt, or only the image to standard output if FILE is -; required",
	 OPT_TEXT, &image_path, NULL},
	{"force", NULL, "Overwrite existing output files", OPT_FLAG, &force, NULL},
	{OPT_DISK_VOLUME},
	{OPT_DISK_CONFIG},
	{0},
};

struct disk_image {
	const struct disk *disk;
	char path[PATH_BYTES];
	int fd; /* The image file, or -1 for standard output. */
	uint64_t copied_bytes, failed_bytes;
	uint64_t failed_at[FAILED_OFFSETS_MAX];
	unsigned failed;
	int error;
};

static int create_output_file(const char *path)
{
	int fd = open(path,
		      O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW | (force ? O_TRUNC : O_EXCL),
		      0600);

	if (fd < 0 && errno == EEXIST)
		fail(0, "%s: The file already exists. Use --force to overwrite it.", path);
	else if (fd < 0 && errno == ELOOP)
		fail(0, "%s: The path is a symbolic link. Specify the file itself.", path);
	else if (fd < 0)
		fail(0, "%s: Failed to create the file: %m", path);
	return fd;
}

static bool is_buffer_zero(const char *p, size_t n)
{
	return !n || (!p[0] && !memcmp(p, p + 1, n - 1));
}

/* Returns the length of the leading blocks of `buf` that are all zero, or all not zero. */
static size_t count_leading_bytes(const char *buf, size_t bytes, bool are_zero)
{
	size_t i = 0;

	while (i < bytes && is_buffer_zero(buf + i, MIN(bytes - i, HOLE_BYTES)) == are_zero)
		i += HOLE_BYTES;
	return MIN(i, bytes);
}

static int write_sparse(struct disk_image *c, const char *buf, size_t bytes, uint64_t at)
{
	for (size_t i = 0, n; (i += count_leading_bytes(buf + i, bytes - i, true)) < bytes;
	     i += n) {
		n = count_leading_bytes(buf + i, bytes - i, false);
		/* A short write does not set errno, so preset its most likely cause. */
		errno = ENOSPC;
		if (pwrite(c->fd, buf + i, n, (off_t)(at + i)) != (ssize_t)n)
			return fail(RF_EXIT_IO, "%s: Failed to write the image: %m", c->path);
		c->copied_bytes += n;
	}
	return 0;
}

static int write_stream(const char *buf, size_t bytes)
{
	return fwrite(buf, bytes, 1, stdout)
		       ? 0
		       : fail(RF_EXIT_IO, "Failed to write to standard output: %m");
}

static void record_unreadable_range(struct disk_image *c, uint64_t at, size_t bytes, int error)
{
	c->failed_bytes += bytes;
	c->error = error;
	if (c->failed < FAILED_OFFSETS_MAX)
		c->failed_at[c->failed] = at;
	c->failed++;
}

/*
 * Reads a range of the quorum area. After a read error, retries in record-sized blocks, so that
 * only the unreadable blocks are zero.
 */
static void read_image_chunk(struct disk_image *c, char *buf, size_t bytes, uint64_t at)
{
	const uint32_t stride = c->disk->super.id.stride_bytes;

	if (!disk_read(c->disk, buf, bytes, at))
		return;
	for (size_t i = 0; i < bytes; i += stride) {
		const int error = disk_read(c->disk, buf + i, stride, at + i);

		if (!error)
			continue;
		memset(buf + i, 0, stride);
		record_unreadable_range(c, at + i, stride, error);
	}
}

/* If the device ends inside the quorum area, the image ends at the same point. */
static uint64_t get_image_bytes(const struct disk *d)
{
	const uint64_t end = d->base_bytes + d->super.area_strides * d->super.id.stride_bytes;

	return end > d->size_bytes ? d->size_bytes / RF_RECORD_BYTES * RF_RECORD_BYTES : end;
}

/* A pipe has no holes, so it receives zeros for the bytes before the area. */
static int copy_area_to_image(struct disk_image *c)
{
	const uint64_t base = c->disk->base_bytes, end = get_image_bytes(c->disk);
	char *buf = disk_alloc_buffer(DISK_READ_MAX);
	int rc = 0;

	for (uint64_t at = 0; c->fd < 0 && at < base && !rc; at += DISK_READ_MAX)
		rc = write_stream(buf, MIN(base - at, DISK_READ_MAX));
	for (uint64_t at = base; at < end && !rc; at += DISK_READ_MAX) {
		const size_t n = MIN(end - at, DISK_READ_MAX);

		read_image_chunk(c, buf, n, at);
		rc = c->fd < 0 ? write_stream(buf, n) : write_sparse(c, buf, n, at);
	}
	free(buf);
	return rc;
}

static int create_disk_image(struct disk_image *c)
{
	const uint64_t bytes = get_image_bytes(c->disk);
	int rc = 0;

	c->fd = create_output_file(c->path);
	if (c->fd < 0)
		return errno == EEXIST ? RF_EXIT_UNSAFE : RF_EXIT_IO;
	if (ftruncate(c->fd, (off_t)bytes))
		rc = fail(RF_EXIT_IO,
			  "%s: Failed to extend the sparse image to %" PRIu64
			  " bytes: %m. Choose a filesystem that supports larger files.",
			  c->path, bytes);
	rc = rc ?: copy_area_to_image(c);
	if (!rc && fsync(c->fd))
		rc = fail(RF_EXIT_IO, "%s: Failed to sync the image: %m", c->path);
	close(c->fd);
	return rc;
}

static void print_report_header(const struct disk_set *set)
{
	char when[32] = "?";
	time_t now = time(NULL);
	struct utsname u;
	struct tm tm;

	if (gmtime_r(&now, &tm))
		strftime(when, sizeof(when), "%Y-%m-%d %H:%M:%SZ", &tm);
	printf("ringfence %s (on-disk format version %u) created this image of the quorum area "
	       "of cluster '%s'.\n",
	       RF_VERSION, RF_FORMAT_VERSION, set->area.super.cluster_name);
	printf("created %s", when);
	if (!uname(&u))
		printf(" on %s, %s %s %s", rf_utf8_make_printable(u.nodename), u.sysname,
		       u.release, u.machine);
	putchar('\n');
}

static void print_image_summary(const struct disk_image *c)
{
	const struct disk *d = c->disk;
	unsigned i;

	printf("\n%s: copy of %s (%s, %" PRIu64 " bytes, sectors %u/%u, identity %s)\n",
	       c->path, d->path, d->is_block_device ? "device" : "file", d->size_bytes,
	       d->logical_bytes, d->physical_bytes, d->device_id[0] ? d->device_id : "none");
	printf("  area at byte %" PRIu64 ", %" PRIu64 " bytes copied (excluding zero blocks)\n",
	       d->base_bytes, c->copied_bytes);
	if (!c->failed_bytes)
		return;
	printf("  %" PRIu64
	       " bytes could not be read (%s) and are holes in the image, at byte offsets",
	       c->failed_bytes, disk_strerror(c->error));
	for (i = 0; i < c->failed && i < FAILED_OFFSETS_MAX; i++)
		printf(" %" PRIu64, c->failed_at[i]);
	puts(c->failed > FAILED_OFFSETS_MAX ? " ..." : "");
}

static void begin_report_section(const char *name)
{
	printf("\n==== ringfence %s ====\n\n", name);
	fflush(stdout);
	tool.command = name;
}

/*
 * Prints the diagnostic report of `ringfence image`, which copies each quorum disk's area to an
 * image file. The report's `verify` section reads the original devices, because it must reread
 * a record to distinguish corruption from a concurrent write. The `slots`, `history` and `dump`
 * sections read the image files, so that they match those files.
 */
static void print_report(const struct disk_set *set, struct disk_image *copies, char **devices)
{
	const char *command = tool.command;
	const int count = (int)set->count;
	char *images[RF_DISKS_MAX];
	unsigned i;

	print_report_header(set);
	for (i = 0; i < set->count; i++) {
		print_image_summary(&copies[i]);
		images[i] = copies[i].path;
	}
	begin_report_section("verify");
	report_verify(NULL, count, devices);
	begin_report_section("slots");
	report_slots(&(struct slots_options){0}, count, images);
	begin_report_section("history");
	report_history(&(struct history_options){0}, count, images);
	begin_report_section("dump");
	report_dump(&(struct dump_options){.kinds = ~0u}, count, images);
	fflush(stdout);
	tool.command = command;
}

static int write_report_file(const char *path, const struct disk_set *set,
			     struct disk_image *copies, char **devices)
{
	int fd, out, err, rc = 0;
	bool json = tool.json;

	fd = create_output_file(path);
	if (fd < 0)
		return errno == EEXIST ? RF_EXIT_UNSAFE : RF_EXIT_IO;
	fflush(stdout);
	out = dup(STDOUT_FILENO);
	err = dup(STDERR_FILENO);
	if (out < 0 || err < 0 || dup2(fd, STDOUT_FILENO) < 0 || dup2(fd, STDERR_FILENO) < 0)
		rc = fail(RF_EXIT_AGAIN,
			  "%s: Failed to redirect the output to the report file: %m", path);
	tool.json = false;
	if (!rc)
		print_report(set, copies, devices);
	if (fflush(stdout) || fsync(fd))
		rc = RF_EXIT_IO;
	tool.json = json;
	dup2(out, STDOUT_FILENO);
	dup2(err, STDERR_FILENO);
	close(out);
	close(err);
	close(fd);
	return rc == RF_EXIT_IO ? fail(rc,
				       "%s: Failed to write the report. Check the free space "
				       "of the filesystem.",
				       path)
				: rc;
}

static int print_image_result(const struct disk_set *set, const struct disk_image *copies)
{
	struct json_object *doc = out_doc(), *a = out_array(doc, "images");
	uint64_t failed = 0;
	unsigned i;

	for (i = 0; i < set->count; i++) {
		struct json_object *o = out_row(a);

		out_text(o, "device", copies[i].disk->path);
		out_text(o, "image", copies[i].path);
		out_u64(o, "copied_bytes", copies[i].copied_bytes);
		out_u64(o, "unreadable_bytes", copies[i].failed_bytes);
		failed += copies[i].failed_bytes;
		if (!tool.json)
			printf("%s: copied to %s, %" PRIu64 " bytes (excluding zero blocks)\n",
			       copies[i].disk->path, copies[i].path, copies[i].copied_bytes);
	}
	out_format(doc, "report", "%s.txt", image_path);
	out_end(doc);
	return failed ? fail(RF_EXIT_IO,
			     "Failed to read %" PRIu64
			     " bytes of the quorum area. The rest of the image is usable. See "
			     "%s.txt for the unreadable offsets.",
			     failed, image_path)
		      : 0;
}

/* Writes the images and the report. No file is created unless all paths are acceptable. */
static int write_image_files(const struct disk_set *set, struct disk_image *copies, int argc,
			     char **argv)
{
	char report[PATH_BYTES];
	int rc;

	snprintf(report, sizeof(report), "%s.txt", image_path);
	rc = output_file_check(report, argc, argv);
	for (unsigned i = 0; i < set->count && !rc; i++) {
		copies[i].disk = &set->disk[i];
		snprintf(copies[i].path, PATH_BYTES, set->count > 1 ? "%s.%u" : "%s",
			 image_path, i + 1);
		rc = output_file_check(copies[i].path, argc, argv);
	}
	for (unsigned i = 0; i < set->count && !rc; i++)
		rc = create_disk_image(&copies[i]);
	rc = rc ?: write_report_file(report, set, copies, argv);
	return rc ?: print_image_result(set, copies);
}

static int stream_image(const struct disk_set *set)
{
	struct disk_image c = {.disk = set->disk, .path = "Standard output", .fd = -1};
	int rc;

	if (set->count > 1 || tool.json || isatty(STDOUT_FILENO))
		return fail(RF_EXIT_USAGE,
			    "--to - writes one binary image. Specify one DEVICE, "
			    "omit --json, and redirect the output.");
	rc = output_file_make_private(STDOUT_FILENO, c.path) ?: copy_area_to_image(&c);
	if (rc || !c.failed)
		return rc;
	return fail(RF_EXIT_IO,
		    "%s: Failed to read %" PRIu64 " bytes: %s. They are zero in the image.",
		    c.disk->path, c.failed_bytes, disk_strerror(c.error));
}

static int copy_area_images(int argc, char **argv)
{
	struct disk_image *copies;
	struct disk_set set;
	int rc;

	rc = each_area_name_file(&image_path) ?: disk_use_default(&argc, &argv);
	if (rc)
		return rc;
	copies = check_alloc(calloc(RF_DISKS_MAX, sizeof(*copies)));
	rc = disk_set_open_available(&set, argc, argv);
	if (!rc && output_file_is_stdout(image_path))
		rc = output_file_check(image_path, argc, argv) ?: stream_image(&set);
	else if (!rc)
		rc = write_image_files(&set, copies, argc, argv);
	disk_set_close(&set);
	free(copies);
	return rc;
}

static int run_image(int argc, char **argv)
{
	if (!image_path || !*image_path || strlen(image_path) > PATH_BYTES - RF_NAME_BYTES - 16)
		return fail(RF_EXIT_USAGE,
			    "--to FILE is required. Specify the path of the image file.");
	if (output_file_is_stdout(image_path) && each_area_require_one(argc, "--to -"))
		return RF_EXIT_USAGE;
	return each_area_run(copy_area_images, argc, argv, 0);
}

const struct command_handler cmd_image = {.opts = opts, .run = run_image};
