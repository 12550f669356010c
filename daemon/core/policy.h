/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Declares the decision whether an impaired leader gives up its volume. */
#ifndef RF_DAEMON_CORE_POLICY_H
#define RF_DAEMON_CORE_POLICY_H

#include "core.h"

struct volume;

struct policy {
	enum rf_policy_verdict verdict;
	enum rf_impairment_kind kind; /* The impairment to which the verdict applies. */
	/* The last epoch of this node in which the history on disk was read completely. */
	uint64_t history_epoch;
	/* The last epoch that this node gave up because of an impairment. */
	uint64_t given_up_epoch;
	/* The newest leaderships of any node that an impairment has ended. */
	struct rf_past_handover handover[RF_PAST_HANDOVERS];
};

/* Handle RF_EV_HISTORY. */
void rf_policy_on_history(struct volume *v, const struct rf_event *e);
/* Let the history record the fault for which the previous daemon began an orderly stop. */
void rf_policy_resume_stop(struct volume *v, enum rf_cause cause);
void rf_policy_advance(struct rf_core *c, struct volume *v);

#endif
