/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Derives the state and the finding of a service from the supervisor's report. These functions
 * have no side effects, and they give every transient state a bound.
 */
#ifndef RF_DAEMON_HEALTH_SERVICE_VIEW_H
#define RF_DAEMON_HEALTH_SERVICE_VIEW_H

#include "daemon/node/services.h"
#include "daemon/state/service_records.h"

/* The supervisor gets this time to report by itself that a state has exceeded its bound. */
#define RF_DEADLINE_MARGIN_MS 10000u
/* Limits a transient state for which the supervisor has stated no bound. */
#define RF_TRANSIENT_MAX_MS 300000u

/* Describes the leadership in which a service should run. */
struct rf_leader_facts {
	uint64_t now_ns, epoch;
	uint64_t
		since_ns; /* The start of the leadership, or of this daemon if that is later. */
	bool is_starting; /* The services have not yet run in this leadership. */
	bool is_stopping; /* The orderly stop has begun. */
	bool is_move_planned;
	bool is_command_failing; /* The check `leader-command` fails. */
	enum rf_wanted wanted;
	struct rf_wanted_state record;
};

enum rf_wanted rf_derive_wanted(const struct rf_wanted_state *record);
/*
 * Stores the state, the problem, the wanted state, the user and the text in `view`. Returns
 * true if the service should move to another host.
 */
bool rf_derive_view(struct rf_service_view *view, const struct rf_local_service *service,
		    const struct rf_leader_facts *facts);
/*
 * Stores the kind and the text of this host's finding. On a standby, `leader` is the current
 * view of the leader, which is named `leader_host`. Otherwise it is NULL.
 */
void rf_derive_finding(struct rf_service_finding *finding,
		       const struct rf_local_service *service, bool is_leader,
		       const struct rf_service_view *leader, const char *leader_host,
		       uint64_t now_ns);

#endif
