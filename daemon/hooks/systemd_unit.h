/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The unit of systemd that is up while a volume is led here, started and stopped without a
 * process: a shell and systemctl(1) take longer than all the rest of a handover.
 */
#ifndef RF_HOOKS_LEADER_UNIT_H
#define RF_HOOKS_LEADER_UNIT_H

#include "client.h"

/*
 * template: as "ringfence-leader@.target". False, of each of these: the script is to run, for
 * whatever reason; it says what is wrong.
 */

/* True: systemd has the job. */
bool rf_leader_unit_start(const char *template, const struct rf_hooks_call *call);
bool rf_leader_unit_stop(const char *template, const struct rf_hooks_call *call);
/* True: no unit is ordered after it, so nobody has to wait for its stop. That is remembered for
 * a second, and can be asked while the gate drains. */
bool rf_leader_unit_alone(const char *template, const struct rf_hooks_call *call);

#endif
