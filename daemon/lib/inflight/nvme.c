/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Computes the maximum in-flight time of an NVMe namespace
 * (Documentation/ABI/stable/sysfs-nvme).
 */
#include <dirent.h>
#include <stdio.h>
#include <string.h>

#include "walk.h"

/*
 * Return the maximum in-flight time of a write on one NVMe path. `disk` is the sysfs directory
 * of a namespace, such as nvme0n1, or of one path of a multipath namespace, such as nvme0c1n1.
 */
static uint64_t measure_nvme_path(struct inflight_walk *w, const char *disk,
				  const char *controller)
{
	bool is_hidden = strchr(basename(disk) + 4, 'c');
	char parameters[PATH_MAX];
	uint32_t tries;
	uint64_t ms;

	if (!rf_walk_join_path(parameters, w->sysfs, "module/nvme_core/parameters") ||
	    !rf_walk_read_ms(disk, "queue/io_timeout", 1, &ms))
		return rf_walk_record_unbounded(w->result, RF_UNBOUNDED_UNREADABLE, disk, "");
	/*
	 * Double the time on PCIe, where the first timeout aborts the command and the second
	 * resets the controller (pci.c, nvme_timeout).
	 */
	if (!rf_walk_exists(controller, "ctrl_loss_tmo"))
		ms = multiply_saturating(ms, 2);
	tries = rf_walk_read_attempts(parameters, "max_retries");
	ms = rf_walk_record_timeout(w, RF_FLIGHT_COMMAND, disk,
				    tries ? multiply_saturating(ms, tries) : UNLIMITED_MS,
				    tries, "%s%.60s/%.60s/queue/io_timeout",
				    is_hidden ? "class/nvme/" : "",
				    is_hidden ? basename(controller) : "block", basename(disk));
	return add_saturating(ms, rf_walk_record_link(w, "nvme", controller));
}

static uint64_t measure_controller_paths(struct inflight_walk *w, const char *controller,
					 unsigned subsystem, unsigned namespace)
{
	DIR *d = opendir(controller);
	char disk[PATH_MAX];
	struct dirent *e;
	uint64_t ms = 0;
	unsigned s, c, n;

	while (d && (e = readdir(d)))
		if (sscanf(e->d_name, "nvme%uc%un%u", &s, &c, &n) == 3 && s == subsystem &&
		    n == namespace && rf_walk_join_path(disk, controller, e->d_name))
			ms = add_saturating(ms, measure_nvme_path(w, disk, controller));
	if (d)
		closedir(d);
	return ms;
}

/*
 * Record that native NVMe multipath can delay a write indefinitely, for two reasons
 * (multipath.c):
 * - It queues the write without a timeout while no path has a usable ANA state
 *   (nvme_ns_head_submit_bio).
 * - It resubmits the write after each path error and resets the retry count
 *   (nvme_failover_req). This also happens without ANA and with a single path.
 * Return an estimate of the delay, which assumes that each path fails only once.
 */
static uint64_t measure_shared_namespace(struct inflight_walk *w, const char *head,
					 const char *subsystem)
{
	DIR *d = opendir(subsystem);
	uint64_t ms = 0, removal_ms;
	char controller[PATH_MAX];
	unsigned s = 0, n = 0;
	struct dirent *e;

	rf_walk_record_unbounded(w->result, RF_UNBOUNDED_NVME_MULTIPATH, head, "");
	sscanf(basename(head), "nvme%un%u", &s, &n);
	w->is_in_nvme_multipath = true;
	while (d && (e = readdir(d)))
		if (!strncmp(e->d_name, "nvme", 4) && e->d_name[4] &&
		    !e->d_name[4 + strspn(e->d_name + 4, "0123456789")] &&
		    rf_walk_join_path(controller, subsystem, e->d_name))
			ms = add_saturating(ms, measure_controller_paths(w, controller, s, n));
	if (d)
		closedir(d);
	w->is_in_nvme_multipath = false;
	if (rf_walk_read_ms(head, "delayed_removal_secs", 1000, &removal_ms))
		ms = add_saturating(
			ms, rf_walk_record_timeout(w, RF_FLIGHT_REMOVAL, head, removal_ms, 0,
						   "block/%.60s/delayed_removal_secs",
						   basename(head)));
	return ms;
}

uint64_t rf_walk_measure_nvme(struct inflight_walk *w, const char *disk, const char *device)
{
	return strstr(basename(device), "subsys") ? measure_shared_namespace(w, disk, device)
						  : measure_nvme_path(w, disk, device);
}
