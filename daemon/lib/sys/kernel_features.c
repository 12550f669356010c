/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Checks that the kernel provides the interfaces for which ringfence has no fallback.
 * The Linux versions are from the manual pages of the calls.
 *
 * - close_range(2), from Linux 5.9, keeps child processes from inheriting disks and sockets.
 * - pidfd_open(2), from Linux 5.3, and pidfd_send_signal(2), from Linux 5.1, are needed to kill
 *   a hung hook script or fencer process.
 * - The lists of children in /proc, from CONFIG_PROC_CHILDREN, show the processes to kill.
 *
 * Other kernel features are not checked. Some are older: IPV6_MULTICAST_ALL (4.20),
 * MADV_WIPEONFORK (4.14) and RWF_DSYNC (4.7). The rest are optional: io_uring, clone3,
 * cgroup.kill and diskseq.
 */
#include <errno.h>
#include <stdio.h>

#include "kernel_features.h"
#include "pidfd.h"
#include "ringfence/error.h"

#define CHILDREN_FILE "/proc/thread-self/children"

/*
 * Returns true if the result of a test call shows that the system call is missing or blocked.
 * Any other error is caused by the invalid test arguments, and so proves that the call is
 * available.
 */
static bool is_syscall_unavailable(int rc)
{
	return rc < 0 && (errno == ENOSYS || errno == EPERM);
}

/*
 * Returns the name of the first unavailable system call, or NULL. The calls use invalid
 * arguments, so that they have no effect.
 */
static const char *find_missing_syscall(void)
{
	if (is_syscall_unavailable(close_range(1, 0, 0)))
		return "close_range";
	if (is_syscall_unavailable(pidfd_open(0, 0)))
		return "pidfd_open";
	return is_syscall_unavailable(pidfd_send_signal(-1, 0, NULL, 0)) ? "pidfd_send_signal"
									 : NULL;
}

bool rf_kernel_lacks_syscall(char *err, size_t err_bytes)
{
	const char *call = find_missing_syscall();

	if (call) {
		snprintf(err, err_bytes,
			 "The system call %s(2) is unavailable: %s. Use Linux 5.9 or later, "
			 "and allow this call in any seccomp filter.",
			 call, rf_error_text(errno));
		return true;
	}
	if (!access(CHILDREN_FILE, F_OK))
		return false;
	snprintf(
		err, err_bytes,
		CHILDREN_FILE
		" is unavailable: %s. Mount /proc, and use a kernel with CONFIG_PROC_CHILDREN.",
		rf_error_text(errno));
	return true;
}
