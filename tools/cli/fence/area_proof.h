/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The proofs of a whole area: each volume that a silent node had open, and what is said. */
#ifndef RF_TOOLS_CLI_FENCE_AREA_PROOF_H
#define RF_TOOLS_CLI_FENCE_AREA_PROOF_H

#include "volume_proof.h"

struct json_object;

struct proofs {
	unsigned count, missing;
	struct volume_proof {
		uint32_t volume, excluded_by; /* by: node that shut it out, 0 = none */
		uint64_t epoch;               /* and its epoch */
		enum proof proof;
		uint32_t fenced; /* RF_FENCED_*, what the node says of itself */
	} volume[RF_VOLUMES_MAX];
};

/* was, now: as in struct proof_facts. */
void proofs_collect(struct proofs *p, const struct disk_set *set, uint32_t node,
		    const struct rf_slot *old_slot, const struct rf_slot *current_slot);
/* The node has closed all its volumes. List those for which it still holds a reservation. */
void proofs_collect_closed(struct proofs *p, const struct disk_set *set, uint32_t node,
			   const struct rf_slot *slot);
/* The method that was needed, as `ringfence fence` calls it: "aborted", "reset", "expired". */
const char *proofs_method(const struct proofs *p);
/* Says on stderr what is missing, by volume, and what to do. */
void proofs_report_missing(const struct proofs *p, const struct disk_set *set, uint32_t node);
/* key: an array of them. */
void proofs_add_json(struct json_object *o, const char *key, const struct proofs *p,
		     const struct disk_set *set);

#endif
