/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Provides the rows of service_table.def, which describes their columns. */
#ifndef RF_DAEMON_LIB_STATUS_SERVICE_TABLE_H
#define RF_DAEMON_LIB_STATUS_SERVICE_TABLE_H

#include "ringfence/supervision.h"

struct rf_run_state_type {
	const char *name, *local;
};

struct rf_problem_type {
	const char *name, *cause, *summary, *remedy;
};

struct rf_finding_type {
	const char *name, *summary, *remedy;
};

extern const struct rf_run_state_type rf_run_state_types[RF_RUN_STATES];
extern const struct rf_problem_type rf_problem_types[RF_PROBLEMS];
extern const struct rf_finding_type rf_finding_types[RF_FINDINGS];

/* Names the objects of a message about a service. */
struct rf_service_subject {
	const char *service, *volume, *host;
};

/* Stores a message with the summary, the text from the supervisor, and the remedy. */
void rf_describe_problem(char *text, size_t bytes, const struct rf_service_subject *subject,
			 enum rf_run_problem problem, const char *detail);
void rf_describe_finding(char *text, size_t bytes, const struct rf_service_subject *subject,
			 enum rf_run_finding finding, const char *detail);

static inline const char *rf_wanted_name(enum rf_wanted wanted)
{
	static const char *const names[] = {"unknown", "running", "stopped", "unmounted"};

	return names[wanted];
}

#endif
