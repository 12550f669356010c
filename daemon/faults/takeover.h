/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Detects a takeover of a volume, or an eviction from a pool, that keeps failing. */
#ifndef RF_DAEMON_FAULTS_TAKEOVER_H
#define RF_DAEMON_FAULTS_TAKEOVER_H

#include "ringfence/fence.h"

struct rf_fault_report;
struct volume_state;

/* Record a fencer's reply, also if it has arrived after its request timed out. */
void rf_takeover_on_reply(struct volume_state *volume, const struct rf_fence_reply *reply);
/* Return true if the takeover of a volume, or any eviction from a pool, keeps failing. */
bool rf_is_takeover_failing(const struct volume_state *volume);
void rf_describe_failing_takeover(struct rf_fault_report *report,
				  const struct volume_state *volume);

#endif
