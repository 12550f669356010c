/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Stops and starts the units of one volume on its leader. The functions return an exit code. */
#ifndef RF_TOOLS_CLI_MOVE_STOP_H
#define RF_TOOLS_CLI_MOVE_STOP_H

#include "tools/common/control_client.h"

struct stop_request {
	uint32_t timeout_ms; /* With 0, only the stop timeouts of the units apply. */
	bool may_cut_off;    /* A filesystem that stays busy loses its device. */
	bool is_unclean;     /* Is set, after a warning, if the stop was not clean. */
};

/* Stops the units, which cannot start again before hold_end(). */
int stop_volume_units(const struct rf_ctl_volume *volume, struct stop_request *r);
/* Cancels the remainder of a stop, and starts the units. */
int start_volume_units(const char *volume);

#endif
