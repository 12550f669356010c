/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The time of the next tick. */
#ifndef RF_DAEMON_CORE_NEXT_TIMEOUT_H
#define RF_DAEMON_CORE_NEXT_TIMEOUT_H

#include "core.h"

/* Update the earliest timeout of the volumes. Call this at the end of a step. */
void rf_next_timeout_update(struct rf_core *c);

#endif
