/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Rewriting the records of this node that a disk has lost. */
#ifndef RF_DAEMON_CORE_SELF_REPAIR_H
#define RF_DAEMON_CORE_SELF_REPAIR_H

#include "core.h"

struct disk_op;
struct volume;

struct self_repair {
	uint64_t damaged_ns; /* when the claim region last had an unreadable record */
	uint64_t checked_ns; /* when this node last read its own ballot because of that */
	uint8_t ballot_logged, sector_logged; /* disks for which a rewrite has been logged */
};

/* Name a volume with a damaged claim region in the slot, if there is one. */
void rf_self_repair_fill_slot(struct rf_core *c, struct rf_slot *s);
void rf_self_repair_on_damage(struct rf_core *c, struct volume *v, uint32_t disk,
			      bool sector_lost);
void rf_self_repair_on_intact(struct volume *v);
void rf_self_repair_lost_ballot(struct rf_core *c, struct volume *v);
/* Read this node's ballot, because some node could not read the whole claim region. */
void rf_self_repair_check_ballot(struct rf_core *c, struct volume *v);
void rf_self_repair_on_ballot_read(struct rf_core *c, struct volume *v,
				   const struct disk_op *op, const uint8_t *record);
void rf_self_repair_tick(struct rf_core *c);

#endif
