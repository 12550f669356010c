/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Keeps a disk from being opened as a standard descriptor, where it would receive messages. */
#ifndef RF_DAEMON_LIB_SYS_STANDARD_FDS_H
#define RF_DAEMON_LIB_SYS_STANDARD_FDS_H

#include <fcntl.h>
#include <unistd.h>

/* Opens /dev/null on each closed standard descriptor. With O_PATH as `flags`, I/O still fails.
 */
static inline void rf_reserve_standard_fds(int flags)
{
	for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++)
		/* cppcheck-suppress leakReturnValNotUsed */
		if (fcntl(fd, F_GETFD) < 0 && open("/dev/null", flags) != fd)
			return;
}

#endif
