/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Switches a gate to a new quorum area. A dm-ringfence gate gets a table with the new claim
 * regions and keeps its epoch (fence/dm/table_swap.c). A dm-flakey gate reads no claim region,
 * so it only needs the new lease time.
 */
#include "fence/fencer/driver.h"
#include "instance.h"
#include "ringfence/error.h"

#include <errno.h>

/*
 * Build a table for the fence's dm device that uses the quorum area `area`. If the device
 * currently allows writes, keep its dm target type (dm-ringfence or dm-flakey). Return false on
 * failure.
 */
static bool make_table_for_area(struct gate *g, uint64_t new_area, uint64_t area,
				struct rf_fence_reply *reply)
{
	const enum rf_gate_module configured = g->module;
	const bool is_flakey = g->is_flakey;
	bool made;

	if (g->epoch)
		g->module = is_flakey ? RF_MODULE_FLAKEY : RF_MODULE_RINGFENCE;
	made = rf_gate_make_table(g, new_area, reply);
	g->module = configured;
	g->is_flakey = is_flakey;
	if (made && g->table.area != area)
		rf_gate_set_error(
			reply, -ENOENT,
			"The fence's gate device cannot switch to the new quorum area, because "
			"its current quorum disks do not point to that area");
	return made && g->table.area == area;
}

void rf_gate_prepare_migration(const struct gate *g, uint64_t new_area,
			       struct rf_fence_reply *reply)
{
	struct gate trial = *g;
	struct rf_dm_status s;

	if (!make_table_for_area(&trial, new_area, new_area, reply) ||
	    !rf_gate_get_status(&trial, &s, reply))
		return;
	if (trial.table.lease_ms < RF_GATE_LEASE_MS_MIN ||
	    trial.table.lease_ms > RF_GATE_LEASE_MS_MAX)
		rf_reply_set_text(reply,
				  "The new lease is invalid for the fence's gate device, which "
				  "needs a lease of "
				  "%u to %u ms",
				  RF_GATE_LEASE_MS_MIN, RF_GATE_LEASE_MS_MAX);
	else if (s.is_gate && !s.is_flakey &&
		 rf_dm_send_message(g->name, RF_GATE_MOVABLE, NULL, 0) != 0)
		rf_gate_set_error(
			reply, -EOPNOTSUPP,
			"The loaded module " RF_GATE_MODULE
			" is too old to switch to a new quorum area. Load the current version");
	else
		reply->result = RF_FENCE_OK;
}

static int swap_gate_table(struct gate *g)
{
	struct rf_dm_table table = {0};
	int r;

	rf_dm_table_add(&table, g->table.sectors, RF_GATE_TARGET, "%s", g->table.params);
	r = rf_dm_preload(g->name, &table);
	return r ? r : rf_dm_swap_gate(g->name, g->table.lease_ms / 2);
}

/*
 * Switch the fence's dm device to the new quorum area if the device currently allows writes.
 * Otherwise only mark the dm table as outdated, so that it is rebuilt before the next epoch.
 */
void rf_gate_migrate(struct gate *g, uint64_t area, struct rf_fence_reply *reply)
{
	const struct rf_gate_table loaded = g->table;
	struct rf_dm_status s;
	int r = 0;

	g->is_table_applied &= loaded.area == area;
	if (!g->epoch || loaded.area == area) {
		reply->result = RF_FENCE_OK;
		return;
	}
	if (!rf_gate_get_status(g, &s, reply) || !make_table_for_area(g, 0, area, reply)) {
		g->table = loaded;
		return;
	}
	if (!g->is_flakey)
		r = s.is_gate && s.state == RF_GATE_OPEN ? swap_gate_table(g) : -ETIME;
	if (!r) {
		reply->result = RF_FENCE_OK;
		return;
	}
	g->table = loaded;
	rf_gate_set_error(reply, r, "");
	rf_reply_set_text(reply, "gate %.60s: Failed to switch to the new quorum area: %s",
			  g->name, rf_error_text(-r));
}
