/* SPDX-License-Identifier: GPL-2.0-or-later */
/* This node's role on a volume and the stages of its leadership. */
#ifndef RF_DAEMON_CORE_LEADERSHIP_H
#define RF_DAEMON_CORE_LEADERSHIP_H

#include "core.h"

struct volume;

struct leadership {
	uint64_t epoch;    /* the last epoch that this incarnation owned; 0 = none */
	uint64_t stage_ns; /* when the current stage began */
	bool is_slot_open; /* the slot shows the gate as open, or is about to */
	bool is_loaded;    /* the committed state; the work may still wait for a flush */
	struct rf_history history;
};

struct closing {
	uint32_t cause;       /* RF_CAUSE_* */
	uint32_t handover_to; /* the target of a handover; 0 = none */
	bool revoking, drained, cancelled, work_stopped, undrained_logged;
	bool work_started;  /* hooks or clients may have run under this leadership */
	uint8_t hooks;      /* demote and lost hooks that are still running */
	uint64_t close_seq; /* the first slot sequence that shows CLOSED; 0 = none yet */
	uint64_t since_ns, retry_ns;
	uint64_t superseded_by; /* the epoch that superseded it; 0 = none */
};

void rf_leadership_init(struct volume *v);
/* Change the role. Only the transitions of the protocol are allowed. */
void rf_role_set(struct volume *v, enum rf_role role);
/* Take over the epoch and the history entry from a checkpoint. */
void rf_leadership_restore(struct volume *v, const struct rf_checkpoint_volume *saved);
/* Return to the role of the checkpoint, without passing the roles before it. */
void rf_leadership_resume(struct volume *v, const struct rf_checkpoint_volume *saved);

void rf_leadership_on_campaign(struct rf_core *c, struct volume *v);
/* Take the epoch that this node's ballot has won. */
void rf_leadership_begin(struct rf_core *c, struct volume *v);
void rf_leadership_on_excluded(struct rf_core *c, struct volume *v);
void rf_leadership_on_opened(struct rf_core *c, struct volume *v);
void rf_leadership_on_loaded(struct rf_core *c, struct volume *v);
void rf_leadership_on_hook(struct rf_core *c, struct volume *v, uint32_t hook, uint64_t epoch,
			   int32_t status);

void rf_leadership_check(struct rf_core *c, struct volume *v);
void rf_leadership_on_superseded(struct rf_core *c, struct volume *v);
void rf_leadership_lose(struct rf_core *c, struct volume *v, enum rf_cause cause, uint32_t to);
/* Return true for a graceful end, which is announced until the slot shows CLOSED. */
bool rf_cause_is_voluntary(enum rf_cause cause);
void rf_leadership_on_revoked(struct rf_core *c, struct volume *v, uint64_t epoch,
			      uint32_t result);
void rf_leadership_report_drain(struct rf_core *c, struct volume *v, bool is_drained);
/* Publish whether a gate of an earlier incarnation has yet to drain. */
void rf_leadership_set_undrained(struct rf_core *c, bool is_undrained);
/* Report that all work under `epoch` has stopped. */
void rf_leadership_on_quiet(struct volume *v, uint64_t epoch);
void rf_leadership_on_slot_encoded(struct volume *v, uint64_t seq);
void rf_leadership_advance(struct rf_core *c, struct volume *v);

#endif
