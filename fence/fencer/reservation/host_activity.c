/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Detects the writes and aborts that are still pending in this host's kernel. No single counter
 * shows all writes:
 * - For a request-based device, `inflight` counts only the requests that the driver has started
 *   (blk_mq_check_inflight() in block/blk-mq.c). It omits requests that dm-multipath requeues
 *   for lack of a path, and those of a blocked SCSI device.
 * - Recent kernels include those requests in the ninth field of `stat`
 *   (blk_account_io_start()).
 * - No kernel counts the bios that a suspended dm device defers, or that NVMe multipath queues
 *   (nvme_ns_head_submit_bio()).
 *
 * All of these queues also delay reads, so rf_pr_read_through() detects them with a test read.
 */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <limits.h>
#include <linux/fs.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "daemon/lib/sys/sysfs.h"
#include "host_activity.h"

#define DEPTH_MAX 8u
#define BLOCK_BYTES 65536u /* This size is a multiple of every logical block size. */
#define ABORT_LOCK_BYTE 0x5246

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

static bool has_sysfs_value(const char *dir, const char *file, const char *value)
{
	char line[16];

	return rf_sysfs_read_line(line, sizeof(line), "%s/%s", dir, file) &&
	       !strcmp(line, value);
}

static void read_request_counters(struct rf_pr_activity *a, const char *dir, const char *name)
{
	char inflight[64], stat[256], mq[PATH_MAX];
	unsigned reads, writes, requests;

	snprintf(mq, sizeof(mq), "%s/mq", dir);
	if (has_sysfs_value(dir, "queue/iostats", "0") && !access(mq, F_OK))
		snprintf(a->no_iostats_device, sizeof(a->no_iostats_device), "%.31s", name);
	/*
	 * Read `stat` before `inflight`, so that a request that starts between the two reads is
	 * counted.
	 */
	if (!rf_sysfs_read_line(stat, sizeof(stat), "%s/stat", dir) ||
	    !rf_sysfs_read_line(inflight, sizeof(inflight), "%s/inflight", dir) ||
	    sscanf(stat, "%*s %*s %*s %*s %*s %*s %*s %*s %u", &requests) != 1 ||
	    sscanf(inflight, "%u %u", &reads, &writes) != 2)
		set_busy_reason(a, "%.24s has no readable I/O statistics", name);
	else if (writes)
		set_busy_reason(a, "%.24s has writes in flight", name);
	else if (requests > reads)
		set_busy_reason(a, "%.24s has queued requests", name);
	else if (has_sysfs_value(dir, "dm/suspended", "1"))
		set_busy_reason(a, "%.24s is suspended", name);
}

/*
 * Read the counters of the paths of an NVMe namespace. Native NVMe multipath has no `slaves`
 * directory. The paths of nvme0n1 are the hidden disks nvme0cXn1.
 */
static void read_nvme_paths(struct rf_pr_activity *a, const char *sysfs, const char *name)
{
	char pattern[48], dir[PATH_MAX];
	unsigned subsystem, namespace;
	struct dirent *e;
	DIR *d;

	if (sscanf(name, "nvme%un%u", &subsystem, &namespace) != 2)
		return;
	snprintf(pattern, sizeof(pattern), "nvme%uc*n%u", subsystem, namespace);
	snprintf(dir, sizeof(dir), "%s/block", sysfs);
	d = opendir(dir);
	while (d && (e = readdir(d))) {
		if (fnmatch(pattern, e->d_name, 0))
			continue;
		snprintf(dir, sizeof(dir), "%s/block/%s", sysfs, e->d_name);
		read_request_counters(a, dir, e->d_name);
	}
	if (d)
		closedir(d);
}

/*
 * Read the counters of all devices that are linked in the sysfs directory `dir`/`links`,
 * recursively.
 */
static void follow_links(struct rf_pr_activity *a, const char *sysfs, const char *dir,
			 const char *links, unsigned depth)
{
	char next[PATH_MAX];
	struct dirent *e;
	DIR *d;

	snprintf(next, sizeof(next), "%s/%s", dir, links);
	d = depth < DEPTH_MAX ? opendir(next) : NULL;
	while (d && (e = readdir(d))) {
		if (*e->d_name == '.')
			continue;
		snprintf(next, sizeof(next), "%s/%s/%s", dir, links, e->d_name);
		read_request_counters(a, next, e->d_name);
		read_nvme_paths(a, sysfs, e->d_name);
		follow_links(a, sysfs, next, links, depth + 1);
	}
	if (d)
		closedir(d);
}

void rf_pr_read_activity(const char *sysfs, uint32_t major, uint32_t minor,
			 struct rf_pr_activity *activity)
{
	char link[PATH_MAX], dir[PATH_MAX];
	const char *name;

	memset(activity, 0, sizeof(*activity));
	snprintf(link, sizeof(link), "%s/dev/block/%u:%u", sysfs, major, minor);
	if (!realpath(link, dir)) {
		set_busy_reason(activity, "the device is missing in sysfs");
		return;
	}
	name = strrchr(dir, '/') + 1;
	/* Read the device stack from the top down, because a write moves in that direction. */
	follow_links(activity, sysfs, dir, "holders", 0);
	read_request_counters(activity, dir, name);
	read_nvme_paths(activity, sysfs, name);
	follow_links(activity, sysfs, dir, "slaves", 0);
}

bool rf_pr_read_through(const char *device)
{
	void *block = aligned_alloc(BLOCK_BYTES, BLOCK_BYTES);
	int fd = block ? open(device, O_RDONLY | O_DIRECT | O_CLOEXEC) : -1;
	ssize_t n = fd < 0 ? -1 : pread(fd, block, 4096, 0);
	bool was_submitted;

	/*
	 * A direct read of 4096 bytes fails with EINVAL if the device has larger logical
	 * blocks. Retry with a larger read.
	 */
	if (fd >= 0 && n < 0 && errno == EINVAL)
		n = pread(fd, block, BLOCK_BYTES, 0);
	was_submitted = fd >= 0 && (n >= 0 || (errno != EINVAL && errno != ENOMEM));
	if (fd >= 0)
		close(fd);
	free(block);
	return was_submitted;
}

/*
 * The read-only flag also applies to partitions and to descriptors that are already open
 * (blkdev_write_iter() in block/fops.c). It does not stop writes from inside the kernel.
 */
int rf_pr_set_read_only(const char *device, bool is_read_only)
{
	int fd = open(device, O_RDONLY | O_NONBLOCK | O_CLOEXEC), flag = is_read_only, rc;

	if (fd < 0)
		return -errno;
	rc = ioctl(fd, BLKROSET, &flag) ? -errno : 0;
	close(fd);
	return rc;
}

/*
 * Return the file lock that shows other processes that a PREEMPT AND ABORT is pending. The lock
 * outlives a killed fencer, because a thread in SG_IO or in a reservation ioctl cannot exit
 * (blk_execute_rq()) and keeps the descriptors of its process open. It is a byte-range lock,
 * because udev skips a device that is locked with flock().
 */
static struct flock make_abort_lock(short type)
{
	return (struct flock){
		.l_type = type, .l_whence = SEEK_SET, .l_start = ABORT_LOCK_BYTE, .l_len = 1};
}

void rf_pr_mark_abort(int fd, bool is_pending)
{
	struct flock lock = make_abort_lock(is_pending ? F_RDLCK : F_UNLCK);

	/*
	 * This file lock shows a restarted fencer that a PREEMPT AND ABORT is pending. A
	 * failure to set the lock is harmless. The restarted fencer also waits for the command
	 * because this host's reservation key is still marked as an unfinished takeover (rule
	 * PR_OTHER_ABORT).
	 */
	(void)fcntl(fd, F_OFD_SETLK, &lock);
}

bool rf_pr_is_abort_marked(int fd)
{
	struct flock lock = make_abort_lock(F_WRLCK);

	return !fcntl(fd, F_OFD_GETLK, &lock) && lock.l_type != F_UNLCK &&
	       lock.l_start == ABORT_LOCK_BYTE && lock.l_len == 1;
}
