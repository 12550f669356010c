/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Declares the service states that `ringfence status` shows for this host. */
#ifndef RF_TOOLS_CLI_LIB_SERVICE_REPORT_H
#define RF_TOOLS_CLI_LIB_SERVICE_REPORT_H

#include "ringfence/limits.h"
#include "systemctl.h"

struct service_report {
	char name[RF_NAME_BYTES], volume[RF_NAME_BYTES];
	/*
	 * Holds the state of the service: "running", "stopped", "starting", "stopping",
	 * "failed" or "unknown".
	 */
	const char *state;
	/*
	 * Names the systemd unit that keeps the service from starting or stopping, or is empty.
	 */
	char unit[UNIT_NAME_BYTES];
	/*
	 * Describes the activity of the systemd unit that keeps the service from starting or
	 * stopping. If the service's state is "unknown", this text gives the reason.
	 */
	char text[320];
};

/*
 * Returns an array with one report for each service on this host, and stores its length in
 * `count`. The caller must free the array.
 */
struct service_report *service_collect_reports(unsigned *count);

#endif
