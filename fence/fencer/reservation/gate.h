/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Declares the part of the driver `reservation` that works at the array. gate.c adds the gate.
 */
#ifndef RF_FENCE_FENCER_RESERVATION_GATE_H
#define RF_FENCE_FENCER_RESERVATION_GATE_H

#include "fence/fencer/driver.h"

extern const struct rf_driver rf_driver_array;

#endif
