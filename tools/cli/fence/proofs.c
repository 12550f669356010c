/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The proofs of a whole area; see proofs.h. */
#include "proofs.h"

#include <stdio.h>
#include <string.h>

#include "daemon/lib/format/fence_caps.h"
#include "tools/cli/output.h"
#include "tools/common/tool.h"

void proofs_judge(struct proofs *p, const struct disk_set *set, uint32_t node,
		  const struct rf_slot *was, const struct rf_slot *now)
{
	p->count = p->missing = 0;
	for (uint32_t v = 0; v < set->super.volumes; v++) {
		struct proof_facts f = {.volume = v, .was = *was, .now = *now};
		struct proofs_line *l = &p->line[p->count];

		if (!rf_bit_get(was->gate_open, v))
			continue;
		proof_read(set, node, &f);
		*l = (struct proofs_line){.volume = v,
					  .proof = proof_of(&f),
					  .fenced = rf_fenced_get(&was->fenced, v)};
		if (l->proof == PROOF_ABORTED) {
			l->by = f.shut.owner;
			l->epoch = f.shut.epoch;
		}
		p->missing += l->proof == PROOF_NONE;
		p->count++;
	}
}

void proofs_judge_closed(struct proofs *p, const struct disk_set *set, uint32_t node,
			 const struct rf_slot *slot)
{
	p->count = 0;
	for (uint32_t v = 0; v < set->super.volumes; v++) {
		uint32_t kind = rf_fenced_get(&slot->fenced, v);

		if (proof_needs_takeover(kind) && proof_read_was_last_leader(set, node, v))
			p->line[p->count++] = (struct proofs_line){.volume = v, .fenced = kind};
	}
	p->missing = p->count;
}

const char *proofs_method(const struct proofs *p)
{
	const char *method = "expired";

	for (unsigned i = 0; i < p->count; i++) {
		if (p->line[i].proof == PROOF_ABORTED)
			return "aborted";
		if (p->line[i].proof == PROOF_RESET)
			method = "reset";
	}
	return method;
}

/* ---- saying it ---- */

static void name_of(char name[RF_NAME_BYTES], const struct disk_set *set, uint32_t volume)
{
	struct merge g;

	merge_init(&g, set);
	merge_name(&g, set, volume, name);
	merge_free(&g);
}

static const char *why(const struct proofs_line *l)
{
	if (rf_fence_has(l->fenced, RF_CAP_ADVISORY))
		return "nothing refuses its writes there";
	if (rf_fence_has(l->fenced, RF_CAP_DECLARES_INFLIGHT))
		return "it reported the fault unsafe-fence, so a write below its gate may "
		       "still land";
	if (!rf_fence_has(l->fenced, RF_CAP_DECLARED))
		return "its release does not say what refuses its writes, and no later leader "
		       "has shut it out at the storage";
	return "the lease does not stop all its writes, and no later leader has shut it out at "
	       "the storage that it uses: let another node with the same fence lead the volume";
}

void proofs_complain(const struct proofs *p, const struct disk_set *set, uint32_t node)
{
	char name[RF_NAME_BYTES];

	for (unsigned i = 0; i < p->count; i++) {
		const struct proofs_line *l = &p->line[i];

		if (l->proof != PROOF_NONE)
			continue;
		name_of(name, set, l->volume);
		fail(RF_EXIT_CANNOT_TELL, "%s: node %u (fence: %s) may be writing: %s", name,
		     node, rf_fence_kind_name(l->fenced), why(l));
	}
}

void proofs_add(struct json_object *o, const char *key, const struct proofs *p,
		const struct disk_set *set)
{
	struct json_object *a = out_array(o, key);
	char name[RF_NAME_BYTES];

	for (unsigned i = 0; i < p->count; i++) {
		const struct proofs_line *l = &p->line[i];
		struct json_object *row = out_row(a);

		name_of(name, set, l->volume);
		out_text(row, "volume", name);
		out_int(row, "index", l->volume);
		out_text(row, "fence", rf_fence_kind_name(l->fenced));
		out_text(row, "proof", l->proof == PROOF_NONE ? NULL : proof_word(l->proof));
		if (l->epoch) {
			out_u64(row, "shut_out_epoch", l->epoch);
			out_int(row, "shut_out_by", l->by);
		} else {
			out_u64_null(row, "shut_out_epoch");
			out_null(row, "shut_out_by");
		}
	}
}
