/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements the `ringfence doctor` checks of the quorum disks, their latency, and the data
 * devices of the volumes.
 */
#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "daemon/lib/area/write_error.h"
#include "daemon/lib/sys/mount_table.h"
#include "tools/cli/lib/disk/device_stack.h"
#include "doctor.h"
#include "daemon/lib/area/device_id.h"
#include "daemon/lib/area/volumes.h"
#include "daemon/lib/area/multipath.h"
#include "daemon/lib/area/path_count.h"
#include "daemon/lib/format/voters.h"
#include "ringfence/error.h"
#include "tools/cli/timing_text.h"
#include "tools/cli/lib/disk/worker.h"
#include "daemon/lib/sys/sysfs.h"
#include "daemon/lib/inflight/transport.h"
#include "daemon/lib/area/configured.h"

#define LATENCY_READS 64u

static bool check_area_found(const struct disk *d)
{
	switch (d->found) {
	case FOUND_GOOD:
		return true;
	case FOUND_COPY:
		doctor_report(DOCTOR_WARN, "area", d->path,
			      "Run `ringfence verify` for details, and `ringfence repair` to "
			      "rewrite the superblock.",
			      "One of the two superblocks of the quorum area is corrupt.");
		return true;
	case FOUND_DAMAGED:
		doctor_report(DOCTOR_FAIL, "area", d->path,
			      "Run `ringfence verify` for details.",
			      "Both superblocks of the quorum area are corrupt or unreadable.");
		return false;
	case FOUND_NOTHING:
		break;
	}
	doctor_report(
		DOCTOR_FAIL, "area", d->path,
		"Check the device path in the configuration. For a new cluster, create the "
		"area with `ringfence format`. If the device had an area, see RECOVER AN "
		"OVERWRITTEN AREA in ringfence-guide(7).",
		"No ringfence quorum area was found at the start or the end of the device.");
	return false;
}

static void check_disk_sector_sizes(const struct disk *d)
{
	const struct rf_super *s = &d->super;

	if (d->is_block_device && d->logical_bytes > s->sector_bytes)
		doctor_report(DOCTOR_FAIL, "sectors", d->path,
			      "The area was formatted on a device with smaller sectors. "
			      "Reformat the area on this device with `ringfence format`.",
			      "The device has logical sectors of %u bytes, but the quorum area "
			      "was formatted for sectors of %u bytes.",
			      d->logical_bytes, s->sector_bytes);
	else if (d->is_block_device && d->physical_bytes > s->id.stride_bytes)
		doctor_report(DOCTOR_FAIL, "sectors", d->path,
			      "Move the area to other disks with `ringfence change --disks`.",
			      "The device has physical sectors of %u bytes, but the quorum "
			      "records are only %u bytes apart. Two nodes would write to the "
			      "same physical sector.",
			      d->physical_bytes, s->id.stride_bytes);
	else
		doctor_report(DOCTOR_PASS, "sectors", d->path, NULL,
			      "Logical sectors have %u bytes, physical sectors have %u bytes, "
			      "and quorum records are %u bytes apart.",
			      d->logical_bytes, d->physical_bytes, s->id.stride_bytes);
}

static void check_disk_size(const struct disk *d)
{
	uint64_t end = d->base_bytes + d->super.area_strides * d->super.id.stride_bytes;

	if (d->size_bytes < end)
		doctor_report(DOCTOR_FAIL, "size", d->path,
			      "Restore the original size of the device.",
			      "The device has %llu bytes, but its quorum area needs %llu "
			      "bytes. ringfenced does not use this disk.",
			      (unsigned long long)d->size_bytes, (unsigned long long)end);
}

static void check_disk_identity(const struct disk *d)
{
	const char *recorded_id = d->super.device_id;

	if (!recorded_id[0] || !d->device_id[0])
		doctor_report(DOCTOR_SKIP, "identity", d->path, NULL,
			      recorded_id[0] ? "The device identity cannot be checked, because "
					       "this device has no WWID or serial number."
					     : "The device identity cannot be checked, because "
					       "the device on which the quorum area was "
					       "formatted had no WWID or serial number.");
	else if (!rf_device_has_id(d->fd, d->device_id, recorded_id))
		doctor_report(DOCTOR_FAIL, "identity", d->path,
			      "Check that the path does not point to a snapshot, a clone or "
			      "the wrong LUN. If this device replaces the original device, run "
			      "`ringfence repair --accept-identity`.",
			      "The device has the ID '%s', but the quorum area was formatted "
			      "on device '%s'.",
			      d->device_id, recorded_id);
	else
		doctor_report(DOCTOR_PASS, "identity", d->path, NULL, "%s", recorded_id);
	if (d->super.area_offset_bytes != d->base_bytes)
		doctor_report(DOCTOR_FAIL, "identity", d->path,
			      "Check whether the device was resized or copied.",
			      "The quorum area was found at byte %llu of the device, but it "
			      "was originally created at byte %llu.",
			      (unsigned long long)d->base_bytes,
			      (unsigned long long)d->super.area_offset_bytes);
}

/*
 * Checks that all hosts see the same contents on a quorum disk (assumption A5 in
 * ringfence-protocol(7)). A mirror or cache on this host would break that assumption.
 */
static void check_disk_layers(const struct disk *d)
{
	char text[256];
	struct stat st;

	if (fstat(d->fd, &st) || !S_ISBLK(st.st_mode))
		return;
	worker_set_activity(
		d->path,
		"doctor was checking the block devices on which this quorum disk is stacked");
	if (device_stack_is_unsafe(&host_device_stack, major(st.st_rdev), minor(st.st_rdev),
				   text, sizeof(text)))
		doctor_report(DOCTOR_FAIL, "layers", d->path,
			      "Use a device that shows the same data to all hosts, such as a "
			      "LUN or a linear logical volume on a LUN.",
			      "%s", text);
	else if (*text)
		doctor_report(DOCTOR_SKIP, "layers", d->path, "Run this command as root.", "%s",
			      text);
	if (!d->is_direct_io)
		doctor_report(DOCTOR_FAIL, "layers", d->path,
			      "Use a device that supports O_DIRECT.",
			      "The device does not support direct I/O.");
}

static void check_disk_writable(const struct disk *d)
{
	int ro = 0;

	if (d->is_block_device && ioctl(d->fd, BLKROGET, &ro) == 0 && ro)
		doctor_report(DOCTOR_FAIL, "device", d->path, "Remove the write protection.",
			      "The device is write-protected.");
}

/*
 * Warns if a quorum disk is mounted. A kernel without CONFIG_BLK_DEV_WRITE_MOUNTED refuses to
 * open it for writing (bdev_may_open() in block/bdev.c), and some kernels fail each write
 * instead.
 */
static void check_disk_not_mounted(const struct disk *d)
{
	struct rf_mount_point m = {0};
	struct stat st;

	if (d->is_block_device && !fstat(d->fd, &st) && rf_mount_find(st.st_rdev, NULL, &m) > 0)
		doctor_report(DOCTOR_WARN, "device", d->path, RF_MOUNTED_DISK_REMEDY,
			      "The quorum disk is mounted on %s. If the kernel refuses writes "
			      "to a mounted device, ringfenced cannot renew its leases.",
			      m.directory);
}

static void check_working_paths(const char *path, dev_t device)
{
	struct rf_path_count n = rf_count_paths("/sys", device, rf_read_map_status);
	enum doctor_verdict verdict = DOCTOR_PASS;

	if (!n.total)
		return;
	if (n.working < n.total || n.has_one_path_map)
		verdict = n.working ? DOCTOR_WARN : DOCTOR_FAIL;
	doctor_report(verdict, "multipath", path,
		      "Restore the missing paths. `multipath -ll` or `nvme list-subsys` shows "
		      "their state.",
		      "%u of %u storage paths work.%s", n.working, n.total,
		      n.has_one_path_map
			      ? " A multipath device with only one path has no redundancy."
			      : "");
}

static void check_multipath(const char *path)
{
	dev_t device = rf_block_device_number(path);
	char text[512];

	if (device && rf_multipath_is_bypassed("/sys", device, path, text, sizeof(text)))
		doctor_report(DOCTOR_FAIL, "multipath", path, NULL, "%s", text);
	else if (device)
		check_working_paths(path, device);
}

static void check_area_matches_config(struct doctor *d, unsigned a, const struct disk *disk)
{
	struct disk_set *set = &d->area[a].set;

	if (strcmp(disk->super.cluster_name, d->config.cluster))
		doctor_report(
			DOCTOR_FAIL, "area", disk->path,
			"Correct the cluster name or the device path in the configuration.",
			"The quorum area belongs to cluster '%s', but the configuration names "
			"cluster '%s'.",
			disk->super.cluster_name, d->config.cluster);
	else if (disk->role == DISK_FOREIGN)
		doctor_report(DOCTOR_FAIL, "area", disk->path,
			      "Correct the list of quorum disks in the configuration.",
			      "This disk and %s belong to different quorum areas.",
			      set->disk[0].path);
	else if (d->config.node > disk->super.id.nodes)
		doctor_report(DOCTOR_FAIL, "area", disk->path,
			      "Correct node-id in the configuration, or add nodes with "
			      "`ringfence change --nodes`.",
			      "The quorum area was formatted for nodes 1 to %u, but this host "
			      "is node %u.",
			      disk->super.id.nodes, d->config.node);
	else if (rf_super_is_pool(&disk->super))
		doctor_report(DOCTOR_PASS, "area", disk->path, NULL,
			      "This is quorum disk %u of %u of a pool with %u node IDs.",
			      disk->super.disk_index + 1, disk->super.disk_count,
			      disk->super.id.nodes);
	else
		doctor_report(
			DOCTOR_PASS, "area", disk->path, NULL,
			"This is quorum disk %u of %u in an area with %u nodes and %u volumes.",
			disk->super.disk_index + 1, disk->super.disk_count,
			disk->super.id.nodes, disk->super.volumes);
}

/*
 * Measures the read latency of a quorum disk in three rounds. The result of a round is its
 * slowest read. `*best_us` receives the result of the fastest round, and `*worst_us` that of
 * the slowest round. A busy host can delay a single round, so the caller uses `*best_us` to
 * decide whether the disk is too slow. Returns 0 or the read error.
 */
static int measure_read_latency(const struct disk *disk, uint32_t *best_us, uint32_t *worst_us)
{
	int rc = 0;

	*best_us = UINT32_MAX;
	*worst_us = 0;
	for (unsigned i = 0; i < 3 && !rc; i++) {
		uint32_t us;

		rc = disk_measure_latency(disk, disk->base_bytes, LATENCY_READS, &us);
		*best_us = us < *best_us ? us : *best_us;
		*worst_us = us > *worst_us ? us : *worst_us;
	}
	return rc;
}

/*
 * Compares the lease with the time that the array may need to move a LUN between controllers.
 */
static void check_controller_failover(const struct disk *disk, struct rf_transport *t)
{
	const struct rf_timing *timing = &disk->super.timing;
	uint64_t ms;

	rf_transport_query_array(t);
	ms = rf_transport_controller_failover_ms(t);
	if (!ms)
		return;
	doctor_report(
		ms + timing->heartbeat_ms < timing->lease_ms ? DOCTOR_PASS : DOCTOR_WARN,
		"timing", disk->path,
		"A controller failover can restart the service. Unless the vendor guarantees "
		"a pause shorter than the lease, run `ringfence tune`, and apply its proposal "
		"with `ringfence change`.",
		"A controller failover takes up to %g s (%s%s), and the lease is %g s.",
		(double)ms / 1000, ms > t->transition.ms ? "a path failover + " : "",
		t->transition.source, timing->lease_ms / 1000.0);
}

/*
 * Compares the lease with the duration of a path failover. Returns that duration, or 0 if it is
 * unknown or the device has no multipath.
 */
static uint64_t check_path_failover(const struct disk *disk,
				    const struct rf_config_volume *pool)
{
	uint32_t lease_ms = disk->super.timing.lease_ms;
	/* A host lease with a fence at the storage does not expire. */
	bool can_expire = !pool || !rf_config_find_fence(pool, RF_CAP_ABORTS);
	struct rf_transport t;
	bool fits;

	if (rf_transport_of(disk->path, &t))
		return 0;
	if (can_expire)
		check_controller_failover(disk, &t);
	if (!t.is_multipath || !t.link_failure_ms || t.has_unknown_timeout)
		return 0;
	if (!can_expire)
		return t.link_failure_ms;
	fits = t.link_failure_ms + disk->super.timing.heartbeat_ms < lease_ms;
	doctor_report(fits ? DOCTOR_PASS : DOCTOR_WARN, "timing", disk->path,
		      "The loss of one path can cause a failover. Run `ringfence tune`, and "
		      "apply its proposal with `ringfence change`.",
		      "A path failover takes up to %g s (%s), and the lease is %g s.",
		      (double)t.link_failure_ms / 1000, t.settings, lease_ms / 1000.0);
	return t.link_failure_ms;
}

static void check_disk_latency(const struct doctor *d, unsigned area, const struct disk *disk)
{
	const struct rf_timing *t = &disk->super.timing;
	char text[TIMING_TEXT_BYTES];
	uint32_t best, worst;
	/*
	 * A lease that is designed for a path failover may be only twice as long as the slowest
	 * I/O.
	 */
	bool expects_stalls = check_path_failover(disk, rf_config_find_pool(&d->config, area)) >
			      t->lease_ms / 3;
	int rc = measure_read_latency(disk, &best, &worst);
	enum rf_timing_rule rule;

	if (rc) {
		doctor_report(DOCTOR_FAIL, "latency", disk->path,
			      "Check the kernel log and the paths to the device.",
			      "Failed to read the quorum disk: %s.", disk_strerror(rc));
		return;
	}
	if (d->has_status && area < d->status.areas && d->status.area[area].worst_us > worst)
		worst = d->status.area[area].worst_us;
	rule = rf_timing_check(t, best);
	if (rule != RF_TIMING_OK) {
		timing_format_rule(text, rule, t, best);
		doctor_report(DOCTOR_FAIL, "latency", disk->path,
			      "Use a faster disk, or set longer timings with `ringfence "
			      "change`. `ringfence timing --explain` shows the requirements.",
			      "The read latency of %.1f ms is too high for the cluster's "
			      "timing settings. With this latency, the settings violate the "
			      "following rule: %s",
			      best / 1000.0, text);
	} else if (worst / 1000 > t->lease_ms / (expects_stalls ? 2 : 3)) {
		doctor_report(DOCTOR_WARN, "latency", disk->path,
			      "Find the cause of the slow I/O, or set longer timings with "
			      "`ringfence change`.",
			      "The slowest I/O on this quorum disk took %.1f ms, which is more "
			      "than a third of the lease time (%u ms). Such delays can cost "
			      "the leader its lease.",
			      worst / 1000.0, t->lease_ms);
	} else {
		doctor_report(DOCTOR_PASS, "latency", disk->path, NULL,
			      "The slowest of %u reads took %.1f ms in the fastest of three "
			      "test runs. The slowest I/O in any test run or in ringfenced "
			      "took %.1f ms. The lease time is %u ms.",
			      LATENCY_READS, best / 1000.0, worst / 1000.0, t->lease_ms);
	}
}

static int open_disk_to_check(struct disk *disk, const char *path)
{
	struct stat st;
	int rc;

	worker_set_activity(path, "opening the device");
	if (stat(path, &st)) {
		doctor_report(DOCTOR_FAIL, "device", path,
			      "Check the path, and that the device is attached to this host.",
			      "Failed to access the device: %s.", rf_error_text(errno));
		return RF_EXIT_IO;
	}
	check_multipath(path);
	rc = disk_open(disk, path, O_RDONLY);
	if (rc)
		doctor_report(DOCTOR_FAIL, "device", path,
			      rc == RF_EXIT_PERMISSION
				      ? "Run this command as root."
				      : "Check the kernel log and the paths to the device.",
			      "Failed to open the device.");
	return rc;
}

static bool check_quorum_disk(struct doctor *d, unsigned a, const char *path)
{
	struct disk_set *set = &d->area[a].set;
	struct disk *disk = &set->disk[set->count];
	bool is_added;

	if (open_disk_to_check(disk, path))
		return false;
	worker_set_activity(path, "reading the quorum area");
	check_disk_writable(disk);
	check_disk_not_mounted(disk);
	if (disk_locate(disk, RF_LOCATE_INSPECT) || !check_area_found(disk)) {
		disk_close(disk);
		return false;
	}
	is_added = disk_set_add(set);
	check_area_matches_config(d, a, disk);
	check_disk_sector_sizes(disk);
	check_disk_size(disk);
	check_disk_identity(disk);
	check_disk_layers(disk);
	check_disk_latency(d, a, disk);
	if (!is_added)
		disk_close(disk);
	return true;
}

/*
 * Reports the corrupt records that the daemon has found in its background scan of the quorum
 * disks.
 */
static void report_scrub_damage(const struct doctor *d)
{
	for (unsigned i = 0; i < d->status.damages; i++) {
		const struct rf_damage *r = &d->status.damage[i];

		doctor_report(DOCTOR_FAIL, "damage", r->device, NULL, "%s", r->text);
	}
}

static void check_voter_count(const struct rf_super *s)
{
	const char *warning = rf_voters_warning(s);

	if (warning)
		doctor_report(DOCTOR_WARN, "votes", s->cluster_name, NULL, "%s", warning);
}

static struct rf_config_area resolve_current_disks(const struct rf_config_area *configured)
{
	static struct rf_area area;
	bool has_change_record = false;
	char err[512];

	area = (struct rf_area){.disks = *configured};
	for (uint32_t i = 0; i < configured->disks && !has_change_record; i++) {
		worker_set_activity(
			configured->disk[i],
			"checking whether the quorum area has moved to other disks");
		has_change_record = disk_has_change_record(configured->disk[i]);
	}
	if (has_change_record &&
	    rf_area_resolve_paths(&area, &(struct rf_area_options){0}, err, sizeof(err)) != 0)
		doctor_report(DOCTOR_FAIL, "area", NULL, NULL, "%s", err);
	else if (area.is_relocated)
		doctor_report(DOCTOR_WARN, "area", configured->disk[0],
			      "Set `area` in the configuration to the quorum disks that "
			      "`ringfence change` shows.",
			      "The quorum area has moved to other disks, but the configuration "
			      "still names the old disks. If the old disks become unreadable, "
			      "this node can no longer find the quorum area.");
	return area.disks;
}

void doctor_check_disks(struct doctor *d)
{
	report_scrub_damage(d);
	for (uint32_t a = 0; a < d->config.areas; a++) {
		const struct rf_config_area *c = &d->config.area[a];
		char err[512];

		d->config.area[a] = resolve_current_disks(c);

		for (uint32_t i = 0; i < c->disks; i++)
			check_quorum_disk(d, a, c->disk[i]);
		d->area[a].is_usable = d->area[a].set.count != 0;
		if (!d->area[a].is_usable)
			continue;
		check_voter_count(&d->area[a].set.area.super);
		if (rf_config_check_superblock(&d->config, a, &d->area[a].set.area.super, err,
					       sizeof(err)))
			doctor_report(
				DOCTOR_FAIL, "timing", NULL,
				"Correct this setting in the configuration file. The value "
				"that is stored on the quorum disk takes precedence.",
				"%s", err);
		if (c->disks != d->area[a].set.area.super.disk_count)
			doctor_report(
				DOCTOR_FAIL, "area", c->disk[0],
				"List all quorum disks of the area under `area` in the "
				"configuration.",
				"The area has %u quorum disks, but the configuration lists %u.",
				d->area[a].set.area.super.disk_count, c->disks);
	}
}

/* Warns if the gate of device `i` ends at least 1 MiB before the end of that device. */
static void check_gate_size(const struct rf_config_volume *v, uint32_t i,
			    const struct disk *disk, uint64_t offset_bytes)
{
	char name[RF_CONFIG_GATE_BYTES], path[RF_CONFIG_GATE_BYTES + 16], sectors[32];
	unsigned long long gate_bytes;
	dev_t gate;

	if (!rf_config_find_fence(v, RF_CAP_MAPS_DEVICE))
		return;
	snprintf(path, sizeof(path), "/dev/mapper/%s",
		 rf_config_gate(v, i, name, sizeof(name)));
	gate = rf_block_device_number(path);
	if (!gate || !rf_sysfs_read_line(sectors, sizeof(sectors), "/sys/dev/block/%u:%u/size",
					 major(gate), minor(gate)))
		return;
	gate_bytes = strtoull(sectors, NULL, 10) * 512;
	if (gate_bytes && offset_bytes + gate_bytes + (1u << 20) <= disk->size_bytes)
		doctor_report(DOCTOR_WARN, "size", v->name,
			      "Run `ringfence grow` to use the new space.",
			      "The gate %s has %llu MiB, but %s has space for %llu MiB.", path,
			      gate_bytes >> 20, disk->path,
			      (unsigned long long)(disk->size_bytes - offset_bytes) >> 20);
}

static void check_data_device(const struct rf_config *c, const struct rf_config_volume *v,
			      const struct rf_volume_desc *desc)
{
	struct disk disk;
	char err[1024];

	if (!v->device[0] || open_disk_to_check(&disk, v->device))
		return;
	check_disk_writable(&disk);
	if (rf_area_check_data_device_id(c, v, desc, disk.fd, err, sizeof(err)))
		doctor_report(DOCTOR_FAIL, "volume", v->name, NULL, "%s.", err);
	else
		doctor_report(DOCTOR_PASS, "volume", v->name, NULL,
			      "The %s uses %s with fence = %s.", rf_config_section(v),
			      v->device, v->fence);
	/*
	 * A volume with a fixed size at offset 0 is followed by the quorum area and cannot
	 * grow.
	 */
	if (!desc->data_bytes || desc->data_offset_bytes)
		check_gate_size(v, 0, &disk, desc->data_offset_bytes);
	disk_close(&disk);
}

static void check_additional_devices(const struct rf_config *c,
				     const struct rf_config_volume *v)
{
	/*
	 * The purpose of the call to rf_area_check_volume_devices() below is to detect a device
	 * that is listed twice. Passing an empty volume descriptor skips its check of the first
	 * device's ID, which check_data_device() performs.
	 */
	static const struct rf_volume_desc any;
	struct disk disk;
	char err[512];

	for (uint32_t i = 1; i < v->devices; i++) {
		if (open_disk_to_check(&disk, rf_config_device(c, v, i)))
			continue;
		check_disk_writable(&disk);
		doctor_report(DOCTOR_PASS, "volume", v->name, NULL,
			      "%s is device %u of %u in this multi-device %s.",
			      rf_config_device(c, v, i), i + 1, v->devices,
			      rf_config_section(v));
		check_gate_size(v, i, &disk, 0);
		disk_close(&disk);
	}
	if (v->devices > 1 &&
	    rf_area_check_volume_devices(c, v, &any, err, sizeof(err)) == -EMEDIUMTYPE)
		doctor_report(DOCTOR_FAIL, "volume", v->name, NULL, "%s", err);
}

const struct rf_volume_desc *doctor_find_volume(struct doctor *d,
						const struct rf_config_volume *v,
						uint32_t *number)
{
	struct rf_volume_table *table = &d->area[v->area].volumes;
	char name[RF_NAME_BYTES];

	return rf_volume_table_find(table, &d->area[v->area].set.area,
				    rf_config_record_name(&d->config, v, name), number)
		       ? NULL
		       : &table->desc[*number];
}

void doctor_check_volumes(struct doctor *d)
{
	for (uint32_t i = 0; i < d->config.volumes; i++) {
		const struct rf_config_volume *v = &d->config.volume[i];
		const struct rf_volume_desc *desc;
		uint32_t number;

		if (!d->area[v->area].is_usable)
			continue;
		desc = doctor_find_volume(d, v, &number);
		if (!desc)
			doctor_report(
				DOCTOR_FAIL, "volume", v->name,
				"Check the volume name in the configuration. `ringfence dump` "
				"lists the volumes of the area.",
				"The quorum area on %s has no readable volume with this name.",
				d->area[v->area].set.disk[0].path);
		else
			check_data_device(&d->config, v, desc);
		check_additional_devices(&d->config, v);
		if (v->is_pool && !rf_config_find_fence(v, RF_CAP_ENFORCES))
			doctor_report(DOCTOR_WARN, "fence", v->name,
				      "Use `fence = reservation` if the locks protect data on "
				      "shared devices. LVM requires that fence.",
				      "The fence is advisory only. Nothing prevents an evicted "
				      "host from writing to the devices of this pool.");
		else if (!rf_config_find_fence(v, RF_CAP_ENFORCES))
			doctor_report(DOCTOR_WARN, "fence", v->name,
				      "Configure a fence that rejects stale writes for this "
				      "volume: `fence = gate` (in this host's kernel), `fence "
				      "= reservation` (persistent reservations) or `fence = "
				      "target` (at the NBD server).",
				      "The fence is advisory only, which means that it rejects "
				      "no I/O. Nothing prevents a previous leader from writing "
				      "to this volume.");
	}
}
