/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The youngest calls that have no fallback, with the versions of their manual pages:
 *
 *   close_range         5.9   or hooks and helpers would keep the daemon's disks and sockets
 *   pidfd_open          5.3   or neither a hook nor a fencer that hangs could be ended
 *   pidfd_send_signal   5.1
 *
 * The rest is older (IPV6_MULTICAST_ALL 4.20, MADV_WIPEONFORK 4.14, RWF_DSYNC 4.7), or done
 * without (io_uring, clone3, cgroup.kill, diskseq).
 */
#include <errno.h>
#include <stdio.h>

#include "kernel_features.h"
#include "pidfd.h"
#include "ringfence/error.h"

/* Any other error is about the arguments: the call is there. */
static bool is_syscall_unavailable(int rc)
{
	return rc < 0 && (errno == ENOSYS || errno == EPERM);
}

/* With arguments that are wrong, so that nothing is done. */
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

	if (call)
		snprintf(err, err_bytes,
			 "%s(2) is refused here (%s): Linux 5.9 or later is needed, and a "
			 "seccomp filter has to let it through",
			 call, rf_error_text(errno));
	return call != NULL;
}
