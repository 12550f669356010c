/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The daemon's metrics as Prometheus' text format. */
#ifndef RF_TOOLS_COMMON_PROMETHEUS_H
#define RF_TOOLS_COMMON_PROMETHEUS_H

#include <stdio.h>

#include "control_client.h"

struct metric_rows {
	unsigned count, capacity;
	struct rf_ctl_metric *row;
};

/* Asks the daemon. Exit code; on one that is not 0 the rows are of no use. */
int prometheus_query(struct metric_rows *p, bool quiet);
void prometheus_print(const struct metric_rows *p, FILE *out);
void prometheus_free(struct metric_rows *p);

#endif
