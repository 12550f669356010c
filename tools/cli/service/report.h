/* SPDX-License-Identifier: GPL-2.0-or-later */
/* How the services of this host are, for `ringfence status`. */
#ifndef RF_TOOLS_CLI_SERVICE_REPORT_H
#define RF_TOOLS_CLI_SERVICE_REPORT_H

#include "ringfence/limits.h"
#include "systemctl.h"

struct service_report {
	char name[RF_NAME_BYTES], volume[RF_NAME_BYTES];
	const char *state;          /* running, stopped, starting, stopping, failed, unknown */
	char unit[UNIT_NAME_BYTES]; /* the one that is waited for; "" = none */
	char text[320];             /* what it is at */
};

/* To be freed. */
struct service_report *service_collect_reports(unsigned *count);

#endif
