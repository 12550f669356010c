/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Sends a read through the kernel's queues of a block device. See page_cache.h. */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#include "page_cache.h"

#define BLOCK_BYTES 65536u /* This size is a multiple of every logical block size. */

/* Returns 0, -errno after a failed read, or 1 if no read was submitted. */
static int read_directly(const char *device)
{
	void *block = aligned_alloc(BLOCK_BYTES, BLOCK_BYTES);
	int fd = block ? open(device, O_RDONLY | O_DIRECT | O_CLOEXEC) : -1;
	ssize_t n = fd < 0 ? -1 : pread(fd, block, 4096, 0);
	int rc;

	/*
	 * A direct read of 4096 bytes fails with EINVAL if the device has larger logical
	 * blocks. Retry with a larger read.
	 */
	if (fd >= 0 && n < 0 && errno == EINVAL)
		n = pread(fd, block, BLOCK_BYTES, 0);
	rc = n >= 0 ? 0 : fd < 0 || errno == EINVAL || errno == ENOMEM ? 1 : -errno;
	if (fd >= 0)
		close(fd);
	free(block);
	return rc;
}

bool rf_read_through_queues(const char *device)
{
	return read_directly(device) <= 0;
}

bool rf_device_answers(const char *device)
{
	return !read_directly(device);
}
