/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Declares how the core computes the time of its next timer event. */
#ifndef RF_DAEMON_CORE_NEXT_TIMEOUT_H
#define RF_DAEMON_CORE_NEXT_TIMEOUT_H

#include "core.h"

/* Recompute the earliest timeout of all volumes. Call this after processing each event. */
void rf_next_timeout_update(struct rf_core *c);

#endif
