/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Declares the two kinds of gate that the reservation fence of a volume can have on its host
 * (reservation/gate.c). Tests without device-mapper replace these drivers. Only the callbacks
 * start, serve and stop are required.
 */
#ifndef RF_FENCE_FENCER_GATE_LOCAL_H
#define RF_FENCE_FENCER_GATE_LOCAL_H

#include "fence/fencer/driver.h"

/*
 * This is the driver `gate`, with the same parameters. While its gate is open, it takes the
 * renewals out of the request queue and serves them in a thread of its own (renewer.c).
 */
extern const struct rf_driver rf_driver_lease_gate;

/*
 * Closes the linear maps of a service, which have no deadline. Each file N.map in the directory
 * map=DIR contains the name of one map. The driver serves only REVOKE (linear.c).
 */
extern const struct rf_driver rf_driver_linear_gate;

/*
 * Run `ringfence-fencer --map` with the NULL-terminated arguments `create NAME DEVICE`, `close
 * NAME` or `remove NAME`. Returns 0, or -errno with a message in reply->text.
 */
int rf_linear_gate_command(char *const *args, struct rf_fence_reply *reply);

#endif
