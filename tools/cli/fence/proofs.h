/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The proofs of a whole area: each volume that a silent node had open, and what is said. */
#ifndef RF_TOOLS_FENCING_PROOFS_H
#define RF_TOOLS_FENCING_PROOFS_H

#include "proof.h"

struct json_object;

struct proofs {
	unsigned count, missing;
	struct proofs_line {
		uint32_t volume, by; /* by: node that shut it out, 0 = none */
		uint64_t epoch;      /* and its epoch */
		enum proof proof;
		uint32_t fenced; /* RF_FENCED_*, what the node says of itself */
	} line[RF_VOLUMES_MAX];
};

/* was, now: as in struct proof_facts. */
void proofs_judge(struct proofs *p, const struct disk_set *set, uint32_t node,
		  const struct rf_slot *was, const struct rf_slot *now);
/* The node has closed all its volumes. List those for which it still holds a reservation. */
void proofs_judge_closed(struct proofs *p, const struct disk_set *set, uint32_t node,
			 const struct rf_slot *slot);
/* The method that was needed, as `ringfence fence` calls it: "aborted", "reset", "expired". */
const char *proofs_method(const struct proofs *p);
/* Says on stderr what is missing, by volume, and what to do. */
void proofs_complain(const struct proofs *p, const struct disk_set *set, uint32_t node);
/* key: an array of them. */
void proofs_add(struct json_object *o, const char *key, const struct proofs *p,
		const struct disk_set *set);

#endif
