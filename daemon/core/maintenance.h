/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Declares maintenance mode, in which volumes do not fail over. */
#ifndef RF_DAEMON_CORE_MAINTENANCE_H
#define RF_DAEMON_CORE_MAINTENANCE_H

#include "core.h"

struct volume;

struct maintenance {
	/*
	 * The administrator's newest request to turn maintenance mode on or off. `ringfence
	 * maintenance` writes the request to the quorum disks, and this node reads it there.
	 */
	struct rf_maintenance request;
	uint64_t until_ns;
	/* Whether maintenance mode was in effect at the last heartbeat or request. */
	bool is_active;
};

void rf_maintenance_on_read(struct rf_core *c, const struct rf_maintenance *m);
void rf_maintenance_tick(struct rf_core *c);
/*
 * Return true if maintenance mode is in effect and the volume's last epoch was handed over to
 * this node.
 */
bool rf_maintenance_has_handover(const struct rf_core *c, const struct volume *v);
/* Return true if maintenance mode reserves the volume for a node other than `node`. */
bool rf_maintenance_excludes(const struct rf_core *c, const struct volume *v, uint32_t node);

#endif
