/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Declares this node's administrative state: pause, health check result, stop requests and
 * shutdown.
 */
#ifndef RF_DAEMON_CORE_ADMIN_H
#define RF_DAEMON_CORE_ADMIN_H

#include "core.h"

struct volume;

struct admin {
	/* This daemon run (incarnation) has halted and ignores all further events. */
	bool is_halted;
	bool is_leaving; /* A shutdown was requested. */
	/*
	 * The node has accepted a request from `ringfence fence` to stop leading (rule ORDER).
	 */
	bool is_stopped;
	bool is_paused;    /* An administrator has paused campaigning. */
	bool is_unhealthy; /* The node's health check is failing. */
	bool lacks_link;   /* The health check fails because an interface has no link. */
	uint32_t priority;
	uint32_t handover_limit; /* Handovers per hour of rule RATE_LIMIT; 0 = no limit. */
	/*
	 * Sequence number of the last `ringfence fence` request that this node has completed by
	 * giving up all its volumes.
	 */
	uint64_t stop_seq;
	/* Sequence number of the stop request in progress; 0 = none. */
	uint64_t pending_stop_seq;
	/* ID of the node that sent the stop request; 0 = the command-line tool. */
	uint32_t stop_from;
	char host[RF_HOST_BYTES]; /* The host name that this node publishes. */
};

void rf_admin_init(struct rf_core *c);
/* Set the published host name from a buffer of RF_HOST_BYTES. */
void rf_admin_set_host(struct rf_core *c, const char *host);
/* Handle RF_EV_ADMIN. `v` is NULL if the command names no valid volume. */
void rf_admin_on_command(struct rf_core *c, struct volume *v, const struct rf_event *e);
void rf_admin_on_health(struct rf_core *c, const struct rf_event *e);
void rf_admin_on_mailbox(struct rf_core *c, const struct rf_mailbox *m);
/*
 * Restore the sequence number of the last `ringfence fence` request that this node completed.
 * The previous daemon stored that number on the quorum disks.
 */
void rf_admin_restore_stop_seq(struct rf_core *c, uint64_t seq);
void rf_admin_advance(struct rf_core *c);
void rf_halt(struct rf_core *c, uint32_t reason);
/*
 * Log the event `why` and halt this node. Call this when the quorum disks were reformatted, or
 * when another daemon with the same node ID is writing to them.
 */
void rf_halt_on_conflict(struct rf_core *c, enum rf_decision_code why, uint64_t a, uint64_t b);

#endif
