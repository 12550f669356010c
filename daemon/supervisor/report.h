/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reports the services to ringfenced, and receives their orders (ringfence/supervision.h). */
#ifndef RF_DAEMON_SUPERVISOR_REPORT_H
#define RF_DAEMON_SUPERVISOR_REPORT_H

/* Sends the reports that have changed or are due. */
void report_services(void);

#endif
