/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Detection of a leader that is cut off from the network. */
#ifndef RF_DAEMON_CORE_ISOLATION_H
#define RF_DAEMON_CORE_ISOLATION_H

#include "core.h"

struct isolation {
	uint64_t since_ns;      /* start of the isolation; 0 = not isolated */
	uint64_t no_carrier_ns; /* when the carrier was lost; 0 = the link is up */
};

void rf_isolation_on_link(struct rf_core *c, bool is_up);
void rf_isolation_on_datagram(struct rf_core *c);
void rf_isolation_tick(struct rf_core *c);

#endif
