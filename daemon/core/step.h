/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The current step and its effects. */
#ifndef RF_DAEMON_CORE_STEP_H
#define RF_DAEMON_CORE_STEP_H

#include "core.h"

struct volume;

struct step {
	struct volume *volume; /* the only volume that the event concerns; NULL = all */
	struct rf_effect *queue;
	uint32_t count, capacity;          /* of the queue */
	uint32_t decisions, decisions_max; /* RF_DO_DECISION effects in the queue */
	uint8_t *arena;                    /* storage for the datagrams of this step */
	size_t arena_used, arena_bytes;
	uint64_t random; /* state of the generator */
};

void rf_step_init(struct rf_core *c, struct rf_effect *queue, uint8_t *arena,
		  size_t arena_bytes);
/* Take the time from the event and empty the queue. */
void rf_step_begin(struct rf_core *c, const struct rf_event *e);
/* Advance only volume `v` in this step, or all volumes if `v` is NULL. */
void rf_step_set_scope(struct rf_core *c, struct volume *v);
/* Copy the effects to `out`, in the order that core.h requires. */
void rf_step_finish(struct rf_core *c, struct rf_effects *out);
uint32_t rf_random(struct rf_core *c, uint32_t below);

/* Queue a zeroed effect and return it, for the caller to fill in. */
struct rf_effect *rf_emit(struct rf_core *c, enum rf_effect_kind kind);
void rf_emit_decision(struct rf_core *c, const struct volume *v, enum rf_decision_code code,
		      uint32_t node, uint64_t epoch, uint64_t a, uint64_t b);
/* Queue a decision about this node, with its own epoch if `v` is not NULL. */
void rf_emit_own_decision(struct rf_core *c, const struct volume *v, enum rf_decision_code code,
			  uint64_t a, uint64_t b);
void rf_emit_send(struct rf_core *c, uint32_t to, const struct rf_msg *m);
void rf_emit_exit_message(struct rf_core *c, enum rf_exit_message which,
			  const struct rf_msg *m);
/* Queue a fence request for this node's epoch. Epoch 0 means the earlier incarnation. */
void rf_emit_fence(struct rf_core *c, enum rf_effect_kind kind, const struct volume *v,
		   uint64_t deadline_ns);
void rf_emit_hook(struct rf_core *c, struct volume *v, enum rf_hook hook);

#endif
