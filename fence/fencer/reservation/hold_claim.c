/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * An exclusive claim belongs to the open file (blkdev_open() in block/fops.c). A loop device
 * keeps a reference to that file until it is detached (loop_configure() and __loop_clr_fd() in
 * drivers/block/loop.c). A dm device could not replace it, because all tables share one owner.
 *
 * The loop device is read-only and starts beyond the end of the disk, so its size is 0. udev,
 * blkid and LVM therefore find nothing on it. Its name in the kernel records the key.
 */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <linux/loop.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "daemon/lib/sys/block.h"
#include "hold_claim.h"
#include "ringfence/error.h"

/* sysfs shows the offset, so the loop devices of other programs need not be opened. */
#define HOLD_OFFSET 0x7266686f6c640000ull
#define NAME_FORMAT "ringfence-hold %" PRIx64 " %" PRIu64
/* Another process can take a free loop device first. */
#define ATTACH_ATTEMPTS 16u
#define DETACH_POLLS 100u
#define DETACH_POLL_US 10000u

static int open_loop(unsigned loop)
{
	char name[32];
	int fd;

	snprintf(name, sizeof(name), "/dev/loop%u", loop);
	fd = open(name, O_RDONLY | O_CLOEXEC);
	/* cppcheck-suppress resourceLeak ; the caller closes the descriptor. */
	return fd < 0 ? -errno : fd;
}

static int attach_free_loop(int control, const struct loop_config *config)
{
	const int loop = ioctl(control, LOOP_CTL_GET_FREE);
	int rc, fd = loop < 0 ? -errno : open_loop((unsigned)loop);

	if (fd < 0)
		return fd;
	rc = ioctl(fd, LOOP_CONFIGURE, config) ? -errno : 0;
	close(fd);
	return rc;
}

/* The kernel loads the module loop when the control device is opened. */
static int attach_loop(int fd, const struct rf_pr_blockdev *disk, uint64_t key)
{
	struct loop_config config = {
		.fd = (uint32_t)fd,
		.info = {.lo_offset = HOLD_OFFSET, .lo_flags = LO_FLAGS_READ_ONLY}};
	const int control = open("/dev/loop-control", O_RDWR | O_CLOEXEC);
	int rc = control < 0 ? -errno : -EBUSY;

	snprintf((char *)config.info.lo_file_name, LO_NAME_SIZE, NAME_FORMAT, key,
		 disk->diskseq);
	/* A loop device that is being detached cannot be opened (lo_open()). */
	for (unsigned n = 0;
	     control >= 0 && n < ATTACH_ATTEMPTS && (rc == -EBUSY || rc == -ENXIO); n++)
		rc = attach_free_loop(control, &config);
	if (control >= 0)
		close(control);
	if (!rc)
		return 0;
	fprintf(stderr,
		"ringfence-fencer: %s: Failed to set up a loop device: %s. The path cannot be "
		"registered without one. Run `modprobe loop`.\n",
		disk->name, rf_error_text(-rc));
	/* The cause must not look like a state of the disk. */
	return -EAGAIN;
}

/* sd_open() in drivers/scsi/sd.c returns ENXIO for a disk that is offline. */
int rf_pr_claim_disk(const struct rf_pr_blockdev *disk, uint64_t key)
{
	char name[80];
	struct stat st;
	int fd, rc;

	snprintf(name, sizeof(name), "/dev/%s", disk->name);
	fd = open(name, O_RDONLY | O_EXCL | O_NONBLOCK | O_CLOEXEC);
	if (fd < 0)
		return -errno;
	if (fstat(fd, &st) || !S_ISBLK(st.st_mode) ||
	    st.st_rdev != makedev(disk->major, disk->minor))
		rc = -ENODEV;
	else
		rc = attach_loop(fd, disk, key);
	close(fd);
	return rc;
}

/* Return 1 and store the key if an open loop device has the claim of `disk`, or return 0. */
static int read_claim(int fd, const struct rf_pr_blockdev *disk, uint64_t *key)
{
	struct loop_info64 info;
	uint64_t diskseq;

	if (ioctl(fd, LOOP_GET_STATUS64, &info))
		return errno == ENXIO ? 0 : -errno;
	/* A device with the flag "autoclear" is detached as soon as it is closed. */
	return !(info.lo_flags & LO_FLAGS_AUTOCLEAR) &&
	       info.lo_rdevice == makedev(disk->major, disk->minor) &&
	       sscanf((const char *)info.lo_file_name, NAME_FORMAT, key, &diskseq) == 2 &&
	       diskseq == disk->diskseq;
}

/* Return 1 if a loop device has the offset of a hold, 0 if it has not, or -errno. */
static int has_hold_offset(const struct rf_block *loop)
{
	char text[32];
	uint64_t offset;

	if (!rf_block_read(loop, "loop/offset", text, sizeof(text)))
		return errno == ENOENT || errno == ENODEV ? 0 : -errno;
	return sscanf(text, "%" SCNu64, &offset) == 1 && offset == HOLD_OFFSET;
}

static int inspect_loop(const struct rf_block *block, const struct rf_pr_blockdev *disk,
			uint64_t *key, unsigned *loop)
{
	int fd, rc = has_hold_offset(block);

	if (rc <= 0 || sscanf(rf_block_name(block), "loop%u", loop) != 1)
		return rc < 0 ? rc : 0;
	fd = open_loop(*loop);
	if (fd < 0)
		return fd == -ENXIO ? 0 : fd;
	rc = read_claim(fd, disk, key);
	close(fd);
	return rc;
}

int rf_pr_find_claim(const struct rf_pr_blockdev *disk, uint64_t *key, unsigned *loop)
{
	struct rf_block_iter loops;
	int rc = 0, list_rc;

	rf_block_iter_begin_disks(&loops, "/sys", "loop");
	while (!rc && rf_block_iter_next(&loops))
		rc = inspect_loop(&loops.block, disk, key, loop);
	list_rc = rf_block_iter_end(&loops);
	return rc ?: list_rc;
}

/* The kernel detaches a loop device at its last close, and udev may have it open. */
static int wait_for_detach(unsigned loop, uint64_t diskseq)
{
	struct rf_block block;
	char name[32];

	snprintf(name, sizeof(name), "loop%u", loop);
	for (unsigned n = 0; n < DETACH_POLLS; n++) {
		if (rf_block_find_by_name(&block, "/sys", name) || !has_hold_offset(&block) ||
		    rf_block_read_u64(&block, "diskseq") != diskseq)
			return 0;
		usleep(DETACH_POLL_US);
	}
	return -EBUSY;
}

int rf_pr_unclaim_disk(const struct rf_pr_blockdev *disk)
{
	uint64_t key, diskseq = 0;
	struct rf_block block;
	struct stat st;
	unsigned loop;
	int fd, rc = rf_pr_find_claim(disk, &key, &loop);

	if (rc <= 0)
		return rc;
	fd = open_loop(loop);
	if (fd < 0)
		return fd;
	if (!fstat(fd, &st) && !rf_block_find(&block, "/sys", st.st_rdev))
		diskseq = rf_block_read_u64(&block, "diskseq");
	/* The number may have passed to another program since the search. */
	rc = read_claim(fd, disk, &key);
	if (rc > 0 && ioctl(fd, LOOP_CLR_FD))
		rc = -errno;
	close(fd);
	return rc > 0 ? wait_for_detach(loop, diskseq) : rc;
}
