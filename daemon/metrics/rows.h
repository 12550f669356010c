/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Sends all metrics as rows on the control socket. */
#ifndef RF_DAEMON_METRICS_ROWS_H
#define RF_DAEMON_METRICS_ROWS_H

#include "daemon/control/server.h"

/* The callback `metrics` of struct rf_control_ops. It sends one row for each time series. */
bool rf_metrics_send_step(void *daemon, uint32_t step, rf_control_row_fn row, void *client);

#endif
