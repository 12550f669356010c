/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Sends all metrics as rows on the control socket. */
#ifndef RF_DAEMON_METRICS_ROWS_H
#define RF_DAEMON_METRICS_ROWS_H

#include "daemon/control/server.h"

/*
 * Send one row per metric to a control client. This is the `metrics` callback of struct
 * rf_control_ops.
 */
void rf_metrics_send_rows(void *daemon, rf_control_row_fn row, void *client);

#endif
