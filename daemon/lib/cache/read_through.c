/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Sends a read through the kernel's queues of a block device. See page_cache.h. */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#include "page_cache.h"

#define BLOCK_BYTES 65536u /* This size is a multiple of every logical block size. */

bool rf_read_through_queues(const char *device)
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
