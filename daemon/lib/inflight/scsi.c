/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Computes the maximum in-flight time of a SCSI disk.
 *
 * A command is sent up to max_retries + 1 times (sd.c). Each attempt can time out and then go
 * through error handling, which queues the command again (scsi_error.c, scsi_eh_flush_done_q).
 */
#include <dirent.h>
#include <stdio.h>
#include <string.h>

#include "walk.h"

/*
 * The sd driver ignores device/timeout for UNMAP and WRITE SAME. It uses SD_TIMEOUT and
 * SD_WRITE_SAME_TIMEOUT instead.
 */
#define UNMAP_MS 30000u
#define WRITE_SAME_MS 120000u

/* SCSI error handling tries an abort, and then a device, target, bus and host reset. */
#define RECOVERY_STEPS 5u
/* The kernel waits this long after a reset (BUS_RESET_SETTLE_TIME, HOST_RESET_SETTLE_TIME). */
#define RESET_SETTLE_MS 10000u

/*
 * Return how long SCSI error handling can delay a command. The kernel tries an abort and then
 * several kinds of reset, and tests the device for up to eh_timeout after each step
 * (scsi_error.c, scsi_eh_ready_devs). Once eh_deadline has passed, the kernel finishes the
 * current step and skips to the host reset (scsi_host_eh_past_deadline).
 */
static uint64_t measure_error_recovery(struct inflight_walk *w, const char *disk,
				       const char *device, const char *host, uint32_t tries)
{
	uint64_t step_ms = 0, deadline_ms, ms;

	if (!rf_walk_read_ms(device, "eh_timeout", 1000, &step_ms))
		rf_walk_record_unbounded(w->result, RF_UNBOUNDED_UNREADABLE, disk, "");
	if (rf_walk_read_ms(host, "eh_deadline", 1000, &deadline_ms) &&
	    deadline_ms != UNLIMITED_MS) {
		ms = add_saturating(
			add_saturating(deadline_ms, multiply_saturating(step_ms, 2)),
			RESET_SETTLE_MS);
		return rf_walk_record_timeout(
			w, RF_FLIGHT_RECOVERY, disk, multiply_saturating(ms, tries), tries,
			"class/scsi_host/%.60s/eh_deadline", basename(host));
	}
	ms = add_saturating(multiply_saturating(step_ms, RECOVERY_STEPS), 2 * RESET_SETTLE_MS);
	return rf_walk_record_timeout(w, RF_FLIGHT_RECOVERY, disk,
				      multiply_saturating(ms, tries), tries,
				      "block/%.60s/device/eh_timeout", basename(disk));
}

/* The port of an SRP host is a sibling of its targets, not their parent (scsi_transport_srp.c,
 * srp_rport_add). */
static uint64_t measure_srp_ports(struct inflight_walk *w, const char *disk,
				  const char *host_dir)
{
	DIR *d = opendir(host_dir);
	char port[PATH_MAX + 160];
	uint64_t sum = 0, ms;
	struct dirent *e;

	while (d && (e = readdir(d))) {
		if (strncmp(e->d_name, "port-", 5) != 0)
			continue;
		snprintf(port, sizeof(port), "%s/%.60s/srp_remote_ports/%.60s", host_dir,
			 e->d_name, e->d_name);
		if (rf_walk_read_link_ms(port, &ms) && ms == UNLIMITED_MS)
			rf_walk_record_unbounded(w->result, RF_UNBOUNDED_LINK, disk, "");
		else
			sum = add_saturating(sum,
					     rf_walk_record_link(w, "srp_remote_ports", port));
	}
	if (d)
		closedir(d);
	return sum;
}

/*
 * Mark the in-flight time as unbounded for virtio-scsi and storvsc, which restart a command's
 * timer whenever it expires (virtio_scsi.c, virtscsi_eh_timed_out; storvsc_drv.c,
 * storvsc_eh_timed_out).
 */
static void check_host_driver(struct inflight_walk *w, const char *disk, const char *host)
{
	char name[64] = "";

	rf_walk_read_attribute(name, sizeof(name), host, "proc_name");
	if (!strcmp(name, "virtio_scsi") || !strncmp(name, "storvsc", 7))
		rf_walk_record_unbounded(w->result, RF_UNBOUNDED_HYPERVISOR, disk, name);
}

/*
 * Return the sum of the timeouts of the FC remote port or iSCSI session and of the SCSI host
 * through which the disk is attached. These are parents of the disk in sysfs.
 */
static uint64_t measure_scsi_transport(struct inflight_walk *w, const char *disk,
				       const char *device, uint32_t tries)
{
	static const char *const links[] = {"fc_remote_ports", "iscsi_session"};
	char dir[PATH_MAX], object[PATH_MAX + 96], *slash;
	uint64_t ms = 0;

	snprintf(dir, sizeof(dir), "%s", device);
	while ((slash = strrchr(dir, '/')) && slash > dir && strcmp(dir, w->sysfs) != 0) {
		*slash = 0;
		for (size_t i = 0; i < sizeof(links) / sizeof(*links); i++) {
			snprintf(object, sizeof(object), "%s/%s/%.60s", dir, links[i],
				 basename(dir));
			ms = add_saturating(ms, rf_walk_record_link(w, links[i], object));
		}
		snprintf(object, sizeof(object), "%s/scsi_host/%.60s", dir, basename(dir));
		if (!rf_walk_exists(object, "."))
			continue;
		check_host_driver(w, disk, object);
		ms = add_saturating(ms, measure_srp_ports(w, disk, dir));
		return add_saturating(ms,
				      measure_error_recovery(w, disk, device, object, tries));
	}
	rf_walk_record_unbounded(w->result, RF_UNBOUNDED_UNREADABLE, disk, "");
	return ms;
}

static bool has_operation(const char *disk, const char *limit)
{
	char bytes[32];

	return rf_walk_read_attribute(bytes, sizeof(bytes), disk, limit) &&
	       strcmp(bytes, "0") != 0;
}

uint64_t rf_walk_measure_scsi(struct inflight_walk *w, const char *disk, const char *device)
{
	const char *name = basename(disk), *address = basename(device);
	char retries[128];
	uint32_t tries;
	uint64_t ms;

	if (w->on_scsi_disk)
		w->on_scsi_disk(w, disk);
	if (!rf_walk_read_ms(device, "timeout", 1000, &ms))
		return rf_walk_record_unbounded(w->result, RF_UNBOUNDED_DRIVER, disk, "");
	snprintf(retries, sizeof(retries), "scsi_disk/%.60s/max_retries", address);
	tries = rf_walk_read_attempts(device, retries);
	if (!tries) {
		measure_scsi_transport(w, disk, device, 1);
		return rf_walk_record_timeout(w, RF_FLIGHT_COMMAND, disk, UNLIMITED_MS, 0,
					      "class/%s", retries);
	}
	ms = rf_walk_record_timeout(w, RF_FLIGHT_COMMAND, disk, multiply_saturating(ms, tries),
				    tries, "block/%.60s/device/timeout", name);
	if (has_operation(disk, "queue/discard_max_bytes"))
		ms = max_duration(ms, rf_walk_record_timeout(
					      w, RF_FLIGHT_DISCARD, disk,
					      multiply_saturating(UNMAP_MS, tries), tries,
					      "block/%.60s/queue/discard_max_bytes", name));
	if (has_operation(disk, "queue/write_zeroes_max_bytes"))
		ms = max_duration(ms, rf_walk_record_timeout(
					      w, RF_FLIGHT_ZEROES, disk,
					      multiply_saturating(WRITE_SAME_MS, tries), tries,
					      "class/scsi_disk/%.60s/max_write_same_blocks",
					      address));
	return add_saturating(ms, measure_scsi_transport(w, disk, device, tries));
}
