/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Examines the fenced devices of a service, and creates filesystems on the blank ones. */
#include <blkid/blkid.h>
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <stdio.h>
#include <unistd.h>

#include "setup.h"

#define MKFS_TIMEOUT_MS 3600000
#define CHUNK_BYTES 65536
/* The test for data reads this many chunks at the start, at the end and across the device. */
#define SAMPLE_CHUNKS 32
#define PARTITION_TABLE "a partition table"

/* Returns 1 if a sample of the device contains data, 0 if it is all zeros, or -1 after an
 * error. */
static int sample_device_data(int fd)
{
	static char chunk[CHUNK_BYTES];
	off_t bytes = lseek(fd, 0, SEEK_END);

	for (off_t i = 0; i < SAMPLE_CHUNKS; i++) {
		const off_t at[] = {i * CHUNK_BYTES, bytes - (i + 1) * CHUNK_BYTES,
				    bytes / SAMPLE_CHUNKS * i};

		for (size_t k = 0; k < sizeof(at) / sizeof(*at); k++) {
			errno = EIO;
			if (pread(fd, chunk, sizeof(chunk), at[k]) != sizeof(chunk))
				return -1;
			if (chunk[0] || memcmp(chunk, chunk + 1, sizeof(chunk) - 1))
				return 1;
		}
	}
	return 0;
}

/* Stores the kind of data on a device, or "" if the device is blank. Returns false after an
 * error. */
static bool identify_device_data(int fd, char *type, size_t bytes)
{
	blkid_probe probe = check_alloc(blkid_new_probe());
	const char *name = "data of an unknown format";
	int rc = blkid_probe_set_device(probe, fd, 0, 0);

	blkid_probe_enable_partitions(probe, 1);
	/* The result is 0 for one signature, 1 for none, -2 for several, and -1 for an error.
	 */
	rc = rc ? -1 : blkid_do_safeprobe(probe);
	if (!rc && blkid_probe_lookup_value(probe, "TYPE", &name, NULL))
		name = PARTITION_TABLE;
	if (rc == 1 && !(rc = sample_device_data(fd)))
		name = "";
	snprintf(type, bytes, "%s", name);
	blkid_free_probe(probe);
	return rc != -1;
}

static int check_features(const struct setup *s, const char *device, const char *type)
{
	struct setup_features found;
	const int rc = setup_find_new_features(device, type, s->oldest_kernel, &found);

	if (rc || !*found.text)
		return rc;
	return fail(s->is_forced ? 0 : RF_EXIT_UNSAFE,
		    "%sThe filesystem on %s has %s, so a failover to that host would fail. "
		    "Upgrade that host first. If its kernel has a backport, add --force.",
		    s->is_forced ? "Warning: " : "", device, found.text);
}

/* Explains why a device whose contents are `type` cannot be mounted, or formatted as wanted. */
static int refuse_device(const struct setup *s, const char *device, const char *type)
{
	if (!*type)
		return fail(RF_EXIT_CONFIG,
			    "No filesystem was found on %s, which is blank. Add --mkfs xfs.",
			    device);
	if (!strcmp(type, PARTITION_TABLE))
		return fail(
			RF_EXIT_UNSAFE,
			"%s contains a partition table, but ringfence mounts only a whole "
			"device or a logical volume. Its data is unchanged. Use another LUN "
			"for volume %s, mount the partition on this host, and move its "
			"files with --mkfs xfs --copy.",
			device, s->wanted.volume);
	if (!strcmp(type, "LVM2_member"))
		return fail(
			RF_EXIT_UNSAFE,
			"%s belongs to an LVM volume group. Add --vg GROUP, and use --mount "
			"LV:PATH.",
			device);
	return fail(
		RF_EXIT_UNSAFE,
		"%s already contains %s, so no filesystem was created. %s To erase the data, "
		"repeat the command with --no-start and without --mkfs and --copy, run "
		"`systemctl start ringfence-%s-device`, and run mkfs.%s on this device "
		"yourself.",
		device, type,
		!strcmp(type, "xfs") || !strcmp(type, "ext4")
			? "To use the existing filesystem, omit --mkfs."
			: "Only ext4 and xfs can be mounted. A new disk in a cloud can contain "
			  "random data.",
		s->wanted.volume, s->mkfs ?: "xfs");
}

static int check_device(const struct setup *s, const char *device, bool *is_blank)
{
	const int fd = open(device, O_RDONLY | O_CLOEXEC);
	char type[64] = "";
	int rc = 0;

	if (fd < 0 || !identify_device_data(fd, type, sizeof(type)))
		rc = fail(RF_EXIT_IO,
			  "%s: Failed to check the device for existing data: %m. No filesystem "
			  "was created.",
			  device);
	if (fd >= 0)
		close(fd);
	*is_blank = !*type;
	if (rc || (s->mkfs && *is_blank))
		return rc;
	if (s->mkfs ? strcmp(type, s->mkfs) : strcmp(type, "xfs") && strcmp(type, "ext4"))
		return refuse_device(s, device, type);
	if (s->mkfs)
		note("%s already contains an %s filesystem, which is kept.", device, type);
	return check_features(s, device, type);
}

/* `avoided` is NULL for a blank device. Otherwise the new filesystem is created again. */
static int run_mkfs(const char *type, const char *device, const char *label,
		    const struct setup_features *avoided)
{
	const bool is_xfs = !strcmp(type, "xfs");
	const char *argv[32] = {is_xfs ? "mkfs.xfs" : "mkfs.ext4", "-q", "-L", label,
				/* A blank device needs no discard, which can take minutes. */
				is_xfs ? "-K" : "-Enodiscard"};
	const struct host_command command = {.argv = argv, .timeout_ms = MKFS_TIMEOUT_MS};
	unsigned count = 5;
	int status;

	if (avoided)
		argv[count++] = is_xfs ? "-f" : "-F";
	for (unsigned i = 0; avoided && i < avoided->mkfs_options; i++)
		argv[count++] = avoided->mkfs_option[i];
	argv[count] = device;
	status = host_run(hosts_local(), &command, NULL);
	return status ? host_report_failure(hosts_local(), status, "create the filesystem") : 0;
}

/*
 * mkfs rejects an option for a feature that it does not know, so only its first result shows
 * which features must be disabled.
 */
static int create_filesystem(const struct setup *s, const char *device)
{
	struct setup_features found;
	char label[24] = "";
	int rc;

	/* No host may start the service on the empty filesystem. */
	if (s->copies)
		snprintf(label, sizeof(label), "rf-copy-%u", s->config.node);
	out_note_change(true);
	rc = run_mkfs(s->mkfs, device, label, NULL)
		     ?: setup_find_new_features(device, s->mkfs, s->oldest_kernel, &found);
	if (!rc && found.mkfs_options) {
		note("The filesystem gets only the features of Linux %u.%u, the oldest kernel "
		     "of the cluster.",
		     s->oldest_kernel / 1000, s->oldest_kernel % 1000);
		rc = run_mkfs(s->mkfs, device, label, &found);
	}
	if (!rc)
		note("Created an %s filesystem on %s.", s->mkfs, device);
	return rc ?: check_features(s, device, s->mkfs);
}

int setup_create_filesystems(const struct setup *s)
{
	char device[RF_SERVICE_ITEMS_MAX][PATH_MAX];
	bool is_blank[RF_SERVICE_ITEMS_MAX] = {false};
	int rc = 0;

	for (unsigned i = 0; !rc && i < s->wanted.mounts; i++) {
		setup_find_device(s, i, device[i]);
		rc = check_device(s, device[i], &is_blank[i]);
	}
	for (unsigned i = 0; !rc && i < s->wanted.mounts; i++)
		if (is_blank[i])
			rc = create_filesystem(s, device[i]);
	return rc;
}
