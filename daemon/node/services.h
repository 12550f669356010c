/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What the daemon knows about the services of this host. daemon/health maintains these
 * structures, and daemon/faults/service_reports.c adds what the peers report.
 */
#ifndef RF_DAEMON_NODE_SERVICES_H
#define RF_DAEMON_NODE_SERVICES_H

#include <stdint.h>

#include "ringfence/annex.h"
#include "ringfence/supervision.h"

/* Summarizes the services that a host has for one volume. */
struct rf_service_set {
	uint8_t count;
	uint16_t names;      /* The sum of the checksums of the names. */
	uint8_t filesystems; /* The mounted types, as RF_WIRE_USES_* flags. */
};

struct rf_expected_services {
	struct rf_service_set of_leader; /* The last report of an active leader. */
	/* A peer already had services for the volume when it first sent a status report. */
	bool has_equipped_peer;
};

/* The state of a service in the cluster, as its leader determines it. */
struct rf_service_view {
	uint64_t epoch;
	uint64_t serial, links; /* These fields and `definition` are those of the report. */
	uint64_t since_unix_ns;
	uint64_t down_since_ns; /* The start of the outage on this host's boot clock; 0 = none.
				 */
	uint32_t definition, files, digest[RF_SUPERVISE_FILES_MAX];
	uint32_t node; /* The leader; 0 = no leader has reported the service. */
	enum rf_run_state state;
	enum rf_run_problem problem;
	enum rf_wanted wanted;
	bool is_planned;                  /* A request explains this transient state. */
	char user[RF_SERVICE_USER_BYTES]; /* The user who has asked for the state, or "". */
	/* The problem, what the state waits for, or the reason for a wanted stop. */
	char text[RF_SUPERVISE_TEXT_BYTES];
};

struct rf_service_finding {
	uint32_t node;
	enum rf_run_finding kind;
	char text[RF_SUPERVISE_TEXT_BYTES];
};

struct rf_local_service {
	struct rf_local_service
		*next; /* The next service of the volume, in order of the names. */
	/* Before the first report, only the name and RF_REPORT_PINNED are set. */
	struct rf_service_report report;
	uint64_t reported_ns; /* The time of the last report, or the start of the daemon. */
	uint64_t taken_up_ns; /* The time of the last report of a leader's state; 0 = none. */
	uint32_t
		missed_rounds; /* The number of rounds that have ended since the last report. */
	/* A request or the creation of the service explains why it does not run yet. */
	bool is_requested;
	bool wants_move;
	bool is_outage_planned; /* A request has begun the outage, and nothing has failed since.
				 */
	bool has_failed_since_run; /* The service has failed on some host since it last ran. */
	/* The serial of the last request in this epoch, and the time of that request; 0 = none.
	 */
	uint64_t request_serial, request_ns;
	uint64_t failures; /* The number of outages with a problem on this host. */

	struct rf_service_view view;
	struct rf_service_view last_failure; /* The last view with a failure, or all zero. */
	/* The findings of this host and of one peer. */
	struct rf_service_finding finding, peer_finding;
	uint64_t finding_since_ns;
	uint64_t view_ns, peer_finding_ns; /* The times at which these were last confirmed. */
	struct rf_service_run {
		uint32_t id; /* Identifies the host that runs the service (last_run.h); 0 =
				none. */
		uint64_t seen_s, saved_s; /* Unix times; 0 = never. */
	} run;
	uint64_t sent_ns; /* The time of the last report to the peers; 0 = one is due. */
};

#define rf_each_local_service(volume, s) \
	for (struct rf_local_service *s = (volume)->first_service; s; s = s->next)

/* Returns true if the service runs, or is stopped on purpose. */
static inline bool rf_service_is_settled(const struct rf_service_view *v)
{
	return v->state == RF_RUN_RUNNING || v->state == RF_RUN_STOPPED;
}

static inline bool rf_service_has_failed(const struct rf_service_view *v)
{
	return v->problem && v->problem != RF_PROBLEM_PACKAGE;
}

/* Updates what outlasts a view. Call it after each change of s->view. */
static inline void rf_service_remember_view(struct rf_local_service *s)
{
	if (rf_service_has_failed(&s->view)) {
		s->last_failure = s->view;
		s->has_failed_since_run = true;
	} else if (s->view.state == RF_RUN_RUNNING) {
		s->has_failed_since_run = false;
	}
}

static inline bool rf_finding_is_from_rehearsal(enum rf_run_finding f)
{
	return f == RF_FINDING_IDS || f == RF_FINDING_CANNOT_START ||
	       f == RF_FINDING_CONFIG_TEST;
}

#endif
