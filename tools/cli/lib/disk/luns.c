/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Names and checks the shared devices of a new cluster. */
#include <blkid.h>
#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#include "daemon/lib/area/multipath.h"
#include "daemon/lib/array/array.h"
#include "daemon/lib/format/signature.h"
#include "luns.h"
#include "tools/common/tool.h"

/* No state record with its payload is longer. */
#define STATE_BYTES_MAX (2u * RF_STRIDE_MAX)
/* The longest path that fits into a line of the configuration together with its key. */
#define SHARED_PATH_MAX 185u

static bool is_configurable_path(const char *path)
{
	return *path == '/' && strlen(path) <= SHARED_PATH_MAX && !strpbrk(path, " \t\r\n,\"'");
}

/*
 * Multipath aliases such as mpatha are assigned by each host, and so are kernel names. udev
 * derives the following links from the device itself. dm-uuid- comes first, because wwn- and
 * scsi- refer to a single path until the multipath map exists.
 */
static bool find_shared_path(dev_t device, char path[RF_CONFIG_PATH_BYTES])
{
	static const char *const prefixes[] = {"dm-uuid-",   "wwn-",        "nvme-eui.",
					       "nvme-uuid.", "scsi-[1238]", "virtio-"};
	bool is_found = false;

	for (size_t i = 0; !is_found && i < sizeof(prefixes) / sizeof(*prefixes); i++) {
		char pattern[64];
		glob_t links = {0};

		snprintf(pattern, sizeof(pattern), "/dev/disk/by-id/%s*", prefixes[i]);
		glob(pattern, 0, NULL, &links);
		for (size_t k = 0; !is_found && k < links.gl_pathc; k++) {
			is_found = rf_block_device_number(links.gl_pathv[k]) == device &&
				   is_configurable_path(links.gl_pathv[k]);
			if (is_found)
				snprintf(path, RF_CONFIG_PATH_BYTES, "%s", links.gl_pathv[k]);
		}
		globfree(&links);
	}
	return is_found;
}

/* udev creates persistent names as symbolic links, and the kernel's own names are device nodes.
 */
static bool is_kernel_name(const char *path)
{
	struct stat st;

	return !lstat(path, &st) && !S_ISLNK(st.st_mode);
}

int lun_check_multipath(const char *path)
{
	struct rf_dm_device map;

	if (!rf_multipath_find_map("/sys", rf_block_device_number(path), &map))
		return 0;
	return fail(RF_EXIT_UNSAFE,
		    "%s: The device is a single path of a multipath device, so the loss of "
		    "that path would cause an outage. Use /dev/mapper/%s instead.",
		    path, map.name);
}

int lun_open(struct lun *lun, const char *path)
{
	int rc = disk_open(&lun->disk, path, O_RDONLY);

	if (rc)
		return rc;
	if (!lun->disk.is_block_device)
		return fail(RF_EXIT_BAD_VALUE,
			    "%s is not a block device. Specify a LUN that all hosts share.",
			    path);
	snprintf(lun->shared_path, sizeof(lun->shared_path), "%s", path);
	if (find_shared_path(rf_block_device_number(path), lun->shared_path))
		return lun_check_multipath(path);
	if (!is_configurable_path(path))
		return fail(RF_EXIT_BAD_VALUE,
			    "%s: The configuration cannot contain this path. Use an absolute "
			    "path of at most %u bytes without spaces, commas or quotes.",
			    path, SHARED_PATH_MAX);
	if (is_kernel_name(path))
		note("%s: The device has no known link in /dev/disk/by-id, so the "
		     "configuration "
		     "uses its kernel name. That name can refer to another device on another "
		     "host "
		     "or after a reboot. Specify a persistent link instead, if there is one.",
		     path);
	return lun_check_multipath(path);
}

int lun_check_unused(const char *path)
{
	/* Mounts, swap, md and device-mapper all claim a device exclusively (open(2), O_EXCL).
	 */
	int fd = open(path, O_RDONLY | O_EXCL | O_CLOEXEC);

	if (fd >= 0) {
		close(fd);
		return 0;
	}
	if (errno != EBUSY)
		return fail(RF_EXIT_IO, "%s: Failed to open the device: %m", path);
	return fail(RF_EXIT_UNSAFE,
		    "%s: The device is mounted or in use on this host. `lsblk %s` shows how it "
		    "is used. Unmount or deactivate it on all hosts, remove it from "
		    "/etc/fstab, and run the command again.",
		    path, path);
}

/* Describes a search for data. */
struct data_search {
	const uint8_t *own_area; /* The records of this area count as blank; NULL = none. */
	bool ignores_remains;    /* The records of any area count as blank. */
	uint64_t payload_end; /* The payload of the last such record can extend to this byte. */
	uint64_t at;
};

static bool is_blank_record(struct data_search *s, const char *record)
{
	static const char zeros[RF_RECORD_BYTES];
	struct rf_disk_header header;

	memcpy(&header, record, sizeof(header));
	if (le32toh(header.magic) != RF_DISK_MAGIC)
		return s->at < s->payload_end || !memcmp(record, zeros, sizeof(zeros)) ||
		       !memcmp(record, RF_ARRAY_TEST_MARK, strlen(RF_ARRAY_TEST_MARK));
	if (s->ignores_remains)
		s->payload_end =
			s->at + (le16toh(header.kind) == RF_KIND_STATE ? STATE_BYTES_MAX
								       : RF_STRIDE_MIN);
	return s->ignores_remains ||
	       (s->own_area && !memcmp(header.area, s->own_area, RF_UUID_BYTES));
}

/* Suggests erasing the device only if neither libblkid nor the record at `at` identifies its
 * contents. */
static int refuse_device_with_data(const struct disk *d, uint64_t at)
{
	char *record = disk_alloc_buffer(RF_RECORD_BYTES);
	const uint32_t magic = htole32(RF_DISK_MAGIC);
	blkid_probe probe = blkid_new_probe_from_filename(d->path);
	bool is_unknown = probe && !blkid_probe_enable_partitions(probe, 1) &&
			  blkid_do_safeprobe(probe) == 1 &&
			  !disk_read(d, record, RF_RECORD_BYTES, at) &&
			  !memmem(record, RF_RECORD_BYTES, &magic, sizeof(magic));

	blkid_free_probe(probe);
	free(record);
	return fail(RF_EXIT_UNSAFE,
		    "%s: The device contains data at byte %" PRIu64
		    ", so it cannot hold the quorum area or the array test. Nothing was "
		    "written. Specify an empty LUN of 16 MiB or more with --quorum-disk, "
		    "--test-array or --replace. %s %s`.",
		    d->path, at,
		    is_unknown ? "A new disk in a cloud can contain random data. If you are "
				 "sure that the LUN is unused, erase it with `blkdiscard -z"
			       : "To identify the contents, run `lsblk -f",
		    d->path);
}

/* Advances s->at to the first record that is not blank, or to `end`. */
static int search_range(const struct disk *d, struct data_search *s, uint64_t end)
{
	char *chunk = disk_alloc_buffer(DISK_READ_MAX);
	int rc = 0;

	for (uint64_t from = s->at; from == s->at && from < end; from += DISK_READ_MAX) {
		const size_t bytes = MIN(end - from, DISK_READ_MAX);

		memset(chunk, 0, DISK_READ_MAX);
		rc = disk_read(d, chunk, bytes, from);
		if (rc) {
			rc = disk_fail_io(d, rc, "Failed to read at byte %" PRIu64, from);
			break;
		}
		if ((s->own_area || s->ignores_remains) && !from)
			rf_guard_remove(chunk);
		while (s->at < from + bytes && is_blank_record(s, chunk + (s->at - from)))
			s->at = MIN(s->at + RF_RECORD_BYTES, end);
	}
	free(chunk);
	return rc;
}

/* Advances s->at to the first data at either end of the device, or to the size of the device.
 */
static int search_ends(const struct disk *d, struct data_search *s, uint64_t area_bytes)
{
	const uint64_t head = MIN(d->size_bytes, MAX(LUN_BLANK_BYTES, area_bytes));
	const int rc = search_range(d, s, head);

	if (rc || s->at < head)
		return rc;
	if (head + LUN_BLANK_BYTES + DISK_READ_MAX < d->size_bytes)
		s->at = (d->size_bytes - LUN_BLANK_BYTES) / DISK_READ_MAX * DISK_READ_MAX;
	return search_range(d, s, d->size_bytes);
}

int lun_check_blank(const struct disk *d, const uint8_t *own_area, uint64_t area_bytes)
{
	struct data_search s = {.own_area = own_area};
	const int rc = search_ends(d, &s, area_bytes);

	return rc || s.at == d->size_bytes ? rc : refuse_device_with_data(d, s.at);
}

int lun_check_area_blank(const struct disk *d, const struct lun_area *area, const char *option)
{
	const uint64_t end = area->is_whole ? d->size_bytes : area->offset_bytes + area->bytes;
	struct data_search s = {.ignores_remains = true, .at = area->offset_bytes};
	const int rc =
		area->is_whole ? search_ends(d, &s, area->bytes) : search_range(d, &s, end);

	if (rc || s.at == end)
		return rc;
	return fail(
		RF_EXIT_UNSAFE,
		"%s: Refusing to overwrite: The device contains data at byte %" PRIu64
		", in the space that the new quorum area affects. Encrypted data and some "
		"databases have "
		"no signature. Nothing was written. If you no longer need that data, use %s.",
		d->path, s.at, option);
}
