/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Declares the command with which udev holds a new path. */
#ifndef RF_FENCE_FENCER_RESERVATION_HOLD_COMMAND_H
#define RF_FENCE_FENCER_RESERVATION_HOLD_COMMAND_H

#include "ringfence/fence.h"

/*
 * Apply rf_pr_hold_new_path() to `device=`. Return 0 if the path is held, -EBUSY (the exit
 * status 1) if it is not, or another -errno with a message in `reply`.
 */
int rf_pr_hold_new_command(char *const *params, struct rf_fence_reply *reply);

#endif
