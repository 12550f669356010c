/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Finds the features of a filesystem that an older kernel rejects. mkfs enables the features of
 * its own release, so a standby with an older distribution could not mount the result.
 */
#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "daemon/lib/sys/sysfs.h"
#include "setup.h"

/* The offsets of the masks: fs/xfs/libxfs/xfs_format.h, and struct ext4_super_block. */
#define XFS_RO_COMPAT 212
#define XFS_INCOMPAT 216
#define EXT4_COMPAT (1024 + 0x5c)
#define EXT4_INCOMPAT (1024 + 0x60)
#define EXT4_RO_COMPAT (1024 + 0x64)
#define XFS_FIRST_UNKNOWN_INCOMPAT 9

static const struct feature {
	const char *type, *name;
	unsigned offset;
	uint32_t mask;
	unsigned kernel;       /* The first release that supports the feature; 0 = unknown. */
	const char *option[2]; /* These arguments of mkfs disable the feature. */
} features[] = {
	{"xfs", "inobtcount", XFS_RO_COMPAT, 1u << 3, 5010, {"-m", "inobtcount=0"}},
	{"xfs", "bigtime", XFS_INCOMPAT, 1u << 3, 5010, {"-m", "bigtime=0"}},
	{"xfs", "nrext64", XFS_INCOMPAT, 1u << 5, 5019, {"-i", "nrext64=0"}},
	{"xfs", "exchange", XFS_INCOMPAT, 1u << 6, 6010, {"-i", "exchange=0"}},
	{"xfs", "parent", XFS_INCOMPAT, 1u << 7, 6010, {"-n", "parent=0"}},
	{"xfs", "metadir", XFS_INCOMPAT, 1u << 8, 6013, {"-m", "metadir=0"}},
	{"xfs", "of a later release", XFS_INCOMPAT, ~0u << XFS_FIRST_UNKNOWN_INCOMPAT, 0, {0}},
	{"ext4", "casefold", EXT4_INCOMPAT, 0x20000, 5002, {"-O", "^casefold"}},
	{"ext4", "verity", EXT4_RO_COMPAT, 0x8000, 5004, {"-O", "^verity"}},
	{"ext4", "fast_commit", EXT4_COMPAT, 0x400, 5010, {"-O", "^fast_commit"}},
	/* Linux 5.15 has it, but distributions before 6.1 lack the e2fsck 1.47 that it needs.
	 */
	{"ext4", "orphan_file", EXT4_COMPAT, 0x1000, 6001, {"-O", "^orphan_file"}},
};

unsigned setup_get_kernel(void)
{
	unsigned major, minor;
	char release[80];

	if (!rf_sysfs_read_line(release, sizeof(release), "/proc/sys/kernel/osrelease") ||
	    sscanf(release, "%4u.%3u", &major, &minor) != 2)
		return 0;
	return 1000 * major + minor;
}

int setup_find_new_features(const char *device, const char *type, unsigned oldest_kernel,
			    struct setup_features *found)
{
	uint32_t super[512];
	bool is_read;
	int fd;

	*found = (struct setup_features){0};
	/* Distributions backport features, so hosts with the same release are not compared. */
	if (!oldest_kernel || oldest_kernel >= setup_get_kernel())
		return 0;
	errno = EIO;
	fd = open(device, O_RDONLY | O_CLOEXEC);
	is_read = fd >= 0 && pread(fd, super, sizeof(super), 0) == sizeof(super);
	if (!is_read)
		fail(0, "%s: Failed to read the superblock: %m.", device);
	if (fd >= 0)
		close(fd);
	for (size_t i = 0; is_read && i < sizeof(features) / sizeof(*features); i++) {
		const struct feature *f = &features[i];
		const uint32_t raw = super[f->offset / sizeof(*super)];
		const uint32_t bits = strcmp(type, "xfs") ? le32toh(raw) : be32toh(raw);

		if (strcmp(type, f->type) || !(bits & f->mask) ||
		    (f->kernel && f->kernel <= oldest_kernel))
			continue;
		snprintf(found->text, sizeof(found->text),
			 "the feature %s, which a host with Linux %u.%u cannot use", f->name,
			 oldest_kernel / 1000, oldest_kernel % 1000);
		for (unsigned k = 0; k < 2 && f->option[k]; k++)
			found->mkfs_option[found->mkfs_options++] = f->option[k];
	}
	return is_read ? 0 : RF_EXIT_IO;
}
