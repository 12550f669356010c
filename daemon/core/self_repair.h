/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Declares how a running node rewrites its own records when they become unreadable on a disk.
 */
#ifndef RF_DAEMON_CORE_SELF_REPAIR_H
#define RF_DAEMON_CORE_SELF_REPAIR_H

#include "core.h"

struct disk_op;
struct volume;

struct self_repair {
	/* Last time at which one of the volume's election records was unreadable. */
	uint64_t damaged_ns;
	/* Last time that this node read its own ballot to check for corruption. */
	uint64_t checked_ns;
	/*
	 * Bitmaps of the disks for which a rewrite of the ballot or epoch sector has been
	 * logged.
	 */
	uint8_t ballot_logged, sector_logged;
	/* Bitmaps of the disks on which a repair waits for the check of rule OVERWRITTEN. */
	uint8_t ballot_deferred, sector_deferred;
};

/*
 * If a volume has an unreadable ballot or epoch sector, report that volume's number in the disk
 * heartbeat `s`.
 */
void rf_self_repair_fill_slot(struct rf_core *c, struct rf_slot *s);
void rf_self_repair_on_damage(struct rf_core *c, struct volume *v, uint32_t disk,
			      bool sector_lost);
void rf_self_repair_on_intact(struct volume *v);
void rf_self_repair_lost_ballot(struct rf_core *c, struct volume *v);
/*
 * Read this node's Paxos ballot record to check whether it is corrupt. This is called when any
 * node finds an unreadable election record of the volume, because each node must repair its own
 * ballot.
 */
void rf_self_repair_check_ballot(struct rf_core *c, struct volume *v);
void rf_self_repair_on_ballot_read(struct rf_core *c, struct volume *v,
				   const struct disk_op *op, const uint8_t *record);
void rf_self_repair_tick(struct rf_core *c);
/* Perform the deferred repairs on a disk, or drop them if the disk is overwritten. */
void rf_self_repair_resume(struct rf_core *c, struct volume *v, uint32_t disk);

#endif
