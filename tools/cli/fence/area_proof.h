/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Declares the functions that collect and report, for every volume of an area, the proof that a
 * node can no longer write.
 */
#ifndef RF_TOOLS_CLI_FENCE_AREA_PROOF_H
#define RF_TOOLS_CLI_FENCE_AREA_PROOF_H

#include "volume_proof.h"

struct json_object;

struct proofs {
	unsigned count, missing;
	struct volume_proof {
		/*
		 * `excluded_by` is the ID of the leader that fenced the node at the storage, or
		 * 0.
		 */
		uint32_t volume, excluded_by;
		/*
		 * Holds the epoch of the later leader that fenced the node at the storage, or 0
		 * if there is none.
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
 * Determines, for each volume that an unresponsive node had open, whether the node provably
 * cannot write any more. `old_slot` is the last slot record of the daemon run (incarnation)
 * that is being fenced. `current_slot` is the slot as it is now, which a restarted daemon may
 * have rewritten.
 */
void proofs_collect(struct proofs *p, const struct disk_set *set, uint32_t node,
		    const struct rf_slot *old_slot, const struct rf_slot *current_slot);
/*
 * Lists the volumes on which a node still holds a persistent reservation although it has closed
 * all its volumes. The node can still write to these volumes, so each is counted in p->missing.
 */
void proofs_collect_closed(struct proofs *p, const struct disk_set *set, uint32_t node,
			   const struct rf_slot *slot);
/*
 * Returns how the node was stopped: "aborted", "reset" or "expired". `ringfence fence` prints
 * this value under the JSON key "way".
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
