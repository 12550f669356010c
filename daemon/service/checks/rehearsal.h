/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Finds out whether the units of a service would start on this host, without changing anything.
 * It runs on every host and never accesses a volume. A name service or a network filesystem can
 * block it, and it changes its real user ID, so it needs a process of its own with one thread.
 */
#ifndef RF_DAEMON_SERVICE_CHECKS_REHEARSAL_H
#define RF_DAEMON_SERVICE_CHECKS_REHEARSAL_H

#include "check.h"
#include "ringfence/supervision.h"

/* Zero this structure once, and keep it between the rounds of one service. */
struct rf_rehearsal {
	/* These fields hold the result of the last round, for struct rf_service_report. */
	enum rf_run_finding finding;
	char text[RF_SUPERVISE_TEXT_BYTES];
	unsigned files;
	struct rf_service_file_digest file[RF_SUPERVISE_FILES_MAX];

	/* The configuration test is repeated when its inputs change or its result is old. */
	uint64_t tested_inputs;
	long long tested_until_ms;
	char test_failure[RF_SUPERVISE_TEXT_BYTES]; /* Is "" if the test has passed. */
};

/*
 * Checks the IDs, the units, the profiles and the configuration of the server, and computes the
 * digests of the files that must match. `all` provides the mount points of the other services,
 * and may be NULL. Returns false, and keeps the previous result, if systemd has not replied.
 * Repeat it about every five seconds.
 */
bool rf_rehearse_service(struct rf_rehearsal *r, const struct rf_service *s,
			 const struct rf_service_list *all);

#endif
