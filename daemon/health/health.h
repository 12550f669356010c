/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Entry points of the small modules in daemon/health. Each source file describes its job. */
#ifndef RF_DAEMON_HEALTH_HEALTH_H
#define RF_DAEMON_HEALTH_HEALTH_H

struct daemon;

/* ---- fault_notify.c ---- */

/* Start the periodic check for faults. */
void rf_fault_notify_attach(struct daemon *daemon);

/* ---- sd_status.c ---- */

/* Start sending the status to systemd every second. This does nothing without systemd. */
void rf_sd_status_attach(struct daemon *daemon);
/* Send the current status to systemd at once. This does nothing without systemd. */
void rf_sd_status_update(struct daemon *daemon);

/* ---- vm_rollback.c ---- */

/* Start watching for a restore of the virtual machine. */
void rf_vm_rollback_attach(struct daemon *daemon);
/*
 * Return true if the virtual machine was restored from a snapshot. Call this before acting on
 * any state in memory.
 */
bool rf_vm_rollback_detected(struct daemon *daemon);

#endif
