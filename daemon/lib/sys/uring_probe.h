/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Explains why io_uring is unavailable and how to enable it. */
#ifndef RF_DAEMON_LIB_SYS_URING_PROBE_H
#define RF_DAEMON_LIB_SYS_URING_PROBE_H

#include <stddef.h>

/* The host settings that can restrict io_uring. */
struct rf_uring_policy {
	/* The value of kernel.io_uring_disabled, or -1 if the kernel has no such sysctl. */
	int disabled;
	bool has_seccomp_filter; /* A seccomp filter applies to this process. */
};

void rf_uring_probe_policy(struct rf_uring_policy *host);
/*
 * Writes the cause and the remedy for `rc`, which is the negative errno of io_uring_setup(2).
 * Returns `rc`.
 */
int rf_uring_explain_error(int rc, const struct rf_uring_policy *host, char *err, size_t bytes);

#endif
