/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Declares how the core tracks the fence that each node uses for a volume. */
#ifndef RF_DAEMON_CORE_DECLARATION_H
#define RF_DAEMON_CORE_DECLARATION_H

#include "core.h"

struct disk_op;
struct volume;

/* Describes this node's fence for a volume, as last reported by RF_EV_CAPABILITIES. */
struct local_fence {
	struct rf_fence fence;
	uint32_t can; /* Capabilities of the fence (RF_FENCE_CAN_*). */
	/*
	 * Longest time in seconds for which the kernel may delay a write that the fence has
	 * already admitted (rule HELD).
	 */
	uint16_t held_s;
	bool abstains;   /* This node must not campaign for the volume at present. */
	bool is_failing; /* The volume's fence or device is failing. */
	bool has_cache;  /* The volume's data can pass through this host's page cache. */
};

/*
 * Records which server and devices one peer node uses to fence the volume. The values come from
 * that peer's newest Paxos ballot on the quorum disks.
 */
struct declaration {
	uint64_t ballot_seq, ballot_epoch;
	struct rf_fence_identity fence;
};

struct declarations {
	struct declaration *node; /* Array indexed by node ID. Index 0 is unused. */
	/*
	 * Highest epoch in which another node is known to have obtained write access to the
	 * volume.
	 */
	uint64_t opened_epoch;
	/*
	 * Time at which a changed list of this node's devices was durable in its ballot; 0 = no
	 * change, UINT64_MAX = not durable yet.
	 */
	uint64_t stored_ns;
};

void rf_declaration_init(const struct rf_core *c, struct volume *v, struct declaration *nodes);
void rf_declaration_on_report(struct rf_core *c, struct volume *v, const struct rf_event *e);
void rf_declarations_learn(struct rf_core *c, struct volume *v, const uint8_t *region);
void rf_declaration_on_ballot(struct rf_core *c, struct volume *v, const struct disk_op *op,
			      const uint8_t *record);
/*
 * Forget which fences the other nodes use, so that a new election reads current values from the
 * quorum disks.
 */
void rf_declarations_forget(const struct rf_core *c, struct volume *v);
/*
 * Store a description of the fence that the volume's leader uses in `fence`. Returns false
 * unless the leader is another node whose disk heartbeat shows that it has write access to the
 * volume.
 */
bool rf_declaration_of_leader(const struct rf_core *c, const struct volume *v,
			      struct rf_fence *fence);
/* Return true if a renewal has followed the declaration of this node's current devices. */
bool rf_declaration_is_confirmed(const struct rf_core *c, const struct volume *v);
void rf_declaration_advance(struct rf_core *c, struct volume *v);

#endif
