/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The election protocol code performs no I/O itself. While it processes one event (a step), it
 * queues actions (effects) for the daemon to perform, such as disk writes and datagrams. This
 * file declares that queue.
 */
#ifndef RF_DAEMON_CORE_STEP_H
#define RF_DAEMON_CORE_STEP_H

#include "core.h"

struct volume;

struct step {
	/* The only volume that the current event concerns; NULL = all volumes. */
	struct volume *volume;
	struct rf_effect *queue;
	/* Current and maximum number of requested actions (effects) in the queue. */
	uint32_t count, capacity;
	/*
	 * Current and maximum number of decisions (RF_DO_DECISION) that are only logged, among
	 * the actions queued for the current event.
	 */
	uint32_t decisions, decisions_max;
	/* Buffer for the datagrams that are sent in response to the current event. */
	uint8_t *arena;
	size_t arena_used, arena_bytes;
	uint64_t random; /* State of the random number generator. */
};

void rf_step_init(struct rf_core *c, struct rf_effect *queue, uint8_t *arena,
		  size_t arena_bytes);
/*
 * Start processing an event. Takes the current time from the event and empties the queue of
 * requested actions.
 */
void rf_step_begin(struct rf_core *c, const struct rf_event *e);
/*
 * Limit the processing of the current event to volume `v`, or process all volumes if `v` is
 * NULL.
 */
void rf_step_set_scope(struct rf_core *c, struct volume *v);
/* Copy the queued actions (effects) to `out`, in the order that core.h requires. */
void rf_step_finish(struct rf_core *c, struct rf_effects *out);
uint32_t rf_random(struct rf_core *c, uint32_t below);

/* Append a zeroed action (effect) to the queue and return it, for the caller to fill in. */
struct rf_effect *rf_emit(struct rf_core *c, enum rf_effect_kind kind);
void rf_emit_decision(struct rf_core *c, const struct volume *v, enum rf_decision_code code,
		      uint32_t node, uint64_t epoch, uint64_t a, uint64_t b);
/*
 * Queue a log event about this node. If `v` is not NULL, the event includes this node's epoch
 * for that volume.
 */
void rf_emit_own_decision(struct rf_core *c, const struct volume *v, enum rf_decision_code code,
			  uint64_t a, uint64_t b);
void rf_emit_send(struct rf_core *c, uint32_t to, const struct rf_msg *m);
void rf_emit_exit_message(struct rf_core *c, enum rf_exit_message which,
			  const struct rf_msg *m);
/*
 * Queue a request to the volume's fence, such as granting or revoking write access, for this
 * node's epoch. If this daemon has never led the volume, the request can only be a revoke. It
 * then removes any write access that this node's previous daemon left behind. Returns the
 * request.
 */
struct rf_effect *rf_emit_fence(struct rf_core *c, enum rf_effect_kind kind,
				const struct volume *v, uint64_t deadline_ns);
void rf_emit_hook(struct rf_core *c, struct volume *v, enum rf_hook hook);

#endif
