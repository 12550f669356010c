/* SPDX-License-Identifier: GPL-2.0-or-later */
/* doctor: quorum disks, the devices of volumes, latencies against the timing. */
#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "device_stack.h"
#include "doctor.h"
#include "daemon/lib/area/device_id.h"
#include "daemon/lib/area/volumes.h"
#include "daemon/lib/area/multipath.h"
#include "daemon/lib/format/voters.h"
#include "ringfence/error.h"
#include "tools/cli/timing_text.h"
#include "tools/common/tool.h"
#include "tools/cli/disk/worker.h"
#include "daemon/lib/area/configured.h"

#define FAST_HEARTBEAT_MS 100u /* heartbeats that are shorter */
#define LATENCY_READS 64u

/* ---- one quorum disk ---- */

static bool check_area_found(const struct disk *d)
{
	switch (d->found) {
	case FOUND_GOOD:
		return true;
	case FOUND_COPY:
		doctor_report(DOCTOR_WARN, "area", d->path, "`ringfence verify` says more",
			      "one of its two superblocks is damaged");
		return true;
	case FOUND_DAMAGED:
		doctor_report(DOCTOR_FAIL, "area", d->path, "`ringfence verify` says more",
			      "no superblock is readable");
		return false;
	case FOUND_NOTHING:
		break;
	}
	doctor_report(DOCTOR_FAIL, "area", d->path, "another device, or `ringfence format`",
		      "no ringfence area at its start or end");
	return false;
}

static void check_disk_sector_sizes(const struct disk *d)
{
	const struct rf_super *s = &d->super;

	if (d->is_block_device && d->logical_bytes > s->sector_bytes)
		doctor_report(DOCTOR_FAIL, "sectors", d->path,
			      "the area was made on a device with smaller sectors: format anew",
			      "logical sectors of %u bytes, the area writes %u",
			      d->logical_bytes, s->sector_bytes);
	else if (d->is_block_device && d->physical_bytes > s->id.stride_bytes)
		doctor_report(DOCTOR_FAIL, "sectors", d->path, "format anew on this device",
			      "physical sectors of %u bytes, records lie %u apart: two writers "
			      "share one",
			      d->physical_bytes, s->id.stride_bytes);
	else
		doctor_report(DOCTOR_PASS, "sectors", d->path, NULL,
			      "logical %u, physical %u, records %u apart", d->logical_bytes,
			      d->physical_bytes, s->id.stride_bytes);
}

static void check_disk_size(const struct disk *d)
{
	uint64_t end = d->base_bytes + d->super.area_strides * d->super.id.stride_bytes;

	if (d->size_bytes < end)
		doctor_report(DOCTOR_FAIL, "size", d->path, "give the device its size back",
			      "has %llu bytes, its area needs %llu: ringfenced does not use it",
			      (unsigned long long)d->size_bytes, (unsigned long long)end);
}

static void check_disk_identity(const struct disk *d)
{
	const char *recorded_id = d->super.device_id;

	if (!recorded_id[0] || !d->device_id[0])
		doctor_report(
			DOCTOR_SKIP, "identity", d->path, NULL, "%s has no WWID or serial",
			recorded_id[0] ? "this device" : "the device the area was made on");
	else if (!rf_device_has_id(d->fd, d->device_id, recorded_id))
		doctor_report(
			DOCTOR_FAIL, "identity", d->path,
			"a snapshot, a clone or a wrong LUN: check the path; if it has "
			"taken the place of that one: `ringfence repair --accept-identity`",
			"is device '%s', the area was made on '%s'", d->device_id, recorded_id);
	else
		doctor_report(DOCTOR_PASS, "identity", d->path, NULL, "%s", recorded_id);
	if (d->super.area_offset_bytes != d->base_bytes)
		doctor_report(DOCTOR_FAIL, "identity", d->path,
			      "was the device resized or copied?",
			      "the area lies at byte %llu, it was made at %llu",
			      (unsigned long long)d->base_bytes,
			      (unsigned long long)d->super.area_offset_bytes);
}

/* A5: one consistent register set, no mirror under it at the host. */
static void check_disk_layers(const struct disk *d)
{
	char text[256];
	struct stat st;

	if (fstat(d->fd, &st) || !S_ISBLK(st.st_mode))
		return;
	worker_set_activity(d->path, "looking below it");
	if (device_stack_is_unsafe(&host_device_stack, major(st.st_rdev), minor(st.st_rdev),
				   text, sizeof(text)))
		doctor_report(
			DOCTOR_FAIL, "layers", d->path,
			"use a device that all hosts see alike: a LUN, or linear volumes on "
			"one",
			"%s", text);
	else if (*text)
		doctor_report(DOCTOR_SKIP, "layers", d->path, "run as root", "%s", text);
	if (!d->is_direct_io)
		doctor_report(DOCTOR_FAIL, "layers", d->path,
			      "use a device that takes direct I/O", "does not take direct I/O");
}

/* dd_dispatch_request() in the kernel's block/mq-deadline.c: no request of a lower class leaves
 * while one of the daemon's is under way. */
static void check_io_scheduler(const struct disk *d)
{
	char name[64], advice[160];
	struct stat st;

	if (d->super.timing.heartbeat_ms >= FAST_HEARTBEAT_MS || fstat(d->fd, &st) ||
	    !S_ISBLK(st.st_mode) ||
	    !device_stack_uses_deadline(&host_device_stack, major(st.st_rdev),
					minor(st.st_rdev), name, sizeof(name)))
		return;
	snprintf(advice, sizeof(advice),
		 "if data lies there too: echo none >/sys/block/%s/queue/scheduler, and a udev "
		 "rule",
		 name);
	doctor_report(DOCTOR_WARN, "scheduler", d->path, advice,
		      "mq-deadline on %s holds other I/O back at each heartbeat, every %u ms",
		      name, d->super.timing.heartbeat_ms);
}

static void check_disk_writable(const struct disk *d)
{
	int ro = 0;

	if (d->is_block_device && ioctl(d->fd, BLKROGET, &ro) == 0 && ro)
		doctor_report(DOCTOR_FAIL, "device", d->path, "remove the write protection",
			      "is write-protected");
}

static void check_multipath(const char *path)
{
	dev_t device = rf_block_device_number(path);
	char text[512];

	if (device && rf_multipath_is_bypassed("/sys", device, path, text, sizeof(text)))
		doctor_report(DOCTOR_FAIL, "multipath", path, NULL, "%s", text);
}

static void check_area_matches_config(struct doctor *d, unsigned a, const struct disk *disk)
{
	struct disk_set *set = &d->area[a].set;

	if (strcmp(disk->super.cluster_name, d->config.cluster))
		doctor_report(DOCTOR_FAIL, "area", disk->path, "correct name, or the device",
			      "is of cluster '%s', the configuration says '%s'",
			      disk->super.cluster_name, d->config.cluster);
	else if (disk->role == DISK_FOREIGN)
		doctor_report(DOCTOR_FAIL, "area", disk->path,
			      "check which devices belong together",
			      "holds another area than %s", set->disk[0].path);
	else if (d->config.node > disk->super.id.nodes)
		doctor_report(DOCTOR_FAIL, "area", disk->path,
			      "correct node-id, or `ringfence change --nodes`",
			      "was made for nodes 1 to %u, this one is %u",
			      disk->super.id.nodes, d->config.node);
	else
		doctor_report(DOCTOR_PASS, "area", disk->path, NULL,
			      "disk %u of %u, %u nodes, %u volumes", disk->super.disk_index + 1,
			      disk->super.disk_count, disk->super.id.nodes,
			      disk->super.volumes);
}

/* ---- latencies ---- */

/* One hiccup of a busy host is not the disk: of three rounds the best one decides. */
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

static void check_disk_latency(const struct doctor *d, unsigned area, const struct disk *disk)
{
	const struct rf_timing *t = &disk->super.timing;
	char text[TIMING_TEXT_BYTES];
	uint32_t best, worst;
	int rc = measure_read_latency(disk, &best, &worst);
	enum rf_timing_rule rule;

	if (rc) {
		doctor_report(DOCTOR_FAIL, "latency", disk->path, "see the kernel's log",
			      "cannot be read: %s", disk_strerror(rc));
		return;
	}
	if (d->has_status && area < d->status.areas && d->status.area[area].worst_us > worst)
		worst = d->status.area[area].worst_us;
	rule = rf_timing_check(t, best);
	if (rule != RF_TIMING_OK) {
		timing_format_rule(text, rule, t, best);
		doctor_report(DOCTOR_FAIL, "latency", disk->path,
			      "longer timings (`ringfence timing --explain`), or a faster disk",
			      "%.1f ms does not fit: %s", best / 1000.0, text);
	} else if (worst / 1000 > t->lease_ms / 3) {
		doctor_report(DOCTOR_WARN, "latency", disk->path,
			      "longer timings, or find out what was slow",
			      "worst I/O %.1f ms is more than a third of the lease (%u ms)",
			      worst / 1000.0, t->lease_ms);
	} else {
		doctor_report(DOCTOR_PASS, "latency", disk->path, NULL,
			      "worst of %u reads %.1f ms, worst known %.1f ms, lease %u ms",
			      LATENCY_READS, best / 1000.0, worst / 1000.0, t->lease_ms);
	}
}

/* ---- all quorum disks ---- */

static int open_disk_to_check(struct disk *disk, const char *path)
{
	struct stat st;
	int rc;

	worker_set_activity(path, "opening it");
	if (stat(path, &st)) {
		doctor_report(DOCTOR_FAIL, "device", path, "is it attached?", "%s",
			      rf_error_text(errno));
		return RF_EXIT_IO;
	}
	check_multipath(path);
	rc = disk_open(disk, path, O_RDONLY);
	if (rc)
		doctor_report(DOCTOR_FAIL, "device", path,
			      rc == RF_EXIT_PERMISSION ? "run as root" : "see the kernel's log",
			      "cannot be opened");
	return rc;
}

static bool check_quorum_disk(struct doctor *d, unsigned a, const char *path)
{
	struct disk_set *set = &d->area[a].set;
	struct disk *disk = &set->disk[set->count];
	bool is_added;

	if (open_disk_to_check(disk, path))
		return false;
	worker_set_activity(path, "reading it");
	check_disk_writable(disk);
	if (disk_locate(disk, true) || !check_area_found(disk)) {
		disk_close(disk);
		return false;
	}
	is_added = disk_set_add(set);
	check_area_matches_config(d, a, disk);
	check_disk_sector_sizes(disk);
	check_disk_size(disk);
	check_disk_identity(disk);
	check_disk_layers(disk);
	check_io_scheduler(disk);
	check_disk_latency(d, a, disk);
	if (!is_added)
		disk_close(disk);
	return true;
}

/* What the daemon found: it looks at every record, slowly. */
static void report_scrub_damage(const struct doctor *d)
{
	for (unsigned i = 0; i < d->status.damages; i++) {
		const struct rf_ctl_damage *r = &d->status.damage[i];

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
		worker_set_activity(configured->disk[i], "reading it");
		has_change_record = disk_has_change_record(configured->disk[i]);
	}
	if (has_change_record &&
	    rf_area_resolve_paths(&area, &(struct rf_area_options){0}, err, sizeof(err)) != 0)
		doctor_report(DOCTOR_FAIL, "area", NULL, NULL, "%s", err);
	else if (area.is_relocated)
		doctor_report(DOCTOR_WARN, "area", configured->disk[0],
			      "write the disks that `ringfence change` shows into `area`",
			      "has moved, and is found by way of its old disks only");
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
			doctor_report(DOCTOR_FAIL, "timing", NULL, "the disk counts", "%s",
				      err);
		if (c->disks != d->area[a].set.area.super.disk_count)
			doctor_report(DOCTOR_FAIL, "area", c->disk[0], "name all of them",
				      "has %u quorum disks, the configuration names %u",
				      d->area[a].set.area.super.disk_count, c->disks);
	}
}

/* ---- volumes ---- */

static void check_data_device(const struct rf_config_volume *v,
			      const struct rf_volume_desc *desc)
{
	struct disk disk;

	if (!v->device[0] || open_disk_to_check(&disk, v->device))
		return;
	check_disk_writable(&disk);
	if (!rf_device_has_id(disk.fd, disk.device_id, desc->device_id))
		doctor_report(
			DOCTOR_FAIL, "volume", v->name,
			"a snapshot, a clone or a wrong LUN: check the path; if it has "
			"taken the place of that one: `ringfence repair --accept-identity`",
			"%s is device '%s', the volume was made on '%s'", v->device,
			disk.device_id, desc->device_id);
	else
		doctor_report(DOCTOR_PASS, "volume", v->name, NULL, "%s, fence = %s", v->device,
			      v->fence);
	disk_close(&disk);
}

static void check_additional_devices(const struct rf_config *c,
				     const struct rf_config_volume *v)
{
	static const struct rf_volume_desc any; /* the first has been judged */
	struct disk disk;
	char err[512];

	for (uint32_t i = 1; i < v->devices; i++) {
		if (open_disk_to_check(&disk, rf_config_device(c, v, i)))
			continue;
		check_disk_writable(&disk);
		doctor_report(DOCTOR_PASS, "volume", v->name, NULL, "%s, device %u of %u",
			      rf_config_device(c, v, i), i + 1, v->devices);
		disk_close(&disk);
	}
	if (v->devices > 1 &&
	    rf_area_check_volume_devices(c, v, &any, err, sizeof(err)) == -EMEDIUMTYPE)
		doctor_report(DOCTOR_FAIL, "volume", v->name, NULL, "%s", err);
}

void doctor_check_volumes(struct doctor *d)
{
	for (uint32_t i = 0; i < d->config.volumes; i++) {
		const struct rf_config_volume *v = &d->config.volume[i];
		struct rf_volume_desc desc;
		uint32_t number;

		if (!d->area[v->area].is_usable)
			continue;
		if (!disk_set_find_volume(&d->area[v->area].set, v->name, &desc, &number))
			doctor_report(DOCTOR_FAIL, "volume", v->name,
				      "`ringfence dump` lists what is there",
				      "no readable volume of this name in the area on %s",
				      d->area[v->area].set.disk[0].path);
		else
			check_data_device(v, &desc);
		check_additional_devices(&d->config, v);
		if (!rf_config_find_fence(v, RF_CAP_ENFORCES))
			doctor_report(DOCTOR_WARN, "fence", v->name, "fence = gate or target",
				      "advisory only: nothing refuses a stale write");
	}
}
