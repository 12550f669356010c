/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests for an open file description lock. See F_OFD_GETLK in fcntl(2). */
#ifndef RF_DAEMON_LIB_SYS_FILE_LOCK_H
#define RF_DAEMON_LIB_SYS_FILE_LOCK_H

#include <fcntl.h>

/* Returns true if another open file description has locked the byte, or if the test fails. */
static inline bool rf_file_byte_is_locked(int fd, off_t byte)
{
	struct flock lock = {.l_type = F_WRLCK, .l_start = byte, .l_len = 1};

	return fcntl(fd, F_OFD_GETLK, &lock) != 0 || lock.l_type != F_UNLCK;
}

#endif
