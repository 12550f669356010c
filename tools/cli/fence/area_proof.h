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
		/* Holds the epoch of the leader that fenced the node, or 0. */
		uint64_t epoch;
		enum proof proof;
		/* Holds the RF_FENCED_* kind that the node declared in its slot. */
		uint32_t fenced;
	} volume[RF_VOLUMES_MAX];
};

/*
 * Evaluates the proof for each volume that an unresponsive node had open. `old_slot` is the
 * last slot of the incarnation that is being fenced. `current_slot` may belong to a later
 * incarnation.
 */
void proofs_collect(struct proofs *p, const struct disk_set *set, uint32_t node,
		    const struct rf_slot *old_slot, const struct rf_slot *current_slot);
/*
 * Lists the volumes for which a node that has closed all its volumes still holds a reservation.
 * Each such volume counts as a missing proof.
 */
void proofs_collect_closed(struct proofs *p, const struct disk_set *set, uint32_t node,
			   const struct rf_slot *slot);
/*
 * Returns the value of the JSON key "way" of `ringfence fence` for these proofs, which is
 * "aborted", "reset" or "expired".
 */
const char *proofs_method(const struct proofs *p);
/* Prints an error to stderr for each volume that lacks a proof. */
void proofs_report_missing(const struct proofs *p, const struct disk_set *set, uint32_t node);
/* Adds the proofs to the JSON object `o` as an array named `key`. */
void proofs_add_json(struct json_object *o, const char *key, const struct proofs *p,
		     const struct disk_set *set);

#endif
