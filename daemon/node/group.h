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
	 * The volumes of a group must all have the same leader. This field points to another
	 * volume of the group that keeps this node from trying to lead this volume, or is NULL.
	 */
	const struct volume_state *blocked_by;
	/*
	 * The epoch in which the volume's reconcile hook (the script that a new leader runs
	 * before it becomes active) succeeded, or 0. Volumes that are grouped to share one
	 * leader become active only after this hook has succeeded for all of them.
	 */
	uint64_t reconciled_epoch;
	/*
	 * The time at which to warn that this node leads only some volumes of a group, which
	 * should all have the same leader. 0 means that no warning is due. Only the group's
	 * first volume uses this field.
	 */
	uint64_t warn_at_ns;
	bool is_updating;
};

/* Set `first` and `next` of each volume in the area that belongs to a group. */
void rf_groups_link(struct area_state *area_state);
/*
 * Keep each configured group of volumes in a quorum area on one leader, by allowing or blocking
 * campaigns and releasing volumes. Call this after each event that the election protocol
 * handles.
 */
void rf_groups_update(struct area_state *area_state);
/*
 * Record the success of a volume's reconcile hook, the script that a new leader runs before it
 * becomes active. Returns true if the volume belongs to a group of volumes that share one
 * leader. In that case, this module activates the volume later, when the whole group is ready.
 */
bool rf_group_handle_reconciled(struct volume_state *volume, uint64_t epoch);

#endif
