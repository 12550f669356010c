/* SPDX-License-Identifier: GPL-2.0-or-later */
/* io_uring cannot be had: who forbids it, and what to do. */
#ifndef RF_DAEMON_LIB_SYS_URING_PROBE_H
#define RF_DAEMON_LIB_SYS_URING_PROBE_H

#include <stdbool.h>
#include <stddef.h>

/* What this host says about it. */
struct rf_uring_policy {
	int disabled; /* kernel.io_uring_disabled; -1: this kernel has no such setting */
	bool has_seccomp_filter; /* a seccomp filter judges the system calls of this process */
};

void rf_uring_probe_policy(struct rf_uring_policy *host);
/* rc: the -errno of io_uring_setup(2). Returns it. */
int rf_uring_explain_error(int rc, const struct rf_uring_policy *host, char *err, size_t bytes);

#endif
