/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Declares how a leader detects that it is cut off from the network. */
#ifndef RF_DAEMON_CORE_ISOLATION_H
#define RF_DAEMON_CORE_ISOLATION_H

#include "core.h"

struct isolation {
	uint64_t since_ns; /* Time at which this node became isolated; 0 = not isolated. */
	/* Time at which the network link lost its carrier; 0 = the link is up. */
	uint64_t no_carrier_ns;
};

void rf_isolation_on_link(struct rf_core *c, bool is_up);
void rf_isolation_on_datagram(struct rf_core *c);
void rf_isolation_tick(struct rf_core *c);

#endif
