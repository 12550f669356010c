/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Builds the device-mapper table line of a gate from the quorum area. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <linux/fs.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "daemon/lib/area/multipath.h"
#include "daemon/lib/area/volume_table.h"
#include "daemon/lib/sys/errmsg.h"
#include "daemon/lib/sys/text.h"
#include "ringfence/error.h"
#include "table.h"

#define SECTOR 512u

static int get_data_device_size(const char *path, uint64_t *bytes)
{
	int fd = open(path, O_RDONLY | O_CLOEXEC), r = 0;

	if (fd < 0 || ioctl(fd, BLKGETSIZE64, bytes))
		r = -errno;
	if (fd >= 0)
		close(fd);
	return r;
}

static int read_area_timings(struct rf_gate_table *t, const struct rf_super *super, char *err,
			     size_t err_bytes)
{
	t->area = rf_uuid_short(super->id.area);
	t->lease_ms = super->timing.lease_ms;
	t->hold_ms = super->timing.hold_ms;
	t->grace_ms = super->timing.grace_ms;
	t->check_by_lease |= !t->check_ms;
	if (t->check_by_lease)
		t->check_ms = t->lease_ms / 4;
	if (t->check_ms < RF_GATE_CHECK_MS_MIN || t->check_ms > t->lease_ms)
		return rf_errmsg(err, err_bytes, -EINVAL,
				 "The gate device's interval for reading the quorum disks, %u "
				 "ms, is invalid. It must be "
				 "between %u ms and the lease, %u ms",
				 t->check_ms, RF_GATE_CHECK_MS_MIN, t->lease_ms);
	return 0;
}

/*
 * Return true if the volume's data, which starts at byte `offset` of the data device, overlaps
 * the quorum area. The kernel rejects such an overlap only with dm-ringfence, so the fencer
 * must check it in case dm-flakey is used.
 */
static bool covers_area(const struct rf_gate_table *t, const struct rf_area *a, uint64_t offset)
{
	struct stat data, disk;

	rf_for_each_disk (&a->store, a->present, d)
		if (!fstat(a->fd[d], &disk) && !stat(t->device, &data) &&
		    data.st_rdev == disk.st_rdev && offset < a->offset[d] + rf_area_bytes(a) &&
		    a->offset[d] < offset + t->sectors * SECTOR)
			return true;
	return false;
}

static int read_volume_extent(struct rf_gate_table *t, const struct rf_area *a,
			      uint64_t *offset, char *err, size_t err_bytes)
{
	struct rf_volume_desc desc;
	uint64_t size, bytes;
	int r;

	if (t->volume >= a->super.volumes || t->node > a->super.id.nodes)
		return rf_errmsg(err, err_bytes, -EINVAL,
				 "The quorum area has only %u volumes and %u nodes, but the "
				 "fence's gate device is configured for volume %u, node %u",
				 a->super.volumes, a->super.id.nodes, t->volume, t->node);
	if (!rf_volume_table_get(a, t->volume, &desc))
		return rf_errmsg(err, err_bytes, -ENODATA,
				 "Failed to read the record of volume %u from the quorum area. "
				 "Run `ringfence verify`",
				 t->volume);
	t->device_number = rf_block_device_number(t->device);
	r = get_data_device_size(t->device, &size);
	if (r)
		return rf_errmsg(err, err_bytes, r, "%.80s: Failed to get the device size: %s",
				 t->device, rf_error_text(-r));
	/*
	 * The data offset and size on the quorum disks apply only to the volume's first device.
	 * On any further device, the gate maps the whole device.
	 */
	*offset = t->position > 1 ? 0 : desc.data_offset_bytes;
	bytes = t->position > 1 ? 0 : desc.data_bytes;
	if (*offset > size || bytes > size - *offset)
		return rf_errmsg(err, err_bytes, -ENOSPC,
				 "%.60s has only %" PRIu64
				 " bytes, too few for the volume's data. Check that it is the "
				 "right device",
				 t->device, size);
	t->sectors = (bytes ? bytes : size - *offset) / SECTOR;
	t->offset_sectors = *offset / SECTOR;
	t->extends_to_end = !bytes;
	if (covers_area(t, a, *offset))
		return rf_errmsg(err, err_bytes, -EINVAL,
				 "The volume's data on %.60s would overlap the quorum area. "
				 "Check that it is the right device",
				 t->device);
	return 0;
}

/*
 * Append a device as MAJOR:MINOR, the form that the kernel prints, so that tables can be
 * compared.
 */
static void append_table_device(struct rf_gate_table *t, const char *path, uint64_t offset)
{
	struct stat st = {0};

	/*
	 * If stat() fails, `st` stays zeroed and the dm table gets the device number 0:0.
	 * Loading that table then fails, so no error check is needed here.
	 */
	stat(path, &st);
	rf_append(t->params, sizeof(t->params), "%u:%u %" PRIu64 " ", major(st.st_rdev),
		  minor(st.st_rdev), offset / SECTOR);
}

static void append_table_uuid(struct rf_gate_table *t, const __u8 *u)
{
	rf_append(t->params, sizeof(t->params),
		  "%02x%02x%02x%02x-%02x%02x-%02x%02x-%02x%02x-%02x%02x%02x%02x%02x%02x ", u[0],
		  u[1], u[2], u[3], u[4], u[5], u[6], u[7], u[8], u[9], u[10], u[11], u[12],
		  u[13], u[14], u[15]);
}

/*
 * Append one quorum disk to the dm table, with the offset of the volume's claim region. The
 * disks are listed in the configured order, or by disk index if `ringfence change` has moved
 * the area. A fixed order lets a restarted fencer recognize the table that the previous fencer
 * process loaded.
 */
static void append_claim_region(struct rf_gate_table *t, const struct rf_area *a,
				uint32_t position)
{
	int d = a->is_redirected ? (int)position : rf_area_disk_of_path(a, position);

	if (d >= 0 && rf_area_has_disk(a, (uint32_t)d))
		append_table_device(t, a->location.path[d],
				    a->offset[d] + rf_geo_region(&a->super, t->volume));
	/*
	 * Write a placeholder for a missing quorum disk, because the kernel needs the total
	 * number of disks to compute a majority.
	 */
	else
		rf_append(t->params, sizeof(t->params), RF_GATE_ABSENT " 0 ");
}

static void format_table_line(struct rf_gate_table *t, const struct rf_area *a, uint64_t offset)
{
	unsigned i, features = t->gate_reads + t->conflict;

	t->params[0] = 0;
	append_table_device(t, t->device, offset);
	snprintf(t->data, sizeof(t->data), "%.*s", (int)strlen(t->params) - 1, t->params);
	rf_append(t->params, sizeof(t->params), "%u %u %u %u ", t->node, t->volume,
		  a->super.id.nodes, a->super.id.stride_bytes);
	append_table_uuid(t, a->super.id.cluster);
	append_table_uuid(t, a->super.id.area);
	rf_append(t->params, sizeof(t->params), "%u %u %u %u ", t->lease_ms, t->check_ms,
		  t->hold_ms, a->super.disk_count);
	for (i = 0; i < a->super.disk_count; i++)
		append_claim_region(t, a, i);
	t->params[strlen(t->params) - 1] = 0;
	if (features)
		rf_append(t->params, sizeof(t->params), " %u%s%s", features,
			  t->gate_reads ? " " RF_GATE_FEATURE_READS : "",
			  t->conflict ? " " RF_GATE_FEATURE_CONFLICT : "");
	snprintf(t->uuid, sizeof(t->uuid), RF_GATE_UUID_PREFIX "%s-%u-%u",
		 rf_uuid_hex(rf_super_origin(&a->super)), t->volume, t->node);
	if (t->position > 1)
		snprintf(t->uuid + strlen(t->uuid), 12, ".%u", t->position);
}

int rf_gate_table_make(struct rf_gate_table *t, const struct rf_area *a, char *err,
		       size_t err_bytes)
{
	uint64_t offset = 0;
	int r = read_area_timings(t, &a->super, err, err_bytes);

	r = r ? r : read_volume_extent(t, a, &offset, err, err_bytes);
	if (!r)
		format_table_line(t, a, offset);
	return r;
}

/* Find the next space-separated token of a table line. Return false at the end of the line. */
static bool next_table_token(const char **at, const char **token, size_t *bytes)
{
	*token = *at + strspn(*at, " ");
	*bytes = strcspn(*token, " ");
	*at = *token + *bytes;
	return *bytes;
}

bool rf_gate_table_is_reusable(const char *loaded, const char *current, bool is_open)
{
	const char *u = "", *v = "";
	size_t m, n;

	/* The sum advances in both tables, also after one of them has ended. */
	for (unsigned i = 0;
	     next_table_token(&loaded, &u, &m) + next_table_token(&current, &v, &n); i++) {
		bool region = i >= RF_GATE_FIXED_WORDS && m && n;
		bool was_absent = region && m == 1 && *u == *RF_GATE_ABSENT;
		bool is_absent = region && n == 1 && *v == *RF_GATE_ABSENT;

		if (was_absent && !is_absent && !is_open)
			return false;
		/*
		 * If the loaded or the newly built dm table marks this quorum disk as absent,
		 * do not compare the disk's device and offset between the two tables.
		 */
		if (was_absent || is_absent) {
			next_table_token(&loaded, &u, &m);
			next_table_token(&current, &v, &n);
		} else if (m != n || memcmp(u, v, m)) {
			return false;
		}
	}
	return true;
}
