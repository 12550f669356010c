/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Writes back and drops the page cache of a block device. See page_cache.h. */
#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <stdint.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "page_cache.h"

/*
 * Older headers lack the system call number of cachestat(2). On every architecture, it is 17
 * above that of pidfd_open(2).
 */
#ifndef SYS_cachestat
#define SYS_cachestat (SYS_pidfd_open + 17)
#endif

/*
 * The cache is invalidated in chunks of this size, because Linux limits one write call to less
 * than 2 GiB.
 */
#define INVALIDATE_BYTES ((size_t)1 << 30)

int rf_page_cache_write_fd(int fd)
{
	const unsigned flags = SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE |
			       SYNC_FILE_RANGE_WAIT_AFTER;

	return sync_file_range(fd, 0, 0, flags) ? -errno : 0;
}

/* lseek(2) on a device would wait for a blocked writer (blkdev_llseek() in block/fops.c). */
int rf_page_cache_take_error(int fd)
{
	uint64_t bytes;
	const off_t beyond_end =
		ioctl(fd, BLKGETSIZE64, &bytes) ? lseek(fd, 0, SEEK_END) : (off_t)bytes;

	return sync_file_range(fd, beyond_end, 1, SYNC_FILE_RANGE_WAIT_BEFORE) ? -errno : 0;
}

/*
 * This function and the next ignore write errors. A page is clean after a failed write, and the
 * program that dirtied it gets the error from its own fsync(2).
 */
int rf_page_cache_write_back(const char *path)
{
	int fd = open(path, O_RDONLY | O_CLOEXEC);

	if (fd < 0)
		return -errno;
	rf_page_cache_write_fd(fd);
	close(fd);
	return 0;
}

int rf_page_cache_drop(const char *path)
{
	int fd = open(path, O_RDONLY | O_CLOEXEC), rc;

	if (fd < 0)
		return -errno;
	rc = ioctl(fd, BLKFLSBUF) ? -errno : 0;
	if (rc == -EACCES) { /* BLKFLSBUF needs CAP_SYS_ADMIN, so fall back to fadvise. */
		rf_page_cache_write_fd(fd);
		rc = -posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
	}
	close(fd);
	return rc;
}

int rf_page_cache_count(const char *path, struct rf_page_counts *pages)
{
	uint64_t whole_device[2] = {0}; /* This array replaces struct cachestat_range. */
	int fd = open(path, O_RDONLY | O_CLOEXEC), rc;

	if (fd < 0)
		return -errno;
	rc = syscall(SYS_cachestat, fd, whole_device, pages, 0) ? -errno : 0;
	close(fd);
	return rc;
}

/*
 * Drop even the mapped, locked and referenced pages of a device, by issuing direct writes that
 * are certain to fail. BLKFLSBUF and POSIX_FADV_DONTNEED skip such pages (mm/truncate.c,
 * invalidate_mapping_pages).
 *
 * A direct write drops them with invalidate_inode_pages2_range() before it reads the caller's
 * buffer (block/fops.c, blkdev_direct_write; mm/filemap.c, generic_file_direct_write in Linux
 * 6.1). The buffer is mapped with PROT_NONE, so the write then fails with EFAULT and changes
 * nothing on the device.
 */
static int invalidate_range(int fd, off_t bytes)
{
	void *unreadable = mmap(NULL, INVALIDATE_BYTES, PROT_NONE,
				MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
	int rc = 0;

	if (unreadable == MAP_FAILED)
		return -errno;
	for (off_t at = 0; at < bytes && !rc; at += (off_t)INVALIDATE_BYTES)
		if (pwrite(fd, unreadable, INVALIDATE_BYTES, at) < 0 && errno != EFAULT)
			rc = -errno;
	munmap(unreadable, INVALIDATE_BYTES);
	return rc;
}

int rf_page_cache_invalidate(const char *path)
{
	int fd = open(path, O_WRONLY | O_DIRECT | O_CLOEXEC), rc;
	off_t bytes;

	if (fd < 0)
		return -errno;
	bytes = lseek(fd, 0, SEEK_END);
	rc = bytes < 0 ? -errno : invalidate_range(fd, bytes);
	close(fd);
	return rc;
}
