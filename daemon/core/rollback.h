/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Detection of quorum disks that were rolled back. */
#ifndef RF_DAEMON_CORE_ROLLBACK_H
#define RF_DAEMON_CORE_ROLLBACK_H

#include "core.h"

struct disk_op;
struct volume;

struct rollback {
	uint8_t disks; /* that show older records than this incarnation has seen there */
	bool is_fatal; /* a majority was rolled back, so this node must not lead or vote */
};

/* The newest ballots of a volume that one disk has shown. */
struct newest_ballots {
	uint64_t own_seq; /* sequence of this node's ballot */
	uint64_t instance,
		seq_sum; /* other nodes: the highest instance, the sum of sequences */
	uint64_t own_ns, others_ns; /* when each was first read */
};

struct volume_rollback {
	struct newest_ballots newest[RF_DISKS_MAX];
	uint64_t voted; /* the highest instance for which some ballot had a value */
};

bool rf_rollback_is_disk_usable(const struct rf_core *c, uint32_t disk);
void rf_rollback_check_slot(struct rf_core *c, const struct disk_op *op, const uint8_t *record);
/* Return false if the disk of this claim region was rolled back and no longer counts. */
bool rf_rollback_check_region(struct rf_core *c, struct volume *v, const struct disk_op *op,
			      const uint8_t *region);
void rf_rollback_on_peer_health(struct rf_core *c, uint32_t node, uint32_t health);
/* Close all gates, stop claiming and notify the other nodes. */
void rf_rollback_stop_leading(struct rf_core *c);

#endif
