/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The fences that this node and the other nodes declare for a volume. */
#ifndef RF_DAEMON_CORE_DECLARATION_H
#define RF_DAEMON_CORE_DECLARATION_H

#include "core.h"

struct volume;

/* The last RF_EV_CAPABILITIES. */
struct local_fence {
	struct rf_fence fence;
	uint32_t can;    /* RF_FENCE_CAN_* */
	uint16_t held_s; /* maximum in-flight time below the gate (rule HELD) */
	bool abstains;   /* this node does not campaign for the volume now */
	bool is_failing; /* the fence or the device fails */
	bool has_cache;  /* the data can pass this host's page cache */
};

/* From the newest ballot of another node. */
struct declaration {
	uint64_t ballot_seq, ballot_epoch;
	struct rf_fence_identity fence;
};

struct declarations {
	struct declaration *node; /* by node ID; index 0 is unused */
	uint64_t opened_epoch; /* the highest epoch that another node declares to have opened */
};

void rf_declaration_init(const struct rf_core *c, struct volume *v, struct declaration *nodes);
void rf_declaration_on_report(struct rf_core *c, struct volume *v, const struct rf_event *e);
void rf_declarations_learn(struct rf_core *c, struct volume *v, const uint8_t *region);
/* Discard the ballots read so far, because a new claim must read them again. */
void rf_declarations_forget(const struct rf_core *c, struct volume *v);
/* Fill in the fence of the epoch's owner. Returns false unless another node has it open. */
bool rf_declaration_of_leader(const struct rf_core *c, const struct volume *v,
			      struct rf_fence *fence);
void rf_declaration_advance(struct rf_core *c, struct volume *v);

#endif
