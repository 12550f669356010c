/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The gates that an earlier incarnation of this node left open. */
#ifndef RF_DAEMON_CORE_EARLIER_GATES_H
#define RF_DAEMON_CORE_EARLIER_GATES_H

#include "core.h"

struct volume;

struct earlier_gate {
	uint32_t kind; /* RF_FENCED_* of that incarnation; unknown if its gate was closed */
	bool is_revoking, is_revoked;
	bool is_open; /* the slot of this incarnation keeps the gate open */
};

/* Note which gates are open in the newest record of this node's slot. */
void rf_earlier_gates_on_slot(struct rf_core *c, const struct rf_slot *s,
			      const uint8_t *mailbox);
void rf_earlier_gates_begin(struct rf_core *c);
/* Repeat the unanswered revokes if `is_due`. Returns true when all have succeeded. */
bool rf_earlier_gates_revoke(struct rf_core *c, bool is_due);
void rf_earlier_gate_on_revoked(struct volume *v, uint32_t result);
/* Decide which gates stay open in the slot of the new incarnation. */
void rf_earlier_gates_evaluate(struct rf_core *c);
bool rf_earlier_gates_are_open(const struct rf_core *c);
void rf_earlier_gate_advance(struct rf_core *c, struct volume *v);

#endif
