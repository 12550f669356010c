/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Monitors the host name, the helper processes, the memory limit and the space in /run. */
#ifndef RF_DAEMON_HOST_MONITOR_H
#define RF_DAEMON_HOST_MONITOR_H

struct daemon;

/* Forks the helper process ringfence-host. Returns 0 or -errno. */
int rf_host_monitor_start(struct daemon *daemon);
void rf_host_monitor_attach(struct daemon *daemon);
void rf_host_monitor_stop(void);

#endif
