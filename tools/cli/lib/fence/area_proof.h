/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Declares the functions that collect and report, for every volume of an area, the proof that a
 * node can no longer write.
 */
#ifndef RF_TOOLS_CLI_LIB_FENCE_AREA_PROOF_H
#define RF_TOOLS_CLI_LIB_FENCE_AREA_PROOF_H

#include "volume_proof.h"

struct json_object;

struct proofs {
	unsigned count, missing;
	struct volume_proof {
		/*
		 * `excluded_by` is the node ID of the later leader that made the storage reject
		 * the stopped node's writes, or 0 if no leader did.
		 */
		uint32_t volume, excluded_by;
		/*
		 * Holds the epoch of the later leader that made the storage reject the stopped
		 * node's writes, or 0 if no leader did.
		 */
		uint64_t epoch;
		enum proof proof;
		/*
		 * Holds the node's type of fence (RF_FENCED_*), as recorded in its slot on the
		 * quorum disk.
		 */
		uint32_t fenced;
	} volume[RF_VOLUMES_MAX];
};

/*
 * Checks, for each volume that an unresponsive node had open, whether there is proof that the
 * node can no longer write. `old_slot` is the last heartbeat record (slot) written by the
 * daemon that is being fenced. `current_slot` is the node's present record, which may come from
 * a restarted daemon.
 */
void proofs_collect(struct proofs *p, const struct disk_set *set, uint32_t node,
		    const struct rf_slot *old_slot, const struct rf_slot *current_slot);
/*
 * Finds the volumes to which a cleanly stopped node can still write, because it still holds
 * their persistent reservation. Counts each such volume in p->missing, the number of volumes
 * without proof that writes have stopped.
 */
void proofs_collect_closed(struct proofs *p, const struct disk_set *set, uint32_t node,
			   const struct rf_slot *slot);
/*
 * Checks that a stopped node of a pool is evicted, and that this has ended its writes. Elapsed
 * time proves nothing here (rule LEASE_KEPT). `old_slot` is the last slot of the stopped
 * daemon.
 */
void proofs_collect_pool(struct proofs *p, const struct disk_set *set, uint32_t node,
			 const struct rf_slot *old_slot);
/* Returns the last epoch that a node of a pool has claimed, or 0 if no eviction is needed. */
uint64_t proofs_find_unevicted_epoch(const struct disk_set *set, uint32_t node);
/*
 * Returns how the node's writes were stopped: "aborted" (by a fence at the storage), "reset"
 * (by the watchdog) or "expired" (by lease expiry). `ringfence fence` prints this value under
 * the JSON key "way".
 */
const char *proofs_method(const struct proofs *p);
/* Prints an error to stderr for each volume to which the node may still be writing. */
void proofs_report_missing(const struct proofs *p, const struct disk_set *set, uint32_t node);
/*
 * Adds an array named `key` to the JSON object `o`. The array shows for each volume why the
 * node can no longer write.
 */
void proofs_add_json(struct json_object *o, const char *key, const struct proofs *p,
		     const struct disk_set *set);

#endif
