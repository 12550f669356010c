/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Every figure as a row of the control socket. */
#ifndef RF_DAEMON_METRICS_ROWS_H
#define RF_DAEMON_METRICS_ROWS_H

#include "daemon/control/server.h"

/* As in struct rf_control_ops. */
void rf_metrics_send_rows(void *daemon, rf_control_row_fn row, void *client);

#endif
