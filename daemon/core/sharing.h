/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Declares the check that the senders of heartbeats use the same quorum disks as this node. */
#ifndef RF_DAEMON_CORE_SHARING_H
#define RF_DAEMON_CORE_SHARING_H

#include "core.h"

struct disk_op;

/* Compares the heartbeats that carry one node ID with the slot of that node. */
struct sharing_check {
	/*
	 * Incarnation, clock and arrival time of the last heartbeat whose incarnation was not
	 * in the slot. An arrival time of 0 means that no such heartbeat is unexplained.
	 */
	uint64_t unknown_incarnation, unknown_clock_ns, unknown_ns;
	/* The first slot record that a heartbeat of the known incarnation has reported. */
	uint64_t first_incarnation, first_seq;
	/* The slot record that the heartbeat under test reports as durable. */
	uint64_t incarnation, seq;
	uint64_t reported_ns; /* Arrival time of that heartbeat; 0 = none is under test. */
	/* Last time that a majority of the disks lacked a reported record. */
	uint64_t contradicted_ns;
	uint8_t disks;  /* Bitmap of the disks that lack the record under test. */
	uint8_t rounds; /* Number of consecutive heartbeats that the disks have contradicted. */
};

struct sharing {
	struct sharing_check node[RF_NODES_MAX + 1];
	bool has_doubts; /* False if no entry of `node` can block a campaign. */
};

void rf_sharing_on_heartbeat(struct rf_core *c, uint32_t from, uint64_t incarnation,
			     const struct rf_msg *m);
void rf_sharing_on_slot(struct rf_core *c, uint32_t node, const struct disk_op *op,
			const uint8_t *record);
void rf_sharing_tick(struct rf_core *c);
/* Read the slot of `node` if a campaign waits for proof of its last heartbeat. */
void rf_sharing_seek_proof(struct rf_core *c, uint32_t node);
/* Echo the clock of an unknown incarnation of `node` in `m`. Return false if there is none. */
bool rf_sharing_fill_echo(const struct rf_core *c, uint32_t node, struct rf_msg *m);
/* Return the ID of a running daemon that is proven to write to other disks, or 0. */
uint32_t rf_sharing_find_refuted(const struct rf_core *c);
/* Return true if the slot of `node` has advanced on this node's disks. `node` may be 0. */
bool rf_sharing_is_proven(const struct rf_core *c, uint32_t node);
/* Return true if a node that has just joined must wait for the check before it campaigns. */
bool rf_sharing_is_undecided(const struct rf_core *c);
/* Return true if hosts on other disks keep this node from taking a leadership or a lock. */
bool rf_sharing_blocks_grants(const struct rf_core *c);

#endif
