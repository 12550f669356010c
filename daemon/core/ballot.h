/* SPDX-License-Identifier: GPL-2.0-or-later */
/* This node's Disk Paxos ballot for a volume. */
#ifndef RF_DAEMON_CORE_BALLOT_H
#define RF_DAEMON_CORE_BALLOT_H

#include "core.h"

struct disk_op;
struct volume;

enum ballot_phase { PHASE_NONE = 0, PHASE_ONE, PHASE_TWO };

struct ballot_step {
	enum ballot_phase phase;
	uint64_t id;           /* push version of the ballot of this phase */
	uint64_t number;       /* the ballot number */
	uint8_t done, failed;  /* disks */
	struct rf_ballot best; /* phase 1: the ballot whose value is to be adopted */
	uint64_t highest_mbal; /* of the other nodes in this instance */
	uint64_t began_ns;
};

struct ballot {
	struct rf_ballot record;
	bool is_lost; /* no majority of the disks shows the record (rule PROMISE_LOST) */
	struct ballot_step step;
	uint8_t phase2_disks; /* disks on which the phase 2 write is durable */
};

/* Give the record a new sequence and encode it. The next rf_push() writes it. */
void rf_ballot_update(struct rf_core *c, struct volume *v);
/* Note in the record that this node's epoch has opened behind `fence`. */
void rf_ballot_declare_open(struct volume *v, struct rf_fence_identity fence);
/* Adopt the promises in a copy of this node's ballot. Returns false if it is unreadable. */
bool rf_ballot_recover(struct rf_core *c, struct volume *v, const uint8_t *record);
void rf_ballot_begin_incarnation(struct rf_core *c, struct volume *v, bool is_lost);
void rf_ballot_replace_lost(struct rf_core *c, struct volume *v, uint64_t instance);
void rf_ballot_restore(struct volume *v, const struct rf_checkpoint_ballot *saved);

void rf_ballot_begin(struct rf_core *c, struct volume *v);
void rf_ballot_on_written(struct rf_core *c, struct volume *v, const struct disk_op *op,
			  const uint8_t *region);
void rf_ballot_abort(struct volume *v);
void rf_ballot_discard_disk(struct volume *v, uint32_t disk);
void rf_ballot_advance(struct rf_core *c, struct volume *v);

#endif
