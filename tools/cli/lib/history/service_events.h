/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Relates the service records of a volume to its leaderships. The records hold only requests
 * and changes of state, from which this module derives outages and who caused a change.
 */
#ifndef RF_TOOLS_CLI_LIB_HISTORY_SERVICE_EVENTS_H
#define RF_TOOLS_CLI_LIB_HISTORY_SERVICE_EVENTS_H

#include "history.h"

struct history_event {
	struct rf_service_event e;
	/* The request that has caused this change of state, or NULL. */
	const struct rf_service_event *request;
	/* For a service that runs again, the time since it last ran; 0 = unknown. */
	uint64_t outage_ns;
	/* The cause of the leader change that has started or stopped the service, or NULL. */
	const char *leader_change;
};

/* Fills p->event with the records of a valid log. */
void history_load_events(struct history *p, const struct rf_service_log *log);
/*
 * Returns the oldest epoch whose leadership explains an event that is newer than `epoch`. The
 * result is at most `epoch`.
 */
uint64_t history_find_oldest_cause(const struct history *p, uint64_t epoch);
/* Derives the other members of each event from the leaderships that `p` has. */
void history_explain_events(struct history *p);
/* Returns the move or failover test that has ended the leadership in `epoch`, or NULL. */
const struct rf_service_event *history_find_end_request(const struct history *p,
							uint64_t epoch);

#endif
