/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Collects the facts of the status from all parts of the running daemon, and sends them. */
#ifndef RF_DAEMON_STATUS_REPORT_H
#define RF_DAEMON_STATUS_REPORT_H

#include "daemon/control/server.h"

/* The callbacks `status`, `cluster`, `volume_status` and `lease` of struct rf_control_ops. */
bool rf_report_send_status(void *daemon, uint32_t step, rf_control_row_fn row, void *client);
bool rf_report_send_cluster(void *daemon, uint32_t step, rf_control_row_fn row, void *client);
void rf_report_send_volume(void *daemon, uint32_t volume, rf_control_row_fn row, void *client);
void rf_report_send_lease(void *daemon, uint32_t volume, rf_control_row_fn row, void *client);

#endif
