/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Determines why io_uring is unavailable. One errno can have several causes. EPERM comes from
 * the sysctl kernel.io_uring_disabled (io_uring_setup(2)) or from a seccomp filter. ENOSYS
 * comes from an old kernel, a kernel built without io_uring, or the seccomp filter of a
 * container runtime.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "sysfs.h"
#include "uring_probe.h"
#include "ringfence/error.h"

/* The value 2 is SECCOMP_MODE_FILTER (proc_pid_status(5)). */
#define SECCOMP_FILTER_STATUS "Seccomp:\t2"

void rf_uring_probe_policy(struct rf_uring_policy *h)
{
	char line[128];
	FILE *f = fopen("/proc/self/status", "re");

	h->has_seccomp_filter = false;
	while (f && !h->has_seccomp_filter && fgets(line, sizeof(line), f))
		h->has_seccomp_filter =
			!strncmp(line, SECCOMP_FILTER_STATUS, strlen(SECCOMP_FILTER_STATUS));
	if (f)
		fclose(f);
	h->disabled =
		rf_sysfs_read_line(line, sizeof(line), "/proc/sys/kernel/io_uring_disabled")
			? (int)strtol(line, NULL, 10)
			: -1;
}

#define SECCOMP_ADVICE                                                                      \
	"A seccomp filter blocks io_uring for this process. Allow io_uring_setup, "         \
	"io_uring_enter and io_uring_register in SystemCallFilter= of the unit, or in the " \
	"seccomp profile of the container"

static const char *explain_uring_denial(const struct rf_uring_policy *h)
{
	if (h->disabled > 1)
		return "io_uring is disabled on this host. To enable it, run `sysctl "
		       "kernel.io_uring_disabled=0`";
	if (h->disabled == 1)
		return "io_uring is restricted to root and one group, because "
		       "kernel.io_uring_disabled is 1. Set that sysctl to 0, or add the user "
		       "to the group whose ID is in kernel.io_uring_group";
	return h->has_seccomp_filter ? SECCOMP_ADVICE
				     : "Access to io_uring is denied, but not by a sysctl or a "
				       "seccomp filter. Check the audit log for a denial by a "
				       "security module such as SELinux";
}

int rf_uring_explain_error(int rc, const struct rf_uring_policy *h, char *err, size_t n)
{
	if (rc == -EPERM || rc == -EACCES)
		snprintf(err, n, "%s", explain_uring_denial(h));
	else if (rc == -ENOSYS && h->has_seccomp_filter)
		snprintf(err, n,
			 "%s. If the error persists, the kernel lacks io_uring (Linux 5.11 or "
			 "later is required)",
			 SECCOMP_ADVICE);
	else if (rc == -ENOSYS)
		snprintf(err, n,
			 "This kernel does not support io_uring, or its version is too old. "
			 "io_uring requires Linux 5.11 or later with CONFIG_IO_URING");
	else
		snprintf(err, n, "Failed to set up io_uring: %s", rf_error_text(-rc));
	return rc;
}
