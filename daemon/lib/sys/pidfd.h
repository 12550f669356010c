/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Provides pidfd_open(2) and pidfd_send_signal(2) for older C libraries. glibc added them in
 * 2.36, and RHEL 9 has 2.34.
 */
#ifndef RF_DAEMON_LIB_SYS_PIDFD_H
#define RF_DAEMON_LIB_SYS_PIDFD_H

#include <signal.h>
#include <sys/syscall.h>
#include <unistd.h>

#if __GLIBC__ > 2 || __GLIBC_MINOR__ >= 36
#include <sys/pidfd.h>
#else
static inline int pidfd_open(pid_t pid, unsigned flags)
{
	return (int)syscall(SYS_pidfd_open, pid, flags);
}

static inline int pidfd_send_signal(int fd, int sig, siginfo_t *info, unsigned flags)
{
	return (int)syscall(SYS_pidfd_send_signal, fd, sig, info, flags);
}
#endif

#endif
