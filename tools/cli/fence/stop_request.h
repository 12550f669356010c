/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Declares the state of a stop request for a node, in one quorum area and across all areas of a
 * command.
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
	/* Holds the request that was written. Its `seq` is 0 if no request was needed. */
	struct rf_mailbox order;
	struct node_stopped node_stopped;
	enum node_stopped_method method;
	/*
	 * Holds the proofs for each volume, once the node has stopped or its leases have
	 * expired.
	 */
	struct proofs proofs;
	uint64_t next_check_ns; /* Holds the boot time at which the proofs are read again. */
	unsigned disks_written; /* Counts the disks on which the request was verified. */
	uint64_t begin_ns, end_ns;
	/* Is true if the request records that an administrator has powered the node off. */
	bool is_confirmed_off;
	int rc;
};

/*
 * Reads the slot of the node into s->slot. This function and the following functions return 0,
 * or print an error and return an exit code.
 */
int stop_request_read_slot(struct stop_request *s);
/*
 * Writes an RF_ORDER_* request for an incarnation of the node. Fails unless a majority of the
 * disks stores the request.
 */
int stop_request_write(struct stop_request *s, uint32_t order, uint64_t incarnation);
/*
 * Writes a stop request for the current incarnation of the node, unless that incarnation has
 * already stopped.
 */
int stop_request_send(struct stop_request *s);
int stop_request_wait(struct stop_request *s, uint64_t until_ns);

struct stop_request_set {
	unsigned count;
	struct stop_request area[RF_AREAS_MAX];
};

/*
 * Opens the quorum area on the devices in `argv`, or all configured areas if `argc` is 0. Must
 * be called in a worker process (worker.h). Returns 0, or prints an error and returns an exit
 * code.
 */
int stop_request_set_open(struct stop_request_set *all, const char *config_path, int argc,
			  char **argv);

#endif
