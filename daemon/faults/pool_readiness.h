/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Detects a host of a pool that renews its lease, but could not grant, release or evict now. */
#ifndef RF_DAEMON_FAULTS_POOL_READINESS_H
#define RF_DAEMON_FAULTS_POOL_READINESS_H

struct rf_fault_report;
struct volume_state;

/* Count the result of a status request to the fencer. */
void rf_pool_readiness_on_poll(const struct volume_state *m, bool has_failed);
bool rf_are_locks_blocked(const struct volume_state *m);
void rf_describe_blocked_locks(struct rf_fault_report *report, const struct volume_state *m);

#endif
