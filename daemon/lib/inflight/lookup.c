/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Determines how long this host's kernel can delay a write to a block device, given the
 * device's file name. See ringfence/flight.h.
 */
#include <errno.h>
#include <fcntl.h>
#include <linux/dm-ioctl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "transport.h"
#include "walk.h"

#define TABLE_BYTES_MIN (16u << 10)
#define TABLE_BYTES_MAX (16u << 20)

/* Write one line to `text` for each dm target type in a table. Returns 0 or -errno. */
static int list_dm_targets(const struct dm_ioctl *io, char *text, size_t bytes)
{
	const char *data = (const char *)io + io->data_start;
	size_t used = 0, at = 0;

	text[0] = 0;
	for (unsigned i = 0; i < io->target_count; i++) {
		const struct dm_target_spec *t = (const void *)(data + at);
		bool is_multipath = !strcmp(t->target_type, "multipath"), is_listed = false;

		for (const char *line = text; *line; line = strchr(line, '\n') + 1)
			is_listed |= !strncmp(line, t->target_type, strlen(t->target_type)) &&
				     line[strlen(t->target_type)] == ' ';
		/*
		 * Keep only the start of a multipath table's arguments. The caller needs only
		 * the feature queue_if_no_path, which is listed near the start.
		 */
		if (!is_listed)
			used += (size_t)snprintf(text + used, bytes - used, "%s %.512s\n",
						 t->target_type,
						 is_multipath ? (const char *)(t + 1) : "");
		if (used >= bytes)
			return -E2BIG;
		at = t->next;
	}
	return io->target_count ? 0 : -ENODATA;
}

/*
 * Read the table of a dm device with the ioctl, because the ringfence command does not link
 * libdevmapper. The buffer is wiped, because a dm-crypt table contains the key.
 */
static int read_dm_table(__u32 major, __u32 minor, char *text, size_t bytes)
{
	int fd = open("/dev/mapper/control", O_RDWR | O_CLOEXEC), r = -ENOBUFS;

	if (fd < 0)
		return -errno;
	for (__u32 size = TABLE_BYTES_MIN; r == -ENOBUFS && size <= TABLE_BYTES_MAX;
	     size *= 4) {
		struct dm_ioctl *io = calloc(1, size);

		if (!io)
			break;
		io->version[0] = DM_VERSION_MAJOR;
		io->data_size = size;
		io->data_start = sizeof(*io);
		io->flags = DM_STATUS_TABLE_FLAG | DM_NOFLUSH_FLAG | DM_SECURE_DATA_FLAG;
		io->dev = makedev(major, minor);
		if (ioctl(fd, DM_TABLE_STATUS, io))
			r = -errno;
		else if (!(io->flags & DM_BUFFER_FULL_FLAG))
			r = list_dm_targets(io, text, bytes);
		explicit_bzero(io, size);
		free(io);
	}
	close(fd);
	return r;
}

static int stat_block_device(const char *path, struct stat *st)
{
	if (stat(path, st))
		return -errno;
	return S_ISBLK(st->st_mode) ? 0 : -ENOTBLK;
}

int rf_transport_of(const char *path, struct rf_transport *t)
{
	struct stat st;
	int rc = stat_block_device(path, &st);

	memset(t, 0, sizeof(*t));
	if (rc)
		return rc;
	return rf_transport_find("/sys", major(st.st_rdev), minor(st.st_rdev), read_dm_table,
				 t);
}

static int find_inflight_by_path(const char *path, struct stat *st, struct rf_flight *f)
{
	int rc = stat_block_device(path, st);

	memset(f, 0, sizeof(*f));
	if (rc)
		return rc;
	return rf_flight_find("/sys", major(st->st_rdev), minor(st->st_rdev), read_dm_table, f);
}

int rf_flight_of(const char *path, struct rf_flight *f)
{
	struct stat st;

	return find_inflight_by_path(path, &st, f);
}

/*
 * Return true if dm-ringfence submits writes in the root cgroup, which exempts them from I/O
 * limits. Module versions before 1.3 do not, and lack the module parameter that reports this.
 */
static bool module_uses_root_cgroup(void)
{
	char value[8];

	return rf_walk_read_attribute(value, sizeof(value),
				      "/sys/module/dm_ringfence/parameters", "root_cgroup") &&
	       *value == 'Y';
}

int rf_flight_below_gate(const char *path, bool is_flakey, struct rf_flight *f)
{
	struct stat st;
	int r = find_inflight_by_path(path, &st, f);

	if (!r)
		rf_flight_find_throttle("/sys", major(st.st_rdev), minor(st.st_rdev),
					!is_flakey && module_uses_root_cgroup(), f);
	return r;
}
