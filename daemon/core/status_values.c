/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reads status values directly from the core's state, as the CORE_KEY and CORE_VALUE entries in
 * status_keys.def specify. This file changes no state.
 */
#include "status_values.h"
#include "state.h"

void rf_core_visit_status(const struct rf_core *core, enum rf_status_object object,
			  uint32_t index, rf_status_visitor *visit, void *ctx)
{
	const struct volume *volume = NULL;
	const struct peer *peer = NULL;

	if (object == RF_STATUS_VOLUMES) {
		rf_assert(index < core->volumes);
		volume = &core->volume[index];
	} else if (object == RF_STATUS_NODES) {
		rf_assert(index >= 1 && index <= core->nodes);
		peer = &core->peer[index];
	} else {
		rf_assert(object == RF_STATUS_AREAS);
	}
	/* Avoid a compiler warning if no row of the status key table uses `peer`. */
	(void)peer;

#define CORE_VALUE(of, key, type, value, condition) \
	if (object == RF_STATUS_##of)               \
		visit(ctx, RF_STATUS_VALUE(key, type, value, condition));
#include "daemon/lib/status/status_keys.def"
}
