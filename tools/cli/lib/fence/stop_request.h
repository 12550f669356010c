/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Declares the structures and functions that track a request to stop a node. A command sends a
 * separate request in each quorum area.
 */
#ifndef RF_TOOLS_CLI_LIB_FENCE_STOP_REQUEST_H
#define RF_TOOLS_CLI_LIB_FENCE_STOP_REQUEST_H

#include "tools/cli/lib/disk/default_disks.h"
#include "mailbox.h"
#include "node_stopped.h"
#include "area_proof.h"

/* The time within which a command writes its request or is killed (T in rule FENCE_RACE). */
#define FENCE_TURN_MS 5000u

struct stop_request {
	struct disk_set set;
	uint32_t node;
	uint32_t caller;   /* The ID of this host; 0 = it is no node, or it is `node` itself. */
	bool is_announced; /* The command has announced its request (rule FENCE_RACE). */
	/* The timestamp of the last announcement in the caller's mailbox on each disk. */
	uint64_t rival_unix_ns[RF_DISKS_MAX];
	struct rf_slot slot;
	/*
	 * Holds the stop request that was written to the quorum disks. Its sequence number
	 * `seq` is 0 if no request had to be written.
	 */
	struct rf_mailbox order;
	struct node_stopped node_stopped;
	enum node_stopped_method method;
	/*
	 * Holds, for each volume, the proof that the node can no longer write, or the fact that
	 * there is no proof. The field is valid once the node has stopped or its leases have
	 * expired.
	 */
	struct proofs proofs;
	/*
	 * Holds the CLOCK_BOOTTIME time at which the quorum disks are next searched for proof
	 * that the node can no longer write to its volumes.
	 */
	uint64_t next_check_ns;
	/* Counts the quorum disks from which the stop request was read back correctly. */
	unsigned disks_written;
	uint64_t begin_ns, end_ns;
	/* In a pool, the node's last epoch for which an eviction was requested; 0 = none. */
	uint64_t eviction_epoch;
	/* The CLOCK_BOOTTIME time by which the daemon has abandoned that request (rule
	 * EVICT_LIMIT). */
	uint64_t eviction_retry_ns;
	/* Is true if the request records that an administrator has powered the node off. */
	bool is_confirmed_off;
	int rc;
};

/*
 * Reads the slot of the node into s->slot. This function and the following functions return 0,
 * or print an error and return an exit code.
 */
int stop_request_read_slot(struct stop_request *s);
/* Checks that `disks`, the result of mailbox_write(), is a majority. */
int stop_request_check_written(const struct stop_request *s, unsigned disks);
/*
 * Writes a request to the quorum disks, addressed to one instance (incarnation) of the node's
 * daemon. `order` is the request type, such as RF_ORDER_STOP. Succeeds only if a majority of
 * the disks stores the request.
 */
int stop_request_write(struct stop_request *s, uint32_t order, uint64_t incarnation);
/*
 * Writes a stop request for the current run (incarnation) of the node's daemon, unless that
 * daemon has already stopped.
 */
int stop_request_send(struct stop_request *s);
void stop_request_evict(struct stop_request *s);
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
int stop_request_set_open(struct stop_request_set *all, int argc, char **argv);
/* Returns 0 when this host may send its requests, or prints why not and returns an exit code.
 */
int fence_race_win(struct stop_request_set *all, uint64_t until_ns);

#endif
