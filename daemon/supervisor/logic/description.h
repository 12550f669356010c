/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Derives the state, the problem and the bound that the supervisor reports for a service. */
#ifndef RF_DAEMON_SUPERVISOR_LOGIC_DESCRIPTION_H
#define RF_DAEMON_SUPERVISOR_LOGIC_DESCRIPTION_H

#include "machine.h"

/* Sets the last group of fields of the machine. Each step ends with this call. */
void machine_describe(struct machine *m, const struct machine_input *in);

#endif
