/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Keeps the volumes of a group on the same leader. Each volume has its own election and fence,
 * so data safety does not depend on this module. It applies these rules:
 *
 * - The node campaigns for the group's first volume (the lowest number in the area) only if it
 *   is able to lead all volumes of the group.
 * - It campaigns for the other volumes only while it owns the first.
 * - No volume becomes active until all volumes are writable and their reconcile hooks have
 *   succeeded.
 * - If one volume is lost or handed over, the others are released too.
 */
#ifndef RF_DAEMON_NODE_GROUP_H
#define RF_DAEMON_NODE_GROUP_H

#include <stdbool.h>
#include <stdint.h>

struct volume_state;
struct area_state;

struct rf_group_link {
	/*
	 * The first volume of this volume's group (NULL if there is no group), and the next
	 * volume in the group.
	 */
	struct volume_state *first, *next;
	/*
	 * The other volume of the group that prevents this node from campaigning for this
	 * volume, or NULL.
	 */
	const struct volume_state *blocked_by;
	/*
	 * The epoch in which the volume's reconcile hook succeeded, or 0. The daemon delays
	 * activating the volume until this hook has succeeded for all volumes of the group.
	 */
	uint64_t reconciled_epoch;
	/*
	 * The time at which to warn that this node has won only some volumes of the group, or
	 * 0. This field is used only in the group's first volume.
	 */
	uint64_t warn_at_ns;
	bool is_updating;
};

/* Apply the group rules to all volumes of an area. Call this after each core event. */
void rf_groups_update(struct area_state *area_state);
/*
 * Record that a volume's reconcile hook has succeeded. Returns true if the volume is in a
 * group. This module then reports the result to the core once the whole group is ready.
 */
bool rf_group_handle_reconciled(struct volume_state *volume, uint64_t epoch);

#endif
