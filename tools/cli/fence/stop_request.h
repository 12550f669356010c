/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The state of a request that a node stop, for one quorum area and for all areas of a command.
 */
#ifndef RF_TOOLS_CLI_FENCE_STOP_REQUEST_H
#define RF_TOOLS_CLI_FENCE_STOP_REQUEST_H

#include "daemon/lib/config/config.h"
#include "mailbox.h"
#include "node_stopped.h"
#include "area_proof.h"

struct stop_request {
	struct disk_set set;
	uint32_t node;
	struct rf_slot slot;
	struct rf_mailbox order; /* seq 0: none was needed */
	struct node_stopped node_stopped;
	enum node_stopped_method method;
	struct proofs proofs;   /* when its leases have run out */
	uint64_t next_check_ns; /* and when they are looked at next */
	unsigned disks_written; /* on so many disks */
	uint64_t begin_ns, end_ns;
	bool is_confirmed_off; /* the order states that the node is powered off */
	int rc;
};

/* Each 0 or an exit code; says why. */
int stop_request_read_slot(struct stop_request *s);
/* Writes RF_ORDER_* for that incarnation of the node to a majority of the disks. */
int stop_request_write(struct stop_request *s, uint32_t order, uint64_t incarnation);
/* Orders the incarnation that has the slot to stop, unless it has. */
int stop_request_send(struct stop_request *s);
int stop_request_wait(struct stop_request *s, uint64_t until_ns);

struct stop_request_set {
	unsigned count;
	struct stop_request area[RF_AREAS_MAX];
};

/* In a worker (worker.h). The one area on these devices; without any, all of the
 * configuration. 0 or an exit code; says why. */
int stop_request_set_open(struct stop_request_set *all, const char *config_path, int argc,
			  char **argv);

#endif
