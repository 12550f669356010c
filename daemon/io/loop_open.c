/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Creates the event loop with io_uring, and falls back to threads if the host does not allow
 * io_uring.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "loop_engine.h"
#include "daemon/lib/sys/uring_probe.h"
#include "ringfence/error.h"

int rf_loop_open(struct rf_loop **loop, unsigned entries, char *err, size_t n)
{
	struct rf_loop *l = calloc(1, sizeof(*l));
	int rc = -ENOMEM;

	err[0] = 0;
	if (l) {
		l->engine = &rf_engine_uring;
		rc = l->engine->open(l, entries);
	}
	if (l && rc) {
		struct rf_uring_policy host;

		rf_uring_probe_policy(&host);
		rf_uring_explain_error(rc, &host, err, n);
		l->engine = &rf_engine_threads;
		rc = l->engine->open(l, entries);
	}
	if (rc) {
		free(l);
		snprintf(err, n, "Failed to create the event loop: %s", rf_error_text(-rc));
		return rc;
	}
	*loop = l;
	return 0;
}
