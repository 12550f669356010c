/* SPDX-License-Identifier: GPL-2.0-or-later */
/* One area in which a node is told to stop: the order, and what became of it. */
#ifndef RF_TOOLS_FENCING_SCENE_H
#define RF_TOOLS_FENCING_SCENE_H

#include "mailbox.h"
#include "node_stopped.h"
#include "proofs.h"

struct scene {
	struct disk_set set;
	uint32_t node;
	struct rf_slot slot;
	struct rf_mailbox order; /* seq 0: none was needed */
	struct node_stopped node_stopped;
	enum node_stopped_method method;
	struct proofs proofs; /* when its leases have run out */
	uint64_t judge_ns;    /* and when they are looked at next */
	unsigned stands;      /* on so many disks */
	uint64_t begin_ns, end_ns;
	bool is_confirmed_off; /* the order states that the node is powered off */
	int rc;
};

/* Each 0 or an exit code; says why. */
int scene_read_slot(struct scene *s);
/* Writes RF_ORDER_* for that incarnation of the node to a majority of the disks. */
int scene_order(struct scene *s, uint32_t order, uint64_t incarnation);
/* Orders the incarnation that has the slot to stop, unless it has. */
int scene_stop(struct scene *s);
int scene_wait_stopped(struct scene *s, uint64_t until_ns);

#endif
