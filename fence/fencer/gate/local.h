/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Declares the two kinds of gate that the drivers `reservation` and `none` add on this host
 * (reservation/gate.c, none.c). Tests without device-mapper replace these drivers. Only the
 * callbacks start, serve and stop are required.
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
 * Owns the linear maps of the volume map=NAME, and serves only MAP and REVOKE (linear.c). With
 * deadline-file=, the maps also close at the lease deadline.
 */
extern const struct rf_driver rf_driver_linear_gate;

#endif
