/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Who forbids io_uring, see uring_probe.h. The same error has several causes: EPERM is the
 * sysctl's answer (io_uring_setup(2)) and that of a seccomp filter; ENOSYS is an old kernel's,
 * one built without it, and that of the filters of container runtimes.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "sysfs.h"
#include "uring_probe.h"
#include "ringfence/error.h"

#define SECCOMP_FILTER_STATUS "Seccomp:\t2" /* proc_pid_status(5): SECCOMP_MODE_FILTER */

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

#define SECCOMP_ADVICE                                                                  \
	"a seccomp filter keeps io_uring from this process: let io_uring_setup, "       \
	"io_uring_enter and io_uring_register through (SystemCallFilter= of the unit, " \
	"the seccomp profile of the container)"

static const char *explain_uring_denial(const struct rf_uring_policy *h)
{
	if (h->disabled > 1)
		return "io_uring is disabled on this host: `sysctl kernel.io_uring_disabled=0`";
	if (h->disabled == 1)
		return "io_uring is for root and one group only on this host (sysctl "
		       "kernel.io_uring_disabled is 1): set it to 0, or run in "
		       "kernel.io_uring_group";
	return h->has_seccomp_filter
		       ? SECCOMP_ADVICE
		       : "io_uring is forbidden here, by no sysctl and no seccomp filter: "
			 "ask the security module of this host (audit log)";
}

int rf_uring_explain_error(int rc, const struct rf_uring_policy *h, char *err, size_t n)
{
	if (rc == -EPERM || rc == -EACCES)
		snprintf(err, n, "%s", explain_uring_denial(h));
	else if (rc == -ENOSYS && h->has_seccomp_filter)
		snprintf(err, n, "%s; or this kernel has none: 5.11 or later is needed",
			 SECCOMP_ADVICE);
	else if (rc == -ENOSYS)
		snprintf(err, n,
			 "this kernel has no io_uring, or too old a one: 5.11 or later, built "
			 "with CONFIG_IO_URING, is needed");
	else
		snprintf(err, n, "io_uring cannot be set up: %s", rf_error_text(-rc));
	return rc;
}
