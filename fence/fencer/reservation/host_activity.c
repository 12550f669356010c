/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Detects the writes that are still pending in this host's kernel. No single counter
 * shows all writes:
 * - For a request-based device, `inflight` counts only the requests that the driver has started
 *   (blk_mq_check_inflight() in block/blk-mq.c). It omits requests that dm-multipath requeues
 *   for lack of a path, and those of a blocked SCSI device.
 * - Recent kernels include those requests in the ninth field of `stat`
 *   (blk_account_io_start()).
 * - No kernel counts the bios that a suspended dm device defers, or that NVMe multipath queues
 *   (nvme_ns_head_submit_bio()).
 *
 * All of these queues also delay reads, so rf_read_through_queues() detects them with a test
 * read.
 */
#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "daemon/lib/sys/block.h"
#include "host_activity.h"

__attribute__((format(printf, 2, 3))) static void set_busy_reason(struct rf_pr_activity *a,
								  const char *fmt, ...)
{
	va_list ap;

	if (*a->busy_reason)
		return;
	va_start(ap, fmt);
	vsnprintf(a->busy_reason, sizeof(a->busy_reason), fmt, ap);
	va_end(ap);
}

static void read_request_counters(struct rf_pr_activity *a, const struct rf_block *block)
{
	const char *name = rf_block_name(block);
	char inflight[64], stat[256];
	unsigned reads, writes, requests;

	if (rf_block_matches(block, "queue/iostats", "0") && rf_block_has(block, "mq"))
		snprintf(a->no_iostats_device, sizeof(a->no_iostats_device), "%.31s", name);
	/*
	 * Read `stat` before `inflight`, so that a request that starts between the two reads is
	 * counted.
	 */
	if (!rf_block_read(block, "stat", stat, sizeof(stat)) ||
	    !rf_block_read(block, "inflight", inflight, sizeof(inflight)) ||
	    sscanf(stat, "%*s %*s %*s %*s %*s %*s %*s %*s %u", &requests) != 1 ||
	    sscanf(inflight, "%u %u", &reads, &writes) != 2)
		set_busy_reason(a, "%.24s has no readable I/O statistics", name);
	else if (writes)
		set_busy_reason(a, "%.24s has writes in flight", name);
	else if (requests > reads)
		set_busy_reason(a, "%.24s has queued requests", name);
	else if (rf_block_matches(block, "dm/suspended", "1"))
		set_busy_reason(a, "%.24s is suspended", name);
}

/* Read the counters of a device, and of its paths if it is an NVMe namespace. */
static void read_device(struct rf_pr_activity *a, const char *sysfs,
			const struct rf_block *block)
{
	struct rf_block_iter paths;

	read_request_counters(a, block);
	rf_block_iter_begin_nvme_paths(&paths, sysfs, block);
	while (rf_block_iter_next(&paths))
		read_request_counters(a, &paths.block);
	if (rf_block_iter_end(&paths))
		set_busy_reason(a, "the paths of %.24s cannot be listed", rf_block_name(block));
}

/* Read the counters of all devices above or below `block`, recursively. */
static void read_stacked_devices(struct rf_pr_activity *a, const char *sysfs,
				 const struct rf_block *block, enum rf_block_relation relation)
{
	struct rf_block_iter stacked;

	rf_block_iter_begin(&stacked, block, relation);
	while (rf_block_iter_next(&stacked)) {
		if (relation == RF_BLOCK_SLAVES)
			read_device(a, sysfs, &stacked.block);
		read_stacked_devices(a, sysfs, &stacked.block, relation);
		if (relation == RF_BLOCK_HOLDERS)
			read_device(a, sysfs, &stacked.block);
	}
	if (rf_block_iter_end(&stacked))
		set_busy_reason(a, "the device stack of %.24s cannot be read",
				rf_block_name(block));
}

void rf_pr_read_activity(const char *sysfs, dev_t device, bool with_holders,
			 struct rf_pr_activity *activity)
{
	struct rf_block block;

	memset(activity, 0, sizeof(*activity));
	if (rf_block_find(&block, sysfs, device)) {
		set_busy_reason(activity, "the device is missing in sysfs");
		return;
	}
	/* Read the device stack from the top down, because a write moves in that direction. */
	if (with_holders)
		read_stacked_devices(activity, sysfs, &block, RF_BLOCK_HOLDERS);
	read_device(activity, sysfs, &block);
	read_stacked_devices(activity, sysfs, &block, RF_BLOCK_SLAVES);
}

/*
 * The read-only flag also applies to partitions and to descriptors that are already open
 * (blkdev_write_iter() in block/fops.c). It does not stop writes from inside the kernel.
 */
bool rf_pr_is_read_only(const char *device)
{
	int fd = open(device, O_RDONLY | O_NONBLOCK | O_CLOEXEC), flag = 1;

	if (fd < 0)
		return true;
	if (ioctl(fd, BLKROGET, &flag))
		flag = 1;
	close(fd);
	return flag;
}

int rf_pr_set_read_only(const char *device, bool is_read_only)
{
	int fd = open(device, O_RDONLY | O_NONBLOCK | O_CLOEXEC), flag = is_read_only, rc;

	if (fd < 0)
		return -errno;
	rc = ioctl(fd, BLKROSET, &flag) ? -errno : 0;
	close(fd);
	return rc;
}
