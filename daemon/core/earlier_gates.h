/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Declares the handling of write gates that a previous daemon run (incarnation) of this node
 * left open.
 */
#ifndef RF_DAEMON_CORE_EARLIER_GATES_H
#define RF_DAEMON_CORE_EARLIER_GATES_H

#include "core.h"

struct volume;

struct earlier_gate {
	/*
	 * Kind of fence (RF_FENCED_*) at which the previous daemon left write access open;
	 * RF_FENCED_UNKNOWN if it left none open.
	 */
	uint32_t kind;
	bool is_revoking, is_revoked;
	/*
	 * The write access that the previous daemon had to the volume may still be in effect,
	 * so this node reports on the quorum disks that it may be writing.
	 */
	bool is_open;
};

/*
 * Determine from this node's on-disk slot record `s` for which volumes the previous daemon
 * still had write access.
 */
void rf_earlier_gates_on_slot(struct rf_core *c, const struct rf_slot *s,
			      const uint8_t *mailbox);
void rf_earlier_gates_begin(struct rf_core *c);
/*
 * Revoke the write access to volumes that the previous daemon did not give up. The caller sets
 * `is_due` when it is time to send or repeat the requests to the fences. Otherwise this
 * function only checks the results. Returns true when all revocations have succeeded.
 */
bool rf_earlier_gates_revoke(struct rf_core *c, bool is_due);
void rf_earlier_gate_on_revoked(struct volume *v, uint32_t result);
/*
 * Determine for which volumes the previous daemon's write access may still be in effect. The
 * node must report in its disk heartbeat that it may be writing to those volumes.
 */
void rf_earlier_gates_evaluate(struct rf_core *c);
bool rf_earlier_gates_are_open(const struct rf_core *c);
void rf_earlier_gate_advance(struct rf_core *c, struct volume *v);

#endif
