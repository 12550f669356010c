/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Creates the filesystems of a service on the fenced devices, but only on blank devices. */
#include <blkid/blkid.h>
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "tools/cli/lib/service/spec.h"
#include "tools/cli/output.h"
#include "tools/cli/lib/hosts/hosts.h"

#define MKFS_TIMEOUT_MS 3600000
#define CHUNK_BYTES 65536
/* The test for data reads this many chunks at the start, at the end and across the device. */
#define SAMPLE_CHUNKS 32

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
		name = "a partition table";
	if (rc == 1 && !(rc = sample_device_data(fd)))
		name = "";
	snprintf(type, bytes, "%s", name);
	blkid_free_probe(probe);
	return rc != -1;
}

static int check_mkfs_device(const struct service_spec *r, const char *device, bool *is_blank)
{
	int fd = open(device, O_RDONLY | O_CLOEXEC), rc = 0;
	char type[64] = "";

	if (fd < 0 || !identify_device_data(fd, type, sizeof(type)))
		rc = fail(RF_EXIT_IO,
			  "%s: Failed to check the device for existing data: %m. No filesystem "
			  "was created.",
			  device);
	else if (*type && strcmp(type, r->mkfs))
		rc = fail(RF_EXIT_UNSAFE,
			  "%s already contains %s, so no filesystem was created and the "
			  "service was not started. To use an existing filesystem, omit "
			  "--mkfs. To erase the data, run mkfs.%s on this device yourself. A "
			  "new disk in a cloud can contain random data.",
			  device, type, r->mkfs);
	else if (*type)
		note("%s already contains an %s filesystem, which is kept.", device, type);
	*is_blank = !*type;
	if (fd >= 0)
		close(fd);
	return rc;
}

static int run_mkfs(const char *type, const char *device, const char *label)
{
	/* A blank device needs no discard, which can take minutes on an array. */
	struct host_command command = {
		.argv = strcmp(type, "xfs")
				? HOST_ARGV("mkfs.ext4", "-q", "-E", "nodiscard", "-L", label,
					    device)
				: HOST_ARGV("mkfs.xfs", "-q", "-K", "-L", label, device),
		.timeout_ms = MKFS_TIMEOUT_MS};
	int status = host_run(hosts_local(), &command, NULL);

	if (status)
		return host_report_failure(hosts_local(), status, "create the filesystem");
	out_note_change(true);
	note("Created an %s filesystem on %s.", type, device);
	return 0;
}

/* Starts the unit that precedes the first mount, and with it the devices and the volume group.
 */
static int start_block_devices(const struct service *s)
{
	char mount[UNIT_NAME_BYTES], unit[UNIT_NAME_BYTES], previous[UNIT_NAME_BYTES] = "";

	snprintf(mount, sizeof(mount), "ringfence-%s-mount.service", s->name);
	for (unsigned i = 0;
	     i < s->files && service_file_unit(&s->file[i], unit) && strcmp(unit, mount); i++)
		strcpy(previous, unit);
	return systemctl_run("start", previous);
}

int spec_create_filesystems(const struct service_spec *r, const struct service *s)
{
	bool is_blank[SPEC_ITEMS_MAX] = {false};
	int rc = start_block_devices(s);

	for (unsigned i = 0; !rc && r->mkfs && i < r->mounts.count; i++)
		rc = check_mkfs_device(r, r->mount[i].device, &is_blank[i]);
	for (unsigned i = 0; !rc && i < r->mounts.count; i++)
		/* An installed service must not start on the empty filesystem. */
		if (is_blank[i])
			rc = run_mkfs(r->mkfs, r->mount[i].device,
				      r->copies && !r->mount[i].is_new ? r->copy_label : "");
	return rc;
}
