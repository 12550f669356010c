/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What this node knows from the claim region of a volume. */
#ifndef RF_DAEMON_CORE_CLAIM_H
#define RF_DAEMON_CORE_CLAIM_H

#include "core.h"

struct disk_op;
struct volume;

struct claim {
	uint64_t epoch; /* the highest decided epoch */
	uint32_t owner; /* of that epoch; 0 = unknown */
	uint64_t owner_incarnation;
	uint32_t state;      /* RF_EPOCH_* */
	uint32_t last_cause; /* why the previous leadership ended, if known */
	uint64_t instance;   /* the highest instance in any ballot */
	uint64_t floor; /* the highest epoch seen by the fence or by an earlier incarnation */
	uint8_t stale_reads; /* reads that did not show the floor; 2 = the disks are behind */
	uint8_t unreadable;  /* disks whose region has an unreadable record */
	uint8_t sector_readable; /* disks whose epoch sector was readable at the last read */
	uint64_t read_since_ns;  /* when a read was requested; 0 = none is pending */
	uint8_t read_done;       /* disks that have answered that read */
};

void rf_claim_init(const struct rf_core *c, struct volume *v);
/* Learn from one copy of the region, and return its verdict on `epoch`, which is this node's
 * epoch or 0. `region` is NULL if the read failed. */
enum rf_claim_verdict rf_claim_evaluate(struct rf_core *c, struct volume *v,
					const struct disk_op *op, const uint8_t *region,
					uint64_t epoch);
void rf_claim_learn_decided(struct rf_core *c, struct volume *v, uint64_t epoch, uint32_t owner,
			    uint64_t incarnation);
/* Apply rule BALLOT_BEYOND to a ballot of this node that no disk shows yet. */
void rf_claim_learn_own_ballot(struct rf_core *c, struct volume *v);
void rf_claim_on_released(struct volume *v);
/* Record that this node has finished closing its leadership. */
void rf_claim_on_closed(struct volume *v);
/* Record that the fence has seen `epoch`, and check that the disks know it (rule FLOOR). */
void rf_claim_raise_floor(struct rf_core *c, struct volume *v, uint64_t epoch);

void rf_claim_request_read(struct rf_core *c, struct volume *v);
/* Request a read that ignores the answers from before the join. */
void rf_claim_on_joined(struct rf_core *c, struct volume *v);
void rf_claim_on_read(struct rf_core *c, struct volume *v, const struct disk_op *op,
		      const uint8_t *region);
void rf_claim_discard_disk(struct volume *v, uint32_t disk);
void rf_claim_advance(struct rf_core *c, struct volume *v);

bool rf_claim_is_readable(const struct rf_core *c, const struct volume *v);
bool rf_claim_knows_epoch(const struct volume *v, uint64_t epoch);

#endif
