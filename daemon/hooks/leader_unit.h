/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The unit of systemd that is up while a volume is led here, started and stopped without a
 * process: a shell and systemctl(1) take longer than all the rest of a handover.
 */
#ifndef RF_HOOKS_LEADER_UNIT_H
#define RF_HOOKS_LEADER_UNIT_H

#include "hooks.h"

/*
 * template: as "ringfence-leader@.target". True: systemd has the job, and nobody has to wait
 * for it. False: the script is to run, for whatever reason; it says what is wrong.
 */
bool rf_leader_unit_follow(const char *template, const struct rf_hooks_call *call);

#endif
