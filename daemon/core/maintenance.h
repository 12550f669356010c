/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Maintenance mode. */
#ifndef RF_DAEMON_CORE_MAINTENANCE_H
#define RF_DAEMON_CORE_MAINTENANCE_H

#include "core.h"

struct volume;

struct maintenance {
	struct rf_maintenance request; /* the newest one in the mailbox */
	uint64_t until_ns;
	bool is_active; /* at the last heartbeat or request */
};

void rf_maintenance_on_read(struct rf_core *c, const struct rf_maintenance *m);
void rf_maintenance_tick(struct rf_core *c);
/* Return true if a maintenance lasts and the last epoch was released to this node. */
bool rf_maintenance_has_handover(const struct rf_core *c, const struct volume *v);
/* Return true if the volume is reserved for a node other than `node`. */
bool rf_maintenance_excludes(const struct rf_core *c, const struct volume *v, uint32_t node);

#endif
