/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Volumes that are led together. Each keeps its own epoch, claim and fence, so safety needs
 * none of this; it only decides where this node campaigns, and when it resigns:
 *
 *   - for the first of a group, by its number in the area, only while it could take all;
 *   - for the others only while it owns the first;
 *   - none becomes active before all are open and reconciled;
 *   - when one is lost or handed over, so are the others.
 */
#ifndef RF_DAEMON_NODE_GROUP_H
#define RF_DAEMON_NODE_GROUP_H

#include <stdbool.h>
#include <stdint.h>

struct volume_state;
struct area_state;

struct rf_group_link {
	struct volume_state *first, *next; /* first: NULL = in no group */
	const struct volume_state
		*blocked_by;       /* because of that one this node does not campaign */
	uint64_t reconciled_epoch; /* the epoch whose hook has agreed; the core has not heard
				      yet */
	/* of the first */
	uint64_t warn_at_ns; /* that the others have not come; 0 = nothing is waited for */
	bool is_updating;
};

/* After each event in an area. */
void rf_groups_update(struct area_state *area_state);
/* Its hook reconcile has agreed. True: the core hears of it from here, when it is time. */
bool rf_group_handle_reconciled(struct volume_state *volume, uint64_t epoch);

#endif
