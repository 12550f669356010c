/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Declares functions that query the daemon's metrics and print them in the Prometheus text
 * format.
 */
#ifndef RF_TOOLS_COMMON_PROMETHEUS_H
#define RF_TOOLS_COMMON_PROMETHEUS_H

#include <stdio.h>

#include "control_client.h"

struct metric_rows {
	unsigned count, capacity;
	struct rf_ctl_metric *row;
};

/*
 * Queries the metrics from the daemon. Returns an exit code. The rows are valid only if the
 * exit code is 0.
 */
int prometheus_query(struct metric_rows *p, bool quiet);
void prometheus_print(const struct metric_rows *p, FILE *out);
void prometheus_free(struct metric_rows *p);

#endif
