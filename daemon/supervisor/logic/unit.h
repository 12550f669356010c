/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Follows a unit through the signals of systemd (org.freedesktop.systemd1(5)), and finds each
 * failed start and each exit. systemd sends the pending signal of a unit before its next change
 * (bus_unit_send_pending_change_signal() in its dbus-unit.c), so even a state that Restart= or
 * a socket ends at once is seen.
 */
#ifndef RF_DAEMON_SUPERVISOR_LOGIC_UNIT_H
#define RF_DAEMON_SUPERVISOR_LOGIC_UNIT_H

#include <stdint.h>

enum unit_activity {
	UNIT_UNKNOWN, /* systemd has not replied yet. */
	UNIT_INACTIVE,
	UNIT_FAILED,
	UNIT_ACTIVATING,
	UNIT_ACTIVE, /* This includes a reload. */
	UNIT_DEACTIVATING,
};

enum unit_event {
	UNIT_NO_EVENT,
	UNIT_START_FAILED,
	UNIT_SKIPPED, /* A start by the supervisor has found a condition unmet. */
	UNIT_EXITED,  /* The unit has left the active state without a request. */
	UNIT_STOP_REQUESTED,
	UNIT_START_REPEATED, /* Another program has started the unit although it was active. */
	UNIT_START_REFUSED,  /* A start by another program has found a condition unmet. */
};

/* Holds the properties that a signal carries. */
struct unit_properties {
	enum unit_activity activity;
	bool is_exited;        /* RemainAfterExit= keeps the unit active. */
	bool is_cleaning_up;   /* ExecStopPost= runs. */
	bool has_ended_itself; /* The timestamps show a failed start, or an unrequested exit. */
	bool is_condition_met;
	uint32_t job;    /* The ID of the pending job; 0 = none. */
	uint32_t pid;    /* The main process; 0 = none. */
	char result[32]; /* Is "" for a type of unit without a result. */
};

struct unit_state {
	struct unit_properties now;
	unsigned calls; /* Counts the supervisor's requests for a job that have no reply yet. */
	uint32_t own_job; /* The job that the last reply has named, until it ends; 0 = none. */
	bool is_own_start;
	bool has_completed; /* Its last start has succeeded, and has left it inactive. */
};

enum unit_activity unit_parse_activity(const char *active_state);
enum unit_event unit_on_properties(struct unit_state *u, const struct unit_properties *next);
/* Handles the signal JobRemoved. */
enum unit_event unit_on_job_end(struct unit_state *u, uint32_t job, const char *result);

static inline bool unit_has_job(const struct unit_state *u)
{
	return u->now.job || u->own_job || u->calls;
}

/* Returns true if the unit neither runs nor is about to. */
static inline bool unit_is_down(const struct unit_state *u)
{
	return (u->now.activity == UNIT_INACTIVE || u->now.activity == UNIT_FAILED) &&
	       !unit_has_job(u);
}

#endif
