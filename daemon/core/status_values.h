/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Declares access to the status values that daemon/lib/status/status_keys.def reads directly
 * from the core's state.
 */
#ifndef RF_DAEMON_CORE_STATUS_VALUES_H
#define RF_DAEMON_CORE_STATUS_VALUES_H

#include "daemon/lib/status/status_keys.h"

struct rf_core;

typedef void rf_status_visitor(void *ctx, struct rf_status_value value);

/*
 * Call `visit` for each status field that the election protocol provides about one volume, node
 * or quorum area. `index` is the volume number for RF_STATUS_VOLUMES, the node ID for
 * RF_STATUS_NODES, and 0 for RF_STATUS_AREAS.
 */
void rf_core_visit_status(const struct rf_core *core, enum rf_status_object object,
			  uint32_t index, rf_status_visitor *visit, void *ctx);

#endif
