/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Updates struct rf_takeover_record from the rehearsal and from real takeovers. */
#ifndef RF_DAEMON_HEALTH_TAKEOVER_RECORD_H
#define RF_DAEMON_HEALTH_TAKEOVER_RECORD_H

#include "daemon/hooks/observers.h"
#include "daemon/node/daemon.h"

/* Apply a finding RF_REHEARSAL_* to the volumes that it concerns. */
void rf_takeover_on_rehearsal(struct daemon *daemon, const struct rf_observer_report *report);
/* Record the result of a real takeover step. `step` is the obstacle that a failure becomes. */
void rf_takeover_on_result(struct volume_state *volume, enum rf_obstacle step, bool has_failed);

#endif
