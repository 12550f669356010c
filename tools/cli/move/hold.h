/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Keeps systemd from starting the units of a volume between their stop and the handover. */
#ifndef RF_TOOLS_CLI_MOVE_HOLD_H
#define RF_TOOLS_CLI_MOVE_HOLD_H

#include "tools/common/control_client.h"

/*
 * Makes ringfence-is-leader@INSTANCE.service fail, which all units of the leader require. The
 * hold ends with this process or with the current leadership of `volume`. Returns an exit code.
 */
int hold_begin(const struct rf_ctl_volume *volume, const char *instance);
/* Ends all holds of this process. */
void hold_end(void);

#endif
