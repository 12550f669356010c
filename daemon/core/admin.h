/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The administrative state of this node. */
#ifndef RF_DAEMON_CORE_ADMIN_H
#define RF_DAEMON_CORE_ADMIN_H

#include "core.h"

struct volume;

struct admin {
	bool is_halted;    /* this incarnation is over */
	bool is_leaving;   /* a shutdown was requested */
	bool is_stopped;   /* a stop request was accepted (rule ORDER) */
	bool is_paused;    /* by an operator */
	bool is_unhealthy; /* the health check fails */
	uint32_t priority;
	uint64_t stop_seq;         /* the last stop request that was completed */
	uint64_t pending_stop_seq; /* the stop request in progress; 0 = none */
	uint32_t stop_from;        /* the node that sent it; 0 = the command-line tool */
};

void rf_admin_init(struct rf_core *c);
/* Handle RF_EV_ADMIN. `v` is NULL if the command names no valid volume. */
void rf_admin_on_command(struct rf_core *c, struct volume *v, const struct rf_event *e);
void rf_admin_on_health(struct rf_core *c, bool is_healthy);
void rf_admin_on_mailbox(struct rf_core *c, const struct rf_mailbox *m);
/* Take over the last completed stop request from this node's old slot record. */
void rf_admin_restore_stop_seq(struct rf_core *c, uint64_t seq);
void rf_admin_advance(struct rf_core *c);
void rf_halt(struct rf_core *c, uint32_t reason);
/* Log `why` and halt, because the slot or the area does not belong to this incarnation. */
void rf_halt_on_conflict(struct rf_core *c, enum rf_decision_code why, uint64_t a, uint64_t b);

#endif
